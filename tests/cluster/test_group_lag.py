"""Consumer groups report their progress as in Redis 8."""

import random

import resp
from harness import ClusterCase, newer_server
from test_sentinel import STRONG

READ = "XREADGROUP GROUP g c COUNT {} STREAMS s >"


def random_lines(seed):
    draw, last = random.Random(seed), 0
    yield from ("DEL s", "XGROUP CREATE s g 0 MKSTREAM")
    for _ in range(40):
        near, few = max(last - draw.randint(-1, 6), 0), draw.randint(0, 4)
        line = draw.choice([f"XADD s {last + 1} f v"] * 6 + [READ.format(few)] * 3 + [
            f"XADD s MAXLEN {few} {last + 1} f v", f"XDEL s {near}", f"XDEL s {last}", f"XTRIM s MAXLEN {few}", f"XTRIM s MINID {near}",
            f"XGROUP SETID s g {draw.choice([0, '$', near])}" + draw.choice(["", f" ENTRIESREAD {near}"])])
        last += line.startswith("XADD")
        yield from (line, "XINFO GROUPS s")


class GroupLag(ClusterCase):
    def connect(self):
        return self.enterContext(self.cluster(1, buckets=STRONG)["n1"].client())

    def test_a_group_that_has_read_everything_has_no_lag(self):
        client = self.connect()
        for removal in ("XTRIM s MAXLEN 1", "XTRIM s MAXLEN 0", "XDEL s 2"):
            lines = ["DEL s", *(f"XADD s {i} f v" for i in range(1, 5)), "XGROUP CREATE s g 0", READ.format(1), removal, READ.format(9)]
            client.pipeline([line.split() for line in lines])
            self.assertEqual(client.call("XINFO", "GROUPS", "s")[0][-2:], [b"lag", 0], removal)

    def test_random_commands_leave_the_same_progress(self):
        binary = newer_server("redis8") or self.skipTest("redis8 is not installed")
        clients = self.connect(), self.enterContext(resp.Client(self.redis_server(binary)[1]))
        for seed in range(40):
            lines = list(random_lines(seed))
            ours, theirs = (client.pipeline([line.split() for line in lines]) for client in clients)
            for i, reply in enumerate(ours):
                self.assertEqual(reply, theirs[i], lines[:i + 1:2])
