"""What operators and Sentinel clients see of a cluster with zones and a vacated member."""

from harness import SLOWNESS, ClusterCase, wait_until


class SiteOperations(ClusterCase):
    def test_primaries_keep_their_zone_and_no_command_waits_for_a_vacated_member(self):
        buckets = [{"name": "shop", "db": 0, "mode": "strong", "primary_zone": "b"}, {"name": "feed", "db": 1}]
        cluster = self.cluster(4, each=[{"zone": x} for x in "abcc"], buckets=buckets, vacate_after_s=5)
        node, patience = cluster["n1"], 30 * SLOWNESS
        wait_until(lambda: node.status()["buckets"][0].get("primary") == "n2", patience, "n2 leads all partitions")
        wait_until(lambda: str(cluster["n2"].entry["resp_port"]).encode() in (node.ask("SENTINEL", "GET-MASTER-ADDR-BY-NAME", "m") or []),
                   patience, "n2 is the master")
        self.assertIn('the loss of zone "c"', node.ctl("status").stdout)

        cluster["n4"].kill()
        wait_until(lambda: node.status()["zones"][2]["lag_ms"] > 0, patience, "zone c lags")
        wait_until(lambda: node.status()["members"][3].get("vacated"), patience, "n4 is vacated")
        for command in ("ok-to-stop", "--wait", "25"), ("sync-point",), ("hints",), ("events",), ("repair",):
            done = node.ctl(*command)
            self.assertEqual(done.returncode, 0, done.stderr)
        self.assertIn("n4 is vacated", node.ctl("status").stdout)
        self.assertEqual([zone["lag_ms"] for zone in node.status()["zones"]], [0, 0, 0])
