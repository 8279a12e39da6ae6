"""The files of a release and of the repository's GitHub settings, without a VM."""

import json
import os
import re
import subprocess
from pathlib import Path

import pytest

from tests.release.support import published
from tests.support import documents
from tools.image import PROGRAMS
from tools.package import repositories
from tools.testbed import vm_session
from tools.testbed.paths import ROOT
from tools.testbed.progress import Progress

pytestmark = published.TIMEOUT


def test_the_workflows_pass_actionlint() -> None:
    workflows = sorted(ROOT.glob(".github/workflows/*"))
    assert workflows
    subprocess.run([vm_session.go_program("actionlint", Progress()), *workflows], check=True)


@pytest.mark.parametrize(("options", "message"), [
    (("--url", "example.com", "--key", "nobody"), "argument --url"),
    (("--url", "https://example.com", "--key", "nobody"), "--key nobody cannot sign")])
def test_a_wrong_argument_is_refused_before_the_build(tmp_path: Path, options: tuple[str, ...],
                                                      message: str) -> None:
    done = subprocess.run([ROOT / "dev", "release", "--output", tmp_path / "site", *options],
                          capture_output=True, text=True, check=False)
    assert done.returncode != 0 and message in done.stderr
    assert not (tmp_path / "site").exists()


@pytest.mark.parametrize(("attack", "message"), [
    ("echo evil >apt/pool/lvmd_9_amd64.deb", "last release: apt/pool/lvmd_9_amd64.deb."),
    ("echo evil >apt/pool/lvmd_0_amd64.deb", "last release: apt/pool/lvmd_0_amd64.deb."),
    ("ln -s $GNUPGHOME/pubring.kbx apt/pool/key.deb", "last release: apt/pool/key.deb."),
    ("echo evil >apt/pool/a.deb; sha256sum apt/pool/* >SHA256SUMS", "has no valid signature"),
    ("rm SHA256SUMS.asc", "has no valid signature"),
    ("gpg --yes -u stranger -ab SHA256SUMS", "has no valid signature of the key")])
def test_files_that_the_publisher_has_not_signed_are_refused(tmp_path: Path, attack: str, message: str) -> None:
    (tmp_path / "apt/pool").mkdir(parents=True)
    for name in ("lvmd.asc", "apt/pool/lvmd_0_amd64.deb"):
        (tmp_path / name).touch()
    with published.keyring("publisher", "stranger"):
        repositories.checksums(tmp_path, "publisher")
        subprocess.run(["bash", "-ec", attack], cwd=tmp_path, check=True)
        done = subprocess.run([ROOT / "dev", "release", "--url", published.URL, "--key", "publisher",
                               "--output", tmp_path], capture_output=True, text=True, check=False)
    assert done.returncode != 0 and message in done.stderr


def test_the_signed_checksums_cover_every_file(tmp_path: Path) -> None:
    site = published.directory()
    (tmp_path / "gpg.conf").write_text("no-autostart\n")
    subprocess.run(["bash", "-ec", documents.block("verify-release")], cwd=site, check=True,
                   env=os.environ | {"GNUPGHOME": str(tmp_path)})
    listed = {line[66:] for line in (site / "SHA256SUMS").read_text().splitlines()}
    files = {str(path.relative_to(site)) for path in site.rglob("*") if path.is_file()}
    assert files ^ listed == {"SHA256SUMS", "SHA256SUMS.asc"}


def test_the_addresses_in_the_manual_exist() -> None:
    site = published.directory()
    pages = "".join(re.sub("<[^>]*>", "", page.read_text()) for page in site.rglob("*.html"))
    named = set(re.findall(re.escape(published.URL) + r"/([\w./-]*\w)", pages))
    assert "apt/lvmd.sources" in named
    assert [name for name in named if not (site / name).exists()] == []


@pytest.mark.parametrize("program", PROGRAMS)
def test_an_image_has_both_architectures_and_their_sboms(program: str) -> None:
    site = published.directory()
    index = json.loads(subprocess.check_output(
        ["skopeo", "inspect", "--raw", f"oci-archive:{site}/images/latest/{program}.oci.tar"]))
    digests = {each["platform"]["architecture"]: each["digest"] for each in index["manifests"]}
    assert list(digests) == ["amd64", "arm64"]
    for architecture, digest in digests.items():
        listed = (site / f"sbom/{program}-{published.VERSION}-{architecture}.spdx.json").read_text()
        assert digest.removeprefix("sha256:") in listed
        assert set(re.findall(r"\?arch=(\w+)", listed)) == {architecture, "all"}


@pytest.mark.parametrize(("architecture", "processor"), [("amd64", "x86_64"), ("arm64", "aarch64")])
def test_the_programs_suit_their_hosts(tmp_path: Path, architecture: str, processor: str) -> None:
    """They have no path of this machine, and on arm64 they load with pages of 64 KiB."""
    site = published.directory()
    subprocess.run(f"rpm2archive - <{site}/rpm/lvmd-{published.VERSION}-1.{processor}.rpm | tar -xz && "
                   f"dpkg --extract {site}/apt/pool/lvmd_{published.VERSION}_{architecture}.deb deb",
                   shell=True, cwd=tmp_path, check=True)
    programs = [path for path in tmp_path.rglob("*") if path.is_file() and path.read_bytes()[:4] == b"\x7fELF"]
    assert len(programs) > 20
    for program in programs:
        assert str(ROOT).encode() not in program.read_bytes(), program
        headers = subprocess.check_output(["readelf", "--program-headers", "--wide", program], text=True)
        for offset, address in re.findall(r"LOAD +(\w+) (\w+)", headers):
            assert (int(address, 16) - int(offset, 16)) % (65536 if architecture == "arm64" else 4096) == 0
