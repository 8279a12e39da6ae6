"""What a volume must contain.

Writes have the numbers 0, 1, 2 and so on. Write N replaces the record in slot N modulo SLOTS, and
each word of the record names the data set and N. Two numbers therefore describe all permitted
contents.
"""

from __future__ import annotations

import struct
from collections.abc import Sequence
from dataclasses import dataclass

from .journal import Violation

SLOTS = 512
_WORD = struct.Struct("<II")


@dataclass(frozen=True)
class Expected:
    data_set: int
    """Differs between volumes that are not copies of each other. Never 0."""
    required: int
    """Each write below this number must be present, or replaced by a later one."""
    begun: int
    """No write from this number on may be present."""


def record(data_set: int, number: int, size: int) -> bytes:
    return _WORD.pack(data_set, number) * (size // _WORD.size)


def check(what: str, records: Sequence[bytes], expected: Expected, zeroed: bool) -> None:
    """Raises Violation unless the record of each slot is permitted. With `zeroed`, slots without
    a write must have zeros."""
    lost, wrong = [], []
    for slot, data in enumerate(records):
        last = slot + (expected.required - 1 - slot) // SLOTS * SLOTS
        # The kernel can write a page while a program changes it, so a record can mix two writes.
        first = data[:_WORD.size]
        uniform = data == first * (len(data) // _WORD.size)
        for data_set, number in set(_WORD.iter_unpack(first if uniform else data)):
            zeros = (data_set, number) == (0, 0)
            ours = data_set == expected.data_set and number % SLOTS == slot
            if ours and number >= expected.begun:
                wrong.append(f"slot {slot} has write {number}, which began later")
            elif last >= 0 and not (ours and number >= last):
                found = f"write {number}" if ours else "zeros" if zeros else "other bytes"
                lost.append(f"slot {slot} has {found} instead of write {last}")
            elif zeroed and not ours and not zeros:
                wrong.append(f"slot {slot} has bytes that this tenant never wrote")
            else:
                continue
            break
    for kind, slots in (("lost", lost), ("wrong", wrong)):
        if slots:
            raise Violation(kind, f"{what}: {len(slots)} of {SLOTS} records are {kind}; {slots[0]}")
