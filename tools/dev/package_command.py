"""`./dev package` makes the packages and images for one architecture (docs/internals/releasing.md)."""

import argparse
import email.utils
import hashlib
import os
import re
import shlex
import shutil
import subprocess
from pathlib import Path

from tools.image import PROGRAMS, ImageError, build_image, build_installer, compiler, debian
from tools.package import contents, symbols, sysroot
from tools.testbed import packages, process, vm_session
from tools.testbed.errors import DevError
from tools.testbed.go import build as go_tools
from tools.testbed.paths import BUILD, CACHE, ROOT
from tools.testbed.progress import Progress
from tools.testbed.vm.entry import digest, entry

OUTPUT = BUILD / "packages"
_VERSION = re.compile(r"(?m)^  version: '(.+)',$")


def add_parser(commands: argparse._SubParsersAction[argparse.ArgumentParser]) -> None:
    parser = commands.add_parser(
        "package",
        help="make the .deb and .rpm packages and the container images",
        description="Builds them from the files that git tracks, and checks them "
        "with lintian and for symbols that a supported host lacks. Needs Debian 12. The first run "
        "takes about 20 minutes with two CPUs.",
    )
    parser.add_argument("--output", type=Path, metavar="DIR", default=OUTPUT,
                        help="the directory for the files; default: build/packages")
    parser.add_argument("--version", default=version(),
                        help="another version number than that in meson.build, for tests")
    parser.add_argument("--architecture", choices=debian.TRIPLETS, default="",
                        help="cross-compile for it; default: this machine's")
    parser.set_defaults(run=run)


def version() -> str:
    """The project's version number."""
    return _VERSION.findall((ROOT / "meson.build").read_text(encoding="utf-8"))[0]


def run(arguments: argparse.Namespace, progress: Progress) -> int:
    for path in make(progress, arguments.output.resolve(), arguments.version,
                     architecture=arguments.architecture):
        print(f"{path.stat().st_size / 1e6:6.1f} MB  {os.path.relpath(path)}", flush=True)
    return 0


def make(progress: Progress, output: Path, number: str, work: Path = BUILD / "package",
         architecture: str = "") -> list[Path]:
    """Returns the files that it has put into `output`. Replaces the directory `work`."""
    if debian.codename() != "bookworm":
        raise DevError("packages are built on Debian 12, so that older hosts can run them: "
                       "use a container of it")
    packages.ensure("base", "build", "package")
    architecture = architecture or debian.architecture()
    time = int(os.environ.get("SOURCE_DATE_EPOCH") or git("log", "-1", "--format=%ct"))
    shutil.rmtree(work, ignore_errors=True)
    source, made = work / "source", work / "made"
    made.mkdir(parents=True)
    _copy_sources(source, number, time)
    env = process.environment() | {"SOURCE_DATE_EPOCH": str(time), "CXX": shlex.join(_compiler(debian.HOST))}
    root, options = debian.HOST, []
    if architecture != debian.architecture():
        packages.ensure(architecture)
        root = sysroot.ensure(architecture, progress)
        env |= _cross_environment(root, work)
        options = [f"--host-arch={architecture}", "--no-check-builddeps"]
    env["LVMD_LIBRARIES"] = _library_path(root)
    modules = _add_third_party(source / "debian/third-party", root, progress)
    process.logged(f"building the Debian packages for {architecture}",
                   ["env", "--chdir", source, "dpkg-buildpackage", "--build=binary", "--no-sign", *options],
                   progress, log_name=f"package-deb-{architecture}", env=env,
                   on_line=lambda line: line.startswith("[") and progress.status(line.split("]")[0][1:]))
    debs = [Path(shutil.move(path, made)) for path in sorted(work.glob("*.deb"))]
    _check(source / "debian/lvmd", debs, progress)
    rpm = Path(shutil.move(_make_rpm(work, source / "debian/lvmd", number, architecture, env, progress), made))
    (made / f"lvmd-packages-{number}-{architecture}.spdx.json").write_text(
        contents.spdx(number, time, [*debs, rpm], modules, root), encoding="utf-8")
    _make_images(source / "debian/tmp", made, root, number, progress)
    try:
        build_installer(made / f"lvmd_{number}_{architecture}.deb", rpm, number, made, root)
    except ImageError as error:
        raise DevError(f"the image of the installer could not be made: {error}") from error
    files = sorted(made.iterdir())
    (made / "SHA256SUMS").write_text("".join(
        f"{hashlib.sha256(path.read_bytes()).hexdigest()}  {path.name}\n" for path in files))
    output.mkdir(parents=True, exist_ok=True)
    _remove_previous(output)
    return [Path(shutil.copy(path, output)) for path in sorted(made.iterdir())]


def cached(number: str) -> Path:
    """For tests: a directory with the result of `make` for the present files of the product."""
    names = git("ls-files", "--", ".", ":!tests", ":!tools", ":!*.md", ":!packaging/helm",
                ":!packaging/kubernetes", ":!packaging/smoke-test")
    product = [ROOT / name for name in names.splitlines() if (ROOT / name).exists()]
    tools = [Path(__file__), *sorted(ROOT.glob("tools/image/*.py")), *sorted(ROOT.glob("tools/package/*.py"))]
    return entry(CACHE / "packages", f"v{number}", digest(compiler.package().version, *tools, *product),
                 lambda place: make(Progress(), place, number))


def git(*arguments: str) -> str:
    """The output of git in the repository. Raises DevError."""
    try:
        return _output("git", *arguments).strip()
    except subprocess.CalledProcessError as error:
        raise DevError(f"git {arguments[0]} failed: {error.stderr.strip()}") from error


def _output(*command: str | Path) -> str:
    return subprocess.run(command, cwd=ROOT, check=True, capture_output=True, text=True).stdout


def _copy_sources(source: Path, number: str, time: int) -> None:
    for name in git("ls-files").splitlines():
        if name.split("/")[0] not in ("tests", "tools") and (ROOT / name).exists():
            (source / name).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(ROOT / name, source / name)
    project = source / "meson.build"
    project.write_text(_VERSION.sub(f"  version: '{number}',", project.read_text(encoding="utf-8")),
                       encoding="utf-8")
    shutil.copytree(source / "packaging/debian", source / "debian")
    maintainer = re.findall("Maintainer: (.+)", (source / "debian/control").read_text())[0]
    (source / "debian/changelog").write_text(
        f"lvmd ({number}) stable; urgency=medium\n\n  * See CHANGELOG.md.\n\n"
        f" -- {maintainer}  {email.utils.formatdate(time).replace('-0000', '+0000')}\n")


def _compiler(root: Path) -> list[str]:
    """The assertions of libstdc++ name their headers, whose place must not get into a program."""
    return ["ccache", compiler.command(root), "-fcanon-prefix-map",
            f"-ffile-prefix-map={compiler.directory(root)}=gcc"]


def _library_path(root: Path) -> str:
    triplet = debian.TRIPLETS[debian.architecture(root)]
    return ":".join(str(root / each / triplet) for each in ("usr/lib", "lib"))


def _cross_environment(root: Path, work: Path) -> dict[str, str]:
    """Writes Meson's cross file into `work`."""
    triplet = debian.TRIPLETS[debian.architecture(root)]
    processor = triplet.partition("-")[0]
    # Only Debian's own linker knows where Debian has the libraries that other libraries need.
    command = [*_compiler(root), f"--sysroot={root}", f"-ffile-prefix-map={root}=",
               f"-Wl,-rpath-link,{_library_path(root)}"]
    (work / "cross.ini").write_text(
        f"[binaries]\ncpp = {command}\nar = '{triplet}-ar'\nstrip = '{triplet}-strip'\n"
        f"pkgconfig = 'pkg-config'\n[properties]\nneeds_exe_wrapper = true\n"
        f"[host_machine]\nsystem = 'linux'\ncpu_family = '{processor}'\ncpu = '{processor}'\n"
        "endian = 'little'\n")
    return {"DH_MESON_CROSS_FILE": str(work / "cross.ini"), "PKG_CONFIG_SYSROOT_DIR": str(root),
            "DEB_BUILD_OPTIONS": "nocheck",
            "PKG_CONFIG_LIBDIR": f"{root}/usr/lib/{triplet}/pkgconfig:{root}/usr/share/pkgconfig"}


def _add_third_party(directory: Path, root: Path, progress: Progress) -> list[contents.GoModule]:
    """Returns the modules of restic."""
    directory.mkdir()
    restic = shutil.copy(vm_session.go_program("restic", progress, debian.architecture(root)), directory)
    go = go_tools.find_go(CACHE / "go")
    modules = contents.go_modules(_output(go, "version", "-m", restic))
    go_root = Path(_output(go, "env", "GOROOT").strip())
    try:
        text = contents.licences(modules, CACHE / "go/modules", go_root, root)
    except FileNotFoundError as error:
        raise DevError(f"a licence is missing: {error}") from error
    (directory / "third-party-licenses").write_text(text, encoding="utf-8")
    return modules


def _check(tree: Path, debs: list[Path], progress: Progress) -> None:
    programs = [tree / "usr/sbin/lvmd", tree / "usr/bin/lvmctl",
                *sorted(tree.glob("usr/lib*/lvmd/l*"))]
    if found := [line for program in programs for line in symbols.problems(program)]:
        raise DevError("a supported host cannot run this build:\n" + "\n".join(found))
    if found := [path.name for path in programs if b"lvmd.failpoint" in path.read_bytes()]:
        raise DevError(f"these programs have failpoints: {', '.join(found)}")
    process.logged("lintian", ["lintian", "--allow-root", "--fail-on", "error", *debs], progress,
                   log_name="package-lintian")


def _make_rpm(work: Path, tree: Path, number: str, architecture: str, env: dict[str, str],
              progress: Progress) -> Path:
    macros = {"_topdir": work / "rpm", "_sourcedir": ROOT, "lvmd_version": number, "lvmd_tree": tree,
              "_binary_payload": "w9.zstdio", "_binary_filedigest_algorithm": 8, "_buildhost": "lvmd",
              "use_source_date_epoch_as_buildtime": 1, "clamp_mtime_to_source_date_epoch": 1}
    process.logged("building the RPM package",
                   ["rpmbuild", "-bb", f"--target={debian.TRIPLETS[architecture]}",
                    *(f"--define={name} {value}" for name, value in macros.items()),
                    ROOT / "packaging/rpm/lvmd.spec"], progress, log_name="package-rpm", env=env)
    return next((work / "rpm/RPMS").glob("*/*.rpm"))


def _make_images(tree: Path, made: Path, root: Path, number: str, progress: Progress) -> None:
    strip = f"{debian.TRIPLETS[debian.architecture(root)]}-strip"
    for program in PROGRAMS:
        subprocess.run([strip, tree / "usr/bin" / program], check=True)
        try:
            with progress.step(f"packing the image of {program}"):
                build_image(tree, program, made, contents.linked_in(root), root, number)
        except ImageError as error:
            raise DevError(f"the image of {program} could not be made: {error}") from error


def _remove_previous(output: Path) -> None:
    """Otherwise `lvmd_*.deb` would match two versions."""
    if (output / "SHA256SUMS").exists():
        for line in (output / "SHA256SUMS").read_text().splitlines():
            (output / Path(line.split()[-1]).name).unlink(missing_ok=True)
