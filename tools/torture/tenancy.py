"""Starts and ends the tenants of one combination in the VM, and reads their journal."""

import json
from pathlib import Path

from .layout import tenant_config
from .model import Finding
from .fixture import Fixture
from .tally import Tally
from .tenants.combination import CHUNK_BYTES, DIRECTORY, GROUP, POOL, Combination, dumps

_CODE = "/torture/code"
# The tenants have their own, shorter time limits.
_SECONDS = 2400
_RUNNING = "test -d /sys/fs/cgroup/tenants.slice/torture-tenants.service"


def install(fixture: Fixture) -> None:
    for path in (Path(__file__).parent / "tenants").glob("*.py"):
        fixture.machine.write_file(f"{_CODE}/tenants/{path.name}", path.read_bytes())


class Tenancy:
    def __init__(self, fixture: Fixture, combination: Combination, tally: Tally, log: Path) -> None:
        """`log` gets the combination and a copy of the journal."""
        self._log = log
        self._fixture, self._combination, self._tally = fixture, combination, tally
        self._counted = 0

    def begin(self) -> list[Finding]:
        """Runs the steps of the round without faults. The writers continue afterwards."""
        self._fixture.shell(
            f"rm -rf {DIRECTORY} && lvremove -q -f {GROUP}/{POOL} && lvcreate -q -y --type "
            f"thin-pool -c {CHUNK_BYTES}b -L {self._combination.pool_bytes}b -n {POOL} {GROUP}")
        self._fixture.configure_tenants(tenant_config(self._combination))
        self._fixture.machine.write_file(f"{DIRECTORY}/combination", dumps(self._combination).encode())
        self.resume()
        waiting = " -a ".join(f"-e {DIRECTORY}/{tenant.name}.waiting"
                              for tenant in self._combination.tenants)
        self._follow(f"while {_RUNNING} && ! test {waiting}; do sleep 2; done")
        return self._findings()

    def resume(self) -> None:
        self._fixture.shell("systemd-run -q --collect --unit=torture-tenants --slice=tenants.slice "
                          f"--service-type=exec -p IOAccounting=yes --working-directory={_CODE} "
                          "python3 -m tenants")

    def begin_faults(self, masked: bool) -> None:
        if masked:
            self._fixture.shell(f"touch {DIRECTORY}/masked")
        self._fixture.shell(f"touch {DIRECTORY}/faults && sync -f {DIRECTORY}")

    def end_faults(self) -> None:
        """The tenants then finish their steps, check their volumes, and remove them."""
        self._fixture.shell(f"touch {DIRECTORY}/stop && rm -f {DIRECTORY}/faults")

    def end(self) -> list[Finding]:
        self._follow(f"while {_RUNNING}; do sleep 2; done")
        self._fixture.shell(f"grep -q '\"event\": \"finished\"' {DIRECTORY}/journal")
        self._fixture.shell("lvmctl release --all --yes || lvmctl release --all --yes")
        if self._combination.erasing_group:
            self._fixture.configure_tenants(tenant_config(None))
        return self._findings()

    def _follow(self, command: str) -> None:
        """Copies the journal to the log while the command waits."""
        self._log.parent.mkdir(parents=True, exist_ok=True)
        with self._log.open("wb", buffering=0) as log:
            log.write(f"{dumps(self._combination)}\n".encode())
            self._fixture.machine.run(f"touch {DIRECTORY}/journal; {command} & "
                                    f"tail -n +1 -f --pid $! {DIRECTORY}/journal",
                                    _SECONDS, check=True, on_output=log.write)

    def _findings(self) -> list[Finding]:
        """Adds the new entries of the journal to the tally."""
        lines = self._fixture.machine.read_file(f"{DIRECTORY}/journal").split(b"\n")[:-1]
        entries = [json.loads(line) for line in lines[self._counted:]]
        self._counted = len(lines)
        self._tally.count_tenants(entries)
        features = {tenant.name: f" ({', '.join(self._combination.features(tenant, tenant.thin))})"
                    for tenant in self._combination.tenants}
        return [Finding(entry["kind"], entry["text"] + features.get(entry["by"], ""))
                for entry in entries if entry["event"] == "finding"]
