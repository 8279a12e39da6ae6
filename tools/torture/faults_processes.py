"""Processes that are killed, stopped and restarted."""

from .fault import Fault
from .layout import CONFIG, GROUPS

_PLACES = {
    "supervisor": ("/usr/sbin/lvmd ",),
    "server": ("/usr/libexec/lvmd/lvmd-server",),
    "observer": tuple(f"/usr/libexec/lvmd/lvmd-observer {group} " for group in GROUPS),
    "worker": tuple(f"/usr/libexec/lvmd/lvmd-worker {group} " for group in GROUPS),
}


class _ToProcess(Fault):
    process: str

    def pick(self) -> list[int]:
        """The process, or one of several; None while it is being restarted."""
        pids = [pid for prefix in _PLACES[self.process] for pid in self.fixture.pids(prefix)]
        return [self.random.choice(pids)] if pids else []

    def signal(self, name: str, pids: list[int]) -> None:
        if pids:
            self.fixture.try_shell(f"kill -{name} {' '.join(map(str, pids))}")


class _Kill(_ToProcess):
    times = 8

    def inject(self) -> None:
        self.signal("KILL", self.pick())


class _Stop(_ToProcess):
    times = 8
    hold = (2.0, 5.0)

    def inject(self) -> None:
        self.stopped = self.pick()
        self.signal("STOP", self.stopped)

    def heal(self) -> None:
        self.signal("CONT", self.stopped)


class Freeze(_Stop):
    name = "freeze"
    how = "SIGSTOP of a process picked at random until it is replaced, at most 40 s"
    times = 5
    hold = (0.0, 0.0)

    def inject(self) -> None:
        self.process = self.random.choice(list(_PLACES))
        super().inject()
        for pid in self.stopped:
            self.fixture.try_shell(f"while test $SECONDS -lt 40 -a -d /proc/{pid}; do sleep 0.5; done")


def _of_each(kind: type[_ToProcess], verb: str, how: str) -> list[type[Fault]]:
    return [type(f"{verb}_{process}", (kind,), {
        "name": f"{verb}-{process}", "process": process, "how": how.format(process),
    }) for process in _PLACES]


class KillAll(_ToProcess):
    name = "kill-all"
    how = "SIGKILL of every process of lvmd at once"
    times = 8

    def inject(self) -> None:
        self.signal("KILL", [pid for prefixes in _PLACES.values() for prefix in prefixes
                             for pid in self.fixture.pids(prefix)])


class KillMounter(Fault):
    name = "kill-mounter"
    how = "SIGKILL of the mounters, up to 1 s after one is seen"
    early = True
    times = 3

    def inject(self) -> None:
        self.fixture.try_shell(
            "while test $SECONDS -lt 20; do pgrep -x lvmd-mounter && "
            f"sleep {self.random.random():.2f} && pkill -KILL -x lvmd-mounter && break; "
            "sleep 1; done")


class KillWithEmptyPools(Fault):
    name = "kill-empty-pools"
    how = "the round begins with new pools; SIGKILL of lvmd, first while it activates a pool"
    pools = "empty"
    times = 3
    # LVM runs thin_check when the parts of a pool are active and the pool is not.
    _CHECK = b"""#!/bin/bash
[[ -b ${!#} ]] && mkdir /run/torture-check 2>/dev/null && sleep 60
exec /usr/sbin/thin_check "$@"
"""

    def prepare(self) -> None:
        self.fixture.machine.write_file("/usr/local/bin/slow-check", self._CHECK, 0o755)
        self.fixture.shell("rm -rf /run/torture-check; echo 'global { thin_check_executable = "
                         "\"/usr/local/bin/slow-check\" }' >/etc/lvm/lvmlocal.conf")

    def inject(self) -> None:
        self.fixture.shell("until test -d /run/torture-check; do sleep 0.1; done; "
                         ": >/etc/lvm/lvmlocal.conf; systemctl kill -s KILL lvmd.service || true")


class KillWithInactivePools(KillWithEmptyPools):
    name = "kill-inactive-pools"
    how = "the round begins with inactive pools; SIGKILL of lvmd, first while it activates a pool"
    pools = "inactive"


class KillStorm(_ToProcess):
    name = "kill-storm"
    how = "SIGKILL of a process picked at random, eight times, a second apart at most"
    early = True
    times = 2

    def inject(self) -> None:
        for _ in range(8):
            self.process = self.random.choice(list(_PLACES))
            self.signal("KILL", self.pick())
            self.fixture.shell(f"sleep {self.random.uniform(0.1, 1.0):.2f}")


class Restart(Fault):
    name = "restart"
    how = "systemctl restart lvmd"
    times = 8

    def inject(self) -> None:
        self.fixture.shell("systemctl restart lvmd.service", timeout=120)


class Reload(Fault):
    name = "reload"
    how = "lvmd.yaml with other classes, systemctl reload lvmd, and back"
    times = 8
    hold = (0.5, 2.0)
    _CHANGES = (
        ("spare-gb: 0}\n  - name: thin-a", "spare-gb: 0}\n  - {name: more, volume-group: vg_a, "
         "type: thin, spare-gb: 0, thin-pool: {name: other, overprovision-ratio: 1.0}}\n"
         "  - name: thin-a"),
        ("name: thin-b", "name: thin-renamed"),
        ("thick-b, volume-group: vg_b, spare-gb: 0", "thick-b, volume-group: vg_b, spare-gb: 1"),
    )

    def inject(self) -> None:
        before, after = self.random.choice(self._CHANGES)
        if before not in CONFIG:
            raise AssertionError(f"the configuration has no '{before}'")
        self._apply(CONFIG.replace(before, after))

    def heal(self) -> None:
        self._apply(CONFIG)

    def _apply(self, text: str) -> None:
        self.fixture.write_config(text)
        self.fixture.shell("systemctl reload lvmd.service", timeout=120)


class PowerCut(Fault):
    name = "power-cut"
    how = "the VM is reset in whatever it does, and boots again"
    times = 1
    wanted = 4
    early = True

    def inject(self) -> None:
        self.fixture.cut_power()

    @property
    def ends_client(self) -> bool:
        return True


FAULTS: list[type[Fault]] = [
    PowerCut, *_of_each(_Kill, "kill", "SIGKILL of the {}"), KillMounter, KillAll, KillStorm,
    KillWithEmptyPools, KillWithInactivePools,
    *_of_each(_Stop, "stop", "SIGSTOP of the {}, SIGCONT after 2 to 5 s"),
    Freeze, Restart, Reload,
]
