"""`./dev demo` drives lvmd with lvmctl, with gRPC and with the reconciler, from an empty disk.
`./dev demo snapshot` backs up a volume, loses it and restores it. `./dev demo cluster` shows the life
of a claim in a Kubernetes cluster, and `./dev demo move` its move to another node."""

import argparse
import subprocess
import sys

from tools.testbed import build, packages, process
from tools.testbed.errors import DevError
from tools.testbed.paths import CACHE, ROOT
from tools.testbed.progress import Progress
from tools.testbed.vm_session import install_tree, installed_vm

from . import suites
from .parts import Runner
from .vm_command import write_through

_VOLUME, _SNAPSHOT, _CLUSTER, _MOVE = "volume", "snapshot", "cluster", "move"
_SCRIPTS = {_VOLUME: "demo.sh", _SNAPSHOT: "snapshot.sh"}
_UNUSED = (*build.TEST_PROGRAMS, "*/csi-controller", "*/lvmd-release-staging")
_TREES = {
    _VOLUME: build.Tree(CACHE / "install-demo", without=(*_UNUSED, "*/restic", "*-mover")),
    _SNAPSHOT: build.Tree(CACHE / "install-demo", without=(*_UNUSED, "*/lvmd-reconciler", "*/grpcurl")),
    _CLUSTER: build.Tree(without=("*-tests", "*/torture-client", "*/bench/*", "/usr/bin/lvmctl")),
    _MOVE: build.Tree(without=("*-tests", "*/torture-client", "*/bench/*")),
}
# What a demo builds, and the minutes of its first run and of later runs with two CPUs.
_PLANS = {
    _VOLUME: ("lvmd, lvmctl, the reconciler and grpcurl", "6 to 15", "about a minute"),
    _SNAPSHOT: ("lvmd, lvmctl and restic", "11 to 20", "five to eight minutes"),
    _CLUSTER: ("lvmd and Kubernetes", "18 to 36", "about five minutes"),
    _MOVE: ("lvmd and Kubernetes", "25 to 45", "eight to fifteen minutes"),
}
_LIMIT_SECONDS = 15 * 60


def add_parser(commands: argparse._SubParsersAction[argparse.ArgumentParser]) -> None:
    parser = commands.add_parser(
        "demo",
        help="create a volume and its snapshot, restore a lost volume from its backup, or use a claim "
        "in a Kubernetes cluster",
        description="volume: sets up a host with lvmctl, expands and snapshots a volume, calls lvmd "
        "with grpcurl, lets the reconciler follow a manifest, and undoes a removal. snapshot: mounts a volume, writes files, backs it "
        "up, destroys it, restores it and compares. cluster: starts a Kubernetes cluster, and shows "
        "a claim with a pod, growth, a snapshot, a clone and the deletion. move: retires one of two "
        "nodes while a pod writes. Each runs in the test VM.",
    )
    parser.add_argument("story", choices=list(_PLANS), nargs="?", default=_VOLUME,
                        help=f"the demo to run (default: {_VOLUME})")
    parser.set_defaults(run=run)


def run(arguments: argparse.Namespace, progress: Progress) -> int:
    built, first, later = _PLANS[arguments.story]
    print(f"The demo installs missing Debian packages, builds {built}, and runs in a VM that it "
          "creates meanwhile.\n"
          f"With two CPUs, the first run takes {first} minutes, and a later run {later}.",
          file=sys.stderr, flush=True)
    if arguments.story not in _SCRIPTS:
        return _cluster(progress, arguments.story)
    with installed_vm(progress, ROOT / "tools/demo", _TREES[arguments.story]) as machine:
        done = machine.run(f"bash /mnt/{_SCRIPTS[arguments.story]}", timeout=_LIMIT_SECONDS,
                           on_output=write_through)
    if done.timed_out:
        raise DevError(f"the demo did not end within {_LIMIT_SECONDS // 60} minutes")
    return done.exit_code


def _cluster(progress: Progress, story: str) -> int:
    part = suites.CLUSTER.parts[0]
    packages.ensure(*part.groups)
    with process.thread_pool(1) as meanwhile:
        prepared = meanwhile.submit(Runner(progress).prepare, part)
        install_tree(progress, _TREES[story])
        prepared.result()
    return subprocess.run(
        [sys.executable, "-m", "tools.demo.cluster", story], cwd=ROOT, check=False,
        env=process.environment() | {"LVMD_SUITE": f"demo-{story}"}).returncode
