"""A short torture run, with a fixed seed. The ids in brackets are rules of
docs/internals/protocol.md."""

import unittest

import pytest

from tools.testbed import paths
from tools.testbed.progress import Progress
from tools.testbed.vm import Machine, ensure_snapshot
from tools.torture.run import Options, chosen, run

_SEED = "1"
# The rounds end the run, so that a slow host does the same work.
_ROUNDS, _MINUTES = 2, 50
# One round with this fault follows one without. ./dev torture runs the other kinds.
_FAULTS = "kill-storm"

pytestmark = pytest.mark.timeout((_MINUTES + 30) * 60)


class Torture(unittest.TestCase):
    def test_nothing_is_lost_leaked_or_wrong(self) -> None:
        """[P-ORDER-2, P-RUN-3, P-RUN-6, P-RUN-20, P-INTENT-1, P-IDEM-1, P-RELOAD-1, P-ERASE-1]
        [P-SNAP-11, P-CRYPT-2, P-CRYPT-5, P-GROW-1]"""
        options = Options(_SEED, _MINUTES, chosen(_FAULTS), paths.BUILD / "torture" / "result.json",
                          rounds=_ROUNDS)
        with Machine(ensure_snapshot(paths.CACHE / "vm"), build_tree=paths.INSTALL_TREE) as machine:
            tally = run(machine, options, Progress())
        found = "\n".join(f"{finding['kind']} beside {finding['fault']}: {finding['text']}"
                          for finding in tally.findings)
        self.assertEqual(found, "", tally.table())
        self.assertEqual(tally.rounds, _ROUNDS, tally.table())
        self.assertGreater(tally.operations, 20, tally.table())
        self.assertGreater(tally.tenant_checks, 20, tally.table())


if __name__ == "__main__":
    unittest.main()
