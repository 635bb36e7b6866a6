"""`crema backup --follow`, `crema restore --at TIME` and `crema dump --follow`."""

import json
import os
import shutil
import signal
import subprocess
import time

import resp
from feed_case import KINDS, SOON, FeedCase, contents
from harness import child_setup, wait_until
from test_backup_s3 import URL, ServerCase
from test_job_queues import NODE, bullmq_example

ACCOUNTS = [f"account:{i}" for i in range(40)]


def transfer(dice):
    payer, payee = dice.sample(ACCOUNTS, 2)
    return [("MULTI",), ("DECRBY", payer, 7), ("INCRBY", payee, 7), ("EXEC",)]


def of_every_type(name, round_number):
    commands = [("SET", f"k{i}", round_number) for i in range(round_number, 200, 3)]
    commands += [("DEL", f"k{round_number + 2}"), ("SET", "long", f"{round_number}" * 100_000)]
    if name in ("boards", "one", "spread"):
        commands += [("SADD", "many", *range(round_number * 3000, round_number * 3000 + 3000)), ("HSET", "few", round_number, 1)]
    if name in ("one", "spread"):
        commands += [("RPUSH", "queue", *range(2000)), ("LPOP", "queue", 500), ("SETRANGE", "long", 70_000, "changed"),
                     ("XADD", "events", f"{round_number + 1}-0", "a", "b"), ("COPY", "queue", "moved", "REPLACE"),
                     ("RENAME", "moved", f"moved{round_number % 2}")]
    return commands


class FollowCase(FeedCase):
    def points(self, cluster):
        return [x for x in json.loads(self.crema(cluster, "backup", "saved", "--list", "--json")[0])["backups"] if x["state"] == "complete"]

    def next_point(self, cluster):
        """-> the first complete one that begins from now on."""
        now = time.time() * 1000
        wait_until(lambda: (cluster.directory / "saved").exists() and any(x["begun_ms"] > now for x in self.points(cluster)),
                   SOON, "a further point", every=0.3)
        return next(x for x in self.points(cluster) if x["begun_ms"] > now)

    def stop(self, process):
        process.send_signal(signal.SIGTERM)
        return self.finish(process)


class Backups(FollowCase):
    TIMEOUT = 400

    def test_a_single_backup_saves_what_the_feed_names_in_every_kind_of_bucket(self):
        cluster = self.feeding(*KINDS)
        node, states = cluster["n1"], []
        for round_number in range(3):
            for db, name in enumerate(KINDS):
                self.write(node, db, of_every_type(name, round_number))
            self.crema(cluster, "ctl", "sync-point")
            states.append([contents(node.port, db) for db in range(len(KINDS))])
            saved = json.loads(self.crema(cluster, "backup", "saved", "--json", "--keep", 2)[0])
            self.assertEqual(saved["keys"], sum(map(len, states[-1])))
        before = [x.ask("INFO", "commandstats") for x in cluster]
        self.assertEqual(json.loads(self.crema(cluster, "backup", "saved", "--json")[0])["changed"], 0)
        listings = [[line for line in x.split() if line.startswith((b"cmdstat_kv.scan", b"cmdstat_kv.version"))] for x in before]
        self.assertEqual([[line for line in x.ask("INFO", "commandstats").split() if line.startswith(b"cmdstat_kv.scan")] for x in cluster],
                         [[line for line in x if line.startswith(b"cmdstat_kv.scan")] for x in listings])
        for number in (2, 4):
            self.crema(cluster, "restore", "saved", "--at", number, "--exact", "--yes")
            self.crema(cluster, "ctl", "sync-point")
            for db, name in enumerate(KINDS):
                self.assertTrue(contents(node.port, db) == states[min(number, 3) - 1][db], f"{name} of backup {number}")

    def test_a_flush_or_a_cursor_that_is_too_old_makes_a_backup_compare_the_keys(self):
        cluster = self.feeding("plain", "one", size=1, keep_changes_bytes=1000)
        node = cluster["n1"]
        for db, name in enumerate(("plain", "one")):
            self.write(node, db, of_every_type(name, 0))
        cursors = [node.ask("KV.CHANGES", "$", db=db)[0] for db in range(2)]
        self.crema(cluster, "backup", "saved")
        for db, name in enumerate(("plain", "one")):
            self.write(node, db, [("DEL", "k0", "queue", "many"), *of_every_type(name, 1)])
            self.wait_until_too_old(node, cursors[db], "left the log", db)
        for change in ([], [("MSET", *range(4000)), ("FLUSHDB",), ("SET", "only", 1)]):
            self.write(node, 1, change)
            self.crema(cluster, "backup", "saved")
            for db, name in enumerate(("plain", "one")):
                into = 5 + db + len(change)
                self.crema(cluster, "restore", "saved", "--bucket", name, "--into", into)
                self.assertTrue(contents(node.port, into) == contents(node.port, db), name)

    def test_a_point_has_only_the_changed_pages_of_a_large_collection(self):
        cluster = self.feeding("one", size=1)
        node = cluster["n1"]
        self.write(node, 0, [("HSET", "users", *(os.urandom(8).hex() for _ in range(2000))) for _ in range(100)])
        whole = json.loads(self.crema(cluster, "backup", "saved", "--json")[0])["bytes"]
        self.write(node, 0, [("HSET", "users", "ann", 1), ("HPEXPIREAT", "users", 4_000_000_000_000, "FIELDS", 1, "ann")])
        self.assertLess(json.loads(self.crema(cluster, "backup", "saved", "--json")[0])["bytes"], whole / 100)
        self.crema(cluster, "restore", "saved", "--bucket", "one", "--into", 1)
        self.assertTrue(contents(node.port, 1) == contents(node.port))
        self.assertEqual(node.ask("HPEXPIRETIME", "users", "FIELDS", 1, "ann", db=1), [4_000_000_000_000])

    def test_a_point_has_only_the_changed_members_of_a_large_convergent_key(self):
        cluster = self.feeding("boards")
        node, names, states = cluster["n1"], [os.urandom(8).hex() for _ in range(10_000)], []

        def save(*commands):
            self.write(node, 0, commands)
            self.crema(cluster, "ctl", "sync-point")
            states.append((contents(node.port), node.ask("PEXPIRETIME", "hash")))
            return json.loads(self.crema(cluster, "backup", "saved", "--json", "--keep", 5)[0])["bytes"]
        for first in range(0, len(names), 500):
            pairs = [word for i in range(first, first + 500) for word in (i, names[i])]
            self.write(node, 0, [("HSET", "hash", *reversed(pairs)), ("SADD", "set", *pairs[1::2]), ("ZADD", "zset", *pairs)])
        whole = save(("HSET", "hash", "first", 1))
        for commands in ([("HSET", "hash", names[0], "new", b"\xff", b"\xfe"), ("SADD", "set", "new"), ("ZINCRBY", "zset", 0.5, names[7])],
                         [("HDEL", "hash", *names[:3]), ("SREM", "set", "new", names[5]), ("ZREM", "zset", names[7])],
                         [("EXPIRE", "hash", 5000)], [("HINCRBY", "hash", names[9], 2), ("PERSIST", "hash")]):
            self.assertLess(save(*commands), whole / 100)
        self.write(node, 0, [("PEXPIRE", "set", 1)])
        wait_until(lambda: not any(x.ask("EXISTS", "set") for x in cluster), SOON, "the set has expired")
        save(("SADD", "set", "only"), ("DEL", "zset"), ("ZADD", "zset", 1, "only"))
        self.assertLess(save(("HSET", "hash", "last", 1)), whole / 100, "the oldest backup that is kept has been joined")
        for number in range(3, 8):
            self.crema(cluster, "restore", "saved", "--at", number, "--exact", "--yes")
            self.crema(cluster, "ctl", "sync-point")
            self.assertTrue((contents(node.port), node.ask("PEXPIRETIME", "hash")) == states[number - 1], number)

    def test_every_point_before_a_bad_script_has_the_right_total(self):
        cluster = self.feeding("spread")
        n1, n2, n3 = cluster
        self.write(n1, 0, [("SET", x, 1000) for x in ACCOUNTS])
        follower = self.start(cluster, "backup", "saved", "--follow", "--every", 1)

        def restart_follower():
            follower.kill()
            follower.wait()
            return self.start(cluster, "backup", "saved", "--follow", "--every", 1)
        with self.load([n1, n2], 0, transfer) as replies:
            for step in (n3.kill, n3.start, restart_follower):
                self.next_point(cluster)
                last = step()
                self.wait_for_more(replies)
        good = self.next_point(cluster)
        state = contents(n1.port)
        ruined_at = time.time()
        self.write(n1, 0, [("EVAL", "for _, k in ipairs(KEYS) do redis.call('SET', k, 0) end", len(ACCOUNTS), *ACCOUNTS)])
        self.next_point(cluster)
        seen = set()
        for point in self.points(cluster):
            if point["backup"] <= good["backup"]:
                self.crema(cluster, "restore", "saved", "--at", point["backup"], "--bucket", "spread", "--into", 1, "--exact", "--yes")
                balances = tuple(map(int, n1.ask("MGET", *ACCOUNTS, db=1)))
                self.assertEqual(sum(balances), 1000 * len(ACCOUNTS), point)
                seen.add(balances)
        self.assertGreater(len(seen), 2)
        said = self.crema(cluster, "restore", "saved", "--at", f"@{ruined_at:.3f}", "--exact", "--yes")[0].decode()
        self.assertRegex(said, r"--at is \S+ \S+ \w+ \([+-]\d{4}\): backup \d+ began at")
        self.assertEqual(contents(n1.port), state)
        self.assertIn("--list", self.crema(cluster, "restore", "saved", "--at", "2020-01-01 14:02", code=1)[1])
        self.assertIn("14:02", self.crema(cluster, "restore", "saved", "--at", "14.02h", code=2)[1])
        self.stop(last)

    def test_old_points_are_thinned_and_the_rest_is_whole(self):
        cluster = self.feeding("plain", "one", "boards", size=1)
        node = cluster["n1"]
        for first in range(0, 20_000, 1000):
            self.write(node, 2, [("SADD", "large", *range(first, first + 1000))])
        follower = self.start(cluster, "backup", "saved", "--follow", "--every", "1s", "--keep-for", "1s,1h,1h,1h", "--quiet")
        for round_number in range(3):
            for db, name in enumerate(("plain", "one")):
                self.write(node, db, of_every_type(name, round_number))
            self.write(node, 2, [("SREM", "large", round_number, f"new{round_number - 1}"), ("SADD", "large", f"new{round_number}")])
            last = self.next_point(cluster)["backup"]
        # The first point of a minute stays, and a listing would postpone the thinning.
        folders = [cluster.directory / "saved" / f"{number:04}" for number in (last, self.next_point(cluster)["backup"])]
        self.assertTrue(folders[1].exists())
        wait_until(lambda: not all(x.exists() for x in folders), 120 + SOON, "a point is thinned", every=1)
        self.crema(cluster, "backup", "saved", "--check")
        self.assertEqual(node.status()["backup"]["late_after_ms"], 300_000)
        for db, name in enumerate(("plain", "one", "boards")):
            self.crema(cluster, "restore", "saved", "--at", "now", "--bucket", name, "--into", db + 3)
            self.assertTrue(contents(node.port, db + 3) == contents(node.port, db), name)
        self.assertEqual(self.stop(follower), "")

    def test_a_file_that_goes_bad_meanwhile_is_not_built_on(self):
        cluster = self.feeding("one", size=1)
        node = cluster["n1"]
        self.write(node, 0, [("SET", i, os.urandom(50)) for i in range(300)])
        self.start(cluster, "backup", "saved", "--follow", "--every", 1, "--quiet", "--bucket", "one")
        for harm in (lambda x: x.write_bytes(bytes(x.stat().st_size)), lambda x: x.unlink()):
            self.next_point(cluster)
            files = sorted((cluster.directory / "saved").glob("*/*.values.zst"))
            harm(files[-1])
            wait_until(lambda files=files: max((cluster.directory / "saved").glob("*/*.values.zst"), default=files[0]) > files[-1],
                       SOON, "the bucket is saved anew")
            self.crema(cluster, "restore", "saved", "--at", self.next_point(cluster)["backup"], "--bucket", "one", "--into", 1,
                       "--exact", "--yes")
            self.assertTrue(contents(node.port, 1) == contents(node.port))
            self.crema(cluster, "ctl", "bucket", "drop", 1, "--yes")

    def test_a_backup_saves_the_partitions_that_can_be_read(self):
        cluster = self.feeding("plain", n=1, r=1, w=1, sloppy=False)
        n1, _, n3 = cluster
        self.crema(cluster, "backup", "saved")
        n3.kill()
        cluster.wait_down("n3", SOON)
        written = {b"%d" % i for i in range(60) if n1.ask("SET", i, 1) == "OK"}
        self.crema(cluster, "backup", "saved", "--timeout", 2, code=1)
        target = self.feeding("plain", size=1)
        self.crema(target, "restore", cluster.directory / "saved")
        self.assertEqual((set(contents(target["n1"].port)), len(written) > 0), (written, True))

    def test_a_dead_member_stays_lacking_while_w_is_being_raised(self):
        cluster = self.feeding("talks")
        self.crema(cluster, "backup", "saved")
        cluster["n3"].kill()
        cluster.wait_down("n3", SOON)
        self.crema(cluster, "ctl", "bucket", "set", "talks", "w=2")
        self.assertIn(b"except for the last writes of n3", self.crema(cluster, "backup", "saved")[0])

    def test_following_needs_the_feed_of_each_bucket_with_keys(self):
        cluster = self.feeding("plain", "one", size=1)
        self.crema(cluster, "ctl", "bucket", "set", "plain", "keep_changes_s=0")
        self.crema(cluster, "dump", "--follow", "--until-caught-up")
        self.write(cluster["n1"], 0, [("SET", "a", 1)])
        for tool in (["backup", "saved"], ["dump"]):
            self.assertIn("bucket set plain keep_changes_s=", self.crema(cluster, *tool, "--follow", code=1)[1])
        wait_until(lambda: cluster["n1"].status().get("backup", {}).get("outcome") == "failed", SOON, "the status tells of it")


class OnS3(ServerCase):
    TIMEOUT = 400

    def test_a_point_is_restored_while_further_ones_are_added(self):
        self.crema(self.source, "ctl", "bucket", "set", "0", "keep_changes_s=600")
        follower = self.begin("backup", URL, "--follow", "--every", 1)
        self.assertIn("backup 1 ", follower.stdout.readline())
        self.node.ask("SET", "late", 1)
        wait_until(lambda: " 1 keys changed" in follower.stdout.readline(), SOON, "a point has the key")
        self.check_restore("--at", f"@{time.time():.3f}")


class Dumps(FollowCase):
    def piped(self, cluster, reader, *options):
        dump = subprocess.Popen(self.words(cluster, "dump", "--follow", "--cursor-file", "place", *options), cwd=cluster.directory,
                                stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True, preexec_fn=child_setup())
        target = subprocess.Popen(reader, stdin=dump.stdout, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                                  preexec_fn=child_setup())
        dump.stdout.close()
        for process, said in ((dump, dump.stderr), (target, target.stdout)):
            self.addCleanup(said.close)
            self.addCleanup(process.wait)
            self.addCleanup(process.kill)
        return dump, target

    def catch_up(self, cluster, reader, *options):
        dump, target = self.piped(cluster, reader, "--until-caught-up", *options)
        self.finish(target)
        self.assertEqual(dump.wait(SOON), 0, dump.stderr.read())

    def test_a_standby_cluster_stays_equal_although_its_loader_is_killed(self):
        source, standby = self.feeding(*KINDS), self.feeding(*KINDS, size=1)
        reader = self.words(standby, "load", "-")
        dump, loader = self.piped(source, reader)
        for db, name in enumerate(KINDS):
            self.write(source["n1"], db, of_every_type(name, 0))
        wait_until(lambda: standby["n1"].ask("EXISTS", "moved0", db=5) == 1, SOON, "the standby follows")
        loader.send_signal(signal.SIGSTOP)
        for db, name in enumerate(KINDS):
            self.write(source["n1"], db, [("SET", "missed", 1), ("DEL", "k0")])
        self.assertIn("changes, ", dump.stderr.readline() + dump.stderr.readline())
        loader.kill()
        self.assertEqual(dump.wait(SOON), 1)
        self.write(source["n2"], 4, [("MSET", *range(4000)), ("FLUSHDB",)])
        for db, name in enumerate(KINDS):
            self.write(source["n2"], db, of_every_type(name, 1))
        self.catch_up(source, reader)
        self.crema(source, "ctl", "sync-point")
        for db, name in enumerate(KINDS):
            copy, original = contents(standby["n1"].port, db), contents(source["n1"].port, db)
            for key in [x for x in copy if x.startswith(b"crema:partial:")]:  # The loader may have died inside a large collection.
                self.assertGreater(standby["n1"].ask("TTL", key, db=db), 0)
                del copy[key]
            self.assertEqual([key for key in copy | original if copy.get(key) != original.get(key)], [], name)

    def test_a_redis_follows_bullmq(self):
        cluster = self.feeding("plain", "carts", "one")
        _, port = self.redis_server()
        reader, options = ["redis-cli", "-p", str(port), "--pipe"], ("--format", "resp")
        dump, target = self.piped(cluster, reader, *options)
        subprocess.run([NODE, "jobs.js", str(cluster["n1"].port)], cwd=bullmq_example(self), check=True, capture_output=True)
        dump.terminate()
        self.assertIn("errors: 0", self.finish(target))
        self.assertEqual(dump.wait(SOON), 0, dump.stderr.read())
        self.write(cluster["n1"], 2, [("DEL", "bull:mail:1", "bull:mail:stalled-check")])
        self.catch_up(cluster, reader, *options)
        held = contents(cluster["n1"].port, 2)
        self.assertGreater(len(held), 1000)
        self.assertTrue(contents(port, 2) == held)
        with resp.Client(port) as redis:
            self.assertEqual(redis.call("DBSIZE"), 0)

    def test_changes_that_redis_has_not_taken_come_again_after_both_programs_are_interrupted(self):
        cluster = self.feeding("one", size=1)
        server, port = self.redis_server()
        reader, options = ["redis-cli", "-p", str(port), "--pipe"], ("--format", "resp")
        self.write(cluster["n1"], 0, [("SET", "first", 1)])
        dump, target = self.piped(cluster, reader, *options)
        wait_until(lambda: contents(port), SOON, "Redis follows")
        server.send_signal(signal.SIGSTOP)
        self.write(cluster["n1"], 0, [("SET", i, "v" * 100) for i in range(2000)])
        wait_until(lambda: "2001 changes" in dump.stderr.readline(), SOON, "the dump has written them")
        time.sleep(2.5)  # The cursor file is written once a second.
        for process in target, dump:
            process.kill()
            process.wait()
        server.send_signal(signal.SIGCONT)
        with resp.Client(port) as redis:
            redis.call("CLIENT", "KILL", "TYPE", "normal")
            redis.call("DEL", *range(1000, 2000))  # As if they had never arrived.
        self.catch_up(cluster, reader, *options)
        self.assertTrue(contents(port) == contents(cluster["n1"].port))

    def test_the_cursor_file_advances_only_with_what_redis_has_taken(self):
        cluster = self.feeding("one", size=1, keep_changes_s=8)
        server, port = self.redis_server()

        def stored_changes():
            cursor = json.loads((cluster.directory / "place").read_text())["cursors"]["one"]
            return cluster["n1"].ask("KV.CHANGES", cursor)[1]
        self.write(cluster["n1"], 0, [("SET", "first", 1)])
        self.piped(cluster, ["redis-cli", "-p", str(port), "--pipe"], "--format", "resp")
        wait_until(lambda: contents(port) and not stored_changes(), SOON, "the cursor file has passed the key")
        server.send_signal(signal.SIGSTOP)
        self.addCleanup(server.send_signal, signal.SIGCONT)
        self.write(cluster["n1"], 0, [("SET", "second", 2)])
        time.sleep(5)  # More than twice the time after which the dump tries to store its place.
        self.assertNotEqual(stored_changes(), [])
        server.send_signal(signal.SIGCONT)
        wait_until(lambda: not stored_changes(), SOON, "the cursor file has passed the second key")
        self.assertTrue(contents(port) == contents(cluster["n1"].port))

    def test_a_resumed_dump_tells_of_a_lost_write_that_only_its_reader_has(self):
        cluster = self.feeding("talks")
        n1, n2, n3 = cluster
        _, port = self.redis_server()
        reader, options = ["redis-cli", "-p", str(port), "--pipe"], ("--format", "resp")
        self.catch_up(cluster, reader, *options)
        processes = self.piped(cluster, reader, *options)
        for node in n2, n3:
            node.kill()
        self.write(n1, 0, [("SET", "alone", 1)])
        wait_until(lambda: contents(port), SOON, "Redis has the write")
        for process in processes:
            process.kill()
            process.wait()
        n1.kill()
        shutil.rmtree(n1.entry["data_dir"])
        cluster.start()
        dump, _ = self.piped(cluster, reader, "--until-caught-up", *options)
        self.assertEqual(dump.wait(2 * SOON), 1)
        self.assertIn("was lost", dump.stderr.read())

    def test_a_standby_writes_to_majorities_and_skips_no_changes(self):
        source, standby = self.feeding("talks", size=1), self.feeding("talks")
        self.write(source["n1"], 0, [("SET", "k", 1)])
        for name in "n2", "n3":
            standby[name].kill()
        dump, loader = self.piped(source, self.words(standby, "load", "-", "--timeout", 2), "--until-caught-up")
        said = loader.stdout.read()
        self.assertEqual((loader.wait(SOON), "--skip" in said), (1, False), said)
        dump.wait(SOON)
        for name in "n2", "n3":
            standby[name].start()
        standby.wait_ready()
        dump, loader = self.piped(source, self.words(standby, "load", "-", "--skip", 2), "--until-caught-up")
        self.assertIn("--skip would drop changes", loader.stdout.read())
        dump.wait(SOON)
        self.catch_up(source, self.words(standby, "load", "-"))
        self.assertEqual(standby["n2"].ask("KV.GET", "k", "R", "all")[1], [b"1"])

    def test_a_standby_keeps_a_write_quorum_above_the_majority(self):
        source, standby = self.feeding("one", "talks", size=1), self.cluster(3, partitions=16, buckets=[
            {"name": "one", "db": 0}, {"name": "talks", "db": 1, "r": 1, "w": 3}])
        self.write(source["n1"], 1, [("SET", "k", 1)])
        standby["n3"].kill()
        dump, loader = self.piped(source, self.words(standby, "load", "-", "--timeout", 2), "--until-caught-up")
        said = loader.stdout.read()
        self.assertEqual((loader.wait(SOON), "needed 3" in said), (1, True), said)
        dump.wait(SOON)

    def test_a_running_load_learns_of_a_new_bucket(self):
        source, standby = (self.feeding("one", size=1) for _ in range(2))
        self.write(source["n1"], 0, [("SET", "first", 1)])
        self.piped(source, self.words(standby, "load", "-"))
        wait_until(lambda: contents(standby["n1"].port), SOON, "the standby follows")
        for cluster in standby, source:
            self.crema(cluster, "ctl", "bucket", "create", "later", "db=5", "keep_changes_s=600")
        wait_until(lambda: source["n1"].ask("SET", "k", 1, db=5) == "OK", SOON, "the bucket serves")
        wait_until(lambda: contents(standby["n1"].port, 5), SOON, "the standby has its key")

    def test_it_catches_up_beside_steady_transactions(self):
        cluster = self.feeding("spread")
        nodes = list(cluster)
        with self.load(nodes, 0, transfer), self.load(nodes, 0, transfer) as replies:
            self.wait_for_more(replies)
            self.assertIn("caught up", self.crema(cluster, "dump", "--follow", "--until-caught-up")[1])

    def test_it_refuses_a_user_from_whom_the_feed_would_hide_keys(self):
        cluster = self.feeding("one", size=1)
        self.write(cluster["n1"], 0, [("MSET", "app:1", 1, "other", 2), ("ACL", "SETUSER", "default", "resetkeys", "~app:*")])
        words = ("dump", "--follow", "--until-caught-up")
        self.assertIn("the copy could lack keys", self.crema(cluster, *words, code=1)[1])
        self.assertIn("caught up after 1 change", self.crema(cluster, *words, "--match", "app:*")[1])
        dump, target = self.piped(cluster, ["cat"], "--match", "app:*")
        wait_until(lambda: "app:1" in target.stdout.readline(), SOON, "the dump follows")
        self.write(cluster["n1"], 0, [("ACL", "SETUSER", "default", "resetkeys", "~app:1")])
        self.assertEqual(dump.wait(SOON), 1)
        self.assertIn("the copy could lack keys", dump.stderr.read())

    def test_no_checkpoint_passes_a_write_to_a_new_bucket(self):
        cluster = self.feeding("one", size=1)
        node = cluster["n1"]
        _, target = self.piped(cluster, ["cat"])
        self.assertIn("complete_until", target.stdout.readline())
        self.assertIn("used by another", self.crema(cluster, "dump", "--follow", "--cursor-file", "place", code=1)[1])
        self.crema(cluster, "ctl", "bucket", "create", "later", "db=5", "keep_changes_s=600")
        self.write(node, 5, [("SET", "new", 1)])
        written_ms = node.ask("KV.CHANGES", "$")[4]
        with self.load([node], 0, lambda dice: [("SET", "k", dice.random())]):
            while (line := json.loads(target.stdout.readline())).get("key") != "new":
                self.assertLessEqual(line.get("complete_until", 0), written_ms)

    def test_a_resumed_file_keeps_its_format(self):
        cluster = self.feeding("one", size=1)
        words = ("dump", "--follow", "--until-caught-up", "--cursor-file", "place", "--output", "keys")
        self.crema(cluster, *words)
        self.assertIn("was written with --format json", self.crema(cluster, *words, "--format", "resp", code=1)[1])
        (cluster.directory / "keys").unlink()
        self.assertIn("gets only the changes since", self.crema(cluster, *words, "--format", "resp")[1])

    def test_it_outlasts_a_dropped_bucket_and_a_full_cache_and_keeps_the_sibling_that_lasts(self):
        source, standby = (self.feeding("carts", "one", size=1) for _ in range(2))
        node, reader = source["n1"], self.words(standby, "load", "-")
        for cluster in source, standby:
            self.crema(cluster, "ctl", "bucket", "set", "one", "maxmemory=1mb", "maxmemory_policy=allkeys-lru")
        self.write(node, 0, [("KV.PUT", "k", "lasting"), ("KV.PUT", "k", "brief", "PX", 100_000)])
        self.assertIn(b"lasting", self.crema(source, "dump", "--follow", "--until-caught-up", "--format", "resp")[0])
        for round_number in range(3):
            self.write(node, 1, [("SET", f"{round_number}:{i}", "v" * 1000) for i in range(1500)] + [("SET", "newest", round_number)])
            self.catch_up(source, reader)
            if round_number == 0:
                self.crema(source, "ctl", "bucket", "create", "later", "db=5", "keep_changes_s=600")
            if round_number == 1:
                self.crema(source, "ctl", "bucket", "drop", "later", "--yes")
        self.assertGreater(standby["n1"].ask("DBSIZE", db=1), 500)

    def test_it_follows_large_values_while_their_owner_leaves(self):
        cluster = self.feeding("plain", size=4)
        n1, standby = cluster["n1"], self.feeding("plain", size=1)
        dump, _ = self.piped(cluster, self.words(standby, "load", "-"), "--quiet")
        self.write(n1, 0, [("SET", i, "x" * 70_000) for i in range(20)])
        with self.load([n1], 0, lambda dice: [("SET", dice.randrange(20), str(dice.random()) * 4000)]):
            for words in ("plan", "leave", "n4"), ("commit",), ("jobs", "--watch"):
                self.crema(cluster, "ctl", *words)
        wait_until(lambda: dump.poll() is not None or contents(standby["n1"].port) == contents(n1.port), SOON, "the copy is equal")
        self.assertIsNone(dump.poll())

    def test_it_ends_without_a_dead_member_only_on_request(self):
        cluster = self.feeding("talks")
        self.write(cluster["n1"], 0, [("SET", "a", 1)])
        cluster["n3"].kill()
        cluster.wait_down("n3", SOON)
        words = ("dump", "--follow", "--until-caught-up", "--timeout", 2)
        self.assertRegex(self.crema(cluster, *words, code=1)[1], "n3 cannot be asked.*--reachable")
        self.assertIn("n3 cannot be asked", self.crema(cluster, *words, "--reachable")[1])

    def test_a_file_is_continued_behind_its_last_whole_page(self):
        cluster = self.feeding("one", size=1)
        node, file = cluster["n1"], cluster.directory / "out"
        words = ("dump", "--follow", "--until-caught-up", "--cursor-file", "place", "--output", "out")
        self.write(node, 0, [("SET", "a", 1), ("SET", "b", 2)])
        self.crema(cluster, *words)
        with file.open("a") as torn:
            torn.write('{"key": "ha')
        self.write(node, 0, [("DEL", "a")])
        self.crema(cluster, *words)
        self.assertEqual([x for x in map(json.loads, file.read_text().splitlines()) if "complete_until" not in x],
                         [{"bucket": "one", "key": "a", "value": "1"}, {"bucket": "one", "key": "b", "value": "2"},
                          {"bucket": "one", "key": "a", "gone": True}])
        whole = file.read_bytes()
        file.write_bytes(whole[:10])
        self.assertIn("out is shorter than place says", self.crema(cluster, *words, code=1)[1])
        file.write_bytes(whole)
        self.assertIn("--match", self.crema(cluster, *words, "--match", "b*", code=1)[1])
        self.crema(cluster, "ctl", "bucket", "set", "one", "keep_changes_bytes=1")
        self.wait_until_too_old(node, json.loads((cluster.directory / "place").read_text())["cursors"]["one"], "left the log")
        self.assertIn("empty the copy, remove place", self.crema(cluster, *words, code=1)[1])
