"""`./dev image` builds the container images of lvmd-reconciler and csi-controller and the lists of
their packages."""

import argparse
from pathlib import Path

from tools.image import PROGRAMS, ImageError, build_image
from tools.image.push import push
from tools.testbed import build, packages
from tools.testbed.errors import DevError
from tools.testbed.paths import BUILD, CACHE
from tools.testbed.progress import Progress


def add_parser(commands: argparse._SubParsersAction[argparse.ArgumentParser]) -> None:
    parser = commands.add_parser(
        "image",
        help="make the container images of lvmd-reconciler and csi-controller",
        description="Builds lvmd-reconciler and csi-controller and packs each with its libraries "
        "as an OCI archive, with its SPDX list of contents beside it. Needs no registry, no daemon "
        "and no root.",
    )
    parser.add_argument("--output", type=Path, metavar="DIR", default=BUILD / "image",
                        help="the directory for the images; default: build/image")
    parser.add_argument("--push", metavar="REGISTRY",
                        help="also copy the images to this registry, such as "
                        "registry.example.com/lvmd, with the credentials of `skopeo login`")
    parser.set_defaults(run=run)


def run(arguments: argparse.Namespace, progress: Progress) -> int:
    if arguments.push:
        packages.ensure("push")
    tree = build.install_tree(progress, build.Tree(
        CACHE / "install-image", build.OPTIMIZED,
        without=("/usr/libexec/lvmd/*", "/usr/sbin/*", "/usr/bin/lvmctl")))
    for program in PROGRAMS:
        try:
            with progress.step(f"packing the image of {program}"):
                image = build_image(tree, program, arguments.output)
        except ImageError as error:
            raise DevError(f"the image of {program} could not be made: {error}") from error
        for label, value in (
            ("image", image.archive), ("contents", image.sbom), ("name", image.name),
            ("digest", image.digest),
            ("size", f"{image.size / 1e6:.1f} MB, compressed "
                     f"{image.archive.stat().st_size / 1e6:.1f} MB"),
        ):
            print(f"{label:<9} {value}", flush=True)
        if arguments.push:
            try:
                print(f"pushed    {push(image.archive, image.name, arguments.push)}", flush=True)
            except ImageError as error:
                raise DevError(str(error)) from error
    if arguments.push:
        print(f"Install the chart with --set image.registry={arguments.push}", flush=True)
    return 0
