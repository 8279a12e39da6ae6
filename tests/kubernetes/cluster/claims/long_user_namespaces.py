"""A pod with a user namespace. It needs idmapped mounts of tmpfs, containerd 2 and a recent crun,
which the usual node of the cases lacks."""

from dataclasses import replace

from tests.kubernetes.cluster.support.claim_case import ClaimCase
from tools.testbed import paths
from tools.testbed.cluster import fixture, objects
from tools.testbed.cluster.fixtures import kept, say
from tools.testbed.cluster.installation import THIN, THIN_XFS
from tools.testbed.cluster.objects import PATH
from tools.testbed.go.build import build
from tools.testbed.vm import Variant, hosts


class RecentFixture(fixture.Fixture):
    @staticmethod
    def adapt(variant: Variant) -> Variant:
        programs = {f"/usr/bin/{name}": build(name, paths.CACHE / "go", say)
                    for name in ("containerd", "containerd-shim-runc-v2")}
        return replace(variant, name="recent-cluster", host=hosts.HOSTS["debian13"],
                       packages=(*variant.packages, "crun"), files={**variant.files, **programs},
                       preparation=f"ln -sf /usr/bin/crun $(command -v runc)\n{variant.preparation}")


class UserNamespaces(ClaimCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.fixture = kept(RecentFixture)

    def test_a_pod_without_host_users_owns_its_files(self) -> None:
        claims = {f"{PATH}/{each}": self.make_claim(each, "320Mi", f"-{each}") for each in (THIN, THIN_XFS)}
        pod = objects.pod(self.name, "sleep infinity", {path: claim.name for path, claim in claims.items()})
        pod["spec"] |= {"hostUsers": False, "securityContext": {"runAsUser": 1000, "fsGroup": 2000}}
        uid = self.run_pod(pod)
        self.assertNotEqual(self.in_pod("cat /proc/self/uid_map").split()[1], "0")
        for path, claim in claims.items():
            self.assertEqual(self.in_pod(f"echo data >{path}/file && stat -c %u:%g {path}/file"), "1000:2000")
            # The volume stores the pod's own ids, so a later pod with another range can use it.
            self.assertEqual(self.fixture.node.shell(f"stat -c %u:%g {claim.pod_target(uid)}/file"), "1000:2000")
