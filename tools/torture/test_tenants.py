"""Shows that the tenants would make each kind of finding, and that they permit what is right."""

import errno
import os
import shutil
import threading
from collections.abc import Callable, Iterator
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest

from .draw import draw, pairs
from .tally import Tally
from .tenants import contents, kubelet, neighbour, stores, writer
from .tenants.client import Client, Message, NoSpace
from .tenants.combination import MIB, PAIRS, Combination, Profile, Step, dumps, loads
from .tenants.contents import SLOTS, Expected, record
from .tenants.journal import Clock, Journal, Violation
from .tenants.pool import Pool, Usage
from .tenants.tenant import Tenant

_MOST = 256 * MIB
_FULL = Usage(_MOST, _MOST, out_of_space=True)
_SMALL_AND_FULL = Usage(64 * MIB, 64 * MIB, out_of_space=True)


class Node(Clock, Journal):
    """A clock that only sleeps advance, a journal in memory, and an lvmd whose volumes are
    directories. `codes` has the methods that fail, and `after` runs after a method."""

    def __init__(self, root: Path) -> None:
        self.root, self.seconds, self.warning, self.abnormal = root, 1000.0, "", True
        self.entries: list[Message] = []
        self.codes: dict[str, str] = {}
        self.after: dict[str, Callable[[Path], Any]] = {}
        self.writing = threading.Lock()
        self.pool = Pool(_MOST, _MOST, self, self)
        self.client = Client(self.send, self.pool, self, self)
        self.tenants: list[Tenant] = []

    def now(self) -> float:
        return self.seconds

    def sleep(self, seconds: float) -> None:
        self.seconds += seconds

    def wait(self, condition: Callable[[], Any], seconds: float = float("inf")) -> bool:
        return super().wait(condition, seconds)

    def write(self, event: str, **fields: Any) -> None:
        self.entries.append({"event": event, **fields})

    def found(self) -> str:
        return "\n".join(entry["text"] for entry in self.entries if entry["event"] == "finding")

    def send(self, method: str, request: Message) -> Message:
        method = method.rpartition(".")[2]
        volume = self.root / "lvs" / request.get("name", request.get("volume_id", ""))
        actions = {
            "CreateVolume": lambda: volume.mkdir(parents=True),
            "CreateLVSnapshot": lambda: shutil.copytree(
                volume.with_name(request["source_volume"]), volume),
            "RemoveLV": lambda: shutil.rmtree(volume, ignore_errors=True),
            "NodePublishVolume": lambda: os.symlink(volume, request["target_path"]),
            "NodeUnpublishVolume": lambda: os.unlink(request["target_path"])}
        with self.writing:
            if method in actions and method not in self.codes:
                actions[method]()
            self.after.get(method, bool)(volume)
        return {"code": self.codes.get(method, "OK"), "message": "", "response": {
            "volumes": [{"name": path.name} for path in self.root.glob("lvs/*")],
            "volume_condition": {"abnormal": self.abnormal},
            "volume_groups": [{"name": "vg_t", "healthy": True, "message": self.warning}]}}

    def tenant(self, kind: str = "buffered") -> Tenant:
        profile = Profile("a", True, "ext4", kind, False, "", [], [])
        tenant = Tenant(Combination("fixed", _MOST, _MOST, "none", False, [profile]), profile,
                        self.client, neighbour.Neighbour(self.client), str(self.root))
        self.tenants.append(tenant)
        tenant.start()
        return tenant

    def fill_and_relieve(self) -> None:
        self.pool.observe(_FULL)
        self.pool.observe(Usage(_MOST, 0))
        self.sleep(1)


@pytest.fixture
def node(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Node]:
    monkeypatch.setattr(kubelet, "_ROOT", str(tmp_path))
    monkeypatch.setattr(kubelet, "_CSI", str(tmp_path))
    monkeypatch.setattr(writer, "_PAUSE_SECONDS", 0.001)
    made, write = Node(tmp_path), stores.File.write

    def write_between_calls(*words: Any) -> None:
        with made.writing:
            write(*words)
    monkeypatch.setattr(stores.File, "write", write_between_calls)
    # Only the first write of this writer gets an fsync, however long a case takes.
    monkeypatch.setitem(stores.STORES, "buffered", (stores.File, stores.Style(8, 8, 1 << 30, 8)))
    yield made
    made.after.clear()
    for tenant in made.tenants:
        tenant.leave()


def drop_cache(volume: Path) -> None:
    os.truncate(volume / "data", 8)


def drop_all(volume: Path) -> None:
    os.truncate(volume / "data", 0)


def fail_writer(tenant: Tenant) -> None:
    def fail(*_: Any) -> None:
        raise OSError(errno.ENOSPC, "No space left on device")
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(stores.File, "write", fail)
        tenant._writer.join()


@pytest.mark.parametrize(("slot", "data", "kind"), [
    (1, record(7, SLOTS + 1, 16), ""),
    (3, record(7, 3, 8) + record(7, SLOTS + 3, 8), ""),
    (1, record(7, 1, 16), "lost"),
    (1, record(7, SLOTS + 1, 8) + record(7, 1, 8), "lost"),
    (9, bytes(16), "lost"),
    (9, record(8, 9, 16), "lost"),
    (9, record(7, 10, 16), "lost"),
    (4, record(7, SLOTS + 4, 16), "wrong")], ids=[
        "required", "in flight", "old", "half old", "zeros", "foreign", "misplaced", "too new"])
def test_the_judgement_of_a_record(slot: int, data: bytes, kind: str) -> None:
    records = [record(7, at + SLOTS * (at < 2), 16) for at in range(SLOTS)]
    records[slot], found = data, ""
    try:
        contents.check("a", records, Expected(7, SLOTS + 2, SLOTS + 4), zeroed=False)
    except Violation as violation:
        found = violation.kind
    assert found == kind


def test_old_bytes_in_a_thin_volume() -> None:
    contents.check("a", [b"\xa5" * 8], Expected(7, 0, 0), zeroed=False)
    with pytest.raises(Violation, match="never wrote"):
        contents.check("a", [b"\xa5" * 8], Expected(7, 0, 0), zeroed=True)


def test_a_correct_lvmd_causes_no_finding(node: Node) -> None:
    tenant, tally = node.tenant(), Tally("1")
    for kind in ("snapshot", "restage", "clone", "replace"):
        tenant.take(Step(kind, burst=True, adopts=kind == "clone"))
    tenant.finish()
    tenant.leave()
    tally.count_tenants(node.entries)
    assert not node.found() and not node.client.volumes("")
    assert tally.pairs["ext4", "clone"] == 1 and ("ext4", "backup") not in tally.pairs


@pytest.mark.parametrize("kind", ["snapshot", "clone"])
def test_a_full_pool_does_not_excuse_an_incomplete_copy(node: Node, kind: str) -> None:
    tenant = node.tenant()
    node.fill_and_relieve()
    node.after["CreateLVSnapshot"] = drop_cache
    with pytest.raises(Violation, match=f"the {kind} .* lost"):
        tenant.take(Step(kind))


def test_a_full_pool_excuses_a_refusal_that_leaves_nothing(node: Node) -> None:
    tenant = node.tenant()
    node.codes["CreateLVSnapshot"] = "RESOURCE_EXHAUSTED"
    node.fill_and_relieve()
    tenant.take(Step("snapshot"))
    node.fill_and_relieve()
    node.after["CreateLVSnapshot"] = Path.mkdir
    with pytest.raises(Violation, match="exists, although"):
        tenant.take(Step("snapshot"))


def test_unstaging_may_lose_cached_writes_only_after_a_full_pool(node: Node) -> None:
    tenant = node.tenant()
    node.after["NodeUnstageVolume"] = drop_cache
    node.fill_and_relieve()
    tenant.take(Step("restage"))
    with pytest.raises(Violation, match="lost"):
        tenant.take(Step("restage"))


def test_nothing_excuses_the_loss_of_a_synced_write(node: Node) -> None:
    tenant = node.tenant()
    node.after["NodeUnstageVolume"] = drop_all
    node.fill_and_relieve()
    with pytest.raises(Violation, match="instead of write 0"):
        tenant.finish()
    # As after a power cut.
    with pytest.raises(Violation, match="instead of write 0"):
        node.tenant()


def test_a_writer_may_fail_only_after_a_pool_could_not_grow(node: Node) -> None:
    tenant = node.tenant()
    node.fill_and_relieve()
    fail_writer(tenant)
    tenant.take(Step("restage"))
    node.pool.observe(_SMALL_AND_FULL)
    fail_writer(tenant)
    with pytest.raises(Violation, match="could grow"):
        tenant.finish()


@pytest.mark.parametrize("abnormal", [True, False])
def test_a_volume_without_writes_must_be_abnormal(node: Node, abnormal: bool) -> None:
    tenant, node.abnormal = node.tenant(), abnormal
    node.fill_and_relieve()
    fail_writer(tenant)
    (node.root / "lvs/a-1/probe").mkdir()
    tenant.take(Step("restage"))
    assert ("takes no writes" in node.found()) != abnormal


def test_an_expansion_that_adds_nothing(node: Node, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(kubelet.Volume, "_capacity", lambda _: MIB)
    with pytest.raises(Violation, match="after its expansion"):
        node.tenant().take(Step("expand"))


def test_a_damaged_index_of_the_database(node: Node) -> None:
    tenant = node.tenant("sqlite")
    tenant.finish()
    with (node.root / "lvs/a-1/db").open("r+b") as file:
        file.seek(2 * 4096)
        file.write(bytes(4096))
    with pytest.raises(Violation, match="integrity check"):
        tenant.finish()


@pytest.mark.parametrize(("code", "warning", "text"), [
    ("UNAVAILABLE", "", "lvmd is healthy, but"), ("RESOURCE_EXHAUSTED", "", "lvmd is healthy, but"),
    ("UNAVAILABLE", "a disk hangs", "after 240 s"), ("ABORTED", "", "after 240 s"),
    ("INTERNAL", "", "without a fault")])
def test_a_call_that_keeps_failing(node: Node, code: str, warning: str, text: str) -> None:
    node.fill_and_relieve()
    node.codes["CreateVolume"], node.warning = code, warning
    with pytest.raises(Violation, match=text):
        node.client.create("a", True, MIB)


def test_no_time_limit_runs_during_faults(node: Node) -> None:
    def disturb(_: Path) -> None:
        node.disturbed = node.now()
        if node.now() > 2000:
            node.pool.observe(_FULL)
    node.codes["CreateVolume"], node.after["CreateVolume"] = "INTERNAL", disturb
    with pytest.raises(NoSpace):
        node.client.create("a", True, MIB)


@pytest.mark.parametrize(("usage", "faults", "found"), [
    (_SMALL_AND_FULL, False, True), (_SMALL_AND_FULL, True, False), (_FULL, False, False)])
def test_a_pool_that_fails_writes(node: Node, usage: Usage, faults: bool, found: bool) -> None:
    node.pool.observe(usage)
    node.sleep(60)
    if faults:
        node.disturbed = node.now()
    node.pool.observe(replace(usage, failing=True))
    assert ("could grow" in node.found()) == found


@pytest.mark.parametrize("warning", ["", "the pool is full"])
def test_health_must_report_a_full_pool(node: Node, warning: str) -> None:
    node.warning = warning
    node.pool.observe(_FULL)
    node.pool.check_health(node.client.healthy)
    assert not node.found()
    node.sleep(31)
    node.pool.check_health(node.client.healthy)
    assert bool(node.found()) != bool(warning)


@pytest.mark.parametrize(("usage", "lvs", "found"), [
    (Usage(_MOST, 0), "ab-cd", False), (_FULL, "ab-cd", True), (_FULL, "", False),
    (replace(_FULL, used=0), "", True)], ids=["freed", "kept", "taken again", "still refusing"])
def test_a_removal_must_relieve_the_pool(node: Node, monkeypatch: pytest.MonkeyPatch, usage: Usage,
                                         lvs: str, found: bool) -> None:
    monkeypatch.setattr(neighbour, "_identity", lambda _: "abcd")
    monkeypatch.setattr(neighbour, "_lvm", lambda *_: lvs)
    node.pool.observe(_FULL)
    node.after["RemoveLV"] = lambda _: node.pool.observe(usage)
    neighbour.Neighbour(node.client).remove("a", 64 * MIB)
    assert bool(node.found()) == found


@pytest.mark.parametrize("is_kept", [False, True])
def test_a_pool_may_not_fail_writes_while_it_holds_a_removed_volume(node: Node, is_kept: bool) -> None:
    node.pool.observe_kept(["a"])
    node.sleep(3)
    node.pool.observe(replace(_FULL, failing=True))
    node.pool.observe_kept(["a"] if is_kept else ["later"])
    assert bool(node.found()) == is_kept


def test_a_seed_repeats_a_combination() -> None:
    assert loads(dumps(draw("1", 1, set()))) == draw("1", 1, set()) != draw("2", 1, set())


def test_four_combinations_have_all_pairs() -> None:
    reached: set[tuple[str, str]] = set()
    for number in range(1, 8, 2):
        reached |= pairs(draw("1", number, reached))
    assert reached == PAIRS
