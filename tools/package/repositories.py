"""The signed indexes of a release. Each function indexes all versions in its directory, and raises
DevError. `key` is the fingerprint of a secret key in the user's GnuPG."""

import gzip
import hashlib
import os
import subprocess
import textwrap
from pathlib import Path

from tools.image.debian import TRIPLETS
from tools.testbed import process
from tools.testbed.errors import DevError


def fingerprint(key: str) -> str:
    """That of the one key that signs. A name can also match the keys of other people."""
    try:
        return _sign(key, "--detach-sign", "--output=/dev/null", "--yes", "--status-fd=1").split()[-1]
    except DevError as error:
        raise DevError(f"--key {key} cannot sign. `gpg --list-secret-keys` shows your keys, and `gpg "
                       f"--quick-generate-key NAME rsa4096 sign never` makes one.\n{error}") from error


def public_key(key: str) -> str:
    return _run("gpg", "--batch", "--armor", "--export", "--export-options=export-minimal", key)


def apt(directory: Path, url: str, key: str) -> None:
    """The packages are in `pool`."""
    suite = directory / "dists/stable"
    for architecture in TRIPLETS:
        listed = _run("apt-ftparchive", f"--arch={architecture}", "packages", "pool", cwd=directory)
        index = suite / f"main/binary-{architecture}/Packages"
        index.parent.mkdir(parents=True)
        index.write_text(listed)
        index.with_suffix(".gz").write_bytes(gzip.compress(listed.encode(), mtime=0))
    fields = {"Origin": "lvmd", "Label": "lvmd", "Suite": "stable", "Codename": "stable",
              "Components": "main", "Architectures": " ".join(TRIPLETS)}
    release = _run("apt-ftparchive", "release", ".", *(
        f"--option=APT::FTPArchive::Release::{name}={value}" for name, value in fields.items()), cwd=suite)
    (suite / "Release").write_text(release)
    _sign(key, "--clearsign", "--output", suite / "InRelease", suite / "Release")
    # With the key in the file, apt trusts it for this repository only.
    signer = textwrap.indent(public_key(key).replace("\n\n", "\n.\n"), " ")
    (directory / "lvmd.sources").write_text(
        f"Types: deb\nURIs: {url}/apt\nSuites: stable\nComponents: main\nSigned-By:\n{signer}")


def dnf(directory: Path, url: str, key: str) -> None:
    """Also signs the packages, because dnf checks each of them."""
    _run("rpmsign", "--addsign", f"--define=_gpg_name {key}", "--define=__gpg /usr/bin/gpg",
         "--digest-algo=sha256", *sorted(directory.glob("*.rpm")))
    _run("createrepo_c", "--no-database", directory)
    _sign(key, "--detach-sign", directory / "repodata/repomd.xml")
    (directory / "lvmd.repo").write_text(
        f"[lvmd]\nname=lvmd\nbaseurl={url}/rpm\ngpgcheck=1\nrepo_gpgcheck=1\ngpgkey={url}/lvmd.asc\n")


def checksums(directory: Path, key: str) -> None:
    (directory / "SHA256SUMS").write_text("".join(f"{line}\n" for line in checksum_lines(directory)))
    _sign(key, "--detach-sign", directory / "SHA256SUMS")


def signed_checksum_lines(directory: Path, key: str) -> set[str]:
    """The lines that `checksums` has written there. Raises DevError unless `key` has signed them."""
    sums = directory / "SHA256SUMS"
    try:
        status = _run("gpg", "--batch", "--status-fd=1", "--verify", f"{sums}.asc", sums)
    except DevError as error:
        raise DevError(f"{sums} has no valid signature.\n{error}") from error
    if f"\n[GNUPG:] VALIDSIG {key} " not in status:
        raise DevError(f"{sums} has no valid signature of the key {key}.")
    return set(sums.read_text().splitlines())


def checksum_lines(directory: Path) -> list[str]:
    """A line in the format of sha256sum for each file below `directory`."""
    return [f"{hashlib.sha256(path.read_bytes()).hexdigest()}  {path.relative_to(directory)}"
            for path in sorted(directory.rglob("*")) if path.is_file()]


def _sign(key: str, *arguments: str | Path) -> str:
    return _run("gpg", "--batch", "--armor", "--digest-algo=SHA256", f"--local-user={key}", *arguments)


def _run(*command: str | Path, cwd: Path | None = None) -> str:
    # GnuPG's agent asks for a passphrase there.
    terminal = {"GPG_TTY": os.ttyname(0)} if os.isatty(0) else {}
    done = subprocess.run(command, cwd=cwd, env=terminal | process.environment(), stdin=subprocess.DEVNULL,
                          capture_output=True, text=True, check=False)
    if done.returncode != 0:
        raise DevError(f"{command[0]} failed:\n{done.stderr.strip()}")
    return done.stdout
