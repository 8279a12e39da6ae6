"""The shared libraries that a program needs. The program may be for another architecture."""

import re
from pathlib import Path

from . import compiler, debian
from .errors import ImageError


def needed(program: Path, root: Path = debian.HOST) -> list[Path]:
    """The dynamic linker and then the libraries, by their paths in `root`. Raises ImageError if one
    is missing. A runtime library needs what the compiler's copy of it needs."""
    linker = re.search(r"program interpreter: (\S+)]", _headers(program))
    if linker is None:
        raise ImageError(f"{program} is not a dynamically linked program")
    directories = [Path(prefix, debian.TRIPLETS[debian.architecture(root)]) for prefix in ("/usr/lib", "/lib")]
    found = {Path(linker[1]).name: Path(linker[1])}
    users = [program]
    for user in users:
        for name in re.findall(r"\(NEEDED\).*\[(.+)]", _headers(user)):
            if name in found:
                continue
            places = [each / name for each in directories if debian.below(root, each / name).exists()]
            if not places:
                raise ImageError(f"{program} needs {name}, which {root} does not have")
            found[name] = places[0]
            users.append(compiler.library(name, root) if name in compiler.LIBRARIES
                         else debian.below(root, places[0]))
    return list(found.values())


def _headers(file: Path) -> str:
    return debian.run(["readelf", "--program-headers", "--dynamic", "--wide", file]) or ""
