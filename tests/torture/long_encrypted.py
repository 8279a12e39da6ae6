"""Random work with encrypted volumes in a pool that grows, while lvmd's processes are killed. The ids
in brackets are rules of docs/internals/protocol.md."""

from __future__ import annotations

import os
import random
import time

import pytest

from tests.system.attributes_node import CLASSES, AttributesHost
from tests.system.attributes_node import shared  # noqa: F401 (fixture)
from tests.system.lvmctl_host import CONFIG, MOUNTS

_MINUTES = float(os.environ.get("LVMD_TORTURE_MINUTES", "5"))
_MOST_VOLUMES, _FILES = 6, 12
# The pauses let a retried call complete in an emulated VM.
_KILLER = """
while sleep $((RANDOM % 12 + 2)); do
  pid=$(pgrep -x 'lvmd|lvmd-(server|worker|observer|mounter)' | shuf -n 1)
  [ "$pid" ] && kill -9 $pid && echo $pid >>/root/kills
done
"""


class Work:
    """`volumes` has the checksum of each file of each volume. All volumes are mounted."""

    def __init__(self, host: AttributesHost, seed: int) -> None:
        self.host, self.random = host, random.Random(seed)
        self.volumes: dict[str, dict[str, str]] = {}
        self.count = 0

    def step(self) -> None:
        self.count += 1
        new = f"v{self.count}"
        if not self.volumes:
            self.create(new)
            return
        name = self.random.choice(sorted(self.volumes))
        action = self.random.choice(["write"] * 5 + ["add", "add", "expand", "remount"])
        if action == "write":
            file = f"f{self.random.randrange(_FILES)}"
            self.volumes[name][file] = self.host.shell(
                f"set -o pipefail; head -c 3M /dev/urandom | tee {MOUNTS}/{name}/{file} | md5sum")[:32]
        elif action == "expand":
            self.retry(f"resize {name} {64 + 4 * self.count}Mi")
        elif action == "remount":
            self.remount(name)
        elif len(self.volumes) == _MOST_VOLUMES:
            self.remount(name)
            self.retry(f"unmount {name}")
            self.host.until(f"lvmctl remove {name} --yes; ! lvs vg/{name}")
            del self.volumes[name]
        elif self.random.random() < 0.3:
            self.create(new)
        else:
            # Without a sync: the clone must have the cached data too.
            self.make(new, f"clone {name} {new}")
            self.volumes[new] = dict(self.volumes[name])
            self.mount(new)

    def retry(self, words: str) -> None:
        self.host.until(f"lvmctl {words}")

    def make(self, name: str, words: str) -> None:
        """After a lost response, lvmctl refuses the name, because the volume exists."""
        self.retry(f"{words} || lvmctl describe {name}")

    def create(self, name: str) -> None:
        self.make(name, f"create {name} 64Mi --class growing --encrypted")
        self.volumes[name] = {}
        self.mount(name, "--format ext4")

    def mount(self, name: str, options: str = "") -> None:
        self.retry(f"mount {name} --key-file /root/key {options}")
        found = self.host.run(f"cd {MOUNTS}/{name} && md5sum f* 2>/dev/null")[1]
        assert {line[34:]: line[:32] for line in found.splitlines()} == self.volumes[name], name

    def remount(self, name: str) -> None:
        self.retry(f"unmount {name}")
        self.mount(name)


@pytest.mark.timeout(_MINUTES * 60 + 900)
def test_nothing_is_lost(shared: AttributesHost) -> None:
    """[P-CRYPT-2, P-CRYPT-5, P-GROW-1]"""
    shared.write(CONFIG, CLASSES.replace("step: 32Mi, max-size: 384Mi", "step: 8Mi"))
    shared.restart()
    seed = int(os.environ.get("LVMD_TORTURE_SEED", random.randrange(1 << 32)))
    print(f"LVMD_TORTURE_SEED={seed}")
    work = Work(shared, seed)
    shared.write("/root/killer", _KILLER)
    shared.shell("systemd-run -q --unit=killer bash /root/killer")
    end = time.monotonic() + _MINUTES * 60
    while time.monotonic() < end:
        work.step()
    shared.shell("systemctl stop killer")
    shared.await_health()
    shared.until("! grep -x 1 /sys/block/dm-*/dm/suspended")
    assert shared.volumes() == set(work.volumes)
    for name in work.volumes:
        work.remount(name)
        work.retry(f"unmount {name}")
    assert "crypt" not in shared.shell("dmsetup ls")
    pool = float(shared.shell("lvs --noheadings --nosuffix --units m -o size vg/small"))
    kills = int(shared.shell("wc -l </root/kills"))
    print(f"{work.count} operations, {kills} kills, a pool of {pool:.0f} MiB")
    assert pool > 64 and kills > 0
