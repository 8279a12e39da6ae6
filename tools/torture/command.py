"""`./dev torture`: sends random requests while it injects faults, in the test VM."""

import argparse
import random
import shutil
import tempfile
import textwrap
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import replace
from pathlib import Path

from tools.testbed import build, packages
from tools.testbed.errors import DevError
from tools.testbed.paths import BUILD
from tools.testbed.progress import Progress
from tools.testbed.vm import AgentError, CommandFailed, Machine, QemuError, hardware, hosts
from tools.testbed.vm_session import installed_vm, select_host, snapshot

from . import run as torture
from .fixture import CLIENT

_MINUTES = 10.0
_CLIENT_TARGET = "tests/node/support/torture/torture-client"


def add_parser(commands: argparse._SubParsersAction[argparse.ArgumentParser]) -> None:
    kinds = "\n".join(f"  {name:17} {fault.how}" + (f" (off: {fault.off})" if fault.off else "")
                      for name, fault in torture.ALL.items())
    parser = commands.add_parser(
        "torture",
        help="send random requests and inject faults in the test VM; nothing may be lost",
        description=textwrap.fill(
            "Runs rounds in which tenants write to volumes that are staged, expanded, copied and "
            "removed. In every second round, a client adds random requests, and one kind of fault "
            "is injected. Prints the effects of each kind of fault, and the pairs of feature and "
            "operation that the tenants have reached. The exit code is 0 only if nothing was "
            "lost, leaked, wrong or stuck."),
        formatter_class=argparse.RawDescriptionHelpFormatter,
        epilog=f"faults:\n{kinds}",
    )
    parser.add_argument("--minutes", type=float, default=_MINUTES, metavar="N",
                        help=f"begin no pair of rounds after N minutes (default: {_MINUTES:.0f})")
    parser.add_argument("--rounds", type=int, metavar="N",
                        help="begin no pair of rounds after N rounds")
    parser.add_argument("--seed", metavar="S", help="repeat the requests and faults of another run")
    parser.add_argument("--faults", default="", metavar="LIST",
                        help="kinds of faults, by name or prefix, separated by commas, or none "
                        "(default: all that are not off)")
    parser.add_argument("--host", choices=hosts.HOSTS,
                        help="the distribution in the VM (default: this machine's)")
    parser.add_argument("--processors", type=int, choices=range(1, hardware.PROCESSORS + 1),
                        default=hardware.PROCESSORS,
                        help="the CPUs of the VM (default: %(default)s); use 1 on a busy host")
    parser.add_argument("--tree", type=Path, metavar="DIRECTORY",
                        help="test this installed tree instead of the build, such as a copy of "
                        ".cache/install from another commit")
    parser.add_argument("--json", type=Path, metavar="FILE",
                        help="the file for the result (default: build/torture/result.json)")
    parser.set_defaults(run=run)


def run(arguments: argparse.Namespace, progress: Progress) -> int:
    try:
        faults = torture.chosen(arguments.faults)
    except torture.UnknownFault as error:
        raise DevError(f"torture: {error}") from None
    if arguments.tree and not (arguments.tree / "usr/sbin/lvmd").is_file():
        raise DevError(f"torture: {arguments.tree} has no usr/sbin/lvmd: name a copy of "
                       ".cache/install")
    if arguments.host:
        select_host(arguments.host)
    packages.ensure("base", "build", "vm", "e2e")
    seed = arguments.seed or str(random.randrange(1 << 32))
    path = arguments.json or BUILD / "torture" / "result.json"
    options = torture.Options(seed, arguments.minutes, faults, path, arguments.rounds)
    progress(f"torture with --seed {seed}")
    try:
        with (_vm_with(arguments.tree, progress, arguments.processors) if arguments.tree
              else installed_vm(progress, processors=arguments.processors)) as machine:
            tally = torture.run(machine, options, progress)
    except (AgentError, CommandFailed, QemuError) as error:
        raise DevError(f"torture with --seed {seed}: {error}") from error
    print(tally.table(), flush=True)
    return 1 if tally.bad else 0


@contextmanager
def _vm_with(tree: Path, progress: Progress, processors: int) -> Iterator[Machine]:
    """A VM with another version of lvmd, and with the client of this one."""
    built = build.build(progress, replace(build.GCC, targets=(_CLIENT_TARGET,)))
    with tempfile.TemporaryDirectory() as copy:
        shutil.copytree(tree, copy, symlinks=True, dirs_exist_ok=True)
        Path(copy + CLIENT).parent.mkdir(exist_ok=True)
        shutil.copy(built / _CLIENT_TARGET, copy + CLIENT)
        with Machine(snapshot(progress), build_tree=Path(copy), progress=progress,
                     processors=processors) as machine:
            yield machine
