"""Checks that a program needs only libraries and symbol versions that every supported host has."""

import re
import subprocess
from pathlib import Path

# The older of Ubuntu 22.04 and RHEL 9, and LVM 2.03.11.
_NEWEST = {"GLIBC": (2, 34), "GLIBCXX": (3, 4, 29), "CXXABI": (1, 3, 13), "GCC": (7, 0, 0),
           "LIBSYSTEMD": (249,), "MOUNT": (2, 37), "BLKID": (2, 37), "OPENSSL": (3, 0, 0),
           "ZLIB": (1, 2, 11), "DM": (1, 2, 175), "CRYPTSETUP": (2, 4)}
_OF_HOST = re.compile(
    r"ld-linux.*|lib(c|m|gcc_s|stdc\+\+|z|ssl|crypto|systemd|seccomp|mount|blkid|lvm2cmd|devmapper"
    r"|devmapper-event|cryptsetup|prometheus-cpp-core)\.so\..*")


def problems(program: Path) -> list[str]:
    """One line for each library or version that a host may lack."""
    listed = subprocess.run(["objdump", "--private-headers", program], check=True,
                            capture_output=True, text=True).stdout
    return [f"{program.name} needs {name}" for name in too_new(listed)]


def too_new(listed: str) -> list[str]:
    """`listed`: the output of `objdump --private-headers`."""
    found = [name for name in re.findall(r"NEEDED +(\S+)", listed) if not _OF_HOST.fullmatch(name)]
    for version in re.findall(r"(?m)^ +0x\w+ 0x\w+ \d+ (\S+)$", listed):
        family = version.split("_")[0]
        numbers = tuple(map(int, re.findall(r"\d+", version)))
        if version != "Base" and not () < numbers <= _NEWEST.get(family, ()):
            found.append(version)
    return found
