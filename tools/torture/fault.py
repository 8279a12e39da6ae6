"""The base class of faults."""

import random
from abc import ABC, abstractmethod

from .fixture import Fixture


class Fault(ABC):
    """A kind of fault. An object is used in one round; `inject` and `heal` are called
    alternately."""

    name: str
    how: str
    """A description: how the fault is made."""
    times: int = 5
    """The number of injections in a round."""
    wanted: int = 15
    """The number of injections that a long run should reach."""
    hold: tuple[float, float] = (0.0, 0.0)
    """The time in seconds until it is healed."""
    told: bool = False
    """True if health must report NOT_SERVING while the fault lasts."""
    pools: str = ""
    """With "empty" the round begins with new pools, and with "inactive" with used pools that are
    inactive. The first fault then does not wait for the client's progress."""
    early: bool = False
    """True if a run begins with this kind, because it affects the tenants most."""
    fills_pool: bool = False
    """True if writes to a full pool must fail soon. The kernel has one timeout for all pools, so
    the tenants then get a pool that does not grow."""
    breaks_disk: bool = False
    """True if the round compares the conditions of the volumes with reads, before and after `heal`."""
    masked: bool = False
    """True if the tenants must not notice the fault, so that it excuses none of their errors."""
    off: str = ""
    """The reason why the kind runs only on request; "" if it runs by default."""

    def __init__(self, fixture: Fixture, chance: random.Random) -> None:
        self.fixture = fixture
        self.random = chance

    def prepare(self) -> None:
        """Runs before the client starts."""

    @abstractmethod
    def inject(self) -> None: ...

    def heal(self) -> None:
        """Restores the state before `inject`, by any means of an administrator."""

    def misreported(self, healed: bool) -> list[str]:
        """What lvmd reports wrongly while the fault lasts, or after `heal`."""
        return []

    @property
    def ends_client(self) -> bool:
        """True if `inject` ends the client and the tenants, which must then be started again."""
        return False


class NoFault(Fault):
    name = "none"
    how = "no fault"
    times = 0

    def inject(self) -> None:
        raise AssertionError("a round without faults injects none")
