"""Which goals invented numbers meet."""

import unittest

from . import csi_report, judgement, load_report, made_up, reconcile_report, transfer_report


def all_met() -> dict:
    return {"peer": made_up.peer_json(), "load": made_up.load_json(),
            "reconcile": made_up.reconcile_json(), "csi": made_up.csi_json(),
            "transfer": made_up.transfer_json()}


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
        self.assertEqual(table.splitlines()[0], "25 of 25 targets met")

    def test_nothing_is_met_without_a_run(self) -> None:
        missing = judgement.judge(None, None, None, None, None)
        self.assertEqual([(each.target, each.outcome, each.met) for each in missing],
                         [(each.target, "open", False) for each in judgement.judge(**all_met())])

    def test_a_change_is_compared_with_the_peer(self) -> None:
        for entry, volumes, limit in ((0, "12", 3.0), (10, "1,010", 2.0)):
            self.assertEqual(unmet("peer", "calls", entry, "ratio", value=limit), {})
            self.assertEqual(unmet("peer", "calls", entry, "ratio", value=limit * 0.75),
                             {f"CreateLV thick at {volumes}: speedup": "short by 25.0 %"})

    def test_each_number_of_volumes_has_its_commit(self) -> None:
        stored = all_met()
        stored["peer"]["runs"] = [{"commit": "few"}, {"commit": "many"}]
        self.assertEqual([each.commit for each in judgement.judge(**stored)][:14],
                         ["few"] * 6 + ["many"] * 7 + [made_up.RUN["commit"]])

    def test_each_figure_can_fall_short(self) -> None:
        for target, *path, bad in (
                ("memory at 1,010", "peer", "memory", 1, "ours_pss_kb", 40_001),
                ("memory growth", "load", load_report.CALLS, "growth", 0.021),
                ("idle: LVM", "load", load_report.IDLE, "lvm_commands", True),
                ("idle: processor", "load", load_report.IDLE, "processor_percent", 0.06),
                ("reconciler: memory", "reconcile", reconcile_report.MEMORY, "rss_kb", 31_251),
                ("reconciler: bytes", "reconcile", reconcile_report.STARTS, "bytes_ratio", 1.06),
                ("reconciler: restart", "reconcile", reconcile_report.RESTART, "slowest_ms", 2010),
                ("claim to", "csi", csi_report.CLAIM, "ratio", 1.49),
                ("memory on a node", "csi", csi_report.MEMORY, "ours_kb", 85_001),
                *(("idle: API", "csi", csi_report.IDLE, "requests", program, {"get nodes": 1})
                  for program in csi_report.PROGRAMS),
                ("backup", "transfer", transfer_report.MANY, "backup", "ratio", 1.16),
                ("restore", "transfer", transfer_report.ONE, "restore", "ratio", 1.21),
                ("second backup", "transfer", transfer_report.ONE, "of_first", 0.21)):
            [(found, outcome)] = unmet(*path, value=bad).items()
            self.assertRegex(f"{found} {outcome}", f"^{target}.* short by")

    def test_a_small_or_interrupted_run_leaves_targets_open(self) -> None:
        for *path, small in (("peer", "calls", 10, "volumes", 500),
                             ("load", load_report.CALLS, None),
                             ("reconcile", reconcile_report.MEMORY, "foreign", 9999),
                             ("reconcile", reconcile_report.STARTS, "own", 99),
                             ("reconcile", reconcile_report.RESTART, "own", 999),
                             ("csi", csi_report.IDLE, "seconds", 119),
                             ("transfer", transfer_report.MANY, "bytes", 999_999_999)):
            self.assertEqual(set(unmet(*path, value=small).values()), {"open"}, path)


if __name__ == "__main__":
    unittest.main()
