"""Draws combinations for the tenants, and prefers those that reach new pairs."""

import random
from collections.abc import Set
from dataclasses import replace

from .tenants.combination import (
    ERASURES, FORMATS, GIB, GROUP_BYTES, MIB, NEARLY_FULL, PAIRS, POOLS, STEPS, THIN_ONLY, WRITERS,
    Combination, Filling, Profile, Step,
)

Pair = tuple[str, str]

_POOL_CANDIDATES, _TENANT_CANDIDATES = 24, 40
_TENANTS, _STEPS, _FURTHER_STEPS, _MORE_FILLINGS = 3, 3, 6, 4
_WEIGHTS = {"restage": 2, "expand": 2, "replace": 1, "snapshot": 3, "clone": 3, "revert": 3,
            "move": 1}
_LIMITS = ("wbps=1048576", "wiops=100", "rbps=8388608,wbps=4194304,riops=1000,wiops=400")
# A thick tenant and a restored volume need less than this.
_THICK_BYTES = 1536 * MIB


def draw(seed: str, number: int, reached: Set[Pair], may_grow: bool = True) -> Combination:
    """The combination that begins with the round `number`."""
    chance = random.Random(f"{seed}/tenants/{number}")

    def worth(combination: Combination) -> int:
        # `_completed` adds the missing operations of all features that the tenants have.
        features = {feature for feature, _ in pairs(combination)}
        return (3 * sum(feature in features for feature, _ in PAIRS - reached)
                + len(pairs(combination) - reached))

    def candidate() -> Combination:
        pool = chance.choice(POOLS) if may_grow else "fixed"
        erase = chance.choice((*ERASURES, "zero"))
        # A capped pool can need an extension by hand, which gets no space that is under erasure.
        erasing_group = pool == "growing" and erase == "zero" and chance.random() < 0.6
        best = Combination(pool, 0, 0, erase, erasing_group, [])
        for _ in range(_TENANTS):
            best = max([replace(best, tenants=[*best.tenants, _tenant(chance, number, best)])
                        for _ in range(_TENANT_CANDIDATES if reached else 1)], key=worth)
        return best

    # With nothing reached, the best choice would be nearly the same for every seed.
    best = max((candidate() for _ in range(_POOL_CANDIDATES if reached else 1)), key=worth)
    best = _completed(best, reached, chance)
    # The log of an xfs has 64 MiB.
    enough = (192 + 64 * sum(one.thin and one.format == "xfs" for one in best.tenants)) * MIB
    return replace(best, pool_bytes=enough if best.pool == "fixed" else 32 * MIB,
                   most_pool_bytes=GROUP_BYTES - _THICK_BYTES if best.pool == "growing" else enough)


def pairs(combination: Combination) -> set[Pair]:
    """The pairs that the round without faults reaches if its operations succeed."""
    found = set()
    for tenant in combination.tenants:
        for step in (Step("restage"), *tenant.steps):
            removes = ("remove",) if step.kind in (*THIN_ONLY, "backup") else ()
            for operation in ("create", *STEPS[step.kind], *removes):
                thin = not step.to_thick if operation == "restore" else tenant.thin
                found |= {(feature, operation) for feature in combination.features(tenant, thin)}
                if (thin and step.filling and step.filling.operation == operation
                        and combination.pool != "growing"):
                    found.add((NEARLY_FULL, operation))
    return found


def _completed(combination: Combination, reached: Set[Pair], chance: random.Random) -> Combination:
    """Appends the steps that reach new pairs, so that even a slow host reaches all in an hour."""
    steps = [Step(kind, burst=True, filling=replace(_filling(chance, kind), operation=operation))
             for kind, operations in STEPS.items() for operation in operations
             if (NEARLY_FULL, operation) not in reached | pairs(combination)
             and combination.pool != "growing"][-_MORE_FILLINGS:]
    for step in steps:
        combination = _with(combination, step, reached)
    for kind in ("backup", "move", "revert", "snapshot", "clone", "expand", "replace"):
        for _ in combination.tenants:
            combination = _with(combination, Step(kind, burst=True), reached)
    if not combination.erasing_group:
        combination = _with(combination, Step("backup", to_thick=True), reached)
    return combination


def _with(combination: Combination, step: Step, reached: Set[Pair]) -> Combination:
    """Gives the step to the tenant with which it reaches the most new pairs, if it reaches any."""
    choices = [replace(combination, tenants=[replace(one, steps=[*one.steps, step]) if one is chosen
                                             else one for one in combination.tenants])
               for chosen in sorted(combination.tenants, key=lambda one: len(one.steps))
               if _is_possible(step.kind, chosen.thin, combination)]
    return max([combination, *choices], key=lambda choice: len(pairs(choice) - reached))


def _is_possible(kind: str, thin: bool, combination: Combination) -> bool:
    """A move needs space for a thick volume."""
    return (thin or kind not in THIN_ONLY) and not (kind == "move" and combination.erasing_group)


def _tenant(chance: random.Random, number: int, beside: Combination) -> Profile:
    index = len(beside.tenants)
    last = index == _TENANTS - 1
    writers = [kind for kind in WRITERS if all(kind != other.writer for other in beside.tenants)]
    writer = "sqlite" if last and "sqlite" in writers else chance.choice(writers)
    thin = index != 1 or beside.erasing_group or chance.random() < 0.6
    weights = {kind: weight for kind, weight in _WEIGHTS.items() if _is_possible(kind, thin, beside)}
    kinds = chance.choices(list(weights), list(weights.values()), k=_STEPS + _FURTHER_STEPS)
    # Only one thin tenant draws a backup, which takes as long as many other steps.
    if not thin:
        kinds[_STEPS] = "backup"
    elif index == 0:
        kinds[chance.choice((0, _STEPS))] = "backup"
    filled = (chance.randrange(_STEPS), _STEPS + chance.randrange(_FURTHER_STEPS))
    steps = [Step(kind, burst=chance.random() < 0.7 or at in filled, adopts=chance.random() < 0.2,
                  to_thick=kind == "backup" and not beside.erasing_group and chance.random() < 0.3,
                  filling=_filling(chance, kind) if thin and at in filled else None)
             for at, kind in enumerate(kinds)]
    formats = [kind for kind in FORMATS if (kind, writer) != ("block", "sqlite")]
    return Profile(f"r{number}t{index}", thin, chance.choice(formats), writer,
                   encrypted=chance.random() < 0.3,
                   limits=chance.choice(_LIMITS) if chance.random() < 0.4 else "",
                   steps=steps[:_STEPS], further_steps=steps[_STEPS:])


def _filling(chance: random.Random, kind: str) -> Filling:
    size = chance.choice((1, 16, 1024)) * GIB
    return Filling(chance.choice(STEPS[kind]), left=chance.choice((-1, 1, 2, 4)) * MIB, size=size,
                   offset=chance.randrange(size // GIB) * GIB, snapshot=chance.random() < 0.3)
