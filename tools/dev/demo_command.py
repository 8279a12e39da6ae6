"""`./dev demo` shows the life of a logical volume, from its manifest to its removal.
`./dev demo snapshot` backs up a volume, loses it and restores it. `./dev demo cluster` shows the life
of a claim in a Kubernetes cluster."""

from __future__ import annotations

import argparse
import os
import shutil
import subprocess
import sys
from pathlib import Path

from tools.testbed import build, packages, process
from tools.testbed.errors import DevError
from tools.testbed.paths import CACHE, ROOT
from tools.testbed.progress import Progress
from tools.testbed.vm_session import go_program, install_tree, installed_vm

from . import suites
from .parts import Runner
from .vm_command import write_through

_SCRIPT = Path("tools/demo/demo.sh")
_VOLUME, _SNAPSHOT, _CLUSTER = "volume", "snapshot", "cluster"
_SCRIPTS = {_VOLUME: _SCRIPT, _SNAPSHOT: _SCRIPT.with_name("snapshot.sh")}
_UNUSED = (*build.TEST_PROGRAMS, "*/csi-controller", "*/lvmd-release-staging")
_TREES = {
    _VOLUME: build.Tree(CACHE / "install-demo", without=(*_UNUSED, "*/restic", "*-mover")),
    _SNAPSHOT: build.Tree(CACHE / "install-demo", without=_UNUSED),
    _CLUSTER: build.Tree(without=("*-tests", "*/torture-client", "*/bench/*")),
}
# What a demo builds, and the minutes of its first run and of later runs with two CPUs.
_PLANS = {
    _VOLUME: ("lvmd and grpcurl", "6 to 12", "less than a minute"),
    _SNAPSHOT: ("lvmd, grpcurl and restic", "11 to 20", "five to eight minutes"),
    _CLUSTER: ("lvmd and Kubernetes", "18 to 36", "about five minutes"),
}
_LIMIT_SECONDS = 15 * 60


def add_parser(commands: argparse._SubParsersAction[argparse.ArgumentParser]) -> None:
    parser = commands.add_parser(
        "demo",
        help="create a volume from a manifest, restore a lost volume from its backup, or use a claim "
        "in a Kubernetes cluster",
        description="volume: starts lvmd and the reconciler, creates, grows, lists, snapshots and "
        "deletes a volume, and prints LVM's view at each step. snapshot: mounts a volume, writes "
        "files, backs up a snapshot, destroys the volume, restores it and compares. cluster: starts a "
        "Kubernetes cluster whose node is the test VM, and shows a claim with a pod, growth, a "
        "snapshot, a clone and the deletion. Runs in the test VM, unless --here is given.",
    )
    parser.add_argument("story", choices=[*_SCRIPTS, _CLUSTER], nargs="?", default=_VOLUME,
                        help=f"the demo to run (default: {_VOLUME})")
    parser.add_argument("--here", action="store_true",
                        help="run on this host (needs root, device-mapper and lvm2), on a volume "
                        "group in a separate file")
    parser.set_defaults(run=run)


def run(arguments: argparse.Namespace, progress: Progress) -> int:
    if arguments.here and arguments.story != _VOLUME:
        raise DevError(f"demo {arguments.story} changes the host: it runs in the test VM only")
    built, first, later = _PLANS[arguments.story]
    where = "on this host" if arguments.here else "in a VM that it creates meanwhile"
    print(f"The demo installs missing Debian packages, builds {built}, and runs {where}.\n"
          f"With two CPUs, the first run takes {first} minutes, and a later run {later}.",
          file=sys.stderr, flush=True)
    if arguments.here:
        return _here(progress)
    if arguments.story == _CLUSTER:
        return _cluster(progress)
    script = _SCRIPTS[arguments.story]
    with installed_vm(progress, ROOT / script.parent, _TREES[arguments.story]) as machine:
        done = machine.run(f"bash /mnt/{script.name}", timeout=_LIMIT_SECONDS,
                           on_output=write_through)
    if done.timed_out:
        raise DevError(f"the demo did not end within {_LIMIT_SECONDS // 60} minutes")
    return done.exit_code


def _cluster(progress: Progress) -> int:
    part = suites.CLUSTER.parts[0]
    packages.ensure(*part.groups)
    with process.thread_pool(1) as meanwhile:
        prepared = meanwhile.submit(Runner(progress).prepare, part)
        install_tree(progress, _TREES[_CLUSTER])
        prepared.result()
    return subprocess.run(
        [sys.executable, "-m", "tools.demo.cluster"], cwd=ROOT, check=False,
        env=process.environment() | {"LVMD_SUITE": "demo-cluster"}).returncode


def _here(progress: Progress) -> int:
    for what, ok in (
        ("root", os.geteuid() == 0),
        ("device-mapper (/dev/mapper/control)", Path("/dev/mapper/control").exists()),
        ("lvm2 (the lvm program)", shutil.which("lvm") is not None),
    ):
        if not ok:
            raise DevError(f"demo --here needs {what}; without --here it runs in the test VM")
    packages.ensure("e2e")
    grpcurl = go_program("grpcurl", progress)
    tree = build.install_tree(progress, _TREES[_VOLUME])
    environment = dict(os.environ, LVMD_DEMO_TREE=str(tree))
    environment["PATH"] = f"{grpcurl.parent}:{environment['PATH']}"
    demo = subprocess.Popen(["bash", ROOT / _SCRIPT, "--here"], env=environment, cwd=ROOT,
                            start_new_session=True)
    try:
        return demo.wait()
    finally:
        # The script removes its volume group from the host when it ends, so it gets one signal.
        demo.terminate()
        demo.wait()
