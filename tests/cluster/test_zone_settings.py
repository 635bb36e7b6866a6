"""The settings for zones and for vacating pass through `crema serve`, the tools and a backup."""

import json
import subprocess

from harness import BINARY, SLOWNESS, wait_until
from serve import SECRET, Served
from test_dump import DumpCase

SOON = 40 * SLOWNESS


def topology(node):
    return json.loads(node.ask("KV.TOPOLOGY", "SHOW"))


class ZoneSettings(DumpCase):
    def test_from_a_served_cluster_into_one_without_zones(self):
        nodes = Served(self)
        first = nodes.add("--secret", SECRET, "--zone", "1", "--vacate-after-s", 600, "--cluster-clients", "owners").start().wait_ready()
        for words in "near n_per_zone=1 r=local w=local", "shop mode=strong primary_zone=1":
            done = first.ctl("bucket", "create", *words.split())
            self.assertEqual(done.returncode, 0, done.stderr)
        second = nodes.add("--secret", SECRET, "--zone", "2", "--join", first.address).start().wait_ready()
        wait_until(lambda: all(topology(x)["phase"] == "stable" for x in (first, second)), SOON, "the second node has joined")
        self.assertEqual([member["zone"] for member in topology(second)["members"]], ["1", "2"])
        self.assertRegex(second.ctl("bucket", "list").stdout, r"(?s)near .* 2 local local .*near: n_per_zone 1\nshop: primary_zone 1")
        self.assertEqual(second.ask("CONFIG", "GET", "vacate-after-s")[1], b"600")
        self.assertIn("0 for never, or 5 to", str(first.ask("CONFIG", "SET", "vacate-after-s", 4)))
        self.assertEqual(first.ask("CONFIG", "SET", "vacate-after-s", 900), "OK")

        file = self.directory() / "now.json"
        file.write_bytes(subprocess.check_output([BINARY, "config", "show", "--from", first.address], timeout=SOON))
        self.assertEqual(first.ctl("apply", str(file)).stdout, "the cluster is as the file says\n")
        self.assertIn('the loss of zone "2" would leave no majority', first.ctl("plan", "set-bucket", "near", "w=2").stdout)

        backups, plain = self.directory() / "backups", Served(self)
        self.crema(nodes, "backup", backups)
        target = plain.add().start().wait_ready()
        self.crema(plain, "restore", backups)
        near, shop = topology(target)["buckets"][16:]
        self.assertEqual((near["n"], near["n_per_zone"], near["w"], shop.get("primary_zone")), (1, 1, "local", None))
        self.assertEqual(topology(target)["vacate_after_s"], 900)
        self.assertEqual([topology(x)["cluster_clients"] for x in (second, target)], ["owners"] * 2)
        self.assertIn('"cluster_clients": "owners"', file.read_text())
