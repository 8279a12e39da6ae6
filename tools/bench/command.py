"""`./dev bench`: measurements. Each is a module in tools/bench with `run(progress, output, options)
-> int`."""

import argparse
import importlib
import textwrap
from pathlib import Path

from tools.testbed import packages, process
from tools.testbed.errors import DevError
from tools.testbed.paths import BUILD
from tools.testbed.progress import Progress

from .options import Options

_ALL, _REPORT = "all", "report"
# Name, module, description.
_BENCHES = {
    _ALL: ("everything", "peer, load, idle, reconcile, csi and transfer, then report"),
    "peer": ("peer", "lvmd and TopoLVM's lvmd in one VM"),
    "load": ("load", "lvmd's memory over 10,000 calls"),
    "idle": ("idle", "the wake-ups and the processor time of lvmd and TopoLVM's lvmd without calls"),
    "reconcile": ("reconcile", "the reconciler: traffic and memory with 10,000 CRs, a restart"),
    "csi": ("csi", "claims and pods with lvmd's CSI driver and TopoLVM's, in one cluster"),
    "transfer": ("transfer", "backup and restore of 1 GB, compared with restic alone"),
    "move": ("move", "moves between two VMs, compared with dd through TLS and with a restart"),
    "io": ("volume_io", "fio on plain, encrypted and limited volumes, and on ones made by hand"),
    "cluster": ("cluster", "csi-controller and TopoLVM's controller with simulated nodes; no VM"),
}
_REPORT_TEXT = "no measurement: judges and draws the stored numbers"
# TopoLVM's lvmd is measured in two halves.
_FEWEST_CALLS = 2
_CALLS, _PODS, _TURNS = 12, 12, 2
# More volumes do not fit on the VM's disk.
_FEWEST_VOLUMES, _MOST_VOLUMES = 12, 1100
_FEWEST_OWN = 10
_NODES, _VOLUMES_OF_A_NODE = (50, 500, 5000), 30
_FEWEST_NODES, _MOST_NODES, _MOST_IN_A_CLUSTER = 3, 5000, 150_000
_MOST_FOREIGN = 50_000
# The size that leaves space for a snapshot, a restored copy and two repositories of it.
_FEWEST_MEGABYTES, _MOST_MEGABYTES = 10, 1500


def add_parser(commands: argparse._SubParsersAction[argparse.ArgumentParser]) -> None:
    texts = {name: text for name, (_, text) in _BENCHES.items()} | {_REPORT: _REPORT_TEXT}
    parser = commands.add_parser(
        "bench",
        help="measure: " + ", ".join(texts),
        description=textwrap.fill(
            "Measures in the test VM; prints tables, stores them as build/bench/NAME.json, "
            "lists the goals that are met, and draws plots."),
        formatter_class=argparse.RawDescriptionHelpFormatter,
        epilog="\n".join(f"  {name:9} {text}" for name, text in texts.items()),
    )
    parser.add_argument("name", choices=list(texts), nargs="?", default=_ALL,
                        help=f"the measurement (default: {_ALL})")
    parser.add_argument("--calls", type=_calls, metavar="N",
                        help=f"the number of calls of each kind (default: {_CALLS}); for csi, "
                        f"of pods (default: {_PODS}); for transfer, of transfers of each kind "
                        f"(default: {_TURNS})")
    parser.add_argument("--volumes", type=_volumes, nargs="+", metavar="N",
                        help="the number of volumes in the group; several numbers are measured one "
                        "after another (default: 12 1010); for cluster, one number for each of "
                        f"--nodes (default: {_VOLUMES_OF_A_NODE} a node)")
    parser.add_argument("--nodes", type=_nodes, nargs="+", default=_NODES, metavar="N",
                        help="for cluster: the numbers of nodes (default: 50 500 5000)")
    parser.add_argument("--activate", action="store_true",
                        help="also activate the volumes that are added to the first 12")
    parser.add_argument("--keep-removed", action="store_true",
                        help="for peer: lvmd keeps removed volumes; the numbers are only printed")
    parser.add_argument("--own", type=_own, default=1000, metavar="N",
                        help="for reconcile: the number of CRs of the node at the restart (default: "
                        "1000); before it, at most a hundred of them")
    parser.add_argument("--foreign", type=_foreign, default=10_000, metavar="N",
                        help="for reconcile: the largest number of CRs of other nodes (default: "
                        "10000)")
    parser.add_argument("--megabytes", type=_megabytes, default=1000, metavar="N",
                        help="for transfer: the MB that are backed up and restored (default: 1000); "
                        "with 0, it measures only the large thin and the thick volumes")
    parser.add_argument("--write", action="store_true",
                        help=f"with {_REPORT}: also fill the tables of docs/reference/performance.md")
    parser.add_argument("--from", type=Path, dest="directory", metavar="DIR",
                        help=f"with {_REPORT}: the numbers (default: build/bench)")
    parser.set_defaults(run=run)


def run(arguments: argparse.Namespace, progress: Progress) -> int:
    output = BUILD / "bench"
    if arguments.name == _REPORT:
        return _report(progress, arguments.directory or output, arguments.write)
    if arguments.write or arguments.directory:
        raise DevError(f"bench: --write and --from are options of {_REPORT}")
    volumes, clusters = _sizes(arguments)
    process.end_normally_on_sigterm()
    groups = {"cluster": (), "io": ("vm", "fio")}.get(arguments.name, ("vm",))
    packages.ensure("base", "build", "e2e", *groups)
    bench = importlib.import_module(f"tools.bench.{_BENCHES[arguments.name][0]}")
    output.mkdir(parents=True, exist_ok=True)
    options = Options(
        calls=arguments.calls or _CALLS, volumes=volumes, clusters=clusters,
        activate=arguments.activate, pods=arguments.calls or _PODS, own=arguments.own,
        foreign=arguments.foreign, turns=arguments.calls or _TURNS, megabytes=arguments.megabytes,
        keep_removed=arguments.keep_removed)
    done = int(bench.run(progress, output, options))
    if done != 0 or arguments.name != _ALL:
        return done
    return _report(progress, output, write=False)


def _sizes(arguments: argparse.Namespace) -> tuple[tuple[int, ...], tuple[tuple[int, int], ...]]:
    """The volumes of a group in the VM, and the nodes and volumes of simulated clusters."""
    if arguments.name != "cluster":
        if max(arguments.volumes or [0]) > _MOST_VOLUMES:
            raise DevError(f"bench: at most {_MOST_VOLUMES} volumes fit on the disk of the VM")
        return tuple(arguments.volumes or (12, 1010)), ()
    volumes = arguments.volumes or [_VOLUMES_OF_A_NODE * nodes for nodes in arguments.nodes]
    if len(volumes) != len(arguments.nodes):
        raise DevError("bench: --volumes needs one number for each number of --nodes")
    return (), tuple(zip(arguments.nodes, volumes, strict=True))


def _report(progress: Progress, directory: Path, write: bool) -> int:
    results = importlib.import_module("tools.bench.results")
    return int(results.show(progress, directory, write))


def _calls(text: str) -> int:
    if not text.isdecimal() or int(text) < _FEWEST_CALLS:
        raise argparse.ArgumentTypeError(
            f"'{text}' is not a valid number of calls: at least {_FEWEST_CALLS}")
    return int(text)


def _volumes(text: str) -> int:
    return _between(text, "volumes", _FEWEST_VOLUMES, _MOST_IN_A_CLUSTER)


def _nodes(text: str) -> int:
    return _between(text, "nodes", _FEWEST_NODES, _MOST_NODES)


def _own(text: str) -> int:
    return _between(text, "CRs of one node", _FEWEST_OWN, _MOST_VOLUMES)


def _foreign(text: str) -> int:
    return _between(text, "CRs of other nodes", 0, _MOST_FOREIGN)


def _megabytes(text: str) -> int:
    return 0 if text == "0" else _between(text, "MB", _FEWEST_MEGABYTES, _MOST_MEGABYTES)


def _between(text: str, what: str, fewest: int, most: int) -> int:
    if not text.isdecimal() or not fewest <= int(text) <= most:
        raise argparse.ArgumentTypeError(
            f"'{text}' is not a valid number of {what}: {fewest} to {most}")
    return int(text)
