"""Copies an image to a registry."""

import subprocess
from pathlib import Path

from .errors import ImageError


def push(archive: Path, name: str, registry: str) -> str:
    """Copies the image `name` in `archive` to `registry`, which is a host with an optional path.
    Returns its name there. The digest stays the same. Raises ImageError."""
    target = f"{registry.rstrip('/')}/{name.rpartition('/')[2]}"
    done = subprocess.run(
        ["skopeo", "copy", "--quiet", "--all", "--preserve-digests", f"oci-archive:{archive.name}",
         f"docker://{target}"],
        cwd=archive.parent, stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False)
    if done.returncode != 0:
        raise ImageError(
            f"{target} could not be pushed. Check the registry's name, and run `skopeo login "
            f"{registry.partition('/')[0]}` if it needs a password. skopeo reports:\n"
            f"{done.stderr.strip()}")
    return target
