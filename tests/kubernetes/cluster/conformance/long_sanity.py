"""The conformance tests of csi-test, in the VM, against lvmd's Node service and a csi-controller
there. They check the rules of docs/internals/csi.md and section 17 of docs/internals/protocol.md."""

from tests.kubernetes.cluster.support.sanity import BLOCK, ENCRYPTED, THICK, THIN
from tests.kubernetes.cluster.support.sanity_case import SanityCase


class Sanity(SanityCase):
    def test_thin(self) -> None:
        self.check(THIN, 75)

    def test_encrypted(self) -> None:
        self.check(ENCRYPTED, 75)

    def test_thick(self) -> None:
        self.check(THICK, 55)

    def test_block(self) -> None:
        self.check(BLOCK, 60)
