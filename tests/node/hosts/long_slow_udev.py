"""udev has a volume open for some seconds, as it does when it scans a busy disk."""

from collections.abc import Iterator

import pytest

from tests.node.support.disk_host import disk_host
from tests.node.support.lvmctl_host import Host

_RULE = """
mkdir -p /run/udev/rules.d
echo 'exec 3</dev/$1; rm /run/scan && sleep 4' >/run/scan.sh
echo 'ENV{DM_LV_NAME}=="slow-*", TEST=="/run/scan", PROGRAM="/bin/sh /run/scan.sh %k"' \
  >/run/udev/rules.d/99-slow.rules
udevadm control --reload
"""


@pytest.fixture(scope="module")
def host() -> Iterator[Host]:
    with disk_host() as made:
        made.shell(_RULE)
        yield made


def begin_scan(name: str) -> str:
    """Returns commands that end when udev has the volume open."""
    return (f"udevadm settle; touch /run/scan; udevadm trigger --action=change --name-match=/dev/vg/{name}; "
            "while test -e /run/scan; do sleep 0.05; done;")


@pytest.mark.parametrize("command", ["remove", "repair"])
def test_a_volume_that_only_udev_has_open_is_not_in_use(host: Host, command: str) -> None:
    """[P-REMOVE-3]"""
    name = f"slow-{command}"
    host.fill(name)
    host.ctl(f"unmount {name}")
    host.ctl(f"{command} {name} --yes", before=begin_scan(name))


def test_a_mount_during_a_scan_forgets_the_lost_writes_of_the_last_mount(host: Host) -> None:
    """udev scans a volume after each unmount, so the next pod often meets it. [P-SNAP-14]"""
    host.fill("slow-mount")
    host.ctl("unmount slow-mount")
    record = "/run/lvmd/write-error.$(dmsetup info -c --noheadings -o uuid /dev/vg/slow-mount)"
    host.shell(f"touch {record}")
    host.until("lvmctl list | grep writes-lost")
    host.ctl("mount slow-mount", before=begin_scan("slow-mount"))
    host.shell(f"test ! -e {record}")


def test_events_of_other_devices_do_not_block_changes(host: Host) -> None:
    """udev never becomes idle, because each event of a device causes a further one (ADR 36)."""
    host.fill("beside-events")
    host.shell("""
        echo 'echo change >/sys/block/$1/uevent; sleep 1; echo >>/run/handled' >/run/again.sh
        echo 'ENV{DM_NAME}=="foreign", TEST=="/run/handled", RUN+="/bin/sh /run/again.sh %k"' \
          >/run/udev/rules.d/99-again.rules
        dmsetup create foreign --table '0 8 zero'
        udevadm control --reload
        touch /run/handled
        udevadm trigger --action=change --name-match=/dev/mapper/foreign
    """)
    try:
        host.until("test $(wc -l </run/handled) -gt 12")
        host.ctl("resize beside-events 200Mi")
        assert "wait for udev to catch up" not in host.shell("journalctl --unit lvmd --output cat")
    finally:
        host.shell("rm /run/udev/rules.d/99-again.rules; udevadm control --reload")
