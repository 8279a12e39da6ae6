"""The test VM for a benchmark."""

from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from tools.testbed import vm
from tools.testbed.build import OPTIMIZED, Tree
from tools.testbed.progress import Progress
from tools.testbed.vm_session import installed_vm

TREE = Tree(variant=OPTIMIZED, without=("*-tests", "*/torture-client"))


@contextmanager
def bench_vm(progress: Progress, share: Path | None = None) -> Iterator[vm.Machine]:
    """`installed_vm`, like a host."""
    with installed_vm(progress, share, TREE) as machine:
        make_like_a_host(machine)
        yield machine


# The tests' VM has neither, to save time (tools/testbed/vm/README.md).
_LIKE_A_HOST = """
sysctl -q -w kernel.randomize_va_space=2
systemctl unmask --quiet systemd-logind.service
systemctl start systemd-logind.service
"""


def make_like_a_host(machine: vm.Machine) -> None:
    """From now on processes have random addresses, and logind runs."""
    machine.run(f"set -e\n{_LIKE_A_HOST}", check=True)
