"""Builds with Meson and Ninja, and makes the tree that is installed on a host."""

import contextlib
import fcntl
import hashlib
import json
import os
import re
import shutil
import subprocess
import threading
from collections.abc import Callable
from dataclasses import dataclass, replace
from fnmatch import fnmatch
from pathlib import Path

from tools.image import compiler

from . import packages, process
from .paths import BUILD, CACHE, INSTALL_TREE, ROOT
from .progress import Progress
from .vm import disks

_NINJA_STATUS = re.compile(r"^\[(\d+)/(\d+)\]")


@dataclass(frozen=True)
class Variant:
    """One compiler with its build directory below `build/`."""

    name: str
    compiler: str
    options: tuple[str, ...]
    groups: tuple[str, ...]
    targets: tuple[str, ...] = ()
    """The targets to build. Empty: all targets."""
    environment: tuple[tuple[str, str], ...] = ()
    """The environment of its programs."""

    @property
    def directory(self) -> Path:
        return BUILD / self.name


# ADR 15 says what each option saves. `meson setup` by hand sets none of them. All variants join the
# same files, so that names clash in all or in none.
_UNITY = ("-Dunity=on", "-Dunity_size=32")
_GCC = ("-Dwerror=true", *_UNITY,
        "-Dcpp_args=-g1 -fpch-preprocess --param=ggc-min-heapsize=1048576")
GCC = Variant("gcc", "g++", (*_GCC, "-Doptimization=g"), ("base", "build"))
# For benchmarks and container images.
OPTIMIZED = Variant("optimized", "g++", _GCC, ("base", "build"))
CLANG = Variant("clang", "clang++-22",
                ("-Dwerror=true", *_UNITY, "-Db_pch=false", "-Doptimization=0", "-Ddebug=false"),
                ("base", "build", "full"))

_SANITIZED = (*_UNITY, "-Doptimization=g")
_TESTS = ("tests/local/unit/unit-tests", "tests/local/rpc/rpc-tests", "lvmd/programs/lvmd-server")
# A finding of a sanitizer ends the program. Warnings are not errors here, because instrumented code
# causes additional ones. The other builds check warnings.
ADDRESS = Variant(
    "asan", "g++",
    (*_SANITIZED, "-Db_sanitize=address,undefined",
     "-Dcpp_args=-g1 -fpch-preprocess -fno-omit-frame-pointer -fno-sanitize-recover=all"),
    ("base", "build"), targets=_TESTS,
    environment=(("ASAN_OPTIONS", "detect_stack_use_after_return=1"),
                 ("UBSAN_OPTIONS", "print_stacktrace=1")))
# gRPC and its libraries are not instrumented, so the sanitizer does not detect that they
# synchronize threads.
THREAD = Variant(
    "tsan", "g++",
    (*_SANITIZED, "-Db_sanitize=thread", "-Dcpp_args=-g1 -fpch-preprocess -fno-omit-frame-pointer"),
    ("base", "build"), targets=_TESTS,
    environment=(("TSAN_OPTIONS", f"suppressions={ROOT}/tools/testbed/tsan.txt "
                  "ignore_noninstrumented_modules=1 second_deadlock_stack=1"),))

# The fuzzers, with all code that they use.
FUZZ = Variant(
    "fuzz", "clang++-22",
    ("-Dwerror=true", "-Dtests=false", "-Dfuzz=true", "-Db_sanitize=address,undefined",
     "-Db_lundef=false", "-Dcpp_args=-fsanitize=fuzzer-no-link -fno-sanitize-recover=all"),
    ("base", "build", "fuzz"),
    targets=tuple(f"tests/local/fuzz/{path.stem.replace('_', '-', 1)}"
                  for path in sorted((ROOT / "tests/local/fuzz").glob("fuzz_*.cpp"))))


def build(progress: Progress, variant: Variant = GCC) -> Path:
    """Brings the build directory of `variant` up to date and returns it.

    Warnings are errors. A directory with another configuration, or for another path, is created
    again.
    """
    packages.ensure(*variant.groups)
    _configure(variant, progress)

    def show(line: str) -> None:
        match = _NINJA_STATUS.match(line)
        if match:
            progress.status(f"compiling with {variant.compiler}: {match[1]} of {match[2]}")

    if variant.name == GCC.name:
        _list_sources(variant.directory)
    if _up_to_date(variant):
        return variant.directory
    process.logged(
        f"compiling with {variant.compiler}",
        ["ninja", "-C", variant.directory, *variant.targets], progress,
        log_name=f"build-{variant.name}", on_line=show, tail=80,
    )
    if variant.name == GCC.name:  # Ninja may have run Meson again.
        _list_sources(variant.directory)
    return variant.directory


def _list_sources(directory: Path) -> None:
    """Replaces the joined files in compile_commands.json with their sources, for editors, and links
    to it from the root. Omits the options that clang refuses."""
    database = directory / "compile_commands.json"
    entries = []
    for entry in json.loads(database.read_text(encoding="utf-8")):
        joined = entry["file"]
        sources = (re.findall(r"#include<(.*)>", (directory / joined).read_text(encoding="utf-8"))
                   if re.search(r"-unity\d+\.cpp$", joined) else [joined])
        command = re.sub(r" (-fpch-preprocess|-include \S+|--param=\S+)", "", entry["command"])
        entries += [entry | {"file": source, "command": command.removesuffix(joined) + source}
                    for source in map(os.path.normpath, sources)]
    unfinished = database.with_suffix(f".{threading.get_native_id()}")
    unfinished.write_text(json.dumps(entries, indent=1), encoding="utf-8")
    unfinished.replace(database)
    with contextlib.suppress(FileExistsError):
        (ROOT / database.name).symlink_to(database.relative_to(ROOT))


@dataclass(frozen=True)
class Tree:
    """A DESTDIR with the files that `meson install` installs, without debug symbols."""

    path: Path = INSTALL_TREE
    variant: Variant = GCC
    without: tuple[str, ...] = ()
    """Patterns of installed paths that are neither built nor installed."""

    def has(self, installed: str) -> bool:
        return not any(fnmatch(installed, pattern) for pattern in self.without)


TEST_PROGRAMS = ("/usr/libexec/lvmd/tests/*", "/usr/libexec/lvmd/bench/*")


def install_tree(progress: Progress, tree: Tree = Tree(),
                 complete: Callable[[Path], None] | None = None) -> Path:
    """Builds the files of `tree`, and returns its path. `complete` adds files to the new directory
    before it replaces the old one. A VM that starts meanwhile gets one of them as a whole."""
    CACHE.mkdir(exist_ok=True)
    unfinished = CACHE / "unfinished-install"
    # Another ./dev may do the same at this time.
    with (CACHE / "install.lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        shutil.rmtree(unfinished, ignore_errors=True)
        if tree.without:
            _install_some(tree, unfinished, progress)
        else:
            process.logged("installing into a directory",
                           ["meson", "install", "-C", build(progress, tree.variant), "--no-rebuild",
                            "--strip", "--destdir", unfinished], progress, log_name="install")
        if complete:
            complete(unfinished)
        disks.replace_tree(tree.path, unfinished)
    return tree.path


def _install_some(tree: Tree, destination: Path, progress: Progress) -> None:
    """`meson install` needs all programs, so this follows Meson's list of installed files."""
    directory = build(progress, replace(tree.variant, targets=("build.ninja",)))
    listed = json.loads((directory / "meson-info/intro-installed.json").read_text(encoding="utf-8"))
    targets = json.loads((directory / "meson-info/intro-targets.json").read_text(encoding="utf-8"))
    files = {source: place for source, place in listed.items() if tree.has(place)}
    programs = [name for target in targets for name in target["filename"] if name in files]
    build(progress, replace(tree.variant, targets=tuple(
        os.path.relpath(program, directory) for program in programs)))
    for source, place in files.items():
        installed = destination / place.lstrip("/")
        installed.parent.mkdir(parents=True, exist_ok=True)
        shutil.copyfile(source, installed)
        if source in programs:
            subprocess.run(["strip", installed], check=True)
        installed.chmod(0o755 if os.access(source, os.X_OK) else 0o644)
    for found in (destination, *destination.rglob("*")):
        if found.is_dir():
            found.chmod(0o755)


def _configure(variant: Variant, progress: Progress) -> None:
    version = subprocess.run(
        [variant.compiler, "--version"], check=True, capture_output=True, text=True
    ).stdout.splitlines()[0]
    # Meson applies the project's default options only to a new directory.
    defaults = re.findall(r"(?m)^    '\w+=.*',$", (ROOT / "meson.build").read_text(encoding="utf-8"))
    command = variant.compiler
    if command != GCC.compiler:  # By itself, clang takes the C++ library of Debian's GCC.
        command += f" --gcc-install-dir={compiler.directory()}"
    text = "\n".join((str(ROOT), version, command, *variant.options, *defaults))
    key = hashlib.sha256(text.encode()).hexdigest()
    stamp = variant.directory / "dev-configuration"
    if stamp.exists() and stamp.read_text(encoding="utf-8") == key:
        return
    shutil.rmtree(variant.directory, ignore_errors=True)
    env = process.environment()
    env["CXX"] = f"ccache {command}" if shutil.which("ccache") else command
    process.logged(
        f"configuring for {version}",
        ["meson", "setup", variant.directory, *variant.options], progress,
        log_name=f"configure-{variant.name}", env=env,
    )
    stamp.write_text(key, encoding="utf-8")


def _up_to_date(variant: Variant) -> bool:
    """True if Ninja has nothing to do, and need not run Meson again."""
    dry = subprocess.run(
        ["ninja", "-C", variant.directory, "-n", *variant.targets], check=False, capture_output=True, text=True,
        env=process.environment(),
    )
    return dry.returncode == 0 and "ninja: no work to do." in dry.stdout
