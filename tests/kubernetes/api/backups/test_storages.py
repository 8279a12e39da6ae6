"""The status of a storage shows whether it can be used: a reconciler with --online-snapshots,
lvmd's checks and restic in the VM. The ids in brackets are rules of
docs/internals/reconciler.md."""

import json
from typing import Any

import pytest

from tests.kubernetes.api.support.case import status
from tests.kubernetes.api.support.fixture import NODE
from tests.kubernetes.api.support.online_case import OnlineCase
from tests.kubernetes.support.online_snapshots import NAMESPACE, REPOSITORIES, SECRET, STORAGE


class Storages(OnlineCase):
    def apply(self, name: str, path: str = REPOSITORIES, secret: str = SECRET, **spec: Any) -> None:
        """A storage in a directory of the node. It is removed after the case."""
        manifest = self.online.storage(
            {"provider": "local", "local": {"path": path, "secretName": secret}}, **spec)
        manifest["metadata"]["name"] = name
        self.addCleanup(self.fixture.plane.kubectl, "delete", "snapshotbackupstorage", name,
                        f"--namespace={NAMESPACE}", "--ignore-not-found")
        self.online.apply(manifest)

    def wait_for_phase(self, name: str, phase: str) -> dict[str, Any]:
        """Waits until the status, for the current spec, has that phase. Returns the storage."""

        def attempt() -> dict[str, Any] | None:
            found = self.online.read(name)
            told = status(found)
            is_now = told.get("observedGeneration") == found["metadata"]["generation"]
            return found if is_now and told["phase"] == phase else None

        return dict(self.eventually(f"storage {name} is {phase}", attempt,
                                    lambda: json.dumps(self.online.read(name), indent=2)))

    def test_a_usable_storage_is_ready(self) -> None:
        """[R-STORE-1, R-STORE-2, R-STORE-3, R-RIGHT-5]"""
        found = self.wait_for_phase(STORAGE, "Ready")
        self.assertEqual(status(found)["node"], NODE)
        self.assertEqual(status(found).get("message", ""), "")
        self.assertRegex(status(found)["lastChecked"], r"^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\dZ$")
        left = self.fixture.machine.run(f"ls -A {REPOSITORIES}", check=True).output
        self.assertNotIn(".lvmd-check", left)

    @pytest.mark.long
    def test_storage_with_a_forbidden_path_fails_until_it_is_corrected(self) -> None:
        """[R-STORE-2, R-STORE-3]"""
        self.apply("elsewhere", path="/srv/elsewhere")
        self.assertIn("transfers.local-roots",
                      status(self.wait_for_phase("elsewhere", "Error"))["message"])
        self.apply("elsewhere", path=f"{REPOSITORIES}/elsewhere")
        self.assertEqual(status(self.wait_for_phase("elsewhere", "Ready")).get("message", ""), "")

    @pytest.mark.long
    def test_storage_without_its_secret_fails_until_the_secret_exists(self) -> None:
        """[R-STORE-3, R-STORE-4]"""
        self.apply("locked", secret="late")
        self.assertIn(f"there is no Secret {NAMESPACE}/late",
                      status(self.wait_for_phase("locked", "Error"))["message"])
        self.addCleanup(self.fixture.plane.kubectl, "delete", "secret", "late",
                        f"--namespace={NAMESPACE}")
        self.online.apply({"apiVersion": "v1", "kind": "Secret",
                           "metadata": {"name": "late", "namespace": NAMESPACE},
                           "stringData": {"RESTIC_PASSWORD": "of the tests"}})
        self.wait_for_phase("locked", "Ready")

    @pytest.mark.long
    def test_storage_validation_can_be_disabled(self) -> None:
        """[R-STORE-1, R-STORE-10]"""
        self.apply("unchecked", validateOnCreate=False)
        self.apply("checked")
        # Created and reported after the other one.
        self.wait_for_phase("checked", "Ready")
        self.assertNotIn("status", self.online.read("unchecked"))
        self.apply("unchecked", validateOnCreate=True)
        self.wait_for_phase("unchecked", "Ready")
