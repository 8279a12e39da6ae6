"""What the tenants do in two rounds, and the pairs of feature and operation that this reaches."""

from __future__ import annotations

import json
from dataclasses import dataclass

KIB, MIB, GIB = 1 << 10, 1 << 20, 1 << 30
GROUP, POOL = "vg_t", "pool"
GROUP_BYTES, CHUNK_BYTES = 3 * GIB, 64 * KIB
DIRECTORY = "/torture/tenancy"
"""Has the combination, the journal, the repository, and the files `faults` and `stop`, with which
the host announces these phases. With the file `masked`, the faults excuse no error."""

POOLS = ("fixed", "growing", "capped")
ERASURES = ("none", "zero", "discard")
FORMATS = ("ext4", "xfs", "btrfs", "block")
WRITERS = ("buffered", "scattered", "direct", "fsync", "sqlite")
NEARLY_FULL, ERASING_GROUP = "nearly full pool", "free space under erasure"
FEATURES = ("thick", "thin", *(f"{pool} pool" for pool in POOLS), NEARLY_FULL, ERASING_GROUP,
            *(f"erase: {erase}" for erase in ERASURES), "plain", "encrypted", "unlimited",
            "limited", *FORMATS, *WRITERS)
OPERATIONS = ("create", "stage", "unstage", "expand", "snapshot", "clone", "backup", "restore",
              "revert", "move", "remove")
STEPS = {"restage": ("unstage", "stage"), "expand": ("expand",), "replace": ("remove", "create"),
         "snapshot": ("snapshot",), "clone": ("clone",), "backup": ("backup", "restore"),
         "revert": ("revert",), "move": ("move",)}
"""The kinds of steps, with the operations that each one is about."""
THIN_ONLY = ("snapshot", "clone", "revert", "move")
PAIRS = frozenset((feature, operation) for feature in FEATURES for operation in OPERATIONS
                  if feature != "thick" or operation not in THIN_ONLY) - {(ERASING_GROUP, "move")}


@dataclass(frozen=True)
class Filling:
    """A neighbour fills the pool before an operation, and is removed after it. Sizes are bytes."""

    operation: str
    left: int
    """The free space that stays. If it is negative, the neighbour writes more than fits."""
    size: int
    offset: int
    snapshot: bool
    """The neighbour writes half of its data, takes a snapshot, and overwrites the data."""


@dataclass(frozen=True)
class Step:
    kind: str
    burst: bool = False
    """The writer does not pause when the operation begins."""
    adopts: bool = False
    """The tenant continues on the copy, and removes the source."""
    to_thick: bool = False
    """The restored volume is thick."""
    filling: Filling | None = None


@dataclass(frozen=True)
class Profile:
    """One tenant."""

    name: str
    thin: bool
    format: str
    writer: str
    encrypted: bool
    limits: str
    steps: list[Step]
    """The steps of the round without faults."""
    further_steps: list[Step]
    """The steps of the round with faults, which ends before they do."""


@dataclass(frozen=True)
class Combination:
    pool: str
    pool_bytes: int
    most_pool_bytes: int
    """The size up to which the pool must grow."""
    erase: str
    erasing_group: bool
    """All space beside the pool belongs to a removed thick volume, which is erased slowly."""
    tenants: list[Profile]

    def features(self, tenant: Profile, thin: bool) -> list[str]:
        """The features of a thin or thick volume of the tenant."""
        place = ["thin", f"{self.pool} pool"] if thin else ["thick"]
        return [*place, *([ERASING_GROUP] if self.erasing_group else []), f"erase: {self.erase}",
                "encrypted" if tenant.encrypted else "plain",
                "limited" if tenant.limits else "unlimited", tenant.format, tenant.writer]


def device_class(thin: bool) -> str:
    return "thin-t" if thin else "thick-t"


def dumps(combination: Combination) -> str:
    return json.dumps(combination, default=lambda part: {"type": type(part).__name__, **vars(part)})


def loads(text: str) -> Combination:
    types = {kind.__name__: kind for kind in (Combination, Profile, Step, Filling)}
    return json.loads(text, object_hook=lambda fields: types[fields.pop("type")](**fields))
