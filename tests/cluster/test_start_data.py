"""A start of `crema serve` serves the data that the user means, or says which two sets it could mean."""

import json
import os
import pathlib
import re
import shutil
import subprocess

import resp
from harness import BINARY, ClusterCase, newer_server, wait_until
from imports import PATIENCE, Redis
from serve import SECRET, Served, free_serve_port

READY = "Ready to accept connections"
AOF = "appendonly.aof"


def write_log(path, value):
    path.parent.mkdir(exist_ok=True)
    path.write_bytes(resp.encode(("SET", "k", value)))


def founders(case, *options):
    nodes = Served(case)
    for name in "abc":
        nodes.add("--secret", SECRET, "--name", name, *options)
    for node in nodes:
        node.options += ["--join", ",".join(each.address for each in nodes)]
    return nodes


def set_option(node, name, value):
    node.options[node.options.index(name) + 1] = str(value)


def take_needed_budget(node):
    assert node.wait_log("the data needs").wait_exit() == 1
    set_option(node, "--maxmemory", re.search(r"`maxmemory (\w+)`", node.log_text())[1])


class Budget(ClusterCase):
    def test_dbs_that_exceed_it_together_are_refused_and_fit_into_the_named_one(self):
        redis = Redis(self, "--appendonly", "yes", "--appendfsync", "always")
        for db in 0, 7, 15:
            redis.run([("SET", i, "x" * 6000) for i in range(100)], db=db)
        for policy, more in ("noeviction", []), ("allkeys-lru", ["--sharded"]):
            with self.subTest(policy):
                node = Served(self).add("--maxmemory", "1mb", "--maxmemory-policy", policy, *more)
                (node.cwd / "appendonlydir").symlink_to(redis.directory / "appendonlydir")
                take_needed_budget(node.start())
                self.assertIn("2mb", node.options)
                node.start().wait_log(READY)
                for db in 0, 7, 15:
                    with node.client(db=db) as client:
                        self.assertEqual([client.call("SET", "new", 1), client.call("DBSIZE")], ["OK", 101])

    def test_the_cold_keys_of_a_dump_are_evicted_first(self):
        for policy, option, hot, cold in ("allkeys-lru", "IDLETIME", 0, range(1000, 21000, 1000)), ("allkeys-lfu", "FREQ", 200, range(20)):
            with self.subTest(policy):
                redis = Redis(self, "--maxmemory-policy", policy)
                redis.run([("SET", "small", "x" * 1000), ("SET", "large", "x" * 5000), ("RPUSH", "list", *range(7000)),
                           ("FUNCTION", "LOAD", "#!lua name=lib\nredis.register_function('one', function() return 1 end)")])
                small, large, parts = (redis.ask("DUMP", key) for key in ("small", "large", "list"))
                redis.run([("FLUSHDB",), *[("RESTORE", i, 0, x, option, hot) for i, x in enumerate([parts] + [small, large] * 20)]])
                redis.run([("RESTORE", i, 0, small, option, cold[i % 20]) for i in range(3000)], db=1)
                node = Served(self).add("--maxmemory", "4mb", "--maxmemory-policy", policy)
                redis.save().rename(node.cwd / "dump.rdb")
                with node.start().wait_log(READY).client(db=1) as client:
                    self.assertEqual(client.call("DBSIZE"), 3000)
                    for batch in range(40):
                        client.pipeline([("SET", f"new{batch}-{i}", "x" * 1000) for i in range(50)])
                    wait_until(lambda: client.call("DBSIZE") < 4200, PATIENCE, "keys are evicted")
                self.assertEqual([node.ask("DBSIZE"), node.ask("LLEN", 0), node.ask("FCALL", "one", 0)], [41, 7000, 1])
                if option == "FREQ":
                    self.assertGreater(node.ask("OBJECT", "FREQ", 1), 5, "a hot key outranks a new one")

    def test_a_later_start_holds_back_a_budget_that_the_loaded_data_exceeds(self):
        node = Served(self).add("--maxmemory", 0, "--maxmemory-policy", "allkeys-lru")
        write_log(node.cwd / AOF, "x" * 1_200_000)
        node.start().wait_log(READY).kill()
        set_option(node, "--maxmemory", "1m")
        node.start().wait_log("maxmemory 1000000 is not applied").wait_log(READY)
        self.assertEqual([node.ask("SET", "new", 1), node.ask("DBSIZE"), node.ask("CONFIG", "GET", "maxmemory")[1]], ["OK", 2, b"0"])
        node.kill()
        set_option(node, "--maxmemory", "2m")
        self.assertIn("maxmemory is 2000000", node.start().wait_log(READY).ctl("events", "--kind", "config").stdout)


class Founders(ClusterCase):
    def test_a_master_and_its_replica_agree_whatever_their_files_are(self):
        def writes(numbers):
            return [line.split() for i in numbers for line in (
                f"SET k{i} v EX 9000", "INCR count", f"HSET h {i} v", f"SADD s m{i}", f"ZINCRBY z 0.1 {i % 200}", f"LPUSH l {i}",
                f"PFADD p {i}", f"XADD x MAXLEN 300 * f {i}", f"XREADGROUP GROUP g c{i % 2} STREAMS x >")]
        options = "--appendonly", "yes", "--appendfsync", "always"
        master = Redis(self, *options)
        master.run([("SET", "flushed", 1)], db=1)
        master.run([("FUNCTION", "LOAD", "#!lua name=lib\nredis.register_function('one', function() return 1 end)"),
                    ("XGROUP", "CREATE", "x", "g", 0, "MKSTREAM"), *writes(range(600))])
        replica = Redis(self, *options, "--replicaof", "127.0.0.1", master.port)
        wait_until(lambda: [replica.info(x) for x in ("master_link_status", "aof_rewrite_in_progress", "aof_rewrite_scheduled")]
                   == ["up", "0", "0"], PATIENCE, "the replica has its files")
        master.run([("FLUSHDB",)], db=1)
        master.run([*writes(range(600, 610)), ("RENAME", "k0", "moved"), ("RESTORE", "copy", 0, master.ask("DUMP", "h")),
                    ("XREADGROUP", "GROUP", "g", "c0", "STREAMS", "x", 0), ("PFCOUNT", "p"), ("WAIT", 1, 0)])
        a, b, c = nodes = founders(self)
        master.save().rename(a.cwd / "dump.rdb")
        shutil.copytree(master.directory / "appendonlydir", b.cwd / "appendonlydir")
        shutil.copytree(replica.directory / "appendonlydir", c.cwd / "appendonlydir")
        log = max(c.cwd.glob("appendonlydir/*.incr.aof"))
        log.write_bytes(log.read_bytes() + resp.encode(("INCR", "count")))
        for node in nodes:
            node.start()
        c.wait_log("hold different data").kill()
        log.write_bytes(log.read_bytes() + resp.encode(("DECR", "count")))
        c.start()
        nodes.wait_safe()
        self.assertEqual([c.ask("GET", "count"), c.ask("DBSIZE")], [b"610", master.ask("DBSIZE")])

    def test_the_order_of_expiring_fields_is_no_difference(self):
        redis = Redis(self, binary=newer_server("redis8") or self.skipTest("redis8 is not installed"))
        nodes = founders(self)

        def start(node, fields, deadline):
            redis.run([("DEL", "h"), *[("HSET", "h", x, x) for x in fields], ("HEXPIREAT", "h", deadline, "FIELDS", 3, *fields)])
            redis.save().rename(node.cwd / "dump.rdb")
            return node.start()
        a, b, c = nodes
        start(a, "xyz", 4_000_000_000)
        start(b, "zyx", 4_000_000_000)
        start(c, "xyz", 4_000_000_001).wait_log("hold different data").kill()
        start(c, "yxz", 4_000_000_000)
        nodes.wait_safe()
        self.assertEqual(a.ask("HLEN", "h"), 3)

    def test_they_wait_until_their_data_agrees_and_fits(self):
        nodes = founders(self, "--maxmemory", "1mb", "--maxmemory-policy", "allkeys-lru")
        empty, master, replica = nodes
        servers = [Redis(self) for _ in nodes]
        for redis in servers[1:]:
            redis.run([("SADD", "set", *range(600)), ("RPUSH", "list", 1, 2), *[("SET", i, "x" * 6000) for i in range(200)]])
        servers[2].run([("LMOVE", "list", "list", "LEFT", "RIGHT")])
        for node, redis in zip(nodes, servers):
            redis.save().rename(node.cwd / "dump.rdb")
            node.start()
        for node in nodes:
            node.wait_log("on b, c hold different data")
        replica.kill()
        servers[2].run([("LMOVE", "list", "list", "LEFT", "RIGHT")])
        servers[2].save().rename(replica.cwd / "dump.rdb")
        replica.start()
        take_needed_budget(master)
        empty.kill()
        set_option(empty, "--maxmemory", "2mb")
        empty.start()
        master.start()
        nodes.wait_safe()
        self.assertEqual([empty.ask("SET", "new", 1), empty.ask("DBSIZE")], ["OK", 203])

    def test_a_file_that_appears_after_a_refused_start_is_named(self):
        nodes = founders(self, "--maxmemory", "1mb")
        late, founder, _ = nodes
        write_log(founder.cwd / AOF, "x" * 1_200_000)
        for node in nodes:
            node.start()
        take_needed_budget(founder)
        late.kill()
        write_log(late.cwd / AOF, "newer")
        founder.start()
        late.start().wait_log(f"{AOF} is not loaded")

    def test_they_find_each_other_at_the_new_addresses_of_their_list(self):
        nodes = founders(self)
        for node in nodes:
            node.start()
        a, b, c = nodes.wait_safe()
        self.assertEqual(a.ask("SET", "k", "v"), "OK")
        new = [free_serve_port() for _ in nodes]
        for ports in new, new[1:] + new[:1]:
            for node in nodes:
                node.kill()
            for node, port in zip((a, b, c), ports):
                node.port = port
                set_option(node, "--port", port)
                set_option(node, "--join", ",".join(f"127.0.0.1:{each}" for each in reversed(new)))
                node.start()
            nodes.wait_safe()
            wait_until(lambda: c.ask("GET", "k") == b"v", PATIENCE, "the cluster serves")


class Directories(ClusterCase):
    TIMEOUT = 300

    def check_start(self, node, said, value):
        """`value`: that of the key k, or "refused"."""
        node.start().wait_log(said)
        if value == "refused":
            self.assertEqual(node.wait_exit(), 2)
        else:
            served = node.wait_log(READY).ask("GET", "k")
            node.kill()
            self.assertEqual(served, value and value.encode())

    def test_a_first_start_names_the_files_that_it_leaves_out(self):
        for options, variable, places, said, value in [
                ([], "", ["crema-serve"], "loaded", "crema-serve"),
                ([], "", [".", "crema-serve"], "hold different data", "refused"),
                (["--nodes", 1], "", [".", "crema-serve"], "hold different data", "refused"),
                (["--nodes", 1], "", ["crema-serve"], READY, "crema-serve"),
                ([], "env", ["."], f"{AOF} is not loaded", None),
                (["redis.conf"], "env", ["env", "conf"], f"env/{AOF} is not loaded", "conf"),
                (["redis.conf", "--dir", "flag"], "", ["conf", "flag"], f"conf/{AOF} is not loaded", "flag"),
                (["--appendfilename", "other.aof"], "", ["."], f"{AOF} is not loaded", None)]:
            with self.subTest(options=options, variable=variable, places=places):
                node = Served(self).add(*options, ports_needed=2)
                node.environment = {"CREMA_DIR": variable}
                (node.cwd / "redis.conf").write_text("dir conf\nappendonly yes")
                for place in places:
                    write_log(node.cwd / place / AOF, place)
                self.check_start(node, said, value)

    def test_a_later_start_with_other_options_names_the_earlier_node(self):
        node = Served(self).add(ports_needed=2)
        write_log(node.cwd / AOF, "redis")
        (node.cwd / "redis.conf").write_text("dir ./\nappendonly yes")
        self.assertEqual(node.start().wait_log(READY).ask("SET", "k", "crema"), "OK")
        subprocess.run([BINARY, "dump", "--format", "rdb", "--output", node.dir / "dump.rdb", "--address", node.address],
                       check=True, capture_output=True)
        node.kill()
        node.start().wait_log("dump.rdb has appeared").wait_log(READY)
        node.kill()
        log = (node.dir / "dump.rdb").rename(node.dir / AOF)
        log.write_bytes(log.read_bytes() + resp.encode(("SET", "k", "later")))
        self.check_start(node, "Redis may have newer data", "refused")
        log.unlink()
        write_log(node.cwd / "back.aof", "later")
        self.check_start(node, "back.aof is not loaded", "crema")
        usual = node.options
        for before, after, said, value in [
                (["--dir", "."], [], "may have newer data", "refused"),
                (["redis.conf"], [], "may have newer data", "refused"),
                (["--nodes", "3"], ["--port", str(free_serve_port(3))], "may have newer data", "refused"),
                (["--dbfilename", "other.rdb"], ["--port", str(free_serve_port())], "its own --dir", "refused"),
                (["--dbfilename", "other.rdb"], [], "its own --dir", "crema"),
                (["--dir", "crema-serve"], [], READY, "crema"),
                (["--dir", "elsewhere"], [], "crema-serve holds the data of another", None)]:
            with self.subTest(before + after):
                node.options = before + usual + after
                self.check_start(node, said, value)

    def test_a_node_whose_data_is_gone_says_so(self):
        node = Served(self).add()
        self.check_start(node, READY, None)
        (node.dir / "node").rename(node.cwd / "moved")
        self.check_start(node, "is missing or empty", None)

    def test_after_a_return_to_redis_the_user_chooses(self):
        for options, name in ([], "dump.rdb"), (["--appendonly", "yes", "--appendfsync", "always"], ".manifest"):
            with self.subTest(name):
                redis = Redis(self, *options)
                save = [] if options else [("SAVE",)]
                node = Served(self).add("--dir", redis.directory, *options, password="pw")
                redis.run([("SET", "k", "trial"), *save])
                self.check_start(node, "loaded", "trial")
                for path in redis.directory.rglob("*.rdb"):
                    os.utime(path, (1, 1))
                self.check_start(node, "is not read or updated", "trial")
                redis.run([("SET", "k", "later"), *save])
                for _ in range(2):
                    self.check_start(node, f"{name} has changed", "refused")
                record = json.loads((redis.directory / "serve.json").read_text())
                del record["origin"]  # As an older release leaves it.
                (redis.directory / "serve.json").write_text(json.dumps(record))
                self.check_start(node, f"{name} was written after", "trial")
                (redis.directory / "node").rename(redis.directory / "trial")
                self.check_start(node, "loaded", "later")


class Image(ClusterCase):
    def test_the_entry_point_takes_the_commands_and_the_volume_of_redis(self):
        root = self.directory()
        script = (pathlib.Path(__file__).resolve().parents[2] / "scripts/container/entrypoint").read_text()
        script = script.replace("=/var/lib/crema", f"={root}/home").replace("=/data", f"={root}/data")
        for name, text in {"entrypoint": script, "redis-server": script, "mountpoint": '[ "$MOUNTED" = True ]', "dpkg": "",
                           "crema": 'echo "${CREMA_DIR##*/} ${CREMA_PROTECTED_MODE:-yes}: $*"'}.items():
            (root / name).write_text(f"#!/bin/sh\n{text}\n")
            (root / name).chmod(0o755)
        for name in "home", "data":
            (root / name).mkdir()

        def run(words, mounted):
            environment = {"PATH": f"{root}:{os.defpath}", "CREMA_DIR": f"{root}/home/serve", "MOUNTED": str(mounted)}
            return subprocess.check_output([root / "entrypoint", *words], env=environment, text=True, stderr=subprocess.STDOUT).strip()
        for words, mounted, wanted in [
                ([], False, "serve yes: node --config /etc/crema/crema.json"),
                ([], True, "data no: serve"),
                (["serve"], False, "serve yes: serve"),
                (["serve"], True, "data yes: serve"),
                (["redis-server", "--save", "60"], True, "data no: serve --save 60"),
                (["--save", "60"], True, "data no: serve --save 60"),
                (["sh", "-c", "redis-server redis.conf"], True, "data yes: serve redis.conf"),
                (["ctl", "status"], True, "serve yes: ctl status")]:
            self.assertEqual(run(words, mounted), wanted)
        (root / "home/serve.json").touch()
        self.assertRegex(run(["serve"], True), "warning: .*\nserve yes: serve")
