"""The figures of `./dev bench reconcile`, from invented texts and times."""

import json
import socket
import threading
import unittest

from . import made_up, reconcile_report
from .byte_relay import ByteRelay, Traffic
from .samples import BenchError
from .sightings import Sighting, Sightings


def event(kind: str, name: str = "a", **status: str) -> bytes:
    found = {"metadata": {"name": name}, **({"status": status} if status else {})}
    return json.dumps({"type": kind, "object": found}).encode()


class Watched(unittest.TestCase):
    def setUp(self) -> None:
        self.sightings = Sightings()

    def test_a_volume_from_its_creation_to_its_end(self) -> None:
        for when, line in enumerate((event("ADDED"), event("MODIFIED"),
                                     event("MODIFIED", volumeID="v"),
                                     event("MODIFIED", volumeID="v", message="in use"),
                                     event("DELETED", volumeID="v"))):
            self.sightings.take(line, float(when))
        self.assertEqual(self.sightings.of("a"), Sighting(written=1.0, ready=2.0, gone=4.0))

    def test_what_is_wrong_is_kept_for_the_message(self) -> None:
        self.sightings.take(event("MODIFIED", message="no space"), 1.0)
        self.assertEqual(self.sightings.of("a"), Sighting(written=1.0, message="no space"))

    def test_nothing_is_known_of_others(self) -> None:
        self.sightings.take(event("BOOKMARK"), 1.0)
        self.sightings.take(event("ADDED", "b", volumeID="v"), 2.0)
        self.assertEqual(self.sightings.of("a"), Sighting())
        self.assertEqual(self.sightings.of("b"), Sighting(ready=2.0))

    def test_an_error_and_what_is_no_event(self) -> None:
        for line in (b'{"type": "ERROR", "object": {"code": 410}}', event("ERROR"), b"{", b"[]",
                     b'{"type": "ADDED", "object": {}}'):
            with self.subTest(line), self.assertRaisesRegex(BenchError, "watch"):
                self.sightings.take(line, 1.0)


class Figures(unittest.TestCase):
    def test_starts_are_compared_with_as_many_own_crs(self) -> None:
        self.assertEqual(reconcile_report.starts(100, 5000, 200, 250)["bytes_ratio"], 1.25)

    def test_the_largest_memory_counts(self) -> None:
        figure = reconcile_report.memory(100, 0, [(5000, 20_000), (6000, 19_000)])
        self.assertEqual((figure["private_dirty_kb"], figure["rss_kb"]), (6000, 20_000))

    def test_the_slowest_first_write_counts(self) -> None:
        self.assertEqual(made_up.reconcile_json()[reconcile_report.RESTART]["slowest_ms"], 1100.0)

    def test_lines_for_each_figure(self) -> None:
        rows = reconcile_report.rows(made_up.reconcile_json())
        self.assertEqual([name for name, _ in rows if name], list(reconcile_report.FIGURES))
        self.assertIn(["bytes at start", "131.3 kB with 100 own and 10,000 foreign CRs"], rows)

    def test_what_has_not_been_measured_has_none(self) -> None:
        self.assertEqual(reconcile_report.rows({"runs": [made_up.RUN]}), [["", "measured"]])


class Relay(unittest.TestCase):
    def test_bytes_are_passed_on_and_counted_both_ways(self) -> None:
        with socket.create_server(("127.0.0.1", 0)) as server:
            threading.Thread(target=self.answer, args=(server,), daemon=True).start()
            with ByteRelay(server.getsockname()[1]) as relay:
                with socket.create_connection(("127.0.0.1", relay.port), timeout=10) as client:
                    client.sendall(b"ping")
                    client.shutdown(socket.SHUT_WR)
                    answer = b"".join(iter(lambda: client.recv(100), b""))
                self.assertEqual(answer, b"ping" * 3)
                self.assertEqual(relay.counted(), Traffic(connections=1, sent=4, received=12))

    def test_a_target_that_is_not_there_closes_the_connection(self) -> None:
        with socket.create_server(("127.0.0.1", 0)) as server:
            port = server.getsockname()[1]
        with (ByteRelay(port) as relay,
              socket.create_connection(("127.0.0.1", relay.port), timeout=10) as client):
            self.assertEqual(client.recv(1), b"")
            self.assertEqual(relay.counted(), Traffic())

    def test_an_end_that_leaves_takes_the_other_along(self) -> None:
        with socket.create_server(("127.0.0.1", 0)) as server, \
                ByteRelay(server.getsockname()[1]) as relay:
            client = socket.create_connection(("127.0.0.1", relay.port), timeout=10)
            taken, _ = server.accept()
            with taken:
                taken.settimeout(10)
                client.close()
                self.assertEqual(taken.recv(1), b"")

    def test_traffic_of_a_while(self) -> None:
        self.assertEqual(Traffic(3, 50, 70) - Traffic(2, 10, 30), Traffic(1, 40, 40))

    @staticmethod
    def answer(server: socket.socket) -> None:
        """The arrivals, three times."""
        taken, _ = server.accept()
        with taken:
            received = b"".join(iter(lambda: taken.recv(100), b""))
            taken.sendall(received * 3)


if __name__ == "__main__":
    unittest.main()
