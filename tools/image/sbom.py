"""The contents of an image, as SPDX 2.3 in JSON."""

import hashlib
import json
from collections.abc import Sequence
from typing import Any

from . import debian
from .debian import Package
from .oci import timestamp
from .tree import Tree

_UNKNOWN = "NOASSERTION"


def document(name: str, version: str, digest: str, time: int, tree: Tree,
             packages: Sequence[Package], compiled_in: Sequence[Package]) -> str:
    """`packages` own the files in `tree`. `compiled_in` are the packages whose headers became part
    of the program. `digest` is the digest of the image's manifest, which makes the document's name
    unique."""
    root = "SPDXRef-image"
    relations = [relation("SPDXRef-DOCUMENT", "DESCRIBES", root)]
    relations += [relation(root, "CONTAINS", _id(each)) for each in packages]
    relations += [relation(root, "STATIC_LINK", _id(each)) for each in compiled_in]
    ids = {each.name: _id(each) for each in packages}
    listed = []
    for path, file in sorted(tree.files.items()):
        reference = f"SPDXRef-file-{hashlib.sha256(path.encode()).hexdigest()[:16]}"
        listed.append({
            "SPDXID": reference, "fileName": f".{path}", "copyrightText": _UNKNOWN,
            "licenseConcluded": _UNKNOWN,
            "checksums": [{"algorithm": kind, "checksumValue": made(file.content).hexdigest()}
                          for kind, made in (("SHA1", hashlib.sha1), ("SHA256", hashlib.sha256))],
        })
        relations.append(relation(ids[file.package] if file.package else root, "CONTAINS",
                                   reference))
    image = {
        **package(root, name, version), "primaryPackagePurpose": "CONTAINER",
        "checksums": [{"algorithm": "SHA256", "checksumValue": digest.removeprefix("sha256:")}],
        "licenseDeclared": "Apache-2.0",
    }
    return json.dumps({
        **header(f"{name}-{version}", digest, time),
        "packages": [image, *(third_party(each) for each in dict.fromkeys((*packages, *compiled_in)))],
        "files": listed,
        "relationships": relations,
    }, indent=2) + "\n"


def header(name: str, unique: str, time: int) -> dict[str, Any]:
    """The fields of a document about itself. `unique`: a digest of what it describes."""
    return {
        "spdxVersion": "SPDX-2.3",
        "dataLicense": "CC0-1.0",
        "SPDXID": "SPDXRef-DOCUMENT",
        "name": name,
        "documentNamespace": f"https://lvmd.invalid/spdx/{name}-{unique[-16:]}",
        "creationInfo": {"created": timestamp(time), "creators": ["Tool: lvmd-dev"]},
    }


def third_party(source: Package) -> dict[str, Any]:
    if source.source is None:
        return {**package(_id(source), source.name, source.version),
                "sourceInfo": "the runtime libraries of the GCC that compiled lvmd",
                "licenseDeclared": "GPL-3.0-or-later WITH GCC-exception-3.1"}
    locator = (f"pkg:deb/debian/{source.name}@{source.version.replace('+', '%2B')}"
               f"?arch={source.architecture}&distro={debian.codename()}")
    return {
        **package(_id(source), source.name, source.version),
        "sourceInfo": f"built from the Debian source package {source.source}",
        "supplier": "Organization: Debian",
        "externalRefs": [{"referenceCategory": "PACKAGE-MANAGER", "referenceType": "purl",
                          "referenceLocator": locator}],
    }


def package(reference: str, name: str, version: str) -> dict[str, Any]:
    return {"SPDXID": reference, "name": name, "versionInfo": version, "filesAnalyzed": False,
            "downloadLocation": _UNKNOWN, "licenseConcluded": _UNKNOWN, "copyrightText": _UNKNOWN}


def _id(source: Package) -> str:
    origin = "deb" if source.source else "gcc"
    return f"SPDXRef-{origin}-" + source.name.replace("+", "-plus").replace("_", "-")


def relation(subject: str, kind: str, other: str) -> dict[str, str]:
    return {"spdxElementId": subject, "relationshipType": kind, "relatedSpdxElement": other}
