"""The commands of an operator, on nodes of `crema serve`."""

import json
import os
import shutil
import subprocess
import urllib.request

from harness import BINARY, ClusterCase, wait_until
from serve import GROWS_WITHIN, SECRET, SURVIVES, Served, free_serve_port
from test_configuration import snapshot

ACL_FILE = "user default off\nuser ops on >secret ~* &* +@all\nuser shop on >cart ~* +@all -@dangerous bucket:3\n"


class ServeTools(ClusterCase):
    def crema(self, node, *words, code=0, stdin="", **environment):
        done = subprocess.run([BINARY, *map(str, words)], cwd=node.cwd, input=stdin, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                              text=True, timeout=GROWS_WITHIN, check=False, env={**os.environ, **environment})
        self.assertEqual(done.returncode, code, done.stdout)
        return done.stdout

    def three(self):
        nodes = Served(self)
        first = nodes.add("--secret", SECRET).start().wait_ready()
        for _ in range(2):
            nodes.add("--secret", SECRET, "--join", first.address).start()
        return nodes.wait_safe()

    def wait_value(self, node, key, value):
        wait_until(lambda: node.check_runs() or node.ask("GET", key) == value, GROWS_WITHIN, f"{node.name} has {key}")

    def test_a_db_number_stands_for_its_bucket(self):
        node = Served(self).add().start().wait_ready()
        at = ("--address", node.address)
        self.crema(node, "load", "-", *at, stdin='{"bucket": 3, "key": "k", "value": "v"}\n')
        port = node.options[node.options.index("--http-port") + 1]
        with urllib.request.urlopen(f"http://127.0.0.1:{port}/buckets/3/keys/k") as reply:
            self.assertEqual(reply.read(), b"v")
        self.crema(node, "backup", "saved", *at)
        for db in 4, 20:
            self.crema(node, "restore", "saved", "--bucket", 3, "--into", db, *at)
            self.assertEqual(node.ask("GET", "k", db=db), b"v")
        self.crema(node, "ctl", "bucket", "set", 20, "durability=interval", *at)
        self.crema(node, "ctl", "ready", "--bucket", 20, *at)
        self.crema(node, "ctl", "bucket", "drop", 20, "--yes", *at)
        self.assertIn("no such bucket", self.crema(node, "ctl", "bucket", "drop", 20, "--yes", *at, code=1))
        self.crema(node, "ctl", "ready", "--bucket", 20, *at, code=1)
        (node.cwd / "now.json").write_text(self.crema(node, "config", "show", "--from", node.address))
        self.assertIn("unchanged", self.crema(node, "ctl", "apply", "now.json", "--yes", *at))

    def test_an_acl_file_is_loaded_whole_or_not_at_all_and_a_lost_password_is_recovered(self):
        node = Served(self).add().start().wait_ready()
        load = ("ctl", "acl", "-", "--address", node.address)
        self.assert_error(node.ask("ACL", "SETUSER", "default", "reset", "off"), "ERR", "nobody could administer")
        self.assertIn("nobody could administer", self.crema(node, *load, stdin=ACL_FILE.replace("ops on", "ops off"), code=1))
        self.assertIn("line 4", self.crema(node, *load, stdin=ACL_FILE + "user x +nonsense\n", code=1))
        self.assertEqual(node.ask("ACL", "USERS"), [b"default"])
        self.crema(node, *load, stdin=ACL_FILE)
        self.assert_error(node.ask("GET", "k"), "NOAUTH")
        with node.client() as client:
            self.assertEqual([client.call("AUTH", "shop", "cart"), client.call("SELECT", 3), client.call("SET", "k", 1)], ["OK"] * 3)
            self.assert_error(client.call("SELECT", 4), "NOPERM")

        node.terminate()
        (node.cwd / "recovery").write_text("for one day\n")
        node.options += ["--recovery-password-file", "recovery"]
        node.start().wait_ready()
        self.crema(node, *load, "--drop", stdin="user new on >new +@all -acl|deluser\n", CREMA_USER="crema-recovery",
                   CREMA_PASSWORD="for one day")
        with node.client() as client:
            self.assertEqual([client.call("AUTH", "new", "new"), client.call("ACL", "USERS")], ["OK", [b"default", b"new"]])
            self.assert_error(client.call("KV.ACL", "", "DROP"), "NOPERM")

    def test_config_check_agrees_with_a_start_and_writes_nothing(self):
        node = Served(self).add()

        def check(*options, code=0):
            before = snapshot(node.cwd)
            said = self.crema(node, "config", "check", *options, *node.options, code=code)
            self.assertEqual(snapshot(node.cwd), before)
            return said
        (node.cwd / "settings.json").write_text('{"tls": {"peers": "require"}}')
        self.assertIn("tls.authority", self.crema(node, "config", "check", "settings.json", code=2))
        self.assertIn("tls.certificate", check("settings.json", code=2))
        (node.cwd / "users.acl").write_text("user default +nonsense\n")
        self.assertIn("+nonsense", check("--aclfile", node.cwd / "users.acl", code=2))
        (node.cwd / "redis.conf").write_text("")
        (node.cwd / "dump.rdb").write_bytes(b"REDIS0009\xfe\x00\x00\x05ke")
        self.assertIn("truncated", check("redis.conf", code=2))
        (node.cwd / "dump.rdb").write_bytes(b"REDIS0009\xfe\x10\x00\x01k\x01v\xff" + bytes(8))  # A key in db 16.
        self.assertIn("cannot hold", check("redis.conf", code=2))
        check("redis.conf", "--skip-unsupported", "yes")
        (node.cwd / "dump.rdb").unlink()
        check()
        node.start().wait_ready().kill()
        check()
        self.assertIn("holds a cluster of its own", check("--join", f"127.0.0.1:{free_serve_port()}", code=2))
        self.assertIn("--force", self.crema(node, "rebuild", "--dir", node.dir, code=1))
        (node.dir / "node/db/CURRENT").write_text("MANIFEST-999999\n")
        self.assertIn("the database is damaged", check(code=2))
        self.assertIn("the database is damaged", self.crema(node, "serve", *node.options, code=1))

    def test_a_cluster_moves_to_tls_and_its_first_node_is_rebuilt(self):
        nodes = self.three()
        first = nodes.running()[0]
        self.assertEqual(first.ask("SET", "k", "v"), "OK")
        settings = first.cwd / "settings.json"
        settings.write_text(json.dumps({"tls": {"peers": "require", "clients": "allow"}}))
        self.crema(first, "tls", "init", "--config", settings, "--address", first.address)
        self.crema(first, "tls", "add", first.address, "--force")
        self.assertIn("Stop that node", self.crema(first, "rebuild", "--dir", first.dir, code=1))
        for node in nodes:
            node.terminate()
            node.options += ["--config", str(settings)]
        self.crema(first, "rebuild", "--dir", first.dir)
        for node in nodes:
            node.start()
        nodes.wait_safe()
        self.assertEqual(self.crema(first, "get", "k", "--address", first.address, "--cacert", "tls/ca.crt"), "v\n")

    def test_a_cluster_is_not_called_safe_while_a_copy_is_being_filled(self):
        nodes = self.three()
        first, *others = nodes.running()
        self.crema(first, "ctl", "bucket", "create", "notes", "db=100", "mode=eventual", "n=2", "r=1", "w=2", "--address", first.address)
        with first.client(db=100) as client:
            wait_until(lambda: client.call("SET", "k", "v") == "OK", GROWS_WITHIN, "the bucket takes writes")
            for i in range(600):
                self.assertEqual(client.call("SET", f"k{i}", os.urandom(100_000)), "OK")
        name = first.status()["node"]
        first.terminate()
        self.crema(first, "rebuild", "--dir", first.dir)
        (first.cwd / "slow.json").write_text('{"sync": {"mb_per_s_max": 1}}')
        first.options += ["--config", "slow.json"]
        first.start()

        def is_awaited_for_the_notes_alone(node):
            status = node.status()
            lacking = [x["name"] for x in status["buckets"] if x["copies_live"] < x["copies_wanted"]]
            return lacking == ["notes"] and f"waiting for {name} to catch up" in status["safety"]
        for node in others:
            wait_until(lambda node=node: node.sees(name, "up") and is_awaited_for_the_notes_alone(node), GROWS_WITHIN,
                       "the safety line names the node")
            self.assertRegex(node.ctl("status").stdout, rf"{name}\s+has\s+at\s+least\s+\d+\s+left")
        self.assertNotIn(SURVIVES, first.log_text())

    def test_a_continuous_backup_outlasts_the_node_that_it_has_found(self):
        first, second, _ = self.three().running()
        self.crema(first, "ctl", "bucket", "set", 0, "keep_changes_s=3600", "--address", first.address)
        log = first.cwd / "backup.log"
        with open(log, "wb") as out:
            follower = subprocess.Popen([BINARY, "backup", "saved", "--follow", "--every", "1"], cwd=first.cwd, stdout=out, stderr=out,
                                        env={**os.environ, "CREMA_PORT": str(first.port)})
        self.addCleanup(follower.wait)
        self.addCleanup(follower.kill)
        wait_until(lambda: "is complete" in log.read_text(), GROWS_WITHIN, "the first point is made")
        first.kill()
        for key in "a", "b":  # The point under way may have found the first node.
            wait_until(lambda key=key: second.ask("SET", key, "v") == "OK", GROWS_WITHIN, "writes go on")
            points = log.read_text().count("is complete")
            wait_until(lambda points=points: log.read_text().count("is complete") > points, GROWS_WITHIN, "a further point is made")

    def test_a_user_who_may_only_read_saves_the_shared_budget(self):
        node = Served(self).add().start().wait_ready()
        rights = "+@read +select +info +kv.ready +kv.status +kv.events +acl|list +config|get +function|list"
        self.assertEqual(node.ask("ACL", "SETUSER", "backup", "on", ">secret", "~*", *rights.split()), "OK")
        saved, expected = self.directory() / "saved", {}
        for number, (name, value) in enumerate([("maxmemory-policy", "allkeys-lru"), ("maxmemory", "9000000")], 1):
            self.assertEqual(node.ask("CONFIG", "SET", name, value), "OK")
            expected[name] = value
            self.crema(node, "backup", saved, "--address", f"redis://backup:secret@{node.address}")
            point = json.loads((saved / f"{number:04}" / "backup.json").read_text())
            self.assertEqual(point.get("refused", []), [])
            self.assertLessEqual(expected.items(), {x["name"]: x["value"] for x in point["script_times"]}.items())
        empty = Served(self).add().start().wait_ready()
        self.assertNotRegex(self.crema(empty, "restore", saved, "--address", empty.address), "maxmemory(?!(-policy)? is now)")
        self.assertEqual(empty.ask("CONFIG", "GET", "maxmemory")[1], b"9000000")

    def test_a_detached_copy_runs_beside_its_original(self):
        nodes, copies = self.three(), Served(self)
        self.assertEqual(nodes.running()[0].ask("SET", "k", "original"), "OK")
        self.assertEqual(nodes.running()[0].ask("KV.EVENTS", "BACKUP", "complete"), "OK")
        names = [node.status()["node"] for node in nodes]
        for node in nodes:
            node.terminate()
            shutil.copytree(node.dir, copies.add().dir)
        moves = [f"{name}={copy.address}" for name, copy in zip(names, copies)]
        for node, copy in zip(nodes, copies):
            self.assertIn(names[0], self.crema(copy, "detach", "--dir", copy.dir, *moves[1:], code=1))
            self.crema(copy, "detach", "--dir", copy.dir, *moves)
            node.start()
            copy.start()
        copy = copies.wait_safe().running()[0]
        self.wait_value(copy, "k", b"original")
        self.assertEqual(["backup" in x.status() for x in (nodes.running()[0], copy)], [True, False])
        self.assertEqual(copy.ask("SET", "k", "copy"), "OK")
        self.wait_value(nodes.wait_safe().running()[0], "k", b"original")
