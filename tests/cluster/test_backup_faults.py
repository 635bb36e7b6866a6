"""Backups and dumps under load, kills, partitions and damaged files. Each is restored, and compared with the clients' record."""

import collections
import json
import random
import threading
import time

import resp
from harness import SLOWNESS, amount, shortened, wait_until
from network import Network
from test_backup_coverage import SETTLES, CoverageCase

BUCKETS = [
    {"name": "default", "db": 0},
    {"name": "strict", "db": 1, "sloppy": False, "r": 1, "conflict": "siblings"},
    {"name": "one", "db": 2, "n": 2, "r": 1, "w": 1},
    {"name": "feed", "db": 3, "mode": "causal"},
    {"name": "sets", "db": 4, "mode": "causal", "conflict": "crdt"},
    {"name": "shop", "db": 5, "mode": "strong"},
    {"name": "jobs", "db": 6, "mode": "strong", "transactions": "bucket"},
]
SETS, SIBLINGS = 4, 1
KEYS_PER_WRITER = 30

# `value` is None for a delete. `acked` is None if the outcome is unknown.
Write = collections.namedtuple("Write", "value node began acked")


class Writer(threading.Thread):
    """The only client that writes its keys. Each value is written once, so a restored value names its write."""

    def __init__(self, node, seed):
        super().__init__(daemon=True)
        self.node, self.random = node, random.Random(seed)
        self.history = collections.defaultdict(list)  # By db and key.
        self.lock, self.stopping = threading.Lock(), threading.Event()
        self.clients = {}

    def run(self):
        count = 0
        while not self.stopping.wait(0.005):
            count += 1
            db, key = self.random.randrange(len(BUCKETS)), f"{self.node.name}:{self.random.randrange(KEYS_PER_WRITER)}"
            deletes = db not in (SETS, SIBLINGS) and self.random.random() < 0.15
            write = Write(None if deletes else str(count).encode(), self.node.name, time.monotonic(), None)
            with self.lock:
                writes = self.history[db, key]
                writes.append(write)
            if self.send(db, ("DEL", key) if deletes else ("SADD" if db == SETS else "SET", key, write.value)):
                writes[-1] = write._replace(acked=time.monotonic())
        for client in self.clients.values():
            client.close()

    def send(self, db, command):
        """-> True if the command has changed the key. A DEL that finds nothing need not write."""
        try:
            if db not in self.clients:
                self.clients[db] = self.node.client(timeout=0.5 * SLOWNESS, db=db)
            reply = self.clients[db].call(*command)
            return not isinstance(reply, resp.Error) and reply != 0
        except OSError:
            if client := self.clients.pop(db, None):
                client.close()
            self.stopping.wait(0.05)
            return False

    def record(self):
        with self.lock:
            return {place: list(writes) for place, writes in self.history.items()}


def is_explained(db, writes, found, is_required):
    """Can `found`, the restored values of a key, be its state at or after the last required write?"""
    required = [i for i, write in enumerate(writes) if write.acked is not None and is_required(write)]
    if not found <= {write.value for write in writes}:
        return False
    if db == SETS:
        return {writes[i].value for i in required} <= found
    if not required:
        return True
    # A write with an unknown outcome can take effect after later ones.
    allowed = {write.value for i, write in enumerate(writes) if i >= required[-1] or write.acked is None}
    return bool(found & allowed) if found else None in allowed


class Faults(CoverageCase):
    TIMEOUT = 1500

    @shortened
    def test_each_backup_and_dump_has_the_acknowledged_writes_or_says_what_it_lacks(self):
        self.network = Network(self, 5)
        self.source = self.cluster(5, network=self.network, buckets=BUCKETS, partitions=8)
        alone = [{**b, "n": 1, **({} if b.get("mode") == "strong" else {"r": 1, "w": 1})} for b in BUCKETS]
        self.target = self.cluster(1, buckets=alone, partitions=8)["n1"]
        self.saved = self.source.directory / "saved"
        for bucket in BUCKETS:
            wait_until(lambda: self.source["n1"].ask("DBSIZE", db=bucket["db"]) == 0, SETTLES, f"{bucket['name']} serves")
        self.writers = [Writer(node, self.random.random()) for node in self.source]
        for writer in self.writers:
            writer.start()
            self.addCleanup(writer.join)
            self.addCleanup(writer.stopping.set)
        self.compared = 0
        plans = [(fault, count, moment) for fault in ("kill", "cut") for count in (1, 2) for moment in ("before", "during", "after")]
        self.random.shuffle(plans)
        for plan in amount(2 * plans, [("kill", 1, "during"), ("cut", 2, "after")]):
            self.round(*plan)
        self.assertGreater(self.compared, 500)

    def round(self, fault, count, moment):
        """`moment`: the fault begins before or during the run, or the run begins just after its end."""
        wait_until(lambda: self.source["n1"].ctl("sync-point", "--timeout", 10).returncode == 0, 4 * SETTLES, "the owners are level")
        level_at = time.monotonic()
        self.assertEqual(self.source["n1"].ctl("sync-point").returncode, 0)
        victims = self.random.sample(list(self.source), count)
        others = [node for node in self.source if node not in victims]
        self.damage_a_file()
        apart_at = None
        timer = threading.Timer(self.random.uniform(0.05, 0.6), self.hurt, (fault, victims))
        if moment == "during":
            timer.start()
        else:
            self.hurt(fault, victims)
            apart_at = time.monotonic()
            for node in victims:
                self.source.wait_down(node.name, SETTLES, by=others)
            self.wait_for_writes(others)
        if moment == "after":
            self.cure(victims)
            victims[0].wait_ready()
        nodes = self.random.sample(victims, count) + self.random.sample(others, len(others))
        is_alone = count == 2 and fault == "cut" and moment == "before"
        options = ["--timeout", 2] if is_alone else ["--timeout", 15, "--rate", 1500]

        began = time.monotonic()
        done = self.run_tool(nodes[:1] if is_alone else nodes, "backup", self.saved, "--json", "--keep", 3, *options,
                             *(["--full"] if self.random.random() < 0.2 else []))
        dump_began, file = time.monotonic(), self.source.directory / "keys.jsonl"
        dump = self.run_tool(nodes[:1] if is_alone else nodes, "dump", "--output", file, *options)
        if moment == "during":
            timer.join()
        self.cure(victims)

        told = json.loads(done.stdout)
        self.say(f"{fault} {[node.name for node in victims]} {moment}: {told['state']}; the dump exits with {dump.returncode}")
        self.assertEqual(done.returncode, 0 if told["state"] == "complete" else 1, done.stderr)
        if count == 1 or moment == "after":
            self.assertEqual((done.returncode, dump.returncode), (0, 0), done.stderr + dump.stderr)
        if is_alone:
            self.assertEqual((done.returncode, dump.returncode), (1, 1))

        def requirement(start, is_marked):
            """With a mark, only writes that cannot be on the absent nodes alone are required."""
            def is_required(write):
                is_elsewhere = moment == "before" and write.began > apart_at and self.source[write.node] in others
                return write.acked < start and (not is_marked or write.acked < level_at or is_elsewhere)
            return is_required

        if told["state"] in ("complete", "partial"):
            self.assertEqual(self.listed(others[0])[-1]["marks"], told["marks"])
            self.fill_target("restore", self.saved, "--at", told["backup"])
            for bucket, saved in zip(BUCKETS, told["buckets"]):
                if done.returncode == 0 or not saved["may_lack_keys"]:
                    self.compare(bucket, requirement(began, saved["may_lack_keys"]), done.stderr)
        if dump.returncode == 0:
            self.fill_target("load", file)
            marked = " ".join(line.split(": the last writes")[0] for line in dump.stderr.splitlines() if "the last writes" in line)
            for bucket in BUCKETS:
                self.compare(bucket, requirement(dump_began, bucket["name"] in marked), dump.stderr)
        self.source.wait_ready(2 * SETTLES)

    def hurt(self, fault, victims):
        if fault == "kill":
            for node in victims:
                node.kill()
        else:
            self.network.split([index for index, node in enumerate(self.source) if node in victims])

    def cure(self, victims):
        self.network.heal()
        for node in victims:
            if node.process is None:
                node.start()

    def wait_for_writes(self, nodes):
        since = time.monotonic()

        def acknowledged():
            return sum(write.acked is not None and write.began > since for writer in self.writers if writer.node in nodes
                       for writes in writer.record().values() for write in writes)
        wait_until(lambda: acknowledged() > 60, 2 * SETTLES, "the majority takes writes")

    def damage_a_file(self):
        files = sorted(self.saved.glob("*/*.zst"))
        for file in self.random.sample(files, min(len(files), 2)):
            content = bytearray(file.read_bytes())
            harm = self.random.choice(["flip", "flip", "shorten", "delete"])
            if harm == "flip" and content:
                content[self.random.randrange(len(content))] ^= 1
            file.write_bytes(content[:len(content) // 2] if harm == "shorten" else content)
            if harm == "delete":
                file.unlink()

    def fill_target(self, *words):
        for bucket in BUCKETS:
            self.assertEqual(self.target.ask("FLUSHDB", db=bucket["db"]), "OK")
        self.tool([self.target], *words)

    def compare(self, bucket, is_required, said):
        db = bucket["db"]
        record = {key: writes for writer in self.writers for (of_db, key), writes in writer.record().items() if of_db == db}
        with self.target.client(db=db) as client:
            self.assertLessEqual({key.decode() for key in client.call("KEYS", "*")}, record.keys())
            replies = client.pipeline([("SMEMBERS", key) if db == SETS else ("KV.VERSION", key, "VALUES") for key in record])
        for (key, writes), reply in zip(record.items(), replies):
            found = set(reply if db == SETS else reply[1] if reply else [])
            self.assertTrue(is_explained(db, writes, found, is_required),
                            f"{key} of {bucket['name']} has {found} after {writes[-5:]}: {said}")
            self.compared += 1
