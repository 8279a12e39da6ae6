"""`./dev demo cluster` shows with kubectl the life of a claim, its volume and its pod, and
`./dev demo move` the retirement of a node. This is a separate program, which runs after `./dev` has
built what it needs."""

import json
import os
import shlex
import subprocess
import sys
import time
from collections.abc import Callable
from typing import Any

from tools.testbed import paths
from tools.testbed.cluster import installation, fixture, objects
from tools.testbed.cluster.claim import Claim
from tools.testbed.cluster.fixtures import kept
from tools.testbed.cluster.moves import MovesFixture
from tools.testbed.vm.cluster import IMAGE

_WAIT_SECONDS = 300.0
_CLAIM, _RESTORED, _CLONE, _ENCRYPTED = "data", "restored", "clone", "encrypted"
_ALL_CLAIMS = (_CLAIM, _RESTORED, _CLONE, _ENCRYPTED)
_READER = "reader"


def _claim(name: str, source: str = "", storage_class: str = installation.THIN) -> str:
    return f"""\
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: {name}
spec:
  storageClassName: {storage_class}
  accessModes: [ReadWriteOnce]
  resources: {{requests: {{storage: 256Mi}}}}
{source}"""


def _pod(name: str, claims: tuple[str, ...]) -> str:
    mounts = "".join(f"        - {{name: {claim}, mountPath: /{claim}}}\n" for claim in claims)
    volumes = "".join(f"    - name: {claim}\n      persistentVolumeClaim: {{claimName: {claim}}}\n"
                      for claim in claims)
    return f"""\
apiVersion: v1
kind: Pod
metadata:
  name: {name}
spec:
  terminationGracePeriodSeconds: 1
  containers:
    - name: shell
      image: {IMAGE}
      imagePullPolicy: Never
      command: [sleep, infinity]
      volumeMounts:
{mounts}  volumes:
{volumes}"""


_SNAPSHOT = f"""\
apiVersion: snapshot.storage.k8s.io/v1
kind: VolumeSnapshot
metadata:
  name: before
spec:
  volumeSnapshotClassName: {installation.SNAPSHOTS}
  source: {{persistentVolumeClaimName: {_CLAIM}}}
"""
_ENCRYPTED_CLASS = f"""\
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata:
  name: {_ENCRYPTED}
provisioner: {installation.DRIVER}
volumeBindingMode: WaitForFirstConsumer
parameters:
  topolvm.io/encrypted: "true"
  topolvm.io/write-bytes-per-second: 1Mi
  csi.storage.k8s.io/node-stage-secret-name: volume-key
  csi.storage.k8s.io/node-stage-secret-namespace: default
"""
_FROM_SNAPSHOT = "  dataSource: {apiGroup: snapshot.storage.k8s.io, kind: VolumeSnapshot, name: before}\n"
_FROM_CLAIM = f"  dataSource: {{kind: PersistentVolumeClaim, name: {_CLAIM}}}\n"


class Story:
    """Prints each command and its output. Raises KubeError if one fails."""

    def __init__(self, bed: fixture.Fixture) -> None:
        self._bed = bed
        self._volume = ""

    def tell(self) -> None:
        self._show_cluster()
        self._make_claim()
        self._write()
        self._grow()
        self._copy()
        self._encrypt()
        self._remove()

    def _show_cluster(self) -> None:
        _say("A cluster: one node with kubelet, and lvmd as its CSI driver. No pod is privileged")
        self._kubectl("get", "nodes,csidrivers,csinodes,storageclasses")
        self._on_node("lvs", "-o", "lv_name,lv_size,pool_lv", fixture.VOLUME_GROUP)

    def _make_claim(self) -> None:
        _say("A claim, and a pod that uses it")
        self._create(_claim(_CLAIM), _pod("writer", (_CLAIM,)))
        self._wait_for("pod/writer", "condition=Ready")
        self._kubectl("get", "persistentvolumeclaims,persistentvolumes")
        self._volume = Claim(self._bed.plane, _CLAIM).volume_name
        self._kubectl("get", "logicalvolumes.topolvm.io")
        self._on_node("lvs", "-o", "lv_name,lv_size,pool_lv", fixture.VOLUME_GROUP)

    def _write(self) -> None:
        _say("The pod writes a file")
        self._in_pod("writer", f"echo written before the snapshot >/{_CLAIM}/file && sync")
        self._in_pod("writer", f"df -h /{_CLAIM}")

    def _grow(self) -> None:
        _say("The claim grows to 512 MiB while the pod runs. kubelet checks its volumes once a minute")
        self._kubectl("patch", "persistentvolumeclaim", _CLAIM,
                      '--patch={"spec":{"resources":{"requests":{"storage":"512Mi"}}}}')
        self._wait_for(f"persistentvolumeclaim/{_CLAIM}",
                       "jsonpath={.status.capacity.storage}=512Mi")
        self._in_pod("writer", f"df -h /{_CLAIM}")

    def _copy(self) -> None:
        _say("A snapshot")
        self._create(_SNAPSHOT)
        self._wait_for("volumesnapshot/before", "jsonpath={.status.readyToUse}=true")
        self._in_pod("writer", f"echo written after the snapshot >/{_CLAIM}/file && sync")
        self._kubectl("get", "volumesnapshots")
        _say("A claim with the content of the snapshot, a clone of the first claim, and a pod that "
             "reads both")
        self._create(_claim(_RESTORED, _FROM_SNAPSHOT).replace("256Mi", "512Mi"),
                     _claim(_CLONE, _FROM_CLAIM).replace("256Mi", "512Mi"),
                     _pod(_READER, (_RESTORED, _CLONE)))
        self._wait_for(f"pod/{_READER}", "condition=Ready")
        self._in_pod(_READER, f"head /{_RESTORED}/file /{_CLONE}/file")
        self._on_node("lvs", "-o", "lv_name,lv_size,pool_lv,origin", fixture.VOLUME_GROUP)

    def _encrypt(self) -> None:
        _say("An encrypted claim whose pod may write 1 MiB a second")
        self._kubectl("create", "secret", "generic", "volume-key", "--from-literal=passphrase=demo")
        self._create(_ENCRYPTED_CLASS, _claim(_ENCRYPTED, storage_class=_ENCRYPTED),
                     _pod(_ENCRYPTED, (_ENCRYPTED,)))
        self._wait_for(f"pod/{_ENCRYPTED}", "condition=Ready")
        self._in_pod(_ENCRYPTED,
                     f"(time dd if=/dev/zero of=/{_ENCRYPTED}/file bs=256k count=20 oflag=direct) 2>&1")
        self._on_node("lsblk", "--output=TYPE,SIZE",
                      f"/dev/{fixture.VOLUME_GROUP}/{Claim(self._bed.plane, _ENCRYPTED).handle()}")

    def _remove(self) -> None:
        _say("All of it is deleted, and nothing is left on the node")
        self._kubectl("delete", "pod", "writer", _READER, _ENCRYPTED)
        self._kubectl("delete", "volumesnapshot", "before")
        self._kubectl("delete", "persistentvolumeclaim", *_ALL_CLAIMS)
        _until("the volumes are removed", lambda: not self._left())
        self._kubectl("get", "persistentvolumes,logicalvolumes.topolvm.io")
        self._on_node("lvs", "-o", "lv_name,lv_size,pool_lv", fixture.VOLUME_GROUP)
        _say("The states of the first volume (status.csiStatus), in order")
        print(" → ".join(self._bed.states.of(self._volume)), flush=True)

    def _left(self) -> list[Any]:
        plane = self._bed.plane
        return [item for path in ("/api/v1/persistentvolumes",
                                  f"/apis/{installation.DRIVER}/v1/logicalvolumes")
                for item in (plane.read(path) or {})["items"]]

    def _create(self, *manifests: str) -> None:
        text = "---\n".join(manifests)
        _manifest(text)
        self._kubectl("create", "--filename=-", input=text)

    def _wait_for(self, what: str, condition: str) -> None:
        self._kubectl("wait", what, f"--for={condition}", f"--timeout={_WAIT_SECONDS:.0f}s")

    def _in_pod(self, pod: str, script: str) -> None:
        self._kubectl("exec", pod, "--", "/bin/sh", "-c", script)

    def _kubectl(self, *words: str, input: str | None = None) -> None:
        _command("kubectl", *words)
        print(self._bed.plane.kubectl(*words, input=input), end="", flush=True)

    def _on_node(self, *words: str) -> None:
        _command("ssh", "node", *words)
        print(self._bed.node.shell(shlex.join(words)), flush=True)


class MoveStory(Story):
    """Needs two nodes."""

    def tell(self) -> None:
        old, new = (node.name for node in self._bed.nodes)
        plane, numbers = self._bed.plane, f"{objects.PATH}/numbers"
        _say(f"Two nodes. The pod of a StatefulSet on the node {old} appends the time to a file")
        plane.kubectl("cordon", new)
        plane.kubectl("create", "--filename=-", input=json.dumps(objects.stateful_set(
            "db", f"while date +%T >>{numbers}; do sync; sleep 1; done",
            objects.claim(_CLAIM, installation.THIN, "1Gi"), replicas=1)))
        self._wait_for_pod()
        plane.kubectl("uncordon", new)
        self._kubectl("get", "nodes,logicalvolumes.topolvm.io")

        _say("The node retires. Its volume is copied while the pod runs")
        _command("lvmctl", "retire-node", old, "--yes")
        subprocess.run([paths.INSTALL_TREE / "usr/bin/lvmctl", "retire-node", old, "--yes"], check=True,
                       env={"KUBECONFIG": str(plane.kubeconfig),
                            "LD_LIBRARY_PATH": os.environ.get("LD_LIBRARY_PATH", ""),
                            "KUBECACHEDIR": str(plane.kubeconfig.with_name("kubectl-cache")),
                            "PATH": f"{plane.kubectl_program.parent}:{os.defpath}"})
        self._kubectl("get", "volumemoves")

        _say("The drain stops the pod, and its successor finds the volume on the other node")
        self._kubectl("drain", old, "--ignore-daemonsets", "--delete-emptydir-data")
        self._wait_for_pod()
        self._kubectl("get", "volumemoves,persistentvolumeclaims,logicalvolumes.topolvm.io")
        self._in_pod("db-0", f"head -1 {numbers}; tail -5 {numbers}")

        _say("The deletion of the VolumeMove removes the old copy")
        self._kubectl("delete", "volumemoves", "--all")
        _until("the old copy is removed", lambda: len(self._left()) == 2)
        self._kubectl("get", "logicalvolumes.topolvm.io")

    def _wait_for_pod(self) -> None:
        self._bed.plane.kubectl("wait", "pod/db-0", "--for=create")
        self._wait_for("pod/db-0", "condition=Ready")


def _say(text: str) -> None:
    print(f"\n\033[1m── {text}\033[0m", flush=True)


def _command(*words: str) -> None:
    print(f"\033[36m$ {shlex.join(words)}\033[0m", flush=True)


def _manifest(text: str) -> None:
    print("".join(f"    {line}\n" for line in text.splitlines()), end="", flush=True)


def _until(what: str, attempt: Callable[[], bool]) -> None:
    deadline = time.monotonic() + _WAIT_SECONDS
    while not attempt():
        if time.monotonic() > deadline:
            raise TimeoutError(f"not within {_WAIT_SECONDS:.0f} s: {what}")
        time.sleep(0.3)


def main() -> int:
    moves = sys.argv[1:] == ["move"]
    bed = kept(MovesFixture) if moves else fixture.shared()
    begin = time.monotonic()
    try:
        (MoveStory if moves else Story)(bed).tell()
    except Exception as error:
        print(f"demo: {error}\n{bed.describe()}", file=sys.stderr)
        return 1
    _say(f"The demo took {time.monotonic() - begin:.0f} s after the start of the cluster")
    return 0


if __name__ == "__main__":
    sys.exit(main())
