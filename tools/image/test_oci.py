"""The layer, the archive, and the libraries of a program, with small examples."""

import gzip
import hashlib
import io
import json
import re
import subprocess
import tarfile
import tempfile
import unittest
from pathlib import Path

from . import libraries, oci
from .errors import ImageError
from .tree import File, Tree

DESCRIPTION = oci.Description(name="localhost/a:1", architecture="amd64", time=7,
                              config={"User": "65532:65532"})


def tree(*paths: str) -> Tree:
    made = Tree()
    for path in paths:
        made.add(path, File(path.encode(), 0o644))
    return made


class Layers(unittest.TestCase):
    def test_the_layer_does_not_depend_on_insertion_order(self) -> None:
        self.assertEqual(tree("/a/b", "/c").tar(7), tree("/c", "/a/b").tar(7))

    def test_folders_come_before_what_is_in_them(self) -> None:
        with tarfile.open(fileobj=io.BytesIO(tree("/a/b/c", "/a-b").tar(7))) as archive:
            members = archive.getmembers()
        self.assertEqual([member.name for member in members], ["a", "a-b", "a/b", "a/b/c"])
        self.assertEqual({member.mtime for member in members}, {7})

    def test_a_relative_path_is_refused(self) -> None:
        with self.assertRaises(ValueError):
            tree("a")


class Archives(unittest.TestCase):
    def test_each_digest_is_that_of_its_blob(self) -> None:
        layer = tree("/a").tar(7)
        data, digest = oci.archive(layer, DESCRIPTION)
        with tarfile.open(fileobj=io.BytesIO(data)) as archive:
            files = {member.name: archive.extractfile(member).read()  # type: ignore[union-attr]
                     for member in archive.getmembers()}
        blobs = {name.rsplit("/", 1)[1]: content for name, content in files.items()
                 if name.startswith("blobs/")}
        for name, content in blobs.items():
            self.assertEqual(hashlib.sha256(content).hexdigest(), name)

        def blob(descriptor: dict) -> bytes:
            content = blobs[descriptor["digest"].removeprefix("sha256:")]
            self.assertEqual(len(content), descriptor["size"])
            return content

        [entry] = json.loads(files["index.json"])["manifests"]
        self.assertEqual(entry["digest"], digest)
        manifest = json.loads(blob(entry))
        config = json.loads(blob(manifest["config"]))
        [packed] = manifest["layers"]
        self.assertEqual(gzip.decompress(blob(packed)), layer)
        self.assertEqual(config["rootfs"]["diff_ids"],
                         [f"sha256:{hashlib.sha256(layer).hexdigest()}"])
        self.assertEqual(config["config"], DESCRIPTION.config)
        self.assertEqual(config["created"], "1970-01-01T00:00:07Z")

    def test_the_archive_is_reproducible(self) -> None:
        self.assertEqual(oci.archive(tree("/a").tar(7), DESCRIPTION),
                         oci.archive(tree("/a").tar(7), DESCRIPTION))


class Libraries(unittest.TestCase):
    def test_the_libraries_are_those_that_the_linker_loads(self) -> None:
        """apt needs some of its libraries only through others."""
        loaded = re.findall(r"(/\S+) \(0x", subprocess.check_output(["ldd", "/usr/bin/apt"], text=True))
        self.assertCountEqual([path.name for path in libraries.needed(Path("/usr/bin/apt"))],
                              [Path(path).name for path in loaded])

    def test_a_missing_library_is_named(self) -> None:
        program = Path(self.enterContext(tempfile.TemporaryDirectory()), "a")
        program.write_bytes(Path("/bin/true").read_bytes().replace(b"libc.so.6", b"libx.so.6"))
        with self.assertRaisesRegex(ImageError, "a needs libx.so.6"):
            libraries.needed(program)

    def test_a_script_is_refused(self) -> None:
        with self.assertRaisesRegex(ImageError, "not a dynamically linked program"):
            libraries.needed(Path(__file__))
