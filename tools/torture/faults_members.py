"""Members of the tenants' md mirror that die, get bad sectors, return with old data, or are
replaced."""

from .fault import Fault
from .layout import DATA_OFFSET, MEMBER_BYTES, MEMBERS, SIDES, linear_table
from .tenants.combination import MIB

_SECTORS = MEMBER_BYTES // 512
_COPY_SECONDS = 900
_REPORT_SECONDS = 60


class Replacement(Fault):
    name = "member-replaced"
    how = "lvmctl disk replace of a working member of the tenants' mirror"
    masked = True
    times, wanted = 2, 6
    report = ""
    """What `lvmctl status` must say about the member, as a regular expression."""

    def prepare(self) -> None:
        self._side = self.random.randrange(len(SIDES))

    def inject(self) -> None:
        # The sides take turns, so that the tenants depend on the copy that the last `heal` made.
        self._side = 1 - self._side
        self._new, self._old = sorted(SIDES[self._side], key=self._used().count)

    def heal(self) -> None:
        self._lvmctl(f"disk replace /dev/mapper/{self._old} /dev/mapper/{self._new}")

    def misreported(self, healed: bool) -> list[str]:
        if healed:
            if self._old not in self._used() and "Magic" in self.fixture.try_shell(
                    f"mdadm --examine /dev/mapper/{self._old}"):
                return [f"{self._old} has left the array, but is not erased: {self._said}"]
            # A full pool also changes the exit code, and mismatches are only a notice.
            wanted = "a complete mirror"
            test = ("grep -qF '[2/2] [UU]' /proc/mdstat && [[ $said == *vg_t* && "
                    "! $said =~ /dev/mapper/md_|array.*(degraded|has.lost) ]]")
        elif self.report:
            wanted = f"/dev/mapper/{self._old} .*{self.report}"
            test = f"grep -Eq '{wanted}' <<<$said && test $code != 0"
        else:
            return []
        said = self.fixture.try_shell(
            f"while test $SECONDS -lt {_REPORT_SECONDS}; do said=$(lvmctl status 2>&1); code=$?; "
            f'{test} && exit; sleep 2; done; echo "$said"; cat /proc/mdstat')
        return [f"lvmctl status does not report {wanted}: {said}"] if said else []

    def _used(self) -> list[str]:
        return self.fixture.shell("cat /sys/block/md*/slaves/*/dm/name").split()

    def _lvmctl(self, words: str) -> None:
        self._said = self.fixture.shell(f"lvmctl {words} --yes", timeout=_COPY_SECONDS)

    def _renew_old(self) -> None:
        """Makes the broken device an empty one that works."""
        disk, start = MEMBERS[self._old]
        self.fixture.shell(f"dd if=/dev/zero of={disk} seek={start} count=16 oflag=direct")
        self.fixture.swap(self._old, linear_table(self._old))


class Death(Replacement):
    name = "member-dead"
    how = "dm-error below a member of the tenants' mirror, and lvmctl disk replace"
    early = True
    hold = (5.0, 10.0)
    report = "has failed"

    def inject(self) -> None:
        super().inject()
        self.fixture.swap(self._old, f"0 {_SECTORS} error")

    def heal(self) -> None:
        super().heal()
        self._renew_old()


class StaleReturn(Death):
    name = "member-stale"
    how = "dm-error below a member of the tenants' mirror, its return, and lvmctl disk reattach"

    def inject(self) -> None:
        super().inject()
        self.fixture.shell("until grep -q '(F)' /proc/mdstat; do sleep 0.5; done; sleep 5")
        # During the hold, the member could answer reads with old data.
        self.fixture.swap(self._old, linear_table(self._old))

    def heal(self) -> None:
        self._lvmctl(f"disk reattach /dev/mapper/{self._old}")


class BadSectors(Replacement):
    name = "member-sectors"
    how = "bad sectors on a member of the tenants' mirror, lvmctl scrub, and lvmctl disk replace"
    early = True
    report = "has [0-9]+ bad sectors"
    # The pool begins in the first extents, so the tenants meet some of the sectors.
    _RANGES, _WITHIN_BYTES = 32, 128 * MIB

    def inject(self) -> None:
        super().inject()
        disk, start = MEMBERS[self._old]
        places = range(DATA_OFFSET // 512, (DATA_OFFSET + self._WITHIN_BYTES) // 512, 16)
        table, good = "", 0
        for bad in sorted(self.random.sample(places, self._RANGES)):
            table += f"{good} {bad - good} linear {disk} {start + good}\n{bad} 8 error\n"
            good = bad + 8
        self.fixture.swap(self._old, f"{table}{good} {_SECTORS - good} linear {disk} {start + good}")
        # The scrub fails when it finds the sectors.
        self.fixture.try_shell("lvmctl scrub --yes", timeout=_COPY_SECONDS)

    def heal(self) -> None:
        # The bad sectors cannot be erased.
        self._lvmctl(f"disk replace --force /dev/mapper/{self._old} /dev/mapper/{self._new}")
        self._renew_old()


FAULTS: list[type[Fault]] = [Death, BadSectors, StaleReturn, Replacement]
