"""Reads from the lines of watches when claims, their volumes and their pods reach each state."""

import json
from collections.abc import Callable, Mapping
from typing import Any

from .samples import BenchError

Object = Mapping[str, Any]

CLAIM, VOLUME, LOGICAL_VOLUME, POD = (
    "PersistentVolumeClaim", "PersistentVolume", "LogicalVolume", "Pod")
REQUESTED, CREATED, BOUND = "requested", "created", "bound"
SCHEDULED, RUNNING, GONE = "scheduled", "running", "gone"


def _is_bound(claim: Object) -> bool:
    return bool(claim.get("status", {}).get("phase") == "Bound")


def _runs(pod: Object) -> bool:
    """True if all containers of the pod run."""
    containers = pod.get("status", {}).get("containerStatuses", [])
    return bool(containers) and all("running" in each.get("state", {}) for each in containers)


_MOMENTS: dict[str, dict[str, Callable[[Object], bool]]] = {
    CLAIM: {BOUND: _is_bound},
    VOLUME: {},
    LOGICAL_VOLUME: {REQUESTED: bool, CREATED: lambda volume: bool(volume.get("status", {}).get("volumeID"))},
    POD: {SCHEDULED: lambda pod: bool(pod["spec"].get("nodeName")), RUNNING: _runs},
}


class ClaimSightings:
    def __init__(self) -> None:
        self._first: dict[tuple[str, str, str], float] = {}

    def first(self, kind: str, name: str, moment: str) -> float | None:
        """When the object of this kind and name was first seen in the state `moment`; None until
        then."""
        return self._first.get((kind, name, moment))

    def take(self, line: bytes, when: float) -> None:
        """Records the line, which arrived at `when`. Raises BenchError if it is not an event of one
        of these kinds."""
        try:
            event = json.loads(line)
            change, found = event["type"], event["object"]
            if change == "BOOKMARK":
                return
            kind, name = found["kind"], found["metadata"]["name"]
            if change not in ("ADDED", "MODIFIED", "DELETED"):
                raise BenchError(f"the watch failed: {line[:300]!r}")
            reached = [moment for moment, is_there in _MOMENTS[kind].items() if is_there(found)]
        except (ValueError, KeyError, TypeError, AttributeError) as error:
            raise BenchError(f"not an event of a watch: {line[:300]!r}") from error
        for moment in reached + ([GONE] if change == "DELETED" else []):
            self._first.setdefault((kind, name, moment), when)
