"""A tenant: one volume with a writer, the steps of its profile, and the checks after each step."""

from __future__ import annotations

import json
import os
import threading
import zlib
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path
from typing import Any

from . import contents, stores
from .client import Client, NoSpace
from .combination import MIB, NEARLY_FULL, STEPS, Combination, Profile, Step, device_class
from .contents import Expected
from .journal import HEALTH_SECONDS, Violation
from .kubelet import Volume
from .neighbour import Neighbour
from .writer import Writer

_SIZES = {"block": 32 * MIB, "ext4": 48 * MIB, "btrfs": 256 * MIB, "xfs": 300 * MIB}
_EXPANSION = 8 * MIB
_ATTEMPTS = 6
_NO_STEP = Step("")
_UNKNOWN = 1 << 32


class State:
    """What a tenant knows after a power cut. It fits into one sector, so updates are atomic."""

    volume = ""
    thin = True
    moving = False
    size = data_set = synced = steps = names = 0

    def __init__(self, path: str) -> None:
        self._file = os.open(path, os.O_RDWR | os.O_CREAT | os.O_DSYNC)
        self._lock = threading.Lock()
        self._saved = json.loads(os.read(self._file, 512) or "{}")
        self.save()

    def save(self, **changes: Any) -> None:
        with self._lock:
            self._saved |= changes
            vars(self).update(self._saved)
            os.pwrite(self._file, json.dumps(self._saved).encode().ljust(512), 0)


class Tenant:
    def __init__(self, combination: Combination, profile: Profile, client: Client,
                 neighbour: Neighbour, directory: str) -> None:
        self._combination, self._profile, self._directory = combination, profile, directory
        self._client, self._neighbour = client, neighbour
        self._clock, self._journal = client.clock, client.journal
        self.state = State(f"{directory}/{profile.name}")
        self._volume = Volume(client, profile, self.state.volume, self.state.thin)
        self._writer: Writer | None = None
        self._begun = _UNKNOWN
        self._unstaged = 0
        self._step = _NO_STEP
        self._filled = False

    def start(self) -> None:
        """Creates the volume or, after a power cut, checks it. Then starts the writer."""
        if self.state.moving:
            self._end_move()
        self._sweep()
        self._with_room(self._restage)

    def take(self, step: Step) -> None:
        self.state.save(steps=self.state.steps + 1)
        self._journal.write("step", kind=step.kind)
        if self._writer.error:
            self._recover()
        self._step, self._filled = step, False
        try:
            getattr(self, f"_{step.kind}")()
        except NoSpace as refusal:
            self._journal.write("no-space", text=str(refusal))
            self._step = _NO_STEP
            self._sweep()
            self._recover()
        self._step = _NO_STEP

    def finish(self) -> None:
        """Checks the volume for the last time."""
        self._unstage()
        self._with_room(self._stage)

    def leave(self) -> None:
        """Removes all volumes, also after a finding."""
        self._step = _NO_STEP
        if self._writer:
            self._writer.stop()
            self._clock.wait(lambda: not self._writer.is_alive())
        self.state.save(volume="")
        self._sweep()

    # The steps.

    def _restage(self) -> None:
        if not self.state.volume:
            self._sweep()
            self._create()
            return
        if self._step.kind == "restage":
            self._client.trim()
        self._unstage()
        self._stage()
        self._write()

    def _replace(self) -> None:
        self.finish()
        self.state.save(volume="")
        self._remove_twice(self._volume, self._expected())
        self._create()

    def _expand(self) -> None:
        # The size is an upper bound, because a failed expansion may have changed the LV.
        self.state.save(size=self.state.size + _EXPANSION)
        with self._operation("expand", self._volume), self._io(self._volume):
            self._volume.expand(self.state.size)

    def _snapshot(self) -> None:
        # The snapshot stays until the next one, so that the source has shared chunks.
        self._sweep()
        snapshot, expected = self._copy("snapshot", "ro")
        clone = self._new(True)
        self._with_room(
            lambda: self._client.copy(snapshot.name, clone.name, "rw", self._clock.now()))
        self._use(clone, expected, f"the snapshot {snapshot.name}")

    def _clone(self) -> None:
        clone, expected = self._copy("clone", "rw")
        self._use(clone, expected, f"the clone {clone.name}")

    def _backup(self) -> None:
        with self._neighbour.room():
            snapshot, expected = self._copy("snapshot", "ro", for_backup=True)
        path = f"{self._profile.name}.restic"
        repository = {"repository": {"location": f"{self._directory}/{path}"},
                      "credentials": {"password": "password of the repository"}}
        with self._operation("backup", snapshot):
            self._client.transfer("StartBackup", id=snapshot.name, name=snapshot.name,
                                  device_class=device_class(snapshot.thin), index_path=path,
                                  index_entry=snapshot.name, **repository)
        self._remove(snapshot)
        restored = self._new(not self._step.to_thick)

        def restore() -> None:
            self._client.create(restored.name, restored.thin, self.state.size,
                                self._profile.encrypted)
            with self._operation("restore", restored):
                self._client.transfer("StartRestore", id=restored.name, name=restored.name,
                                      device_class=device_class(restored.thin),
                                      backup_id=snapshot.name, **repository)
        with self._neighbour.room():
            self._with_room(restore)
        self._use(restored, expected, f"the restored backup of {snapshot.name}")

    def _revert(self) -> None:
        with self._neighbour.room():
            snapshot, expected = self._copy("snapshot", "ro")
        # The check must be able to tell the two contents apart. After a full pool, the writer has
        # begun again at its last fsync, far behind that count.
        self._writer.hurry(expected.begun + 2)
        self._await_writer(expected.begun + 2)
        self._unstage()
        # After an interruption, the volume may have either content.
        self._unstaged = 0
        self.state.save(synced=min(self.state.synced, expected.required))
        with self._operation("revert", self._volume):
            self._client.revert(self._volume.name, snapshot.name)
        self._begun = expected.begun
        self.state.save(synced=expected.required)
        self._with_room(self._restage)
        self._remove(snapshot)

    def _move(self) -> None:
        self.state.save(moving=True)
        self._end_move()
        self._create()

    def _end_move(self) -> None:
        """Moves the volume to the thick class while its writer runs, checks it, and removes it."""
        with self._neighbour.room(), self._operation("move", self._volume):
            self._client.move(self._volume.name, self._unstage)
        self._volume = Volume(self._client, self._profile, self._volume.name, False)
        self.state.save(thin=False)
        self._stage()
        self.state.save(volume="", moving=False)
        self._sweep()

    # Their parts.

    def _new(self, thin: bool) -> Volume:
        self.state.save(names=self.state.names + 1)
        return Volume(self._client, self._profile, f"{self._profile.name}-{self.state.names}", thin)

    def _create(self) -> None:
        volume, size = self._new(self._profile.thin), _SIZES[self._profile.format]
        with self._operation("create", volume):
            self._client.create(volume.name, volume.thin, size, self._profile.encrypted)
            volume.stage()
        self.state.save(size=size)
        self._adopt(volume, Expected(zlib.crc32(volume.name.encode()) | 1, 0, 0))

    def _adopt(self, volume: Volume, expected: Expected) -> None:
        if self._profile.limits:
            volume.limit()
        self._volume, self._begun, self._unstaged = volume, expected.begun, 0
        self.state.save(volume=volume.name, thin=volume.thin, data_set=expected.data_set,
                        synced=expected.required)
        self._write()

    def _expected(self) -> Expected:
        return Expected(self.state.data_set, self.state.synced, self._begun)

    def _write(self) -> None:
        self._writer = Writer(self._profile.writer, self._volume.path, self._expected(),
                              lambda count: self.state.save(synced=count))
        count = self._writer.ended + 2
        self._writer.start()
        self._await_writer(count)

    def _await_writer(self, count: float) -> None:
        writer = self._writer
        if not self._clock.wait(lambda: writer.ended >= count or not writer.is_alive()):
            raise Violation("stuck", f"the writer of {self._volume.name} hangs")

    def _stop_writer(self) -> int:
        """Returns the number of writes that have ended."""
        if not (writer := self._writer):
            return self.state.synced
        writer.stop()
        self._await_writer(float("inf"))
        self._writer, self._begun = None, writer.begun
        self._journal.write("writer", ended=writer.ended, synced=writer.synced,
                            error=str(writer.error or ""))
        if writer.error and not self._clock.wait(lambda: self._volume.lacked_space, 2):
            raise Violation("wrong", f"the writer of {self._volume.name} gets {writer.error}, "
                            "although there is space or its pool could grow")
        return writer.promised()

    def _unstage(self) -> None:
        if not self._writer:
            self._volume.unstage()
            return
        with self._operation("unstage", self._volume):
            ended = self._stop_writer()
            self._volume.unstage()
        # Unstaging writes the cache. The last close of a raw device does so too, but without a
        # flush, so `_stage` makes the writes durable before the state requires them.
        self._unstaged = 0 if self._volume.lacked_space else ended

    def _stage(self) -> None:
        self._volume.unstage()
        with self._operation("stage", self._volume):
            self._volume.stage()
        required = max(self.state.synced, self._unstaged)
        self._check(self._volume, Expected(self.state.data_set, required, self._begun),
                    f"{self._volume.name}, staged again")
        with self._io(self._volume):
            stores.sync(self._volume.path)
        self.state.save(synced=required)

    def _copy(self, operation: str, access: str,
              for_backup: bool = False) -> tuple[Volume, Expected]:
        copy, writer, promised = self._new(self._volume.thin), self._writer, []
        metadata = {"lvmd-backup": copy.name, "lvmd-owner": "tenant"} if for_backup else {}
        with self._operation(operation, self._volume):
            # Any of the attempts can be the one that makes the copy.
            self._client.copy(self._volume.name, copy.name, access,
                              self._volume.staged if copy.thin else None, copy.thin,
                              metadata=metadata,
                              before_attempt=lambda: promised.append(writer.promised()))
            return copy, Expected(self.state.data_set, min(promised), writer.begun)

    def _use(self, copy: Volume, expected: Expected, what: str) -> None:
        """Checks a copy. Then removes it or its source."""
        self._stage_and_check(copy, expected, f"{what} of {self._volume.name}")
        if self._step.adopts and copy.thin:
            source = self._volume
            self.finish()
            self._adopt(copy, expected)
            self._remove(source)
        else:
            self._remove_twice(copy, expected)

    def _stage_and_check(self, volume: Volume, expected: Expected, what: str) -> None:
        def check() -> None:
            volume.unstage()
            volume.stage()
            self._check(volume, expected, what)
        self._with_room(check)

    def _remove_twice(self, volume: Volume, expected: Expected) -> None:
        """If lvmd keeps the volume, it must return with its data."""
        self._remove(volume)
        if self._client.undelete(volume.name):
            self._stage_and_check(volume, expected, f"{volume.name}, undeleted")
            self._remove(volume)

    def _check(self, volume: Volume, expected: Expected, what: str) -> None:
        store, style = stores.STORES[self._profile.writer]
        with self._io(volume):
            records = store.read(volume.path, style)
        contents.check(what, records, expected, zeroed=volume.thin and not self._profile.encrypted
                       and self._profile.format == "block")
        self._journal.write("checked", what=what, writes=expected.required)

    def _remove(self, volume: Volume) -> None:
        with self._operation("remove", volume):
            volume.remove()

    def _sweep(self) -> None:
        volumes = self._client.volumes(f"{self._profile.name}-")
        # A thick snapshot goes before its source, which is older.
        for name, thin in sorted(volumes.items(), key=lambda one: -int(one[0].split("-")[1])):
            if name != self.state.volume:
                Volume(self._client, self._profile, name, thin).remove()

    def _recover(self) -> None:
        """Does what the manual advises after a full pool."""
        with self._neighbour.room():
            if self._writer and self._writer.error and self._profile.format != "block":
                self._check_condition()
            self._with_room(self._restage)

    def _check_condition(self) -> None:
        def usable() -> bool:
            probe = Path(self._volume.path, "probe")
            try:
                probe.write_bytes(b"probe")
                stores.sync(str(probe))
            except OSError:
                return False
            return True
        if not self._clock.wait(lambda: not self._volume.reported_normal() or usable(),
                                HEALTH_SECONDS):
            self._journal.find("wrong", f"{self._volume.name} takes no writes, but its condition "
                               "is normal")

    def _with_room(self, action: Callable[[], None]) -> None:
        """Repeats an action that a full pool has stopped."""
        for attempt in range(_ATTEMPTS):
            try:
                with self._neighbour.room() if attempt else ExitStack():
                    return action()
            except NoSpace as refusal:
                self._journal.write("no-space", text=str(refusal))
        raise Violation("stuck", f"the pool was full at each of {_ATTEMPTS} attempts")

    @contextmanager
    def _io(self, volume: Volume) -> Iterator[None]:
        """A file system that has lacked space can shut down, and then fails reads too."""
        try:
            yield
        except OSError as error:
            if volume.lacked_space:
                raise NoSpace(f"{volume.name}: {error}") from None
            raise Violation("lost", f"{volume.name} cannot be used: {error}") from None

    @contextmanager
    def _operation(self, operation: str, volume: Volume) -> Iterator[None]:
        """Creates the circumstances that the step asks for, and records the pairs."""
        step = self._step
        with ExitStack() as stack:
            if step.filling and step.filling.operation == operation and not self._filled:
                self._filled = True
                stack.enter_context(self._neighbour.filling(step.filling))
            if step.burst and self._writer and operation in (*STEPS[step.kind], "snapshot"):
                self._await_writer(self._writer.burst())
            usage = self._client.pool.usage
            features = [NEARLY_FULL] if volume.thin and usage.free <= usage.size // 10 else []
            try:
                yield
            except NoSpace:
                self._journal.write("operation", operation=operation, features=features)
                raise
            self._journal.write("operation", operation=operation, features=[
                *features, *self._combination.features(self._profile, volume.thin)])
