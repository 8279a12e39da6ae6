"""The parts of `./dev bench csi` that need no VM: its figures from invented values, and what it
reads."""

import json
import unittest

from . import api_audit, claim_sightings, csi_report, made_up
from .claim_sightings import ClaimSightings
from .csi_report import Taken
from .samples import BenchError
from .stage import Memory


def event(change: str, kind: str, name: str, **content: object) -> bytes:
    return json.dumps({"type": change, "object": {
        "kind": kind, "metadata": {"name": name}, **content}}).encode()


class Sightings(unittest.TestCase):
    def setUp(self) -> None:
        self.seen = ClaimSightings()

    def test_the_first_time_of_each_moment_counts(self) -> None:
        for when, change, phase in ((1.0, "ADDED", "Pending"), (2.0, "MODIFIED", "Bound"),
                                    (3.0, "MODIFIED", "Bound"), (4.0, "DELETED", "Bound")):
            self.seen.take(event(change, claim_sightings.CLAIM, "a", status={"phase": phase}), when)
        for moment, when in ((claim_sightings.BOUND, 2.0), (claim_sightings.GONE, 4.0)):
            self.assertEqual(self.seen.first(claim_sightings.CLAIM, "a", moment), when)
        self.assertIsNone(self.seen.first(claim_sightings.VOLUME, "a", claim_sightings.GONE))

    def test_a_pod_runs_with_all_its_containers(self) -> None:
        kind, running = claim_sightings.POD, claim_sightings.RUNNING
        state = {"state": {"running": {}}}
        for when, states in ((1.0, []), (2.0, [state, {"state": {"waiting": {}}}]),
                             (3.0, [state, state])):
            self.assertIsNone(self.seen.first(kind, "a", running))
            self.seen.take(event("MODIFIED", kind, "a", spec={"nodeName": "n"},
                                 status={"containerStatuses": states}), when)
        self.assertEqual(self.seen.first(kind, "a", running), 3.0)

    def test_an_error_of_the_watch_is_told(self) -> None:
        for line in (b"{", event("ADDED", "Secret", "a"), event("ERROR", "Pod", "a", spec={})):
            with self.assertRaises(BenchError):
                self.seen.take(line, 1.0)


class Audit(unittest.TestCase):
    def test_requests_of_each_program_without_watches(self) -> None:
        volumes = {"resource": "logicalvolumes"}
        lines = [{"userAgent": "csi-controller/1.0", "verb": "watch", "objectRef": volumes},
                 {"userAgent": "csi-controller/1.0", "verb": "list", "objectRef": volumes},
                 {"userAgent": "csi-provisioner/6", "verb": "update", "objectRef": volumes},
                 {"userAgent": "lvmd-reconciler/1.0", "verb": "patch",
                  "objectRef": {**volumes, "subresource": "status"}},
                 {"userAgent": "lvmd-reconciler/1.0", "verb": "get", "requestURI": "/version"}]
        self.assertEqual(
            api_audit.parse("\n".join(map(json.dumps, lines)), csi_report.PROGRAMS),
            {"csi-controller": {"list logicalvolumes": 1},
             "lvmd-reconciler": {"patch logicalvolumes/status": 1, "get /version": 1}})

    def test_another_text_is_refused(self) -> None:
        with self.assertRaises(BenchError):
            api_audit.parse("no entry", csi_report.PROGRAMS)


class Figures(unittest.TestCase):
    def setUp(self) -> None:
        self.stored = json.loads(json.dumps(made_up.csi_json()))

    def test_the_medians_of_the_claims_are_compared(self) -> None:
        claim = self.stored[csi_report.CLAIM]
        self.assertEqual(claim["ours_median_ms"], 3500.0)
        self.assertEqual(claim["ratio"], 2.0)

    def test_the_registrar_is_not_part_of_the_sum(self) -> None:
        size = self.stored[csi_report.MEMORY]
        self.assertEqual((size["ours_kb"], size["peer_kb"]), (39_000, 85_000))

    def test_the_larger_memory_of_a_unit_counts(self) -> None:
        rest = self.rest()
        rest["memory"] = [{"a": Memory(10, 1), "b": Memory(30, 1)},
                          {"a": Memory(20, 1), "b": Memory(5, 1)}]
        size = csi_report.content(Taken(**rest), Taken(**self.rest()))[csi_report.MEMORY]
        self.assertEqual(size["ours_kb"], 50)

    def test_a_line_for_each_figure(self) -> None:
        names = [name for name, _ in csi_report.rows(self.stored)[1:] if name]
        self.assertEqual(names, list(csi_report.FIGURES))

    def test_what_an_interrupted_run_has_left_is_shown(self) -> None:
        del self.stored[csi_report.IDLE]
        names = [name for name, _ in csi_report.rows(self.stored)[1:] if name]
        self.assertEqual(names, list(csi_report.FIGURES[:-1]))

    def rest(self) -> dict:
        return {"at_once": [(1, 1.0, 1.0)], "claims": [1.0], "memory": [{"a": Memory(1, 1)}]}


if __name__ == "__main__":
    unittest.main()
