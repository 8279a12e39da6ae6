"""A node of the cluster: a VM with lvmd, containerd, kubelet and lvmd-reconciler."""

import json
import ssl
import time
import urllib.request
from collections.abc import Callable
from contextlib import ExitStack
from pathlib import Path

from tools.testbed import paths
from tools.testbed.go.build import build
from tools.testbed.kube import NODE, ControlPlane, KubeError
from tools.testbed.kube.servers import free_ports
from tools.testbed.node import Node
from tools.testbed.vm import Machine, Variant, cluster, ensure_snapshot

from .installation import DRIVER, reconciler_token
from .reconciler_unit import ReconcilerUnit
from .fixtures import save_journal

# If kubelet needs more than 18 s to create its Node, it creates the CSINode only after 140 s. Until
# then it refuses each driver, with a backoff of up to 122 s.
_REGISTERED_SECONDS = 480.0
_READY_SECONDS = 150
UNITS = ("lvmd.service", "kubelet.service")
"""The units whose logs `describe` shows by default."""


class ClusterNode:
    """`name` is the name of its Node object, NODE or SECOND_NODE. `machine` is the VM with this
    build, `node` its volume group and lvmd, and `reconciler` lvmd-reconciler in the VM. `is_on` is
    true while the VM runs. The host forwards `move_port` and `spare_port` of its loopback to the VM.
    Methods raise KubeError and CommandFailed."""

    node: Node

    def __init__(self, plane: ControlPlane, name: str, progress: Callable[[str], None],
                 units: tuple[str, ...] = UNITS, flags: tuple[str, ...] = (),
                 logs: str = paths.SUITE) -> None:
        """`describe` shows the logs of `units`. `flags` are additional flags of lvmd-reconciler,
        in which {move_port} stands for that port.
        `logs` names the file for the VM's journal; on a node other than NODE, the node's name is
        appended."""
        self._plane = plane
        self.name = name
        self._progress = progress
        self._units = units
        self._flags = flags
        self._logs = logs if name == NODE else f"{logs}-{name}"
        self._port = self.move_port = self.spare_port = 0
        self.is_on = False

    def start_machine(self, stack: ExitStack, share: Path | None = None,
                      build_tree: Path | None = paths.INSTALL_TREE,
                      adapt: Callable[[Variant], Variant] = lambda usual: usual) -> None:
        """Restores the VM. `stack` ends it. The next step is to set `node`. Without
        `build_tree`, the VM has nothing of lvmd."""
        kubelet = build("kubelet", paths.CACHE / "go", self._progress)
        saved = ensure_snapshot(paths.CACHE / "vm", variant=adapt(cluster.variant(kubelet)))
        # The API server reaches kubelet at the same port of the host's loopback.
        self._port, self.move_port, self.spare_port = ports = free_ports(3)
        self.machine = stack.enter_context(
            Machine(saved, build_tree=build_tree, share=share,
                    forward_ports={port: port for port in ports}, progress=self._progress,
                    processors=paths.VM_PROCESSORS))
        stack.callback(self._save_journal)
        self.reconciler = ReconcilerUnit(self.machine)
        self.is_on = True

    def start_kubelet(self) -> None:
        """Starts kubelet as `name`. kubelet creates the Node object."""
        self.machine.write_file("/etc/kubernetes/kubelet.conf",
                                self._plane.kubelet_kubeconfig(self.name).encode(), mode=0o600)
        self.node.shell(
            f"sed --in-place 's/--hostname-override=[^ ]*/--hostname-override={self.name}/' "
            "/etc/systemd/system/kubelet.service && systemctl daemon-reload && "
            "sed --in-place /^port:/d /etc/kubernetes/kubelet.yaml && "
            f"echo 'port: {self._port}' >>/etc/kubernetes/kubelet.yaml && "
            "systemctl enable --now kubelet.service")

    def start_reconciler(self) -> None:
        """Starts lvmd-reconciler for the first time since the node's boot. The Node must exist."""
        self.reconciler.install(self._plane.url_for_guest, self._plane.ca,
                                reconciler_token(self._plane, self.name), self.name)
        self.reconciler.set_flags(*(flag.format(move_port=self.move_port) for flag in self._flags))
        self.reconciler.start()

    def is_registered(self) -> bool:
        """Whether the driver is in the node's list of drivers."""
        text = self._plane.kubectl("get", "csinode", self.name, "--ignore-not-found",
                                   "--output=json")
        drivers = json.loads(text)["spec"].get("drivers") if text.strip() else None
        return DRIVER in [driver["name"] for driver in drivers or []]

    def kubelet_metrics(self) -> str:
        """kubelet's page of metrics. The API server does not proxy requests to a loopback address.
        Waits for a kubelet that is starting."""
        self_signed = ssl.create_default_context()
        self_signed.check_hostname, self_signed.verify_mode = False, ssl.CERT_NONE
        deadline = time.monotonic() + _READY_SECONDS
        while True:
            try:
                with urllib.request.urlopen(f"https://127.0.0.1:{self._port}/metrics", context=self_signed) as page:
                    return page.read().decode()
            except OSError:
                if time.monotonic() > deadline:
                    raise
                time.sleep(0.5)

    def wait_until_ready(self) -> None:
        """Waits until the node is ready and kubelet has registered lvmd."""
        self._wait_for(f"kubelet has not registered {DRIVER}", self.is_registered)
        self._plane.kubectl("wait", "--for=condition=Ready", f"node/{self.name}",
                            f"--timeout={_READY_SECONDS}s")

    def power_off(self) -> None:
        """Cuts the power of the node, after the guest has flushed its writes to its disks."""
        self.node.shell("systemctl --quiet enable containerd.service lvmd.socket lvmd.service && sync")
        self.is_on = False
        self.machine.power_off()

    def power_on(self) -> None:
        """Boots the node after `power_off`. Returns when kubelet and lvmd-reconciler run. No effect
        if the node is on."""
        if self.is_on:
            return
        self.machine.power_on()
        self.is_on = True
        boot = self.node.shell("cat /proc/sys/kernel/random/boot_id")
        self._wait_for(f"kubelet has not reported the boot {boot}", lambda: self._boot() == boot)
        self.start_reconciler()
        self.wait_until_ready()

    def describe(self) -> str:
        """Returns the mounts of volumes and the end of each log, for a failure message."""
        if not self.is_on:
            return f"── the node {self.name} is off\n"
        mounts = self.node.run("grep kubernetes.io[/~]csi /proc/1/mountinfo")[1]
        logs = {unit: self.node.run(f"journalctl --boot --no-pager --unit={unit} --lines=60")[1]
                for unit in self._units}
        return (f"── mounts of volumes on the node {self.name}\n{mounts}\n"
                + "\n".join(f"── {unit}\n{log}" for unit, log in logs.items())
                + f"\n── lvmd-reconciler\n{self.reconciler.log(60)}\n")

    def _wait_for(self, missing: str, attempt: Callable[[], bool]) -> None:
        deadline = time.monotonic() + _REGISTERED_SECONDS
        while not attempt():
            if time.monotonic() > deadline:
                raise KubeError(f"{missing} on the node {self.name} after "
                                f"{_REGISTERED_SECONDS:.0f} s\n{self.describe()}")
            time.sleep(0.5)

    def _boot(self) -> str:
        """The boot ID that kubelet has reported."""
        found = self._plane.read(f"/api/v1/nodes/{self.name}") or {}
        return str(found.get("status", {}).get("nodeInfo", {}).get("bootID", ""))

    def _save_journal(self) -> None:
        if self.is_on:
            save_journal(self.machine, self._logs)
