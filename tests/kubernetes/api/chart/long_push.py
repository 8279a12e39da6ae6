"""The step of `./dev image --push`, with a real registry."""

import json
import socket
import subprocess
import time
from pathlib import Path

import pytest

from tools.image import ImageError, oci
from tools.image.push import push
from tools.image.tree import File, Tree
from tools.testbed.kube.server_process import ServerProcess
from tools.testbed.kube.servers import free_ports

_NAME = "localhost/csi-controller:1.2"


def test_an_image_arrives_under_the_name_that_the_chart_uses(
        tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    tree = Tree()
    tree.add("/program", File(b"program", 0o755))
    images = {architecture: oci.archive(tree.tar(time=0), oci.Description(_NAME, architecture, 0, {}))
              for architecture in ("amd64", "arm64")}
    archive = tmp_path / "image.oci.tar"
    archive.write_bytes(oci.joined([data for data, _ in images.values()]))
    [port] = free_ports(1)
    host = f"127.0.0.1:{port}"
    settings = tmp_path / ".config/containers/registries.conf"
    settings.parent.mkdir(parents=True)
    settings.write_text(f'[[registry]]\nlocation = "{host}"\ninsecure = true\n')
    monkeypatch.setenv("HOME", str(tmp_path))
    with pytest.raises(ImageError, match=f"skopeo login {host}`"):
        push(archive, _NAME, f"{host}/team")

    (tmp_path / "config.yml").write_text(json.dumps({
        "version": "0.1", "http": {"addr": host},
        "storage": {"filesystem": {"rootdirectory": str(tmp_path / "store")}}}))
    # The package is only unpacked, because its installation would start a service on this host.
    subprocess.run("apt-get download docker-registry && dpkg --extract docker-registry_*.deb .",
                   shell=True, cwd=tmp_path, check=True)
    registry = ServerProcess(tmp_path / "usr/bin/docker-registry",
                             ["serve", str(tmp_path / "config.yml")], tmp_path / "registry.log")
    try:
        while not _listens(port):
            registry.check_alive()
            time.sleep(0.1)
        target = push(archive, _NAME, f"{host}/team/")
        shown = subprocess.check_output(["skopeo", "inspect", "--raw", f"docker://{target}"])
    finally:
        registry.stop()
    assert target == f"{host}/team/csi-controller:1.2"
    assert {each["platform"]["architecture"]: each["digest"] for each in json.loads(shown)["manifests"]
            } == {architecture: digest for architecture, (_, digest) in images.items()}


def _listens(port: int) -> bool:
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0
