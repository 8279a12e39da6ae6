"""A bad network, an API server with errors, and kills. The ids in brackets are rules of
docs/internals/reconciler.md."""

from tests.kubernetes.api.support.fault_case import FaultCase


class LongFaults(FaultCase):
    def test_90_objects_agree_after_faults_and_kills(self) -> None:
        """[R-RUN-1, R-RUN-4, R-RUN-6, R-FAIL-7, R-CREATE-7, R-KUBE-3, R-KUBE-7..9, R-CAP-4,
        E-CRASH-3]"""
        # Beside another VM, an emulated CPU runs about 20 LVM commands a minute.
        self.play(objects=90, per_round=15, kills=6, limit=1200)
