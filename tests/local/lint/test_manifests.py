"""The plain manifests agree with the chart. The suite `long-packaging` checks that with Helm."""

import re

from tools.package import manifests
from tools.testbed.helm import CHART


def test_the_generated_manifests_are_current() -> None:
    assert manifests.FINGERPRINT.read_text() == manifests.fingerprint(), (
        "make your change in packaging/helm/lvmd, then run ./dev manifests")


def test_the_kustomizations_have_the_sidecars_of_the_chart() -> None:
    text = "".join(path.read_text() for path in manifests.DIRECTORY.rglob("kustomization.yaml"))
    plain = dict(re.findall(r"sig-storage/csi-(\w+)\n +newTag: (\S+)", text))
    assert plain
    assert plain == dict(re.findall(r"(\w+): \{tag: ([^,]+),", (CHART / "values.yaml").read_text()))
