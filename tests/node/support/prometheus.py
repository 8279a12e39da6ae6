"""Debian's Prometheus on the host, with the project's alerting rules and one target."""

import json
import tempfile
import time
import urllib.error
import urllib.parse
import urllib.request
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path

from tools.testbed.kube.server_process import ServerProcess
from tools.testbed.kube.servers import free_ports
from tools.testbed.paths import ROOT

_LIMIT_SECONDS = 300


class Prometheus:
    def __init__(self, process: ServerProcess, port: int) -> None:
        self._process = process
        self._url = f"http://127.0.0.1:{port}"
        self._opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))

    def query(self, expression: str) -> list[dict[str, str]]:
        """The labels of each series of the result. A series whose value is NaN is no data."""
        query = urllib.parse.urlencode({"query": expression})
        with self._opener.open(f"{self._url}/api/v1/query?{query}") as response:
            result = json.load(response)["data"]["result"]
        return [series["metric"] for series in result if series["value"][1] != "NaN"]

    def wait_for(self, expression: str) -> None:
        """Fails unless the expression returns data within five minutes."""
        self._wait(f"no data for {expression}", lambda: bool(self.query(expression)))

    def wait_until_ready(self) -> None:
        def is_ready() -> bool:
            try:
                self._opener.open(f"{self._url}/-/ready").close()
            except urllib.error.URLError:
                return False
            return True
        self._wait("Prometheus is not ready", is_ready)

    def _wait(self, failure: str, condition: Callable[[], bool]) -> None:
        deadline = time.monotonic() + _LIMIT_SECONDS
        while not condition():
            self._process.check_alive()
            if time.monotonic() > deadline:
                raise AssertionError(f"{failure}\n{self._process.log_end()}")
            time.sleep(0.5)


@contextmanager
def scraping(target_port: int, node: str) -> Iterator[Prometheus]:
    """Scrapes a port of the host's loopback, and adds the label `node` as the PodMonitor does."""
    port, = free_ports(1)
    with tempfile.TemporaryDirectory(prefix="prometheus-") as name:
        directory = Path(name)
        (directory / "config.json").write_text(json.dumps({
            "global": {"scrape_interval": "5s", "evaluation_interval": "2s"},
            "rule_files": [str(ROOT / "packaging/monitoring/alerts.yaml")],
            "scrape_configs": [{"job_name": "lvmd-reconciler", "static_configs": [
                {"targets": [f"127.0.0.1:{target_port}"], "labels": {"node": node}}]}],
        }), encoding="utf-8")
        process = ServerProcess(Path("/usr/bin/prometheus"), [
            f"--config.file={directory}/config.json", f"--storage.tsdb.path={directory}/data",
            f"--web.listen-address=127.0.0.1:{port}"], directory / "log")
        try:
            prometheus = Prometheus(process, port)
            prometheus.wait_until_ready()
            yield prometheus
        finally:
            process.stop()
