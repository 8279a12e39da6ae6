"""A host on which a case runs lvmctl. It has neither a volume group nor lvmd.yaml at first."""

import json
import re
import shlex
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from tools.testbed.node import Node, machine
from tools.testbed.vm import Machine

MIB, GIB = 1 << 20, 1 << 30
# The exit codes of lvmctl(8).
FAILED, USAGE, NOT_FOUND, DENIED, UNAVAILABLE, CANCELLED = range(1, 7)
CONFIG = "/etc/topolvm/lvmd.yaml"
MOUNTS = "/run/lvmd/mounts"
REPOSITORIES = "/var/lib/lvmd/repositories"
PASSWORD = "repository-secret-Tn4Xc8qLd2"
STOP = "systemctl stop lvmd.service lvmd.socket lvmd-ro.socket"
DIALOGUE = Path(__file__).with_name("terminal_dialogue.py")
_PROGRESS = re.compile(r"(opening|mounting|scanning|copying|verifying|deleting|completing)\b")
_SLOW_SECONDS = 600


@dataclass(frozen=True)
class Run:
    command: str
    code: int
    out: str
    errors: str

    def __repr__(self) -> str:
        return f"$ {self.command}\n{self.out}[stderr]\n{self.errors}[exit code {self.code}]"


class Host(Node):
    """`words` are the arguments of lvmctl, for bash. `before` has variables or another command that
    precede the name of the program."""

    def __init__(self, vm: Machine) -> None:
        super().__init__(vm, f"mkdir -p /run/case && echo {PASSWORD} >/root/password && sync", None,
                         start=False)
        self.machine = vm
        self.write("/root/dialogue.py", DIALOGUE.read_bytes())

    def _run(self, command: str, code: int) -> Run:
        done = self.machine.run(f"{command} 2>/root/errors; code=$?; printf '\\0'; "
                                "cat /root/errors; exit $code", timeout=_SLOW_SECONDS)
        out, _, errors = done.output.partition("\0")
        run = Run(command, done.exit_code, out, errors)
        assert run.code == code, f"expected the exit code {code}:\n{run}"
        return run

    def ctl(self, words: str, code: int = 0, before: str = "") -> Run:
        """Runs lvmctl without a terminal. The case fails unless it exits with `code`."""
        return self._run(f"{before} lvmctl {words}".strip(), code)

    def json(self, words: str, code: int = 0, before: str = "") -> Any:
        return json.loads(self.ctl(f"{words} -o json", code, before).out)

    def refuses(self, words: str, code: int, *parts: str, before: str = "") -> Run:
        """Apart from its progress, lvmctl must print one message of one line, with all `parts`."""
        run = self.ctl(words, code, before)
        lines = [line for line in run.errors.splitlines() if not _PROGRESS.match(line)]
        assert len(lines) == 1 and lines[0].startswith("lvmctl: "), f"expected one line:\n{run}"
        for part in parts:
            assert part in lines[0], f"expected {part!r}:\n{run}"
        return run

    def on_terminal(self, command: str, *dialogue: tuple[str, str], code: int = 0) -> str:
        """Runs a program on a terminal. Waits for each pattern, and then types its keys. Returns
        what the terminal has shown."""
        return self._run(f"python3 /root/dialogue.py {shlex.quote(json.dumps(dialogue))} {command}",
                         code).out

    def until(self, condition: str) -> None:
        self.shell(f"until {{ {condition}; }} >/root/until 2>&1; do ((SECONDS < 240)) || "
                   "{ cat /root/until; lvmctl status; lvmctl list; exit 1; }; sleep 0.3; done")

    def volumes(self) -> set[str]:
        return set(self.ctl("list -o name").out.split())

    def fill(self, name: str, data_mib: int = 1, device_class: str = "thin") -> str:
        """Creates and mounts a volume with a file of random data. Returns its checksum."""
        self.ctl(f"create {name} {32 + 2 * data_mib}Mi --class {device_class}")
        self.ctl(f"mount {name} --format ext4")
        self.shell(f"head -c {data_mib}M /dev/urandom >{MOUNTS}/{name}/file && sync")
        return self.checksum(name)

    def checksum(self, name: str) -> str:
        """Mounts the volume, and returns the checksum of the file that `fill` has written."""
        self.ctl(f"mount {name}")
        return self.shell(f"md5sum <{MOUNTS}/{name}/file")


@contextmanager
def new_host(setup: str = "", share: Path | None = None) -> Iterator[Host]:
    """A new VM. With `setup`, `lvmctl setup` has run with these options."""
    with machine(share) as vm:
        host = Host(vm)
        if setup:
            host.ctl(f"setup --yes {setup}")
        yield host


def repository(name: str) -> str:
    """The options for a local repository."""
    return f"--repository {REPOSITORIES}/{name} --password-file /root/password"


def member_of(group: str) -> str:
    """The value of `before` for a user who is not root, and only in this group."""
    return f"setpriv --reuid 65532 --regid {group} --clear-groups"
