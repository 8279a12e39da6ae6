"""The images of the driver's pods, under the names that the manifests have."""

import re
from pathlib import Path

from tools.image import PROGRAMS, build_image, debian, oci
from tools.image.tree import File, Tree
from tools.testbed import paths
from tools.testbed.cluster import fixture
from tools.testbed.go.build import build
from tools.testbed.kube import ControlPlane


def names_in(plane: ControlPlane, folder: Path) -> set[str]:
    """The images of a kustomization."""
    return names_in_text(plane.kubectl("kustomize", folder))


def names_in_text(manifests: str) -> set[str]:
    return set(re.findall(r"(?m)^ *(?:- )?image: (\S+)$", manifests))


def program_of(name: str) -> str:
    """The last part of an image's name is the name of its program."""
    return name.rpartition("/")[2].partition(":")[0]


def pack(names: set[str], output: Path) -> None:
    """Makes an archive of each image in the directory `output`: those of `./dev image` from this build,
    and those of the sidecars from their programs."""
    for name in sorted(names):
        program = program_of(name)
        fixture.say(f"packing the image {name}")
        if program in PROGRAMS:
            made = build_image(paths.INSTALL_TREE, program, output)
            assert made.name == name, f"the manifests have {name} instead of {made.name}"
        else:
            (output / f"{program}.oci.tar").write_bytes(_of_sidecar(program, name))


def _of_sidecar(program: str, name: str) -> bytes:
    """As the project's own image, it has one static program and no user."""
    tree = Tree()
    tree.add(f"/{program}", File(build(program, paths.CACHE / "go", fixture.say).read_bytes(), 0o755))
    archive, _ = oci.archive(tree.tar(time=0), oci.Description(
        name, debian.architecture(), time=0,
        config={"Entrypoint": [f"/{program}"]}))
    return archive
