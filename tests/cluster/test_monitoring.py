"""The alert rules and the dashboard in docs/monitoring name nothing that a node does not have."""

import json
import pathlib
import re
import subprocess
import sys
import unittest
import urllib.request

import resp
from harness import SLOWNESS, ClusterCase, wait_until

ROOT = pathlib.Path(__file__).parents[2]
RULES = ROOT / "docs/monitoring/alerts.yml"
DASHBOARD = ROOT / "docs/monitoring/dashboard.json"
BUCKETS = [{"name": "default", "db": 0, "n": 2}, {"name": "shop", "db": 2, "mode": "strong", "n": 2},
           {"name": "feed", "db": 3, "mode": "causal", "n": 2}]


def metrics_of(node):
    with urllib.request.urlopen(f"http://127.0.0.1:{node.entry['http_port']}/metrics", timeout=10 * SLOWNESS) as answer:
        return set(re.findall(r"^\w+", answer.read().decode(), re.MULTILINE))


class Monitoring(ClusterCase):
    def test_every_metric_and_command_that_is_named_exists(self):
        node = self.cluster(2, buckets=BUCKETS)["n1"]
        self.assertEqual(node.ask("SET", "a", "1"), "OK")
        node.ask("GET")  # Without errors there are no metrics of them.
        late = {"crema_sync_heard_seconds", "crema_node_strong_primaries", "crema_node_disk_free_bytes"}  # A second after the start.
        wait_until(lambda: late <= metrics_of(node), 10 * SLOWNESS, f"the node tells {late}")
        for path in (RULES, DASHBOARD):
            text = path.read_text()
            named = set(re.findall(r"\bcrema_\w+", text))
            self.assertGreater(len(named), 10, path)
            self.assertEqual(named - metrics_of(node), set(), f"{path} names metrics that a node does not have")
            for commands in re.findall(r'\bcommand!?[=~]+\\?"([^"\\]+)', text):
                for command in commands.split("|"):
                    self.assertIsNotNone(node.ask("COMMAND", "INFO", command)[0], f"{path} names a command {command}")

    def test_an_error_that_a_script_makes_up_is_a_label_only_if_it_is_a_word(self):
        node = self.cluster(2, buckets=BUCKETS)["n1"]
        with node.client(db=2) as client:
            client.socket.sendall(resp.encode(("EVAL", "return redis.error_reply('\\254id is locked')", 0)))
            self.assertEqual(client.socket.recv(4), b"-\xfeid")
        self.assertIn("crema_commands_total", metrics_of(node))
        self.assertIn(b"errorstat_OTHER:count=1", node.ask("INFO", "errorstats"))


class MonitoringFiles(unittest.TestCase):
    def test_the_dashboard_is_one_that_grafana_can_import(self):
        dashboard = json.loads(DASHBOARD.read_text())
        self.assertEqual([x["name"] for x in dashboard["templating"]["list"]], ["datasource", "instance"])
        panels = dashboard["panels"]
        self.assertEqual(len({panel["id"] for panel in panels}), len(panels))
        places = {(x, y): panel["title"] for panel in panels for at in [panel["gridPos"]]
                  for x in range(at["x"], at["x"] + at["w"]) for y in range(at["y"], at["y"] + at["h"])}
        self.assertEqual(len(places), sum(panel["gridPos"]["w"] * panel["gridPos"]["h"] for panel in panels), "panels overlap")
        for panel in panels:
            if panel["type"] != "row":
                self.assertEqual(panel["datasource"]["uid"], "${datasource}", panel["title"])
                self.assertIn("unit", panel["fieldConfig"]["defaults"], panel["title"])
                for target in panel["targets"]:
                    self.assertIn('instance=~"$instance"', target["expr"], panel["title"])

    def test_every_alert_says_what_to_do_and_where_that_is_explained(self):
        import yaml
        sys.path.insert(0, str(ROOT / "tests/docs"))
        import check_docs
        for group in yaml.safe_load(RULES.read_text())["groups"]:
            for rule in group["rules"]:
                name, annotations = rule["alert"], rule["annotations"]
                self.assertIn(rule["labels"]["severity"], ("page", "ticket"), name)
                self.assertRegex(annotations["summary"], "`(crema ctl|redis-cli) .*`", name)
                page, anchor = annotations["docs"].split("#")
                self.assertIn(anchor, check_docs.anchors((ROOT / page).read_text()), name)

    def test_the_alerts_fire_when_they_should(self):
        done = subprocess.run(["promtool", "test", "rules", ROOT / "tests/docs/alerts_test.yml"], stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, text=True, check=False)
        self.assertEqual(done.returncode, 0, done.stdout)
