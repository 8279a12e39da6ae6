"""The arithmetic of the published figures. No case measures times."""

from . import csi_report, load_report, reconcile_report, report, transfer_report
from .samples import middle
from .fixture import Memory
from .test_judgement import csi_json, reconcile_json, transfer_json


def test_the_speedup_of_a_call_is_the_ratio_of_the_unrounded_medians() -> None:
    measured = report.Round(
        volumes=12, ours=dict.fromkeys(report.CALLS, [0.0004, 0.0001, 9.0]),
        peer=dict.fromkeys(report.CALLS, [1250.0, 1000.0, 1300.0]), ours_kb=1, peer_kb=1)
    assert {call["ratio"] for call in report.peer_report([measured])["calls"]} == {3_125_000.0}


def test_the_range_omits_the_lowest_and_the_highest_tenth() -> None:
    assert middle([9.0, *map(float, range(11, 29)), 900.0]) == (12.0, 27.0)


def test_memory_growth_shows_a_leak_but_no_fluctuation() -> None:
    def growth(added_kb: list[int]) -> float:
        samples = [Memory(30_000, 10_000 + added) for added in added_kb]
        return load_report.memory(1010, 1000, samples)[load_report.CALLS]["growth"]

    assert growth([100 * number for number in range(11)]) == round(11_000 / 10_500 - 1, 4)
    assert growth([500 * (number % 3) for number in range(11)]) == 0


def test_the_reconciler_reports_its_traffic_ratio_and_its_slowest_restart() -> None:
    stored = reconcile_json()
    assert stored[reconcile_report.STARTS]["bytes_ratio"] == 1.01
    assert stored[reconcile_report.RESTART]["slowest_ms"] == 1100.0


def test_drivers_are_compared_by_claim_time_and_by_memory_without_the_registrar() -> None:
    stored = csi_json()
    assert stored[csi_report.CLAIM]["ratio"] == 2.0
    memory = stored[csi_report.MEMORY]
    assert (memory["ours_kb"], memory["peer_kb"]) == (39_000, 85_000)


def test_transfers_are_compared_by_their_medians() -> None:
    figure = transfer_json()[transfer_report.ONE]
    assert (figure[transfer_report.BACKUP]["ratio"], figure["of_first"]) == (1.1, 0.1)
