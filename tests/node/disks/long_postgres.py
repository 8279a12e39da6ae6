"""PostgreSQL runs under pgbench while both disks of its mirror die, one after the other."""

import re
from pathlib import Path

from tests.node.support.disk_host import DISKS, disk_host
from tests.node.support.lvmctl_host import MIB, MOUNTS, repository
from tests.support.postgres import copy_postgres


def test_no_transaction_fails(tmp_path: Path) -> None:
    """[P-DISK-1, P-DISK-12]"""
    programs = copy_postgres(tmp_path)
    user = ("setpriv --reuid nobody --regid nogroup --clear-groups env -C / LD_LIBRARY_PATH=/mnt/lib "
            f"PGDATA={MOUNTS}/db/data PGHOST=/tmp PGDATABASE=postgres {programs}")
    with disk_host(0, share=tmp_path) as host:
        host.shrink_disks(640 * MIB)
        host.change(f"setup --volume-group vg --mirror --pool-size 160Mi --kubernetes --disk {DISKS[0]} "
                    f"--disk {DISKS[1]}")
        host.ctl("create db 320Mi --class thin")
        host.ctl("mount db --format ext4")
        host.shell(f"mkdir -p /usr/share/zoneinfo; chown nobody {MOUNTS}/db && "
                   f"{user}/initdb --data-checksums --no-locale")
        start = f"{user}/pg_ctl start -t 240 -l /tmp/log -o \"-k /tmp -h '' -c jit=off\" >/dev/null"
        host.shell(f"{start} && {user}/pgbench --initialize")
        host.shell(f"(until test -e /run/stop; do {user}/pgbench --no-vacuum --client 2 --rate 20 "
                   "--time 20 || echo FAILED; done; touch /run/stopped) &>/root/pgbench &")

        def committed() -> int:
            return int(host.shell(f"{user}/psql -Atc 'select count(*) from pgbench_history'"))

        def await_transactions() -> None:
            host.until(f"{user}/psql -Atc 'select count(*) > {committed() + 50} from pgbench_history' "
                       "| grep -x t")

        for old, new in ((0, 2), (1, 3)):
            await_transactions()
            host.pull(DISKS[old])
            await_transactions()
            host.assert_works(host.pod())
            if old == 0:
                host.ctl(f"backup db {repository('main')}")
            host.change(f"disk replace {DISKS[old]} {DISKS[new]}")
        await_transactions()
        host.shell("touch /run/stop")
        host.until("test -e /run/stopped")
        report = host.shell("cat /root/pgbench")
        assert "FAILED" not in report and set(re.findall(r"failed transactions: (\d+)", report)) == {"0"}
        host.assert_mirrored()

        # The check must read the new disks, and no cache.
        host.shell(f"{user}/pg_ctl stop -t 240 && lvmctl unmount db && lvmctl mount db && {start}")
        processed = sum(map(int, re.findall(r"actually processed: (\d+)", report)))
        print(f"{processed} transactions")
        assert committed() == processed
        host.shell(f"{user}/pg_amcheck --install-missing --heapallindexed")
        host.change("scrub")
