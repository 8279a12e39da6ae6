"""The network of the nodes' pods, and the Service `kubernetes` in it."""

import json

from tools.testbed.cluster.cluster_node import ClusterNode
from tools.testbed.kube import ControlPlane
from tools.testbed.kube.certificates import API_SERVICE, GUEST_VIEW_OF_HOST
from tools.testbed.node import Node

_SUBNET = "10.244.N.0/24"
_NETWORK = {"cniVersion": "0.4.0", "name": "pods", "plugins": [{
    "type": "bridge", "bridge": "cni0", "isGateway": True,
    "ipam": {"type": "host-local", "ranges": [[{"subnet": _SUBNET}]],
             "routes": [{"dst": "0.0.0.0/0"}]}}]}
# systemd-networkd would take the ends of the pods off the bridge.
_NOT_MANAGED = "[Match]\nName=cni0 veth* vxlan0\n\n[Link]\nUnmanaged=yes\n"
_PROXY = "api-service"
# Debian's programs for CNI, with a bridge to which all pods are connected.
_START = f"""
set -e
networkctl reload
ln --symbolic --force /usr/lib/cni/bridge /usr/lib/cni/host-local /usr/lib/cni/loopback /opt/cni/bin
rm /etc/cni/net.d/*
mv /run/pods.conflist /etc/cni/net.d/10-pods.conflist
systemctl restart containerd.service
ip address add {API_SERVICE}/32 dev lo
systemctl daemon-reload
systemctl start {_PROXY}.socket
"""


def set_up(node: Node, plane: ControlPlane, number: int = 0) -> None:
    """Connects all later pods with the node. There they reach the API server by its Service, as
    pods of each cluster do. `number` selects the subnet.

    One process stands for kube-proxy: it forwards the connections to this Service, the only one.
    The API server is not on the node, so a rule of the kernel would have to translate both
    addresses of each packet.
    """
    server = plane.url_for_guest.removeprefix("https://")
    units = "/run/systemd/system"
    node.write("/etc/systemd/network/05-pods.network", _NOT_MANAGED)
    node.write("/run/pods.conflist", json.dumps(_NETWORK).replace(".N.", f".{number}."))
    node.write(f"{units}/{_PROXY}.socket", f"[Socket]\nListenStream={API_SERVICE}:443\n")
    node.write(f"{units}/{_PROXY}.service",
               f"[Service]\nExecStart=/lib/systemd/systemd-socket-proxyd {server}\n")
    node.shell(_START)


def route(own: ClusterNode, other: ClusterNode, number: int) -> None:
    """Lets the pods of `own`, whose subnet is 0 or 1, reach those of `other`. VXLAN carries their
    packets through the spare ports of the host's loopback."""
    own.node.shell(f"""
set -e
ip link add vxlan0 address 02:00:00:00:00:0{number} type vxlan id 1 dstport {own.spare_port} nolearning
bridge fdb append 00:00:00:00:00:00 dev vxlan0 dst {GUEST_VIEW_OF_HOST} port {other.spare_port}
ip address add 10.245.0.{1 + number}/24 dev vxlan0
ip link set vxlan0 mtu 1450 up
ip route add 10.244.{1 - number}.0/24 via 10.245.0.{2 - number}
sysctl -qw net.ipv4.ip_forward=1
""")
