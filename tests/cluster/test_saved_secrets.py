"""Secrets, passwords and names as people save and type them."""

import hashlib
import hmac
import json
import os
import socket

from harness import SLOWNESS, ClusterCase, wait_until
from imports import Redis
from serve import SECRET, Served
from test_tls import crema

SOON = 30 * SLOWNESS
COMMENT = "# Managed by a tool: do not edit"
FORMS = ["{}\r\n", "\ufeff{}\n", f"{COMMENT}\r\n\r\n{{}}\r\n"]


def accepts(node, key):
    """True if the node's peer port takes the proof of this key, with which a node of an older release may call."""
    def proof(transcript):
        return b"SECRET1\n" + hmac.digest(key.encode(), transcript, hashlib.sha256)

    with socket.create_connection((node.host, node.entry["peer_port"]), SOON) as link, link.makefile("rb") as answers:
        transcript = b"SECRET1\n" + os.urandom(32)
        link.sendall(transcript)
        transcript += answers.read(40)
        link.sendall(proof(transcript))
        return answers.read(40) == proof(transcript + proof(transcript))


class ClusterSecret(ClusterCase):
    TIMEOUT = 120

    def test_a_shared_comment_admits_no_node(self):
        nodes = Served(self)
        production = nodes.add("--secret-file", "secret")
        staging = nodes.add("--secret-file", "secret", "--join", production.address)
        (production.cwd / "secret").write_text(f"{COMMENT}\n{SECRET}\n")
        (staging.cwd / "secret").write_text(f"{COMMENT}\nthe-secret-of-staging\n")
        production.start().wait_ready()
        self.assertEqual(staging.start().wait_exit(), 2)
        self.assertIn("wrong cluster secret", staging.log_text())
        (staging.cwd / "secret").write_text(f"\ufeff {SECRET}\r\n")
        self.assertEqual(len(staging.start().wait_ready().status()["members"]), 2)

    def test_a_comment_counts_only_while_an_older_member_is_linked(self):
        cluster = self.cluster(2, start=False, peers={"secret_file": "secret"})
        (cluster.directory / "secret").write_text(f"{COMMENT}\n{SECRET}\n")
        n1, n2 = cluster.start()
        self.assertEqual([accepts(n1, SECRET), accepts(n1, COMMENT)], [True, False])
        n2.terminate()
        n2.file = cluster.directory / "older.json"
        n2.file.write_text(json.dumps({**cluster.config, "peers": {**cluster.config["peers"], "message_version": 31}}))
        n2.start()
        wait_until(lambda: accepts(n1, COMMENT), SOON, "the older member can call with its first line")
        self.assertFalse(accepts(n1, "# The comment of another file"))
        n2.terminate()
        wait_until(lambda: not accepts(n1, COMMENT), SOON, "the comment no longer counts")


class Passwords(ClusterCase):
    TIMEOUT = 120

    def test_every_source_gives_the_same_password(self):
        for form in FORMS:
            with self.subTest(form=form):
                node = Served(self).add("--recovery-password-file", "recovery", "--aclfile", "users.acl")
                node.environment, node.password = {"CREMA_REQUIREPASS": form.format("first")}, "first"
                (node.cwd / "recovery").write_text(form.format("rescue"))
                (node.cwd / "users.acl").write_text(form.format("user shop on >old +@all"))
                node.start().wait_ready()
                self.assertEqual([node.ask("AUTH", "crema-recovery", "rescue"), node.ask("AUTH", "shop", "old")], ["OK", "OK"])
                login = {**os.environ, "CREMA_PASSWORD": form.format("first")}
                for words, text in (["password", "shop"], "new"), (["acl", "-"], "user feed on >news +@all"):
                    done = crema("ctl", *words, "--address", node.address, input=form.format(text), env=login)
                    self.assertEqual((done.returncode, done.stderr), (0, ""))
                self.assertEqual([node.ask("AUTH", "shop", "new"), node.ask("AUTH", "feed", "news")], ["OK", "OK"])
                node.kill()

    def test_a_password_that_was_stored_with_its_line_end_keeps_working(self):
        node = Served(self).add("redis.conf")
        (node.cwd / "redis.conf").write_text('\ufeffrequirepass "stored\\n"\n')
        node.password = "stored\n"
        node.start().wait_ready().terminate()
        (node.cwd / "redis.conf").write_text("")
        node.environment = {"CREMA_REQUIREPASS": "stored\n"}
        node.start().wait_ready().wait_log("stored as a part of the password")
        self.assertEqual(node.ctl("status").returncode, 0)

    def test_an_import_logs_in_with_a_saved_password(self):
        source, node = Redis(self, password="of-redis"), Served(self).add().start().wait_ready()
        source.ask("SET", "k", "v")
        done = crema("import", source.url, "--once", "--address", node.address, env={**os.environ, "CREMA_SOURCE_PASSWORD": "of-redis\r"})
        self.assertEqual(node.ask("GET", "k"), b"v", done.stderr)


class Names(ClusterCase):
    def test_the_password_of_an_unknown_user_is_refused(self):
        node = self.cluster(1)["n1"]
        self.assertEqual(node.ask("ACL", "SETUSER", "shop", "on", ">leaked"), "OK")
        for name, advice in ("Shop", 'did you mean "shop"?'), ("other", "ACL SETUSER"):
            done = crema("ctl", "password", name, "--address", f"{node.host}:{node.port}", input="fresh\n")
            self.assertEqual(done.returncode, 1)
            self.assertIn(advice, done.stderr)
        self.assertEqual(node.ask("ACL", "USERS"), [b"default", b"shop"])

    def test_new_names_that_nearly_equal_others_cause_warnings(self):
        cluster = self.cluster(start=False, buckets=[{"name": "orders"}])
        for entry, zone in zip(cluster.config["nodes"], ("East", "east", "west")):
            entry["zone"] = zone
        cluster.write_config()
        of_zones = 'zone "east" nearly equals "East"'
        self.assertIn(of_zones, crema("config", "check", cluster.file).stdout)
        node = cluster.start()["n1"]
        self.assertIn('zone "West" nearly equals "west"', node.ctl("plan", "set-zone", "n1", "West").stdout)
        self.assertIn('bucket "order" nearly equals "orders"', node.ctl("plan", "create-bucket", "order").stdout)
        self.assertEqual(node.ask("ACL", "SETUSER", "Default", "off"), "OK")
        loaded = crema("ctl", "acl", "-", "--address", f"{node.host}:{node.port}", input="user web-app off\nuser web_app off\n")
        self.assertIn('user "web_app" nearly equals "web-app"', loaded.stderr)
        for warning in of_zones, 'user "Default" nearly equals "default"':
            wait_until(lambda warning=warning: warning in node.log_text(), SOON, warning)
