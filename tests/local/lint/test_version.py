"""The project has one version number."""

import re

from .tree import ROOT


def test_the_changelog_and_the_manifests_have_the_version_of_meson() -> None:
    [version] = re.findall(r"(?m)^  version: '(.+)',$", (ROOT / "meson.build").read_text())
    assert re.findall(r"(?m)^## (?!Unreleased$)(.+)", (ROOT / "CHANGELOG.md").read_text())[0] == version
    manifests = "".join(path.read_text() for path in ROOT.glob("packaging/**/kustomization.yaml"))
    tags = re.findall(r"newName: \S*(?:lvmd-reconciler|csi-controller)\n +newTag: (\S+)", manifests)
    assert tags == [version] * 2
    chart = (ROOT / "packaging/helm/lvmd/Chart.yaml").read_text()
    assert re.findall(r"(?m)^(?:version|appVersion): (.+)", chart) == [version] * 2
