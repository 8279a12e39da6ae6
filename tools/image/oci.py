"""An OCI image layout in one tar archive, which podman, skopeo, ctr and docker load."""

import hashlib
import io
import json
import tarfile
import time as clock
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any

from .tree import compressed

_MEDIA = "application/vnd.oci.image"


@dataclass(frozen=True)
class Description:
    name: str
    """With a tag, such as `localhost/lvmd-reconciler:1.2.3`."""
    architecture: str
    time: int
    """The time of all files in it, in seconds since 1970."""
    config: dict[str, Any]
    """The configuration of a container: User, Entrypoint and so on."""


def archive(layer: bytes, description: Description) -> tuple[bytes, str]:
    """The archive, and the digest of the image's manifest. `layer` is a plain tar."""
    blobs: dict[str, bytes] = {}
    created = timestamp(description.time)
    platform = {"architecture": description.architecture, "os": "linux"}
    layers = [_store(blobs, "layer.v1.tar+gzip", compressed(layer))]
    config = _store(blobs, "config.v1+json", _json({
        **platform,
        "created": created,
        "config": description.config,
        "rootfs": {"type": "layers", "diff_ids": [_digest(layer)]},
        "history": [{"created": created, "created_by": "./dev image"}],
    }))
    manifest = _store(blobs, "manifest.v1+json", _json({
        "schemaVersion": 2, "mediaType": f"{_MEDIA}.manifest.v1+json",
        "config": config, "layers": layers,
    }))
    # podman reads the first, containerd the second.
    names = {"org.opencontainers.image.ref.name": description.name,
             "io.containerd.image.name": description.name}
    entry = {**manifest, "platform": platform, "annotations": names}
    return _layout(entry, blobs, description.time), manifest["digest"]


def joined(archives: Sequence[bytes]) -> bytes:
    """One image with an index of all architectures, from results of `archive` with one name."""
    blobs: dict[str, bytes] = {}
    manifests = []
    for data in archives:
        with tarfile.open(fileobj=io.BytesIO(data)) as opened:
            files = {member.name: data[member.offset_data:][:member.size] for member in opened}
            time = int(opened.getmember("index.json").mtime)
        [manifest] = json.loads(files["index.json"])["manifests"]
        names = manifest.pop("annotations")
        manifests.append(manifest)
        blobs |= {name: content for name, content in files.items() if name.startswith("blobs/")}
    index = _store(blobs, "index.v1+json", _index(manifests))
    return _layout({**index, "annotations": names}, blobs, time)


def _store(blobs: dict[str, bytes], media: str, data: bytes) -> dict[str, Any]:
    """Adds a blob by its path in the archive, and returns its descriptor."""
    digest = _digest(data)
    blobs[f"blobs/{digest.replace(':', '/')}"] = data
    return {"mediaType": f"{_MEDIA}.{media}", "digest": digest, "size": len(data)}


def _index(manifests: list[dict[str, Any]]) -> bytes:
    return _json({"schemaVersion": 2, "mediaType": f"{_MEDIA}.index.v1+json", "manifests": manifests})


def _layout(entry: dict[str, Any], blobs: dict[str, bytes], time: int) -> bytes:
    return _tar({"oci-layout": _json({"imageLayoutVersion": "1.0.0"}), "index.json": _index([entry]),
                 **blobs}, time)


def timestamp(time: int) -> str:
    return clock.strftime("%Y-%m-%dT%H:%M:%SZ", clock.gmtime(time))


def _digest(data: bytes) -> str:
    return f"sha256:{hashlib.sha256(data).hexdigest()}"


def _json(value: dict[str, Any]) -> bytes:
    return json.dumps(value, sort_keys=True, separators=(",", ":")).encode()


def _tar(files: dict[str, bytes], time: int) -> bytes:
    output = io.BytesIO()
    with tarfile.open(fileobj=output, mode="w", format=tarfile.USTAR_FORMAT) as made:
        for name, content in sorted(files.items()):
            entry = tarfile.TarInfo(name)
            entry.mtime, entry.size, entry.mode = time, len(content), 0o644
            made.addfile(entry, io.BytesIO(content))
    return output.getvalue()
