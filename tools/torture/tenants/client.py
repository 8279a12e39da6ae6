"""Calls of lvmd, which are repeated as Kubernetes repeats them, and the judgement of errors."""

from __future__ import annotations

import json
import queue
import subprocess
from collections.abc import Callable
from datetime import datetime, timezone
from typing import Any

from .combination import GROUP, device_class
from .journal import HEALTH_SECONDS, PATIENCE_SECONDS, Clock, Journal, Violation
from .pool import Pool

Message = dict[str, Any]

_SOCKET = "/run/topolvm/lvmd.sock"
_CSI_SOCKET = "/var/lib/kubelet/plugins/topolvm.io/csi.sock"
_UNDECIDED = ("UNAVAILABLE", "ABORTED", "DEADLINE_EXCEEDED", "CANCELLED")
_TRANSFERS = "lvmd.v1.TransferService"
_TRANSFER_SECONDS = 900
_LONGEST_PAUSE_SECONDS = 8


class NoSpace(Exception):
    """An operation has failed, and a pool that was full and could not grow explains it."""


class Relay:
    """Makes calls through processes of `torture-client relay`. The field `metadata` of a request
    is gRPC metadata, and a function gives the value of its field. Thread-safe."""

    def __init__(self) -> None:
        self._idle: queue.SimpleQueue[subprocess.Popen[str]] = queue.SimpleQueue()

    def __call__(self, method: str, request: Message) -> Message:
        try:
            process = self._idle.get_nowait()
        except queue.Empty:
            process = subprocess.Popen(["/usr/libexec/lvmd/tests/torture-client", "relay"], text=True,
                                       stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        socket = _CSI_SOCKET if method.startswith("csi.") else _SOCKET
        fields = {name: value() if callable(value) else value for name, value in request.items()}
        metadata = fields.pop("metadata", {})
        print(json.dumps({"socket": socket, "method": method, "request": fields,
                          "metadata": metadata}), file=process.stdin, flush=True)
        answer = json.loads(process.stdout.readline())
        self._idle.put(process)
        return answer


class Client:
    def __init__(self, send: Callable[[str, Message], Message], pool: Pool, clock: Clock,
                 journal: Journal) -> None:
        self.send, self.pool, self.clock, self.journal = send, pool, clock, journal

    def healthy(self) -> bool:
        """True if lvmd reports neither a failure nor a warning for the tenants' group."""
        status = self.send("lvmd.v1.StatusService.GetStatus", {}).get("response", {})
        return any(group["name"] == GROUP and group["healthy"] and not group["message"]
                   for group in status.get("volume_groups", []))

    def call(self, method: str, *, needs_space_since: float | None = None, accept: str = "OK",
             before_attempt: Callable[[], None] = lambda: None, **request: Any) -> Message:
        """Repeats the call until its code is OK or `accept`, and returns the response. Raises
        NoSpace if it fails and the pool has been exhausted after `needs_space_since`. Raises
        Violation if it keeps failing."""
        begin = reported = self.clock.now()
        what = f"{method.rpartition('.')[2]} {request.get('name', request.get('volume_id', ''))}"
        while True:
            before_attempt()
            asked = self.clock.now()
            answer = self.send(method, request)
            code = answer["code"]
            self.journal.write("answer", call=what, code=code, message=answer["message"],
                               seconds=round(self.clock.now() - asked, 1))
            if code in ("OK", accept):
                return answer.get("response", {})
            failure = f"{what} returns {code}: {answer['message']}"
            # The pause also gives the pool's observer the time to see the cause. It grows,
            # because the calls would take the CPU from an lvmd that starts.
            self.clock.sleep(min(1 + (asked - begin) / 2, _LONGEST_PAUSE_SECONDS))
            if (needs_space_since is not None and code not in _UNDECIDED
                    and self.pool.exhausted >= needs_space_since):
                raise NoSpace(failure)
            if code in ("INTERNAL", "UNKNOWN") and self.clock.disturbed < begin - HEALTH_SECONDS:
                raise Violation("wrong", f"without a fault, {failure}")
            if (code in ("ABORTED", "DEADLINE_EXCEEDED") or asked - begin < 1
                    or self.clock.disturbed >= asked or not self.healthy()):
                reported = self.clock.now()
            if asked - max(reported, self.clock.disturbed) > HEALTH_SECONDS:
                raise Violation("wrong", f"lvmd is healthy, but for {HEALTH_SECONDS} s {failure}")
            if self.clock.calm_seconds(begin) > PATIENCE_SECONDS:
                raise Violation("stuck", f"after {PATIENCE_SECONDS} s, {failure}")

    def volumes(self, prefix: str) -> dict[str, bool]:
        """For each volume whose name has this beginning, whether it is thin."""
        return {volume["name"]: thin for thin in (True, False) for volume in self.call(
            "proto.VGService.GetLVList", device_class=device_class(thin))["volumes"]
            if volume["name"].startswith(prefix)}

    def create(self, name: str, thin: bool, size: int, encrypted: bool = False) -> None:
        self.call("lvmd.v1.VolumeService.CreateVolume", name=name, device_class=device_class(thin),
                  size_bytes=size, encrypted=encrypted,
                  needs_space_since=self.clock.now() if thin else None)

    def copy(self, source: str, name: str, access: str, since: float | None, thin: bool = True,
             **options: Any) -> None:
        """Takes a snapshot of a source that has been in use from `since` on."""
        try:
            self.call("proto.LVService.CreateLVSnapshot", name=name, source_volume=source,
                      device_class=device_class(thin), access_type=access,
                      needs_space_since=since, **options)
        except NoSpace as refusal:
            if name in self.volumes(name):
                raise Violation("leaked", f"{name} exists, although {refusal}") from None
            raise

    def revert(self, name: str, snapshot: str) -> None:
        """lvmd attempts a request only once, so each repetition is a new one."""
        self.call("lvmd.v1.VolumeService.RevertVolume", name=name, snapshot=snapshot,
                  device_class=device_class(True), needs_space_since=self.clock.now(),
                  request_time=lambda: datetime.now(timezone.utc).isoformat())

    def move(self, name: str, close: Callable[[], None]) -> None:
        """Repeats `lvmctl move` until the volume is thick. Calls `close` when the command asks."""
        begin = self.clock.now()
        while True:
            said = ""
            with subprocess.Popen(["timeout", str(_TRANSFER_SECONDS), "lvmctl", "move", name, "--class",
                                   device_class(False)], text=True, stdout=subprocess.PIPE,
                                  stderr=subprocess.STDOUT) as command:
                for said in command.stdout:
                    if said.startswith("waiting"):
                        close()
            self.journal.write("answer", call=f"move {name}", code=str(command.returncode),
                               message=said, seconds=round(self.clock.now() - begin, 1))
            if command.returncode == 0:
                return
            if self.clock.calm_seconds(begin) > _TRANSFER_SECONDS:
                raise Violation("stuck", f"the move of {name} does not end: {said}")
            self.clock.sleep(_LONGEST_PAUSE_SECONDS)

    def trim(self) -> None:
        """Trims the volumes of all tenants. It may fail, as long as their data stays."""
        done = subprocess.run(["flock", "/run/torture-trim", "timeout", str(_TRANSFER_SECONDS), "lvmctl", "trim"],
                              text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False)
        self.journal.write("answer", call="trim", code=str(done.returncode), message=done.stdout, seconds=0)

    def remove(self, name: str, thin: bool) -> None:
        self.call("proto.LVService.RemoveLV", name=name, device_class=device_class(thin),
                  accept="NOT_FOUND")

    def kept(self) -> list[Message]:
        """The removed volumes of the tenants' group. Empty while lvmd does not answer."""
        status = self.send("lvmd.v1.StatusService.GetStatus", {"volumes": True}).get("response", {})
        return [removed for group in status.get("volume_groups", []) if group["name"] == GROUP
                for removed in group.get("removed_volumes", [])]

    def undelete(self, name: str) -> bool:
        """Returns False if lvmd does not keep the volume."""
        for removed in self.kept():
            if removed["volume"]["name"] == name:
                self.call("lvmd.v1.VolumeService.UndeleteVolume", volume_group=GROUP, id=removed["id"],
                          name=name, accept="NOT_FOUND")
        return name in self.volumes(name)

    def transfer(self, method: str, **request: Any) -> None:
        """Runs StartBackup or StartRestore to its end. Starts it again if a fault has ended it."""
        while True:
            begin = self.clock.now()
            since = begin if method == "StartRestore" else None
            state = self.call(f"{_TRANSFERS}.{method}", needs_space_since=since, **request)
            name = {"operation": state["operation"], "id": state["id"]}
            while state["phase"] in ("PHASE_PENDING", "PHASE_RUNNING"):
                if self.clock.calm_seconds(begin) > _TRANSFER_SECONDS:
                    raise Violation("stuck", f"a transfer does not end: {state}")
                self.clock.sleep(1)
                state = self.send(f"{_TRANSFERS}.Get", name).get("response", state)
            if state["phase"] == "PHASE_SUCCEEDED":
                if state.get("index_error") and self.clock.disturbed < begin:
                    raise Violation("wrong", f"{method} {request['name']}: {state['index_error']}")
                return
            failure = f"{method} {request['name']} has failed: {state['error']}"
            if since is not None and self.pool.exhausted >= since:
                raise NoSpace(failure)
            if self.clock.disturbed < begin or not state["error"]["transient"]:
                raise Violation("wrong", failure)
