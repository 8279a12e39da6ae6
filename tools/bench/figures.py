"""The names of the figures that each bench prints and stores. Documents use these names."""

from . import csi_report, load_report, reconcile_report, report, transfer_report

FIGURES = {
    "load": (load_report.CALLS,),
    "idle": (load_report.IDLE, load_report.PEER_IDLE),
    "reconcile": reconcile_report.FIGURES,
    "csi": csi_report.FIGURES,
    "transfer": transfer_report.FIGURES,
    "peer": (*report.CALLS, report.MEMORY),
    "peer --volumes 1010": (*report.CALLS, report.MEMORY),
}


def _of(bench: str, *figures: str) -> tuple[str, ...]:
    return tuple(f"{bench}: {figure}" for figure in figures)


SHOWS = {
    "P-RUN-2": ("peer: GetLVList thick", "peer: GetFreeBytes thick"),
    "E-SPEED-4": _of("peer", *report.CHANGES),
    "E-SPEED-5": _of("peer --volumes 1010", *report.CHANGES),
    "E-SPEED-12": (
        "transfer: files: 10,000 of 100 kB, backup", "transfer: files: 10,000 of 100 kB, restore",
        "transfer: files: one of 1 GB, backup", "transfer: files: one of 1 GB, restore",
    ),
    "E-SPEED-16": ("csi: claim to running pod",),
    "E-SPEED-17": ("csi: 50 claims at once",),
    "E-SIZE-1": ("peer --volumes 1010: memory (PSS, MB)",),
    "E-SIZE-2": ("load: memory after 10,000 calls",),
    "E-SIZE-3": ("reconcile: memory at 10,000 CRs",),
    "E-SIZE-4": ("reconcile: bytes at start",),
    "E-SIZE-6": ("csi: memory on a node",),
    "E-IDLE-1": ("idle: idle",),
}
"""The figures that show a rule or goal, as `NAME: FIGURE`."""
