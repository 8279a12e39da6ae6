"""The numbers of `./dev bench cluster`, with a column for each size of the cluster."""

from functools import reduce
from pathlib import Path
from typing import Any

from . import stored

_OURS, _PEER = "csi-controller", "topolvm-controller"
_SIDECARS = ("csi-provisioner", "csi-resizer", "csi-snapshotter")
Figure = tuple[str, ...]
"""The keys that lead to a number of one size."""

PLOTS: dict[str, dict[str, Figure]] = {
    **{title: {**{name: (name, "usage", name, unit) for name in (_OURS, _PEER)},
               **{name: (_OURS, "usage", name, unit) for name in _SIDECARS},
               "lvmd-reconciler": ("lvmd-reconciler", unit)}
       for title, unit in (("peak memory, MiB", "mib"), ("CPU time, s", "cpu_seconds"))},
    "time to the first capacity, s": {name: (name, "ready_seconds") for name in (_OURS, _PEER)},
    "time from there to all capacity, s": {
        **{name: (name, "capacity_seconds") for name in (_OURS, _PEER)},
        "the API server alone": ("api_capacity_seconds",)},
    "claims bound a second": {name: (name, "claims_per_second") for name in (_OURS, _PEER)},
    "requests for a volume's life": {name: ("requests_of_a_volume", name)
                                     for name in (_OURS, "csi-provisioner", "lvmd-reconciler")},
}
_OTHERS: dict[str, Figure] = {
    "requests of an idle node in 30 s, except watches": ("idle_requests",),
    "the same of csi-controller": ("idle_controller_requests",),
    "csi-controller after a second list: peak memory, MiB": ("mib_after_second_list",),
    **{f"{name}, ms": ("call_milliseconds", name)
       for name in ("/metrics", "ListSnapshots", "GetCapacity")},
    "DeleteVolume of a deleted volume, ms": ("call_milliseconds", "DeleteVolume"),
    "DeleteVolume of a deleted volume, requests": ("deletion_requests",),
    "20 of these at once: growth of the peak memory, MiB": ("deletion_growth_mib",),
}


def sizes(directory: Path) -> list[dict[str, Any]]:
    """The stored numbers of each size, in ascending order."""
    return list((stored.read(directory, "cluster") or {}).get("sizes", ()))


def value(size: dict[str, Any], figure: Figure) -> float | None:
    """None if the run ended before it."""
    found: Any = reduce(lambda inner, key: (inner or {}).get(key), figure, size)
    return None if found is None else float(found)


def table(directory: Path) -> str:
    """In Markdown."""
    figures = {name: (name,) for name in ("volumes", "claims")} | {
        f"{title}: {name}": figure for title, lines in PLOTS.items()
        for name, figure in lines.items()} | _OTHERS
    measured = sizes(directory)
    rows = [["simulated nodes", *(f"{size['nodes']:,}" for size in measured)],
            ["---"] * (len(measured) + 1),
            *([name, *(_shown(value(size, figure)) for size in measured)]
              for name, figure in figures.items())]
    return "\n".join(f"| {' | '.join(row)} |" for row in rows)


def _shown(number: float | None) -> str:
    if number is None:
        return "not measured"
    return f"{number:,.0f}" if number >= 10 else f"{number:.2g}"
