"""`./dev bench move`: moves between two nodes, compared with dd through TLS and a pod's restart."""

import json
import time
from collections.abc import Callable, Iterator
from contextlib import closing
from pathlib import Path
from statistics import median
from typing import Any

from tools.testbed.cluster import objects
from tools.testbed.cluster.claim import Claim
from tools.testbed.cluster.fixture import VOLUME_GROUP, lvmd_yaml
from tools.testbed.cluster.installation import THIN
from tools.testbed.cluster.logical_volume import LogicalVolume
from tools.testbed.cluster.moves import Move, MovesFixture
from tools.testbed.errors import DevError
from tools.testbed.kube.certificates import GUEST_VIEW_OF_HOST
from tools.testbed.progress import Progress
from tools.testbed.vm_session import install_tree

from .bench_vm import TREE
from .options import Options
from .report import table
from .run import Run

_SMALL, _LARGE = 200, 2048
_LIMIT_SECONDS = 1800
_RANDOM = "dd if=/dev/urandom bs=1M iflag=fullblock oflag=direct"
_WRITER = objects.BLOCK_WRITER.replace(objects.DEVICE, f"{objects.PATH}/numbers")
# One end of the pipe: `tls PORT` receives to standard output, and `tls PORT HOST` sends its input.
_TLS = """
import socket, ssl, sys
port, *host = sys.argv[1:]
context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT if host else ssl.PROTOCOL_TLS_SERVER)
if host:
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    stream = context.wrap_socket(socket.create_connection((host[0], port)))
    while data := sys.stdin.buffer.read(1 << 20):
        stream.sendall(data)
    stream.unwrap()
else:
    context.load_cert_chain("/run/tls.pem")
    context.num_tickets = 0
    stream = context.wrap_socket(socket.create_server(("", int(port))).accept()[0], server_side=True)
    while data := stream.recv(1 << 14):
        sys.stdout.buffer.write(data)
    stream.unwrap()
"""


class _Bench:
    def __init__(self, fixture: MovesFixture) -> None:
        self._fixture, self._kubectl = fixture, fixture.plane.kubectl
        self._source, self._target = fixture.nodes
        for each in fixture.nodes:
            each.node.write("/etc/topolvm/lvmd.yaml", lvmd_yaml(each.name).replace("5.0", "999"))
            each.node.write("/run/tls", _TLS)
            each.node.shell(f"lvextend -q -L 3500M {VOLUME_GROUP}/pool; systemctl reload lvmd.service")

    def figures(self) -> Iterator[tuple[str, str, float, str, float, str]]:
        """The name, two named times in seconds, and the goal for their ratio."""
        restart, small, _ = self._with_pod(_SMALL)
        yield "downtime", "move of 200 MiB", small, "restart", restart, "at most 2"
        yield ("200 MiB of data", "in 1 TiB", self._closed("1Ti"), "in 1 GiB", self._closed("1Gi"),
               "at most 1.5")
        _, large, (pipe, first_round) = self._with_pod(_LARGE)
        yield "downtime", "move of 2 GiB", large, "move of 200 MiB", small, "at most 1.2"
        yield "2 GiB", "dd through TLS", pipe, "first round", first_round, "at least 0.8"

    def peak_memory_mib(self) -> float:
        return max(int(each.node.shell(f"grep VmHWM /proc/{each.reconciler.pid()}/status").split()[1])
                   for each in self._fixture.nodes) / 1024

    def _with_pod(self, mib: int) -> tuple[float, float, tuple[float, float]]:
        """The times of a restart, of the restart that completes a move, of the pipe, and of the
        first round."""
        name = f"set-{mib}"
        self._only(self._source.name)
        self._create(objects.stateful_set(name, _WRITER, objects.claim("data", THIN, "3Gi"), 1))
        pod = f"{name}-0"
        _until(lambda: self._running(pod))
        claim = Claim(self._fixture.plane, f"data-{pod}")
        self._source.machine.run(f"{_RANDOM} count={mib} of={claim.pod_target(self._running(pod))}/file",
                                 timeout=_LIMIT_SECONDS, check=True)
        restart = median(self._restart(pod) for _ in range(3)) if mib == _SMALL else 0
        pipe = self._pipe(claim, mib) if mib == _LARGE else 0

        move = self._move(claim)
        [volume] = move.wait("Copying")["volumes"]
        target = LogicalVolume(self._fixture.plane, volume["target"])
        _until(lambda: "moveTo" in claim.logical_volume()["spec"])
        first_round = _until(lambda: self._fixture.plane.read(
            f"/apis/{target.group}/v1/logicalvolumes/{target.name}")["status"].get("move", {}).get("rounds"))
        move.wait("Synced")
        self._only(self._target.name)
        downtime = self._restart(pod)
        self._kubectl("delete", "statefulset", name)
        self._remove(move, claim)
        return restart, downtime, (pipe, first_round)

    def _closed(self, size: str) -> float:
        made = objects.claim(size.lower(), THIN, size, "Block")
        made["metadata"]["annotations"] = {"volume.kubernetes.io/selected-node": self._source.name}
        self._create(made)
        claim = Claim(self._fixture.plane, size.lower())
        _until(lambda: claim.read()["status"]["phase"] == "Bound")
        self._source.node.shell(f"{_RANDOM} count={_SMALL} of=/dev/{VOLUME_GROUP}/{claim.handle()}")
        move = self._move(claim)
        seconds = _until(lambda: move.wait("Done"))
        self._remove(move, claim)
        return seconds

    def _pipe(self, claim: Claim, mib: int) -> float:
        plane, port = self._fixture.plane, self._target.spare_port
        self._target.node.write("/run/tls.pem", plane.server_certificate.read_text() + plane.server_key.read_text())
        self._target.node.shell(
            f"lvcreate -qy -V 3G -n pipe -T {VOLUME_GROUP}/pool; systemd-run -q --unit=pipe sh -c 'python3 /run/tls "
            f"{port} | dd of=/dev/{VOLUME_GROUP}/pipe bs=1M iflag=fullblock oflag=direct conv=fsync'; "
            f"until ss -ltn | grep -q :{port}; do sleep 1; done")
        begin = time.monotonic()
        self._source.machine.run(f"dd if=/dev/{VOLUME_GROUP}/{claim.handle()} bs=1M count={mib} iflag=direct | "
                                 f"python3 /run/tls {port} {GUEST_VIEW_OF_HOST}", timeout=_LIMIT_SECONDS, check=True)
        self._target.node.shell("while systemctl -q is-active pipe; do sleep 0.2; done")
        seconds = time.monotonic() - begin
        self._target.node.shell(f"lvremove -qfy {VOLUME_GROUP}/pipe")
        return seconds

    def _restart(self, pod: str) -> float:
        old = self._running(pod)
        self._kubectl("delete", "pod", pod, "--wait=false")
        return _until(lambda: self._running(pod) not in ("", old))

    def _running(self, pod: str) -> str:
        found = self._fixture.plane.read(f"/api/v1/namespaces/default/pods/{pod}") or {}
        return found["metadata"]["uid"] if found.get("status", {}).get("phase") == "Running" else ""

    def _only(self, name: str) -> None:
        for each in self._fixture.nodes:
            self._kubectl("uncordon" if each.name == name else "cordon", each.name)

    def _create(self, manifest: dict[str, Any]) -> None:
        self._kubectl("create", "--filename=-", input=json.dumps(manifest))

    def _move(self, claim: Claim) -> Move:
        return Move(self._fixture.plane, claim.name).create([claim.name], self._target.name, rateLimit="unlimited")

    def _remove(self, move: Move, claim: Claim) -> None:
        move.wait("Done")
        move.delete()
        claim.delete()
        _until(lambda: not self._fixture.plane.read("/apis/topolvm.io/v1/logicalvolumes")["items"])


def _until(attempt: Callable[[], Any]) -> float:
    """The seconds until `attempt` returns a true value."""
    begin = time.monotonic()
    while not attempt():
        if time.monotonic() - begin > _LIMIT_SECONDS:
            raise DevError(f"bench move: a step has taken more than {_LIMIT_SECONDS} s")
        time.sleep(0.25)
    return time.monotonic() - begin


def run(progress: Progress, output: Path, _options: Options) -> int:
    """Measures on two VMs, prints the table and writes move.json into `output`."""
    told = Run("./dev bench move")
    install_tree(progress, TREE)
    rows = [["", "measured", "ratio", "goal"]]
    with closing(MovesFixture()) as fixture:
        bench = _Bench(fixture)
        for name, one, seconds, other, others, goal in bench.figures():
            rows.append([name, f"{one}: {seconds:.1f} s, {other}: {others:.1f} s", f"{seconds / others:.2f}", goal])
            print(*rows[-1], sep="; ", flush=True)
        rows.append(["reconciler", f"at most {bench.peak_memory_mib():.0f} MiB", "", "at most 64 MiB"])
        stored = {"rows": rows[1:], "run": told.told(fixture.nodes[0].machine)}
    (output / "move.json").write_text(json.dumps(stored, indent=2) + "\n", encoding="utf-8")
    print(f"\n{table('moves', rows)}\n", flush=True)
    return 0
