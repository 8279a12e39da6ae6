"""Draws the SVG plots of the numbers in a directory: `python3 -m
tools.bench.drawing DIRECTORY`. Only this module needs matplotlib."""

import sys
from pathlib import Path
from typing import Any

import matplotlib
from matplotlib import pyplot
from matplotlib.axes import Axes
from matplotlib.figure import Figure

from . import cluster_report, load_report, plots, stored

_COLORS = ("#0b6e99", "#d98e04", "#b4b8bd")
_BAR_WIDTH = 0.4


def main(directory: Path) -> None:
    """Draws the plots for which there are numbers, and prints the path of each."""
    matplotlib.use("Agg")
    matplotlib.rcParams.update({"font.size": 10, "axes.spines.top": False,
                                "axes.spines.right": False, "axes.axisbelow": True,
                                # The same numbers give the same file.
                                "svg.fonttype": "none", "svg.hashsalt": "lvmd"})
    peer, load = stored.read(directory, "peer"), stored.read(directory, "load")
    if peer:
        _save(_latency(plots.bars(peer)), directory / "latency.svg")
    if load and load_report.CALLS in load:
        _save(_memory(plots.memory(load)), directory / "memory.svg")
    if sizes := cluster_report.sizes(directory):
        _save(_cluster(sizes), directory / "cluster.svg")


def _latency(panels: list[plots.Bars]) -> Figure:
    figure, grid = pyplot.subplots(len(panels) // 2, 2, figsize=(15, 2 + 2 * len(panels)),
                                   squeeze=False, width_ratios=(5, 4))
    for axes, panel in zip(grid.flat, panels, strict=True):
        _bars(axes, panel)
    grid.flat[0].legend(loc="upper left", frameon=False)
    figure.suptitle("One client, p50 of each call. Lines: without the lowest and highest tenth")
    return figure


def _bars(axes: Axes, panel: plots.Bars) -> None:
    for index, (name, heights) in enumerate(zip(plots.SERIES, panel.heights, strict=True)):
        places = [call + (index - 0.5) * _BAR_WIDTH for call in range(len(heights))]
        beyond = [(height - low, high - height) for height, (low, high)
                  in zip(heights, panel.middles[index], strict=True)]
        drawn = axes.bar(places, heights, _BAR_WIDTH * 0.94, color=_COLORS[index], label=name,
                         yerr=list(zip(*beyond, strict=True)),
                         error_kw={"elinewidth": 0.8, "ecolor": "#555555"})
        axes.bar_label(drawn, [f"{height:,.0f}" if height >= 10 else f"{height:.2g}"
                               for height in heights], padding=2, fontsize=8)
    axes.set_yscale("log")
    # Space for the numbers above the bars.
    lowest = min(min(heights) for heights in panel.heights)
    highest = max(max(heights) for heights in panel.heights)
    axes.set_ylim(lowest / 2, highest * 4)
    axes.set_xticks(range(len(panel.calls)), [call.replace(" ", "\n") for call in panel.calls])
    axes.yaxis.set_major_formatter("{x:,g}")
    axes.set_ylabel("ms (logarithmic)")
    axes.set_title(f"{panel.title}, {panel.volumes:,} volumes in the group", loc="left")
    axes.grid(axis="y", alpha=0.3)


def _memory(series: plots.Memory) -> Figure:
    figure, axes = pyplot.subplots(figsize=(10, 5))
    axes.plot(series.calls, series.pss, "s-", color=_COLORS[2], label="PSS")
    axes.plot(series.calls, series.private_dirty, "o-", color=_COLORS[0], label="private dirty")
    axes.set_ylim(0, max(*series.pss, *series.private_dirty) * 1.25)
    axes.xaxis.set_major_formatter("{x:,.0f}")
    axes.set_xlabel("calls, of all kinds")
    axes.set_ylabel("MB")
    axes.set_title(f"Memory of all processes of lvmd, {series.volumes:,} volumes", loc="left")
    axes.legend(loc="upper left", frameon=False, ncols=3)
    axes.grid(axis="y", alpha=0.3)
    return figure


def _cluster(sizes: list[dict[str, Any]]) -> Figure:
    figure, grid = pyplot.subplots(3, 2, figsize=(12, 12))
    nodes = [size["nodes"] for size in sizes]
    for axes, (title, lines) in zip(grid.flat, cluster_report.PLOTS.items(), strict=True):
        for name, keys in lines.items():
            axes.loglog(nodes, [cluster_report.value(size, keys) for size in sizes], "o-",
                        label=name)
        axes.set_xticks(nodes, [f"{count:,}" for count in nodes])
        axes.set_xticks([], minor=True)
        axes.yaxis.set_major_formatter("{x:,g}")
        axes.yaxis.set_minor_formatter("")
        axes.set_xlabel("simulated nodes")
        axes.set_title(title, loc="left")
        axes.legend(frameon=False, fontsize=8)
        axes.grid(axis="y", which="both", alpha=0.3)
    return figure


def _save(figure: Figure, path: Path) -> None:
    figure.tight_layout()
    figure.savefig(path, metadata={"Date": None})
    pyplot.close(figure)
    print(path)


if __name__ == "__main__":
    main(Path(sys.argv[1]))
