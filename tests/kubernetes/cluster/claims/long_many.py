"""Many pods with a claim each. The ids in brackets are goals of docs/internals/goals.md."""

import json
import time
from typing import Any

from tests.kubernetes.cluster.support.claim_case import ClaimCase
from tools.testbed.cluster import objects
from tools.testbed.cluster.claim import Claim
from tools.testbed.cluster.fixture import VOLUME_GROUP
from tools.testbed.cluster.fixtures import say
from tools.testbed.cluster.installation import THIN
from tools.testbed.cluster.objects import PATH

_PODS = 50
_SIZE = "64Mi"
# Without KVM, the pods run after 14 minutes, and a slow host takes twice as long.
_LIMIT_SECONDS = 1800.0


class Many(ClaimCase):
    def test_fifty_pods_with_a_claim_each(self) -> None:
        """[E-FLOW-1..8]"""
        names = [f"{self.name}-{number}" for number in range(_PODS)]
        begin = time.monotonic()
        pods = [objects.pod(name, f"echo {name} >{PATH}/name && sleep infinity", {PATH: name})
                for name in names]
        for pod in pods:
            # With so many at once, runc fails to start one now and then.
            pod["spec"]["restartPolicy"] = "OnFailure"
        self.create_all([objects.claim(name, THIN, _SIZE) for name in names] + pods)
        self.eventually(f"{_PODS} pods run",
                        lambda: self.phases(names).count("Running") == _PODS,
                        lambda: self.phases(names), _LIMIT_SECONDS)
        say(f"{_PODS} pods run after {time.monotonic() - begin:.0f} s")
        claims = [Claim(self.fixture.plane, name) for name in names]
        for claim in claims:
            target = claim.pod_target(self.pod(claim.name)["metadata"]["uid"])
            self.eventually(f"{claim.name} has its own volume",
                            lambda: self.fixture.node.run(f"cat {target}/name")[1] == claim.name,
                            lambda: self.fixture.node.run(f"ls -la {target}")[1])

        handles = {claim.handle() for claim in claims}
        self.assertEqual(len(handles & self.volumes()), _PODS)
        begin = time.monotonic()
        for kind in ("pod", "persistentvolumeclaim"):
            self.fixture.plane.kubectl("delete", kind, *names, "--timeout=1200s")
        self.eventually("all volumes are gone",
                        lambda: not any(claim.logical_volume() for claim in claims),
                        lambda: [claim.name for claim in claims if claim.logical_volume()],
                        _LIMIT_SECONDS)
        say(f"all are gone after {time.monotonic() - begin:.0f} s")
        self.assertEqual(self.fixture.node.run(
            "grep --no-messages --files-with-matches kubernetes.io~csi /proc/[0-9]*/mountinfo")[1],
            "")
        self.assertEqual(handles & self.volumes(), set())

    def create_all(self, manifests: list[dict[str, Any]]) -> None:
        """Creates the objects, and deletes them after the case."""
        everything = json.dumps({"apiVersion": "v1", "kind": "List", "items": manifests})
        self.addCleanup(self.fixture.plane.kubectl, "delete", "--filename=-", "--ignore-not-found",
                        "--timeout=1200s", input=everything)
        self.fixture.plane.kubectl("create", "--filename=-", input=everything)

    def volumes(self) -> set[str]:
        """The names of all LVs."""
        return set(self.fixture.node.shell(
            f"lvs --noheadings --options=lv_name {VOLUME_GROUP}").split())

    def phases(self, names: list[str]) -> list[str]:
        pods = self.fixture.plane.read("/api/v1/namespaces/default/pods") or {}
        return [pod["status"]["phase"] for pod in pods["items"]
                if pod["metadata"]["name"] in names]
