"""No request fails while members come and go: whoever is not linked to a new owner yet waits for it."""

import workload
from harness import SLOWNESS, ClusterCase, wait_until

CHANGE = 60.0 * SLOWNESS  # A change is done within this.
STRICT = {"name": "strict", "db": 0, "mode": "eventual", "n": 3, "r": 2, "w": 2, "conflict": "lww", "sloppy": False}


class MembersChange(ClusterCase):
    TIMEOUT = 240

    def expect_no_failure(self, size, newcomers, *change, leave=(), late=None):
        """Clients of the members that stay write and read during the change. `late` learns of it after the others."""
        # What is under way at the late node stands still with it, and agreement in a new cluster can take more than a second.
        patient = {"timeouts": {"read_ms": 4000, "write_ms": 4000}} if late else {}
        cluster = self.cluster(size, buckets=[STRICT], **patient)
        first = cluster["n1"]
        load = workload.Load([node for node in cluster if node.name not in leave], 500, self.seed, pipeline=4)
        for name in newcomers:
            cluster.newcomer(name, first).start()
        load.start()
        load.wait_writes(1_000, CHANGE)
        wait_until(lambda: first.ctl("plan", *change).returncode == 0, CHANGE, f"{change} can be planned")
        if late:
            cluster[late].pause()
        wait_until(lambda: first.ctl("commit").returncode == 0, CHANGE, f"{change} is agreed")
        if late:
            cluster[late].resume()
        done = first.ctl("jobs", "--watch", timeout=CHANGE)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        load.wait_writes(load.ledger.writes + 1_000, CHANGE)
        load.stop()
        self.assertEqual(load.failures, [])
        self.assertEqual(first.members().keys(), {node.name for node in cluster} - set(leave))

    def test_two_nodes_join_at_once(self):
        self.expect_no_failure(3, ["n4", "n5"], "join", "n4", "+", "join", "n5")

    def test_two_nodes_are_replaced_at_once(self):
        self.expect_no_failure(3, ["n4", "n5"], "replace", "n2", "n4", "+", "replace", "n3", "n5", leave=["n2", "n3"])

    def test_two_nodes_join_and_one_leaves(self):
        self.expect_no_failure(4, ["n5", "n6"], "join", "n5", "+", "join", "n6", "+", "leave", "n4", leave=["n4"])

    def test_a_member_learns_late_that_two_nodes_join(self):
        self.expect_no_failure(3, ["n4", "n5"], "join", "n4", "+", "join", "n5", late="n3")
