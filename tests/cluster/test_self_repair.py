"""A node with damaged files goes on with its sound data, or stays out until it can be refilled."""

import contextlib
import json
import os
import pathlib
import shutil
import subprocess
import time
import unittest
import urllib.error
import urllib.request

import disks
from harness import BINARY, SANITIZED, SLOWNESS, ClusterCase, preloaded, wait_until
from serve import SECRET, Served

HEALS = 60 * SLOWNESS
STRONG = [{"name": "strong", "db": 0, "mode": "strong", "n": 3}]
EVENTUAL_AND_CAUSAL = [{"name": "eventual", "db": 0, "n": 3}, {"name": "causal", "db": 1, "mode": "causal", "n": 3}]
VALUES = {f"key-{number}": os.urandom(500) for number in range(200)}


def data_of(node):
    return pathlib.Path(node.entry["data_dir"]) if "data_dir" in node.entry else node.dir / "node"


def break_database(node):
    """Stops the node, and leaves damage that the next start finds."""
    node.terminate()
    (data_of(node) / "db/CURRENT").write_text("MANIFEST-999999\n")
    return node


def stop_with_table_files(node):
    node.terminate()
    node.start()
    wait_until(lambda: node.check_runs() or answers(node), HEALS, f"{node.name} has opened its database")
    node.terminate()  # The start has moved the write-ahead log into table files.
    return node


def answers(node):
    with contextlib.suppress(OSError):
        return node.ask("PING") is not None


def flip_bit_of(node, key):
    """Stops the node, and leaves damage that only a read of this key's block finds."""
    for file in data_of(stop_with_table_files(node)).glob("db/*.sst"):
        part = VALUES[key][100:140]
        file.write_bytes(file.read_bytes().replace(part, bytes([part[0] ^ 0x40]) + part[1:]))
    return node


def incidents(observer, name):
    rows = [row for row in observer.status().get("incidents", []) if row["name"] == name]
    return rows[0] if rows else {"damage": "", "repairs_24h": 0, "restarts_1h": 0}


def is_level(node):
    status = node.status()
    return status["counters"]["vnodes_incomplete"] == 0 and not any(
        row["not_in_sync"] or row["without_quorum"] for row in status.get("strong", []))


def http(node, path):
    try:
        with urllib.request.urlopen(f"http://127.0.0.1:{node.entry['http_port']}{path}", timeout=HEALS) as answer:
            return answer.status, answer.read().decode()
    except urllib.error.HTTPError as error:
        with error:
            return error.code, error.read().decode()


def run_tool(node, *words):
    return subprocess.run([BINARY, *words, node.cluster.file, "--node", node.name], stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                          text=True, timeout=HEALS, check=False)


class RepairCase(ClusterCase):
    def fill(self, node, db=0, values=VALUES):
        with node.client(db=db) as client:
            wait_until(lambda: all(x == "OK" for x in client.pipeline([("SET", *x) for x in values.items()])), HEALS, "writes succeed")

    def filled(self, buckets, size=3, **options):
        cluster = self.cluster(size, buckets=buckets, partitions=16, **options)
        for bucket in buckets:
            self.fill(cluster["n1"], bucket["db"])
        self.assertEqual(cluster["n1"].ctl("sync-point").returncode, 0)
        wait_until(lambda: all(map(is_level, cluster)), HEALS, "all replicas are level")
        return cluster

    def wait_repaired(self, node, times=1, dbs=(0,), values=VALUES):
        wait_until(lambda: node.ready() and incidents(node, node.status()["node"])["repairs_24h"] == times and is_level(node) and
                   not incidents(node, node.status()["node"])["damage"], HEALS, f"{node.name} has been repaired {times} times")
        for db in dbs:
            with node.client(db=db) as client:
                self.assertEqual(client.pipeline([("GET", key) for key in values]), list(values.values()))

    def wait_out(self, node, observer, words):
        wait_until(lambda: node.check_runs() or words in incidents(observer, node.name)["damage"], HEALS, f"the status says {words!r}")
        self.assertRaises(OSError, node.ask, "PING")


class SelfRepair(RepairCase):
    def test_a_served_node_that_reads_a_bad_block_heals_without_a_supervisor(self):
        nodes = Served(self)
        first = nodes.add("--secret", SECRET).start().wait_ready()
        others = [nodes.add("--secret", SECRET, "--join", first.address).start() for _ in range(2)]
        nodes.wait_safe()
        self.fill(first)
        name = first.status()["node"]
        flip_bit_of(first, "key-150").start()
        wait_until(lambda: first.ready() and is_level(first), HEALS, "the node is back")
        others[0].ctl("repair")  # A scrub reads every block.
        self.wait_repaired(first)
        self.assertIn("checksum", json.loads((data_of(first) / "damaged/identity.json").read_text())["damage"])
        self.assertRegex(others[0].ctl("status").stdout, rf"incidents\n.*repairs_24h.*\n *{name} +1 ")

        self.wait_repaired(break_database(first).start(), times=2)
        self.assertEqual([x.name for x in data_of(first).glob("damaged*")], ["damaged"], "a redundant database is replaced")
        nodes.wait_safe()

    def test_eventual_and_causal_buckets_heal_until_the_disk_has_failed_too_often(self):
        cluster = self.filled(EVENTUAL_AND_CAUSAL)
        node = cluster["n2"]
        flip_bit_of(node, "key-150").start().wait_ready()
        cluster["n1"].ctl("repair")
        self.wait_repaired(node, dbs=(0, 1))
        wait_until((data_of(node) / "damaged/REDUNDANT").exists, HEALS, "all lost keys are back")
        for times in 2, 3:
            self.wait_repaired(break_database(node).start(), times, dbs=(0, 1))
            self.assertEqual(len(list(data_of(node).glob("damaged*/db"))), times - 1, "each may hold a write with W = 1")
        self.wait_out(break_database(node).start(), cluster["n1"], "replace the disk")
        self.assertRegex(http(cluster["n1"], "/metrics")[1], r'crema_member_repairs{member="n2"} 3\b')

    def test_two_damaged_nodes_serve_again_while_the_third_is_dead(self):
        for buckets in STRONG, EVENTUAL_AND_CAUSAL:
            first, second, third = self.filled(buckets)
            third.kill()
            for node, key in (first, "key-150"), (second, "key-75"):
                flip_bit_of(node, key).start()
            for node in first, second:
                def has_read_all():
                    with contextlib.suppress(OSError):
                        node.ctl("repair")
                        return all(node.ask("GET", key) == value for key, value in VALUES.items())
                wait_until(has_read_all, HEALS, "all keys are served")
            self.fill(first)
            self.assertGreater(sum(incidents(first, node.name)["repairs_24h"] for node in (first, second)), 0)

    def test_three_nodes_that_have_lost_different_table_files_serve_every_key(self):
        for buckets in STRONG, EVENTUAL_AND_CAUSAL:
            cluster = self.filled(buckets)
            values, dbs = dict(VALUES), [bucket["db"] for bucket in buckets]
            for number, node in enumerate(cluster):  # Each node will lose the file with its round of writes.
                stop_with_table_files(node).start().wait_ready()
                written = {f"{name}-{i}": os.urandom(500) for name in ("key", node.name) for i in range(number, 150, 3)}
                for db in dbs:
                    self.fill(node, db, written)
                values.update(written)
                self.assertEqual(node.ctl("sync-point").returncode, 0)
                wait_until(lambda: all(map(is_level, cluster)), HEALS, "all replicas are level")
                node.doomed = written[f"key-{number}"][100:140]
                stop_with_table_files(node).start().wait_ready()
                wait_until(lambda: all(map(is_level, cluster)), HEALS, "all replicas are level")
            for node in cluster:
                node.terminate()
            for node in cluster:
                [file] = [x for x in data_of(node).glob("db/*.sst") if node.doomed in x.read_bytes()]
                file.unlink()
                node.start()
            for node in cluster:  # A read needs two replicas, so the first node to be repaired cannot serve alone.
                self.wait_repaired(node, dbs=())
            for node in cluster:
                self.wait_repaired(node, dbs=dbs, values=values)
            self.assertIn("Acknowledged writes may be lost in", "".join(node.log_text() for node in cluster))

    def test_two_nodes_repair_themselves_on_nearly_full_disks(self):
        disks.own_mounts(self)
        small = [disks.Disk(self, self.directory() / name, 128) for name in ("first", "second")]
        cluster = self.filled(STRONG, each=[{"data_dir": str(x.path)} for x in small] + [{}], storage={"memtable_mb": 4})
        values = {**VALUES, **{f"more-{i}": os.urandom(2000 if i % 20 else 9000) for i in range(15000)}}
        self.fill(cluster["n1"], values=values)
        wait_until(lambda: all(map(is_level, cluster)), HEALS, "all replicas are level")
        nodes = cluster["n1"], cluster["n2"]
        for node, disk, key in zip(nodes, small, ("key-150", "key-75")):
            flip_bit_of(node, key)
            (disk.path / "db/BALLAST").unlink(missing_ok=True)
            disk.resize((shutil.disk_usage(disk.path).used >> 20) + 5)
            file = data_of(node) / "identity.json"  # As if a read had met the block.
            file.write_text(json.dumps({**json.loads(file.read_text()), "damage": "block checksum mismatch"}))
        for node in nodes:
            node.start()
        for node in nodes:
            wait_until(lambda: node.check_runs() or "the damage has touched" in node.log_text(), HEALS, "the copy has ended")
        for disk in small:
            disk.resize(128)
        for node in nodes:
            self.wait_repaired(node, values=values)
            self.assertNotIn("starts empty", node.log_text())

    def damage_on_exhausted_disk(self, values):
        """Returns n1, which has lost keys and has 4 MB of room, and its disk."""
        disks.own_mounts(self)
        disk = disks.Disk(self, self.directory() / "disk", 128)
        cluster = self.filled(EVENTUAL_AND_CAUSAL[:1], each=[{"data_dir": str(disk.path)}, {}, {}],
                              storage={"memtable_mb": 1, "reserve_mb": 16})
        node = cluster["n1"]
        self.fill(node, values=values)
        self.assertEqual(node.ctl("sync-point").returncode, 0)
        flip_bit_of(node, "key-150")
        (disk.path / "db/BALLAST").unlink(missing_ok=True)
        disk.resize((shutil.disk_usage(disk.path).used >> 20) + 5)
        file = data_of(node) / "identity.json"  # As if a read had met the block.
        file.write_text(json.dumps({**json.loads(file.read_text()), "damage": "block checksum mismatch"}))
        node.start()
        wait_until(lambda: node.check_runs() or "runs on the sound part" in node.log_text(), HEALS, "the copy has ended")
        return node, disk

    def test_lost_keys_come_back_into_the_reserve_of_a_full_disk(self):
        node, _ = self.damage_on_exhausted_disk(VALUES)
        self.wait_repaired(node)
        self.assertEqual(node.status()["counters"]["disk_level"], 3, "the disk is exhausted")

    def test_a_repair_that_does_not_fit_asks_for_space(self):
        values = {**VALUES, **{f"more-{i}": os.urandom(20000) for i in range(2500)}}  # 3 MB in each partition.
        node, disk = self.damage_on_exhausted_disk(values)
        wait_until(lambda: node.ready() and node.status()["counters"]["syncs_failed"] >= 3, HEALS, "copies are refused")
        damage = incidents(node, node.name)["damage"]
        self.assertIn("short of space", damage)
        self.assertNotIn("salvage", damage)
        disk.resize(128)
        self.wait_repaired(node, values=values)

    def test_a_key_without_another_replica_costs_only_its_partition(self):
        cluster = self.filled([{"name": "scratch", "db": 0, "n": 1, "sloppy": False}], size=2)
        for node in cluster:
            flip_bit_of(node, "key-150").start()

        def replies():
            with contextlib.suppress(OSError):
                return {key: cluster["n1"].ask("GET", key) for key in VALUES}
            return {}

        def damaged():
            replies()
            with contextlib.suppress(OSError):
                return [x for x in cluster if "has lost keys of partition" in incidents(cluster["n1"], x.name)["damage"]]
        wait_until(damaged, HEALS, "the status names the partition")
        wait_until(lambda: sum(x == VALUES[key] for key, x in replies().items()) > len(VALUES) * 3 // 4, HEALS, "the others serve")
        self.assertNotIn(None, replies().values(), "a lost key is never called absent")

    def test_a_node_waits_for_its_peers_and_finishes_an_interrupted_repair(self):
        cluster = self.filled(STRONG)
        observer, node, absent = cluster
        absent.kill()
        self.wait_out(break_database(node).start(), observer, "waiting for n3")
        self.assertEqual((http(node, "/live")[0], http(node, "/ready")[0]), (200, 503))
        self.assertRegex(http(observer, "/metrics")[1], r'crema_member_damaged{member="n2"} 1\b')
        node.kill()
        (data_of(node) / "damaged").mkdir()
        (data_of(node) / "db").rename(data_of(node) / "damaged/db")  # As after a crash between two moves.
        node.start()
        absent.start()
        self.wait_repaired(node)
        self.assertTrue((data_of(node) / "damaged/db/CURRENT").exists())
        self.assertEqual(incidents(observer, "n2")["damage"], "")

    def test_two_damaged_nodes_keep_the_partitions_that_only_they_have(self):
        cluster = self.filled([{"name": "pairs", "db": 0, "n": 2, "r": 1, "w": 2}], size=5)
        owners = json.loads(http(cluster["n1"], "/topology")[1])["owners"][0]
        observer = next(node for node in cluster if node.name not in owners)
        first, second = (cluster[name] for name in owners)
        for node in break_database(first), break_database(second):
            node.start()
        for node, other in (first, second), (second, first):
            self.wait_out(node, observer, f"no complete replica: waiting for {other.name}")
            self.assertFalse((data_of(node) / "damaged").exists())

    def test_a_node_that_has_joined_finds_its_cluster_without_the_option(self):
        cluster = self.filled(STRONG)
        node = cluster.newcomer("n4", cluster["n1"]).start()
        wait_until(lambda: cluster["n1"].ctl("plan", "join", "n4").returncode == 0, HEALS, "n4 asks to join")
        self.assertEqual(cluster["n1"].ctl("commit").returncode, 0)
        wait_until(lambda: node.ready() and is_level(node), HEALS, "n4 has its data")
        node.options = []
        self.wait_repaired(break_database(node).start())
        node.terminate()
        self.wait_repaired(node.start())

    def test_a_redundant_database_makes_way_on_a_disk_without_room_for_two(self):
        disks.own_mounts(self)
        disk = disks.Disk(self, self.directory() / "disk", 128)
        node = self.filled(STRONG, each=[{}, {}, {"data_dir": str(disk.path)}], storage={"memtable_mb": 1})["n3"]
        break_database(node)
        (disk.path / "db/999999.sst").write_bytes(bytes(70 << 20))
        self.wait_repaired(node.start())
        self.assertFalse((disk.path / "damaged/db").exists())

    def test_the_setting_leaves_the_repair_to_an_operator(self):
        cluster = self.filled(EVENTUAL_AND_CAUSAL, storage={"on_damage": "wait"})
        node = cluster["n2"]
        self.wait_out(break_database(node).start(), cluster["n1"], "storage.on_damage")
        self.assertIn("used by another process", run_tool(node, "rebuild", "--config").stdout)
        self.assertEqual(node.terminate()[0], 0)
        self.assertEqual(run_tool(node, "rebuild", "--config").returncode, 0)
        self.wait_repaired(node.start(), times=0, dbs=(0, 1))

    def test_a_copy_that_is_being_filled_is_not_counted(self):
        cluster = self.filled(EVENTUAL_AND_CAUSAL[:1], sync={"mb_per_s_max": 1})
        with cluster["n1"].client() as client:
            client.pipeline([("KV.PUT", f"large-{i}", "x" * 50_000, "W", "all") for i in range(200)])
        node = cluster["n2"]
        node.terminate()
        self.assertEqual(run_tool(node, "rebuild", "--config").returncode, 0)
        node.start()
        wait_until(lambda: node.sees("n1", "up") and node.sees("n3", "up"), HEALS, "the node has its links")
        self.assertEqual([x.ask("DBSIZE") for x in cluster], [len(VALUES) + 200] * 3)

    def test_a_rebuild_knows_the_buckets_that_are_not_in_the_file(self):
        node = self.filled(STRONG)["n2"]
        self.assertEqual(node.ctl("bucket", "create", "lone", "n=1").returncode, 0)
        self.assertEqual(node.terminate()[0], 0)
        self.assertIn("only replica of its data in: lone", run_tool(node, "rebuild", "--config").stdout)

    def test_a_node_whose_new_disk_nobody_can_admit_names_the_way_out(self):
        observer, node = self.filled([{**STRONG[0], "n": 2}], size=2)
        self.wait_out(break_database(node).start(), observer, "force-epoch new-disks")
        node.terminate()
        self.assertEqual(run_tool(node, "rebuild", "--config").returncode, 0)
        node.start()
        wait_until(lambda: observer.ctl("force-epoch", "new-disks", "--yes").returncode == 0, HEALS, "the disk is admitted")
        self.wait_repaired(node, times=0)

    def test_a_lone_node_stays_down_until_it_is_salvaged_or_restored(self):
        cluster = self.filled([{"name": "only", "db": 0, "n": 1}], size=1)
        node, copy = cluster["n1"], self.directory() / "copy"
        node.terminate()
        shutil.copytree(data_of(node), copy)
        flip_bit_of(node.start().wait_ready(), "key-150").start().wait_ready()
        with contextlib.suppress(OSError):
            self.assert_error(node.ask("GET", "key-150"), "ERR")
        for starts in 1, 2:
            self.assertEqual(node.process.wait(HEALS), 1)
            self.assertEqual(node.log_text().count("no other node has its data"), starts)
            self.assertIn("recorded damage", run_tool(node, "config", "check").stdout)
            node.kill()
            cluster.config["storage"] = {"on_damage": "salvage" if starts == 2 else "repair"}
            cluster.write_config()
            node.start()
        self.assertEqual(node.wait_ready().ask("GET", "key-0"), VALUES["key-0"])
        self.assertIn("checksum", incidents(node, "n1")["damage"])
        with node.client() as client:  # The bad block no longer ends the node.
            found = dict(zip(VALUES, client.pipeline([("GET", key) for key in VALUES])))
        self.assertEqual({value for key, value in found.items() if value != VALUES[key]}, {None})
        self.assertGreater(len(list(filter(None, found.values()))), 150)

        node.kill()
        del cluster.config["storage"]
        cluster.write_config()
        shutil.rmtree(data_of(node) / "db")
        shutil.copytree(copy, data_of(node), dirs_exist_ok=True)
        self.wait_repaired(node.start(), times=0)

    def test_a_lone_node_is_salvaged_up_to_the_flaw_in_its_log(self):
        cluster = self.filled([{**x, "n": 1} for x in (*EVENTUAL_AND_CAUSAL, {**STRONG[0], "db": 2})], size=1)
        node, dbs = cluster["n1"], (0, 1, 2)
        log = max(data_of(node).glob("db/*.log"))
        kept = log.stat().st_size
        self.assertEqual([node.ask("SET", "late", "v", db=db) for db in dbs], ["OK"] * 3)
        node.kill()
        os.truncate(log, kept + 10)
        self.assertEqual(node.start().process.wait(HEALS), 1)
        node.kill()
        for storage in {"on_damage": "salvage"}, {}:
            cluster.config["storage"] = storage
            cluster.write_config()
            node.start().wait_ready()
            for db in dbs:
                with node.client(db=db) as client:
                    self.assertEqual(client.pipeline([("GET", key) for key in (*VALUES, "late")]), [*VALUES.values(), None])
                    self.assertEqual(client.pipeline([("SET", "new", len(storage)), ("GET", "new")]), ["OK", b"%d" % len(storage)])
            node.terminate()
        self.assertIn("gives up the writes after the first flaw", node.log_text())

    def test_other_nodes_show_repeated_restarts(self):
        observer, node = self.cluster(2)
        node.terminate()  # An orderly stop does not count.
        for _ in range(3):
            node.start().wait_ready().kill()
        node.start().wait_ready()
        self.assertEqual(incidents(node, "n2")["restarts_1h"], 3)
        wait_until(lambda: 'crema_member_restarts{member="n2"} 3' in http(observer, "/metrics")[1], HEALS, "n1 shows the restarts")


@unittest.skipIf(SANITIZED, "a sanitizer wants to be loaded first")
class ReadErrors(RepairCase):
    def on_faulty_volume(self, size):
        cluster = self.filled([{**STRONG[0], "n": size}], size=size)
        library, self.fault = preloaded(cluster.directory, "fail_reads"), cluster.directory / "fault"
        for node in cluster:
            stop_with_table_files(node)
            node.environment = {"LD_PRELOAD": library, "FAULT_FILE": str(self.fault)}
            node.start().wait_ready()
        return cluster

    def test_an_outage_of_all_volumes_is_no_damage(self):
        cluster = self.on_faulty_volume(3)
        self.fault.write_text("all")
        for node in cluster:
            node.kill()
            node.start()
        wait_until(lambda: all("its volume fails reads" in x.log_text() for x in cluster), HEALS, "all nodes wait")
        self.fault.unlink()
        for node in cluster:
            self.wait_repaired(node, times=0)
            self.assertFalse((data_of(node) / "damaged").exists())

    def test_a_bad_sector_is_damage(self):
        node = self.on_faulty_volume(3)["n1"]
        node.terminate()
        node.environment["FAULT_FILE"] = str(self.fault) + "1"
        pathlib.Path(node.environment["FAULT_FILE"]).write_text("50000")
        os.utime(node.environment["FAULT_FILE"], (time.time() + 1,) * 2)
        node.start().wait_ready()
        wait_until(lambda: node.cluster["n2"].ctl("repair") and "Input/output error" in node.log_text(), HEALS, "a scrub meets it")
        self.wait_repaired(node)

    def test_a_failed_stat_ends_only_one_start(self):
        node = self.on_faulty_volume(1)["n1"]
        node.terminate()
        self.fault.write_text("stat")
        self.assertEqual(node.start().process.wait(HEALS), 1)
        self.assertIn("Stale file handle", node.log_text())
        self.fault.unlink()
        node.kill()
        self.wait_repaired(node.start(), times=0)
