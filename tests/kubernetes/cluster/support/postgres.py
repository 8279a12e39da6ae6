"""Runs the node's copy of PostgreSQL in a pod of busybox."""

from typing import Any

from tools.testbed.cluster.objects import PATH

_NOBODY = 65534
# What PostgreSQL needs of the node, by its path in the pod.
_OF_THE_NODE = {"/mnt": "/mnt", "/lib": "/usr/lib", "/lib64": "/usr/lib64", "/etc/passwd": "/etc/passwd"}
# kubelet opens all files to the fsGroup, which PostgreSQL refuses. A small WAL keeps the volume small.
SERVER = """
test -d $PGDATA || initdb --data-checksums --no-locale --wal-segsize=1 --no-sync || exit
chmod 700 $PGDATA && sync && exec postgres -k /tmp -h '' -c jit=off -c max_wal_size=16MB \
  -c min_wal_size=2MB -c shared_buffers=16MB
"""


def equip(spec: dict[str, Any], programs: str) -> None:
    """Changes the spec of a pod, so that it can run SERVER with the programs in this directory."""
    [container] = spec["containers"]
    spec["securityContext"] = dict.fromkeys(("runAsUser", "runAsGroup", "fsGroup"), _NOBODY)
    container["env"] = [{"name": name, "value": value} for name, value in {
        "PATH": f"/bin:{programs}", "LD_LIBRARY_PATH": "/mnt/lib",
        "PGDATA": f"{PATH}/data", "PGHOST": "/tmp", "PGDATABASE": "postgres"}.items()]
    sources = {path: {"hostPath": {"path": source}} for path, source in _OF_THE_NODE.items()}
    for number, (path, source) in enumerate({**sources, "/usr/share/zoneinfo": {}}.items()):
        spec.setdefault("volumes", []).append({"name": f"node-{number}", **source})
        container["volumeMounts"].append({"name": f"node-{number}", "mountPath": path, "readOnly": True})
