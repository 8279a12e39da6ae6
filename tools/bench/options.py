"""The options of a measurement."""

from dataclasses import dataclass


@dataclass(frozen=True)
class Options:
    """`calls` of each kind, in groups of `volumes` volumes, one number after another. The volumes
    that are added to the initial 12 of each group are inactive, or active with `activate`.

    For the reconciler: CRs of its node, and CRs of other nodes. For the CSI drivers: `pods`.

    For transfers: the number of each, and the MB of each. For simulated `clusters`: the nodes and
    the volumes of each.
    """

    calls: int
    volumes: tuple[int, ...]
    activate: bool
    pods: int
    own: int
    foreign: int
    turns: int
    megabytes: int
    clusters: tuple[tuple[int, int], ...] = ()
    keep_removed: bool = False

    def words(self) -> str:
        """As arguments of `./dev bench peer`."""
        words = ["--calls", str(self.calls), "--volumes", *map(str, sorted(self.volumes))]
        return " ".join(words + (["--activate"] if self.activate else []))

    def reconcile_words(self) -> str:
        """As arguments of `./dev bench reconcile`."""
        return f"--own {self.own} --foreign {self.foreign}"

    def csi_words(self) -> str:
        """As arguments of `./dev bench csi`."""
        return f"--calls {self.pods}"

    def transfer_words(self) -> str:
        """As arguments of `./dev bench transfer`."""
        return f"--calls {self.turns} --megabytes {self.megabytes}"
