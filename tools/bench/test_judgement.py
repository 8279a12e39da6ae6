"""Which goals invented numbers meet."""

import unittest

from . import csi_report, judgement, load_report, reconcile_report, report, transfer_report
from .fixture import Memory

RUN = {"commit": "0123abcd"}


def peer_json() -> dict:
    rounds = []
    for volumes in (12, 1010):
        ours = {call: [60.0] for call in report.CHANGES} | {call: [0.6] for call in report.READS}
        peer = {call: [1000.0] for call in report.CALLS}
        rounds.append(report.Round(
            volumes=volumes, ours=ours, peer=peer,
            ours_kb=30_000, peer_kb=40_000))
    return {"runs": [RUN, RUN], **report.peer_report(rounds)}


def load_json() -> dict:
    return {"runs": [RUN], **load_report.memory(1010, 1000, [Memory(30_000, 15_000)] * 11)}


def idle_json() -> dict:
    return {"runs": [RUN],
            load_report.IDLE: {"seconds": 600, "lvm_commands": False, "wakeups": {"one": 2000, "two": 1000}}}


def reconcile_json() -> dict:
    return {
        "runs": [RUN],
        reconcile_report.STARTS: reconcile_report.starts(100, 10_000, 130_000, 131_300),
        reconcile_report.MEMORY: reconcile_report.memory(100, 10_000, [(6000, 25_000)]),
        reconcile_report.RESTART: reconcile_report.restart(1000, 10_000, [900.0, 1100.0]),
    }


def _pod(seconds: float) -> csi_report.Steps:
    return csi_report.Steps(0.5, 0.5, 0.5, 0.5, seconds - 2)


def csi_json() -> dict:
    ours = csi_report.Taken(
        rounds=[[_pod(4)], [_pod(3), _pod(5)], [_pod(20)]], encrypted=[_pod(9)],
        at_once=[(50, 20.0, 18.0)],
        memory=[{"lvmd.service": Memory(30_000, 9000),
                 "e2e-reconciler.service": Memory(9000, 4000)}])
    peer = csi_report.Taken(
        rounds=[[_pod(12)], [_pod(8), _pod(8)], [_pod(20)]], at_once=[(50, 70.0, 50.0)],
        memory=[{"topolvm-lvmd.service": Memory(35_000, 9000),
                 "topolvm-node.service": Memory(50_000, 9000),
                 csi_report.REGISTRAR: Memory(10_000, 5000)}])
    return {"runs": [RUN], **csi_report.content(ours, peer)}


def transfer_json() -> dict:
    seconds = {step: {transfer_report.OURS: [11.0, 90.0, 11.0],
                      transfer_report.PLAIN: [10.0, 9.0, 12.0]}
               for step in (transfer_report.BACKUP, transfer_report.RESTORE)}
    seconds[transfer_report.AGAIN] = {transfer_report.OURS: [1.1, 2.2, 1.0],
                                      transfer_report.PLAIN: [1.0, 1.0, 1.0]}
    return {
        "runs": [RUN],
        transfer_report.MANY: transfer_report.of_kind(1_000_000_000, 10_000, seconds),
        transfer_report.ONE: transfer_report.of_kind(1_000_000_000, 1, seconds),
    }


def all_met() -> dict:
    return {"peer": peer_json(), "load": load_json(), "idle": idle_json(),
            "reconcile": reconcile_json(), "csi": csi_json(), "transfer": transfer_json()}


def unmet(*path: object, value: object) -> dict[str, str]:
    """The outcomes of the targets that are not met if the number at `path` has this value."""
    place = stored = all_met()
    for key in path[:-1]:
        place = place[key]
    assert path[-1] in place
    place[path[-1]] = value
    return {each.target: each.outcome for each in judgement.judge(**stored) if not each.met}


class Judgement(unittest.TestCase):
    def test_all_can_be_met(self) -> None:
        table = judgement.judgement_table(judgement.judge(**all_met()))
        self.assertEqual(table.splitlines()[0], "22 of 22 targets met")

    def test_nothing_is_met_without_a_run(self) -> None:
        missing = judgement.judge(None, None, None, None, None, None)
        self.assertEqual([(each.target, each.outcome, each.met) for each in missing],
                         [(each.target, "open", False) for each in judgement.judge(**all_met())])

    def test_a_change_is_compared_with_the_peer(self) -> None:
        for entry, volumes, limit in ((0, "12", 3.0), (10, "1,010", 2.0)):
            self.assertEqual(unmet("peer", "calls", entry, "ratio", value=limit), {})
            self.assertEqual(unmet("peer", "calls", entry, "ratio", value=limit * 0.75),
                             {f"CreateLV thick at {volumes}: speedup": "missed: 0.75× the goal"})

    def test_each_round_of_claims_has_its_own_ratio(self) -> None:
        self.assertEqual([row[1] for row in csi_report.rows(csi_json())[1:3]], [
            "speedup 2.00, from 1.00 to 3.00 in 3 rounds",
            "lvmd, in s: total 4.5, request 0.5, creation 0.5, binding 0.5, mounts 0.5, start 2.5"])

    def test_each_figure_can_fall_short(self) -> None:
        for target, *path, bad in (
                ("memory at 1,010", "peer", "memory", 1, "ours_pss_kb", 40_001),
                ("memory growth", "load", load_report.CALLS, "growth", 0.021),
                ("idle: LVM", "idle", load_report.IDLE, "lvm_commands", True),
                ("idle: wake-ups", "idle", load_report.IDLE, "wakeups", "two", 1010),
                ("reconciler: memory", "reconcile", reconcile_report.MEMORY, "rss_kb", 31_251),
                ("reconciler: bytes", "reconcile", reconcile_report.STARTS, "bytes_ratio", 1.06),
                ("claim to", "csi", csi_report.CLAIM, "ratio", 1.99),
                ("memory on a node", "csi", csi_report.MEMORY, "ours_kb", 85_001),
                ("backup", "transfer", transfer_report.MANY, "backup", "ratio", 1.16),
                ("restore", "transfer", transfer_report.ONE, "restore", "ratio", 1.26)):
            [(found, outcome)] = unmet(*path, value=bad).items()
            self.assertRegex(f"{found} {outcome}", f"^{target}.* missed")

    def test_a_small_or_interrupted_run_leaves_targets_open(self) -> None:
        for *path, small in (("peer", "calls", 10, "volumes", 500),
                             ("load", load_report.CALLS, None),
                             ("reconcile", reconcile_report.MEMORY, "foreign", 9999),
                             ("reconcile", reconcile_report.STARTS, "own", 99),
                             ("transfer", transfer_report.MANY, "bytes", 999_999_999)):
            self.assertEqual(set(unmet(*path, value=small).values()), {"open"}, path)


if __name__ == "__main__":
    unittest.main()
