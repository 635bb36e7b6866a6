"""Operators find out afterwards who has done what, and why the cluster does not serve."""

import base64
import json
import urllib.error
import urllib.request

import browser
from harness import SLOWNESS, ClusterCase, wait_until
from serve import Served
from test_sizes import http_address

SOON = 30 * SLOWNESS


def known_events(node, kind):
    return [x for x in json.loads(node.ask("KV.EVENTS"))["events"] if x["kind"] == kind]


def texts(node, kind):
    return [x["text"] for x in known_events(node, kind)]


def events_status(node, login):
    request = urllib.request.Request(http_address(node) + "events", headers={"Authorization": "Basic " + base64.b64encode(login).decode()})
    try:
        with urllib.request.urlopen(request, timeout=SOON) as answer:
            return answer.status
    except urllib.error.HTTPError as error:
        return error.code


class Events(ClusterCase):
    TIMEOUT = 180

    def test_every_form_of_a_flush_is_recorded_with_its_client(self):
        node = Served(self).add().start().wait_ready()
        self.assertEqual(node.ctl("bucket", "create", "invoices", "db=20", "mode=strong").returncode, 0)
        node.ask("ACL", "SETUSER", "intern", "on", ">pw", "~*", "+@all")
        flush = "redis.call('flushdb') return 7"
        with node.client(db=3) as client:
            client.pipeline([("AUTH", "intern", "pw"), ("FLUSHDB", "wrong"), ("MULTI",), ("FLUSHDB",), ("DISCARD",),
                             ("WATCH", "k"), ("SET", "k", 1), ("MULTI",), ("FLUSHDB",), ("EXEC",),
                             ("EVAL", "if false then redis.call('flushdb') end", 0)])
            self.assertEqual(texts(node, "flush"), [])
            replies = client.pipeline([("FLUSHALL",), ("MULTI",), ("FLUSHDB",), ("EXEC",), ("EVAL", flush, 1, "k"), ("SELECT", 20),
                                       ("MULTI",), ("EVAL", flush, 0), ("EXEC",)])
            self.assertEqual((replies[4], replies[-1]), (7, [7]))
            address = client.call("CLIENT", "INFO").split()[1].decode().removeprefix("addr=")
        self.assertEqual(texts(node, "flush"), ["FLUSHALL of all dbs", "FLUSHDB of bucket db3 (db 3) in a transaction",
                                                "FLUSHDB of bucket db3 (db 3) in a script",
                                                "FLUSHDB of bucket invoices (db 20) in a script"])
        self.assertEqual(node.log_text().count(f"by the user intern at {address}"), 4)
        self.assertEqual(node.ctl("bucket", "drop", "invoices", "--yes").returncode, 0)
        self.assertIn("drop bucket invoices, by the user default at 127.0.0.1:", node.log_text())

    def test_actions_outlive_a_flood_and_a_restart_and_show_no_password(self):
        node = Served(self).add().start().wait_ready()
        with node.client() as client:
            client.pipeline([("ACL", "SETUSER", "viewer", "on", ">hunter2", "+info"), ("ACL", "SETUSER", "typo", "hunter2"),
                             ("KV.ACL", "user boss on >hunter2 ~* +@all"), ("CLIENT", "PAUSE", 0),
                             ("MULTI",), ("CLIENT", "KILL", "USER", "viewer"), ("EXEC",),
                             ("FUNCTION", "LOAD", "#!lua name=lib\nredis.register_function('f', function() return 'hunter2' end)"),
                             *(("CONFIG", "SET", "slowlog-max-len", i) for i in range(200)), ("CONFIG", "SET", "requirepass", "hunter2")])
        node.password = "hunter2"
        with self.assertRaises(ConnectionError):
            node.ask("SHUTDOWN")
        node.wait_exit()
        node.start().wait_ready()
        shown = node.ctl("events").stdout
        for text in ("ACL SETUSER viewer on (hidden) +info", "KV.ACL", "CLIENT PAUSE 0", "CLIENT KILL USER viewer in a transaction",
                     "name=lib", "CONFIG SET requirepass (hidden)", "SHUTDOWN"):
            self.assertIn(text, shown)
        self.assertNotIn("hunter2", shown + node.log_text())
        self.assertNotIn("typo", shown)
        self.assertEqual(len(json.loads(node.ctl("events", "--kind", "config", "--json").stdout)), 64)
        self.assertEqual([events_status(node, login) for login in (b"boss:hunter2", b"viewer:hunter2", b"boss:no")], [200, 403, 401])

    def test_the_last_node_shows_the_events_of_the_others_and_the_cause_once(self):
        cluster = self.cluster(buckets=[{"name": f"b{i}", "db": i, "mode": "strong", "transactions": "bucket"} for i in range(5)])
        wait_until(lambda: all(x["copies_live"] == 3 and "primary" in x for x in cluster["n1"].status()["buckets"]), SOON, "all are live")
        primary = cluster[cluster["n1"].status()["buckets"][0]["primary"]]
        second, last = (node for node in cluster if node is not primary)
        self.assertEqual(primary.ask("FLUSHDB"), "OK")
        wait_until(lambda: texts(last, "flush"), SOON, "the event has spread")
        primary.kill()
        wait_until(lambda: f"has replaced {primary.name}" in str(texts(last, "failover")), SOON, "the failover is recorded")
        second.kill()
        wait_until(lambda: "cause" in last.status(), SOON, "the majority is gone")
        listed, status = last.ctl("events"), last.ctl("status").stdout
        self.assertEqual((listed.returncode, listed.stdout.count("FLUSHDB"), listed.stderr.count("may be missing")), (0, 1, 2))
        self.assertRegex(status, r"\AFAILING: no majority")
        self.assertEqual((status.count("force-epoch"), status.count(" 1/3 ")), (1, 5), status)
        if browser.DRIVER is None:
            return
        page = browser.Browser(self.directory())
        self.addCleanup(page.stop)
        page.open(f"http://127.0.0.1:{last.entry['http_port']}/")
        page.wait_text("#events", "FLUSHDB of bucket b0")
        self.assertIn("no majority", page.text("#findings li"))
        self.assertEqual(page.text("body").count("force-epoch"), 1)
        self.assertIn("1 of 3", page.text("#buckets"))
