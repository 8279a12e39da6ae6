"""Runs in the VM: `scatter.py write|repeat|missing PATH COUNT`. See pool_node.py."""

import mmap
import os
import sys
from pathlib import Path

_BLOCK, _CHUNK = 4096, 65536


def _content(number: int) -> bytes:
    return b"%7d\n" % number * (_BLOCK // 8)


def _missing(path: str, count: int) -> int:
    fd, buffer = os.open(path, os.O_RDONLY | os.O_DIRECT), mmap.mmap(-1, _BLOCK)
    return sum(os.preadv(fd, [buffer], number * _CHUNK) != _BLOCK or buffer[:] != _content(number)
               for number in range(count))


def _write(path: str, count: int, repeats: bool) -> None:
    fd = os.open(path, os.O_WRONLY | os.O_CREAT)
    while True:
        for number in range(count):
            os.pwrite(fd, _content(number), number * _CHUNK)
        if not repeats:
            return
        Path("/run/case/written").touch()
        if Path("/run/case/stop").exists():
            os.fsync(fd)
            Path("/run/case/stopped").touch()
            return


if __name__ == "__main__":
    if sys.argv[1] == "missing":
        print(_missing(sys.argv[2], int(sys.argv[3])))
    else:
        _write(sys.argv[2], int(sys.argv[3]), sys.argv[1] == "repeat")
