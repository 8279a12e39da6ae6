"""The alerting rules behave as alert_cases.yaml says, and the documents describe them."""

import re
import subprocess
import unittest

import pytest
import yaml

from tests.local.lint import interface
from tools.testbed.paths import ROOT

pytestmark = pytest.mark.long

_RULES = ROOT / "packaging/monitoring/alerts.yaml"
_CASES = ROOT / "tests/local/alerts/alert_cases.yaml"
_RUNBOOK = "docs/operations/runbook.md"
_METRIC = re.compile(r"\b(?:lvmd|topolvm|controller_runtime)_[a-z_]+")


def _rules() -> list[dict]:
    groups = yaml.safe_load(_RULES.read_text(encoding="utf-8"))["groups"]
    return [rule for group in groups for rule in group["rules"]]


def _served_metrics() -> set[str]:
    return {line.split()[1] for line in interface.read() if line.startswith("metric ")}


class Rules(unittest.TestCase):
    def test_promtool_accepts_the_rules_and_their_cases(self) -> None:
        for words in (("check", "rules", "--lint-fatal", _RULES), ("test", "rules", _CASES)):
            done = subprocess.run(["promtool", *words], capture_output=True, text=True, check=False)
            self.assertEqual(done.returncode, 0, done.stdout + done.stderr)

    def test_each_rule_fires_in_a_case(self) -> None:
        fired = {(check["alertname"], alert["exp_labels"]["severity"])
                 for case in yaml.safe_load(_CASES.read_text(encoding="utf-8"))["tests"]
                 for check in case["alert_rule_test"] for alert in check["exp_alerts"]}
        self.assertEqual(fired, {(rule["alert"], rule["labels"]["severity"]) for rule in _rules()})

    def test_each_alert_links_to_its_section_of_the_runbook(self) -> None:
        sections = re.findall(r"(?m)^## (.*)$", (ROOT / _RUNBOOK).read_text(encoding="utf-8"))
        self.assertEqual({(rule["alert"], rule["annotations"]["runbook_url"]) for rule in _rules()},
                         {(name, f"{_RUNBOOK}#{name.lower()}") for name in sections})

    def test_the_rules_use_only_metrics_that_exist(self) -> None:
        used = {name for rule in _rules() for name in _METRIC.findall(rule["expr"])}
        self.assertTrue(used)
        self.assertEqual(used - _served_metrics(), set())

    def test_the_reference_has_a_row_for_each_metric(self) -> None:
        reference = (ROOT / "docs/reference/metrics.md").read_text(encoding="utf-8")
        self.assertEqual(set(re.findall(r"(?m)^\| `(\w+)` \|", reference)), _served_metrics())
