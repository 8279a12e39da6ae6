"""The description of a run, which is stored with its numbers."""

import os
import subprocess
import time
from datetime import UTC, datetime
from typing import Any

from tools.testbed.paths import ROOT
from tools.testbed.vm import Machine


class Run:
    """One `./dev bench …`, which begins now."""

    def __init__(self, command: str) -> None:
        self._command = command
        self._commit = subprocess.run(
            ["git", "describe", "--always", "--dirty", "--abbrev=8", "--exclude=*"], cwd=ROOT,
            check=False, capture_output=True, text=True).stdout.strip() or "unknown"
        self._begin = time.monotonic()

    def told(self, machine: Machine) -> dict[str, Any]:
        """The command, the commit, the day, the VM in which it ran, and the minutes until now."""
        virtual, processors = machine.run("systemd-detect-virt; nproc", check=True).output.split()
        return self.on_host() | {
            "virtualisation": "KVM" if virtual == "kvm" else "QEMU's emulation, without KVM",
            "processors": int(processors),
        }

    def on_host(self) -> dict[str, Any]:
        """Like `told`, for a run without a VM."""
        return {
            "command": self._command,
            "commit": self._commit,
            "date": datetime.now(UTC).date().isoformat(),
            "processors": len(os.sched_getaffinity(0)),
            "minutes": round((time.monotonic() - self._begin) / 60, 1),
        }
