"""`./dev release` makes a directory that a static web server can publish
(docs/internals/releasing.md)."""

import argparse
import os
import re
import shutil
import sys
import tempfile
from collections.abc import Iterable
from pathlib import Path

from tools.image import IMAGES, ImageError, debian, oci
from tools.image.push import push
from tools.package import repositories
from tools.testbed import helm, packages, process
from tools.testbed.errors import DevError
from tools.testbed.paths import BUILD, ROOT
from tools.testbed.progress import Progress

from . import package_command

# The files of which a release keeps every version, and their directories.
_VERSIONED = {"apt/pool": "*.deb", "rpm": "*.rpm", "sbom": "*.spdx.json", "helm": "*.tgz",
              "images": "[0-9]*/*.oci.tar", "source": "*.tar.gz"}


def add_parser(commands: argparse._SubParsersAction[argparse.ArgumentParser]) -> None:
    parser = commands.add_parser(
        "release", help="make signed apt, dnf and Helm repositories, the images and the manual",
        description="Builds the files that git tracks into one directory for a static web server. "
        "Older versions in that directory stay available. Needs Debian 12. The first run takes "
        "about 20 minutes for each architecture with two CPUs.")
    parser.add_argument("--url", required=True, type=_url,
                        help="the address at which you will publish the directory")
    parser.add_argument("--key", required=True,
                        help="the fingerprint or name of the secret key in GnuPG that signs it")
    parser.add_argument("--output", type=Path, metavar="DIR", default=BUILD / "release",
                        help="default: build/release")
    parser.add_argument("--architecture", choices=debian.TRIPLETS, action="append",
                        help="build only for this one; default: all")
    parser.add_argument("--registry", default="",
                        help="also push the images to this registry and path, with the credentials "
                        "of `skopeo login`, and make it the default of the chart")
    parser.set_defaults(run=run)


def _url(text: str) -> str:
    if not re.fullmatch(r"https?://[\w.:\[\]-]+(/[\w.~%+/-]*)?", text):
        raise argparse.ArgumentTypeError(f"'{text}' is not of the form https://HOST[:PORT][/PATH]")
    return text.rstrip("/")


def run(arguments: argparse.Namespace, progress: Progress) -> int:
    packages.ensure("base", "package", "release", "docs", *["push"] * bool(arguments.registry))
    key = repositories.fingerprint(arguments.key)
    output, version = arguments.output.resolve(), package_command.version()
    _check_output(output)
    # The index of an image must not lose an architecture.
    present = [name for name in debian.TRIPLETS if (output / f"apt/pool/lvmd_{version}_{name}.deb").exists()]
    architectures = sorted({*(arguments.architecture or debian.TRIPLETS), *present})
    if present:
        progress(f"warning: this replaces version {version}, and hosts that have it will not upgrade")
    with tempfile.TemporaryDirectory(prefix=f".{output.name}-", dir=output.parent) as work:
        site = Path(work, "site")
        for directory, pattern in _VERSIONED.items():
            _copy((output / directory).glob(pattern), output / directory, site / directory)
        _check_kept_files(site, output, key)
        (site / "lvmd.asc").write_text(repositories.public_key(key))
        _add_documents(site, arguments.url, version, progress)
        _add_chart(site / "helm", Path(work, "lvmd"), arguments.registry)
        _add_packages(site, Path(work), architectures, version, progress)
        with progress.step("indexing and signing"):
            repositories.apt(site / "apt", arguments.url, key)
            repositories.dnf(site / "rpm", arguments.url, key)
            repositories.checksums(site, key)
        if arguments.registry:
            _push(site / "images" / version, version, arguments.registry)
        # Other entries, such as .git, stay.
        for made in list(site.iterdir()):
            if (output / made.name).exists():
                (output / made.name).rename(Path(work, f"old-{made.name}"))
            made.rename(output / made.name)
    print(f"lvmd {version} is in {os.path.relpath(output)}. Publish that directory at {arguments.url}/")
    return 0


def _check_output(output: Path) -> None:
    try:
        output.mkdir(parents=True, exist_ok=True)
    except OSError as error:
        raise DevError(f"--output {output}: {error.strerror}") from error
    # GitHub Pages keeps a custom domain in the file CNAME.
    names = {path.name for path in output.iterdir() if not path.name.startswith(".")} - {"CNAME"}
    if names and "lvmd.asc" not in names:
        raise DevError(f"--output {output} has files but no release: name a new or an empty directory")


def _check_kept_files(site: Path, output: Path, key: str) -> None:
    """Keeps someone who can write to `output` from having their files signed with the release."""
    kept = set(repositories.checksum_lines(site))
    if kept and (unsigned := kept - repositories.signed_checksum_lines(output, key)):
        names = ", ".join(sorted(line.split(maxsplit=1)[1] for line in unsigned))
        raise DevError(f"--output {output} has files that were added or changed after the last release: "
                       f"{names}. Find out who wrote them, and then restore or remove them.")


def _copy(files: Iterable[Path], source: Path, target: Path) -> None:
    target.mkdir(parents=True, exist_ok=True)
    for file in files:
        copy = target / file.relative_to(source)
        copy.parent.mkdir(exist_ok=True)
        shutil.copy(file, copy)


def _add_documents(site: Path, url: str, version: str, progress: Progress) -> None:
    process.logged("building the manual",
                   [sys.executable, "-m", "mkdocs", "build", "--strict", "--site-dir", site / "manual"],
                   progress, log_name="release-manual", env=process.environment() | {"LVMD_URL": url})
    for name in ("index.html", "smoke-test"):
        shutil.copy(ROOT / "packaging" / name, site)
    # As for the packages, uncommitted changes of tracked files count.
    commit = package_command.git("stash", "create") or "HEAD"
    package_command.git("archive", f"--prefix=lvmd-{version}/",
                        f"--output={site}/source/lvmd-{version}.tar.gz", commit)
    package_command.git("archive", "--prefix=ansible/", f"--output={site}/ansible.tar.gz",
                        f"{commit}:packaging/ansible")


def _add_chart(directory: Path, copy: Path, registry: str) -> None:
    shutil.copytree(helm.CHART, copy)
    if registry:
        values = copy / "values.yaml"
        values.write_text(values.read_text().replace(
            "  registry: localhost\n", f"  registry: {registry.rstrip('/')}\n"))
    helm.run("package", copy, "--destination", directory)
    # Its addresses are relative, so a mirror works too.
    helm.run("repo", "index", directory)


def _add_packages(site: Path, work: Path, architectures: Iterable[str], version: str,
                  progress: Progress) -> None:
    for architecture in architectures:
        made = work / "packages" / architecture
        package_command.make(progress, made, version, architecture=architecture)
        for directory in ("apt/pool", "rpm", "sbom"):
            _copy(made.glob(_VERSIONED[directory]), made, site / directory)
    for program in IMAGES:
        image = oci.joined([path.read_bytes() for path in sorted(work.glob(f"packages/*/{program}-*.oci.tar"))])
        for directory in (site / "images" / version, site / "images/latest"):
            directory.mkdir(exist_ok=True)
            (directory / f"{program}.oci.tar").write_bytes(image)


def _push(directory: Path, version: str, registry: str) -> None:
    for program in IMAGES:
        try:
            print(f"pushed {push(directory / f'{program}.oci.tar', f'{program}:{version}', registry)}")
        except ImageError as error:
            raise DevError(str(error)) from error
