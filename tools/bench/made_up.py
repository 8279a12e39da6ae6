"""Invented numbers as `stored.read` returns them, for the cases of judgement, plots and
document."""

from __future__ import annotations

from typing import Any

from . import csi_report, load_report, reconcile_report, report, transfer_report
from .stage import Memory

RUN = {"command": "./dev bench peer --calls 2", "date": "2026-01-02", "virtualisation": "KVM",
       "commit": "0123abcd", "processors": 2, "minutes": 17.4}


def peer_json() -> dict[str, Any]:
    """All goals are met, with 12 and with 1,010 volumes."""
    rounds = []
    for volumes in (12, 1010):
        ours = {call: [60.0] for call in report.CHANGES} | {call: [0.6] for call in report.READS}
        peer = {call: [1000.0] for call in report.CALLS}
        rounds.append(report.Round(
            volumes=volumes, ours=ours, peer=peer,
            ours_kb=30_000, peer_kb=40_000))
    return {"runs": [RUN, RUN], **report.peer_report(rounds)}


def load_json() -> dict[str, Any]:
    """All goals are met."""
    return {
        "runs": [RUN],
        load_report.IDLE: {"volumes": 100, "seconds": 600, "lvm_commands": False,
                           "processor_percent": 0.05},
        **load_report.memory(1010, 1000, [Memory(30_000, 15_000)] * 11),
    }


def reconcile_json() -> dict[str, Any]:
    """All goals are met."""
    return {
        "runs": [RUN],
        reconcile_report.STARTS: reconcile_report.starts(100, 10_000, 130_000, 131_300),
        reconcile_report.MEMORY: reconcile_report.memory(100, 10_000, [(6000, 25_000)]),
        reconcile_report.RESTART: reconcile_report.restart(1000, 10_000, [900.0, 1100.0]),
    }


def csi_json() -> dict[str, Any]:
    """All goals are met."""
    ours = csi_report.Taken(
        claims=[3500.0] * 10, at_once=[(50, 20.0, 18.0)],
        memory=[{"lvmd.service": Memory(30_000, 9000), "e2e-reconciler.service": Memory(9000, 4000)}],
        idle=(180, {program: {} for program in csi_report.PROGRAMS}))
    peer = csi_report.Taken(
        claims=[7000.0] * 10, at_once=[(50, 70.0, 50.0)],
        memory=[{"topolvm-lvmd.service": Memory(35_000, 9000),
                 "topolvm-node.service": Memory(50_000, 9000),
                 csi_report.REGISTRAR: Memory(10_000, 5000)}])
    return {"runs": [RUN], **csi_report.content(ours, peer)}


def transfer_json() -> dict[str, Any]:
    """All goals are met."""
    seconds = {step: {transfer_report.OURS: [11.0, 90.0, 11.0],
                      transfer_report.PLAIN: [10.0, 9.0, 12.0]}
               for step in (transfer_report.BACKUP, transfer_report.RESTORE)}
    seconds[transfer_report.AGAIN] = {transfer_report.OURS: [1.1, 2.2, 1.0],
                                      transfer_report.PLAIN: [1.0, 1.0, 1.0]}
    return {
        "runs": [RUN],
        transfer_report.MANY: transfer_report.of_kind(1_000_000_000, 10_000, seconds),
        transfer_report.ONE: transfer_report.of_kind(1_000_000_000, 1, seconds),
        transfer_report.MEMORY: transfer_report.memory(Memory(30_000, 15_000),
                                                       Memory(31_000, 16_000)),
    }
