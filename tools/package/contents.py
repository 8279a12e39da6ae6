"""The third-party code in the packages: its licences, and its list in SPDX."""

import hashlib
import json
import re
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path

from tools.image import compiler, debian, sbom

_LINKED_IN = (
    "libabsl-dev", "libc-ares-dev", "libcli11-dev", "libfmt-dev", "libgrpc++-dev", "libgrpc-dev",
    "libprotobuf-dev", "libre2-dev", "libyaml-cpp-dev", "nlohmann-json3-dev")
GO_LICENCE = "src/vendor/golang.org/x/net/LICENSE"
"""A copy of Go's licence in GOROOT. The Go from PyPI lacks the original."""
_PRIVATE_LIBRARY = "libprometheus-cpp-core1.0"


@dataclass(frozen=True)
class GoModule:
    path: str
    version: str

    def licences(self, module_cache: Path) -> list[Path]:
        escaped = re.sub("[A-Z]", lambda capital: "!" + capital[0].lower(), self.path)
        return sorted(path for path in (module_cache / f"{escaped}@{self.version}").iterdir()
                      if path.is_file() and re.match("(?i)licen[cs]e|copying|notice", path.name))


def linked_in(root: Path) -> list[debian.Package]:
    """The libraries whose code is part of the programs of a portable build."""
    return [*(debian.described(name, root) for name in _LINKED_IN), compiler.package(root)]


def go_modules(build_info: str) -> list[GoModule]:
    """The modules in the output of `go version -m`."""
    return [GoModule(*found) for found in re.findall(r"(?m)^\t(?:mod|dep)\t(\S+)\t(\S+)", build_info)]


def licences(modules: Sequence[GoModule], module_cache: Path, go_root: Path, root: Path) -> str:
    """All licence texts in one text. `root` has the libraries. Raises FileNotFoundError if a module has none."""
    files = [(name, root / "usr/share/doc" / name / "copyright")
             for name in (*_LINKED_IN, _PRIVATE_LIBRARY)]
    # The licence of the runtime libraries is the same in Debian's GCC.
    files.append((compiler.PACKAGE, root / "usr/share/doc/gcc-12-base/copyright"))
    files.append(("Go", go_root / GO_LICENCE))
    for module in modules:
        found = module.licences(module_cache)
        if not found:
            raise FileNotFoundError(f"the Go module {module.path} has no licence file")
        files += [(f"{module.path} {module.version}", path) for path in found]
    return "".join(f"==== {name} ====\n\n{path.read_text(encoding='utf-8')}\n"
                   for name, path in files)


def spdx(version: str, time: int, packages: Sequence[Path], modules: Sequence[GoModule],
         root: Path) -> str:
    """Describes the package files, and what each of them contains."""
    libraries = [sbom.third_party(each) for each in linked_in(root)]
    with_daemon = [sbom.third_party(debian.described(_PRIVATE_LIBRARY, root))] + [
        {**sbom.package(f"SPDXRef-go-{number}", module.path, module.version),
         "externalRefs": [{"referenceCategory": "PACKAGE-MANAGER", "referenceType": "purl",
                           "referenceLocator": f"pkg:golang/{module.path}@{module.version}"}]}
        for number, module in enumerate(modules)]
    own, relations = [], []
    for path in packages:
        reference = "SPDXRef-" + re.sub("[^A-Za-z0-9.]", "-", path.name)
        own.append({
            **sbom.package(reference, path.name, version), "licenseDeclared": "Apache-2.0",
            "checksums": [{"algorithm": "SHA256",
                           "checksumValue": hashlib.sha256(path.read_bytes()).hexdigest()}]})
        relations.append(sbom.relation("SPDXRef-DOCUMENT", "DESCRIBES", reference))
        relations += [sbom.relation(reference, "STATIC_LINK", part["SPDXID"]) for part in libraries]
        if "reconciler" not in path.name:
            relations += [sbom.relation(reference, "CONTAINS", part["SPDXID"]) for part in with_daemon]
    unique = hashlib.sha256(json.dumps(own).encode()).hexdigest()
    return json.dumps({**sbom.header(f"lvmd-packages-{version}", unique, time),
                       "packages": [*own, *libraries, *with_daemon],
                       "relationships": relations}, indent=2) + "\n"
