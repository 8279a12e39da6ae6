"""Makes an image from an installed program, with exactly the files that it needs."""

import os
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path

from . import compiler, debian, libraries, oci, sbom
from .errors import ImageError
from .tree import File, Tree

PROGRAMS = ("lvmd-reconciler", "csi-controller")
"""The programs that have an image each. A program's image has its name."""
INSTALLER = "lvmd-installer"
IMAGES = (*PROGRAMS, INSTALLER)
"""The images of a release."""
USER = 65532
MAX_BYTES = 45_000_000
_CERTIFICATES = "/etc/ssl/certs/ca-certificates.crt"
_PACKAGING = Path(__file__).resolve().parents[2] / "packaging"
# What packaging/installer/run and the idle container need, by their paths in Debian's packages.
_TOOLS = {"sh": "/bin/dash", "chroot": "/usr/sbin/chroot", "cp": "/bin/cp", "mktemp": "/bin/mktemp",
          "rm": "/bin/rm", "sleep": "/bin/sleep", "tail": "/usr/bin/tail"}
# Header-only libraries. They are in both programs, which do not list them.
_COMPILED_IN = ("libcli11-dev", "nlohmann-json3-dev")


@dataclass(frozen=True)
class Image:
    archive: Path
    sbom: Path
    name: str
    digest: str
    size: int
    """The size of its files in bytes, not compressed."""


def build_image(installed: Path, program: str, output: Path,
                linked_in: Sequence[debian.Package] = (), root: Path = debian.HOST,
                version: str = "") -> Image:
    """Makes the image of `program`, one of PROGRAMS, from `installed` (made by `meson install
    --destdir`) in the directory `output`, and its list of contents. Raises ImageError. `linked_in`
    is the code that is part of the program; by default, the header-only libraries. `root` has the libraries that it was
    built with. Without `version`, this host must be able to run the program.

    The same program, compiler and Debian packages give the same bytes.
    """
    path = f"/usr/bin/{program}"
    executable = installed / path.lstrip("/")
    version = version or _version(executable)
    tree = contents(executable, path, root)
    if tree.size > MAX_BYTES:
        raise ImageError(f"the image of {program} has {tree.size} bytes of files; "
                         f"the limit is {MAX_BYTES}")
    linked_in = linked_in or [debian.described(name, root) for name in _COMPILED_IN]
    return _pack(tree, program, version, output, [path], linked_in, root)


def build_installer(deb: Path, rpm: Path, version: str, output: Path, root: Path = debian.HOST) -> Image:
    """Like build_image, for the image INSTALLER with these two packages of lvmd."""
    tree = Tree()
    owners = debian.owners([Path(path) for path in _TOOLS.values()], root)
    for name, path in _TOOLS.items():
        _add_program(tree, debian.below(root, Path(path)), f"/bin/{name}", root, owners[Path(path)])
    files = {"lvmd.deb": deb, "lvmd.rpm": rpm} | {
        script.name: script for script in (_PACKAGING / "installer").iterdir()}
    for name, file in files.items():
        tree.add(f"/installer/{name}", File(file.read_bytes(), 0o644))
    tree.add("/installer/version", File(f"{version}\n".encode(), 0o644))
    return _pack(tree, INSTALLER, version, output, ["/bin/sleep", "infinity"], (), root)


def _pack(tree: Tree, program: str, version: str, output: Path, command: list[str],
          linked_in: Sequence[debian.Package], root: Path) -> Image:
    time = _time()
    architecture = debian.architecture(root)
    name = f"localhost/{program}:{version}"
    archive, digest = oci.archive(tree.tar(time), oci.Description(
        name=name, architecture=architecture, time=time, config={
            "User": f"{USER}:{USER}",
            "Entrypoint": command,
            "Env": ["PATH=/usr/bin:/bin"],
            "WorkingDir": "/",
            "Labels": {"org.opencontainers.image.title": program,
                       "org.opencontainers.image.version": version,
                       "org.opencontainers.image.licenses": "Apache-2.0"},
        }))
    names = sorted({file.package for file in tree.files.values() if file.package})
    used = [compiler.package(root) if each == compiler.PACKAGE else debian.described(each, root)
            for each in names]
    listing = sbom.document(program, version, digest, time, tree, used, linked_in)
    stem = f"{program}-{version}-{architecture}"
    made = Image(output / f"{stem}.oci.tar", output / f"{stem}.spdx.json", name, digest, tree.size)
    output.mkdir(parents=True, exist_ok=True)
    _replace(made.archive, archive)
    _replace(made.sbom, listing.encode())
    return made


def contents(program: Path, path: str, root: Path = debian.HOST) -> Tree:
    """All files of the image, with `program` at `path`."""
    tree = Tree()
    _add_program(tree, program, path, root)
    tree.add(_CERTIFICATES, File(_certificates(root), 0o644, "ca-certificates"))
    for file in sorted((_PACKAGING / "container/etc").iterdir()):
        tree.add(f"/etc/{file.name}", File(file.read_bytes(), 0o644))
    return tree


def _add_program(tree: Tree, program: Path, path: str, root: Path, owner: str | None = None) -> None:
    """Also adds its libraries. `owner` is its Debian package."""
    tree.add(path, File(program.read_bytes(), 0o755, owner))
    needed = libraries.needed(program, root)
    owners = debian.owners([each for each in needed if each.name not in compiler.LIBRARIES], root)
    for library in needed:
        file = (File(debian.below(root, library).read_bytes(), 0o755, owners[library]) if library in owners
                else File(compiler.stripped_library(library.name, root), 0o755, compiler.PACKAGE))
        # By the requested name, without the links to it. The linker's path is fixed.
        directory = "" if library == needed[0] else "/usr"
        tree.add(directory + str(library).removeprefix("/usr"), file)


def _certificates(root: Path) -> bytes:
    """The certificates of the package, not this host's bundle, which may contain others."""
    found = [path for path in sorted(debian.files("ca-certificates", root)) if path.suffix == ".crt"]
    if not found:
        raise ImageError("the Debian package ca-certificates has no certificates")
    return b"".join(path.read_bytes().rstrip(b"\n") + b"\n" for path in found)


def _version(program: Path) -> str:
    said = debian.run([program, "--version"])
    if said is None:
        raise ImageError(f"{program} --version failed: it has to be built, for this host")
    return said.split()[-1]


def _time() -> int:
    text = os.environ.get("SOURCE_DATE_EPOCH", "0")
    if not text.isdigit():
        raise ImageError(f"SOURCE_DATE_EPOCH is '{text}': it has to be a number of seconds since 1970")
    return int(text)


def _replace(path: Path, content: bytes) -> None:
    unfinished = path.with_name(f".{path.name}.{os.getpid()}")
    unfinished.write_bytes(content)
    unfinished.replace(path)
