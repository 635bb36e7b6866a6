"""Follows docs/guide/coming-from-redis.md on four hosts and under load, with the commands that the page shows."""

import os
import pathlib
import re
import shlex
import signal
import subprocess

import resp
from harness import BINARY, ClusterCase, child_setup, wait_until
from imports import LIBRARY, PATIENCE, Writers, checked, content, every_type
from network import PREFIX, Network
from serve import SURVIVES, Served
from test_applications import PYTHON

PAGE = (pathlib.Path(__file__).parents[2] / "docs/guide/coming-from-redis.md").read_text().replace("10.0.0.", PREFIX)

# Adds each number of its input to a set, and prints the address of the node that has acknowledged it.
APPLICATION = """
import sys, time
for line in sys.stdin:
    while True:
        try:
            client.sadd("after", int(line))
            break
        except redis.RedisError:
            time.sleep(0.1)
    print(client.connection_pool.master_address[0], flush=True)
"""


def blocks(step, language):
    section = PAGE.split(f"\n## {step}. ")[1].split("\n## ")[0]
    return re.findall(rf"```{language}\n(.*?)```", section, re.DOTALL)


def commands(block):
    """-> (words, index of the host) of each line that names its host."""
    return [(shlex.split(line.removeprefix("$ "), comments=True), int(line.rsplit(".", 1)[1]) - 1)
            for line in block.splitlines() if "# on " in line]


def quoted(text):
    assert f"`{text}`" in PAGE, f"the page does not mention {text!r}"
    return text


class OldRedis:
    def __init__(self, case, network):
        self.host = network.address(3)
        process = subprocess.Popen(["redis-server", "--save", "", "--requirepass", "old-password", "--repl-diskless-sync-delay", "0"],
                                   cwd=case.directory(), stdout=subprocess.DEVNULL, preexec_fn=child_setup(network.namespaces[3]))
        case.addCleanup(process.wait)
        case.addCleanup(process.kill)
        wait_until(self.client, PATIENCE, "redis-server answers").close()

    def client(self, db=None):
        client = resp.Client(6379, self.host, PATIENCE)
        checked(client, [("AUTH", "old-password"), ("SELECT", db or 0)])
        return client


class ComingFromRedis(ClusterCase):
    TIMEOUT = 300

    def begin(self, words, host, **options):
        process = subprocess.Popen([BINARY if words[0] == "crema" else words[0], *words[1:]], text=True, cwd=self.directory(),
                                   env={**os.environ, **self.exported}, preexec_fn=child_setup(self.network.namespaces[host]), **options)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        return process

    def finish(self, block):
        [command] = commands(block)
        process = self.begin(*command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        output = process.communicate(timeout=PATIENCE)[0]
        self.assertEqual(process.returncode, 0, output)
        return output

    def start_nodes(self):
        exports, starts = blocks(1, "sh")
        self.exported = dict(word.split("=") for word in exports.split()[1:])
        nodes = Served(self, self.network)
        for index, (words, host) in enumerate(commands(starts)):
            self.assertEqual((words[:2], host), (["crema", "serve"], index))
            node = nodes.add(*words[2:])
            node.environment, node.password = self.exported, self.exported["CREMA_PASSWORD"]
            node.start()
        for node in nodes:
            node.wait_log(quoted(SURVIVES))
        return nodes

    def import_under_load(self, old):
        log = self.directory() / "import.log"

        def wait_for(text):
            wait_until(lambda: quoted(text) in log.read_text() or importer.poll() is not None, PATIENCE, text)
            self.assertIsNone(importer.poll(), log.read_text())

        with Writers(old) as writers, open(log, "w") as output:
            importer = self.begin(*commands(blocks(2, "console")[0])[0], stdout=output, stderr=output)
            wait_for("in sync")
            with old.client(15) as client:
                checked(client, every_type("during ", 300))
            writers.wait_for_more()
            said_before = len(log.read_text())
        wait_until(lambda: quoted("safe to switch") in log.read_text()[said_before:], PATIENCE, "safe to switch")
        importer.send_signal(signal.SIGINT)
        self.assertEqual(importer.wait(PATIENCE), 0, log.read_text())

    def test_the_page_leads_from_a_running_redis_to_a_cluster_that_survives_a_kill(self):
        self.network = Network(self, 4)
        old = OldRedis(self, self.network)
        with old.client() as client:
            checked(client, [*every_type("before ", 2000), ("FUNCTION", "LOAD", LIBRARY % ("lib", "lib"))])
        nodes = self.start_nodes()
        self.import_under_load(old)
        self.finish(blocks(3, "console")[0])

        application = self.begin([PYTHON, "-c", blocks(3, "python")[0] + APPLICATION], 3, stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        self.addCleanup(application.stdout.close)
        self.addCleanup(application.stdin.close)

        def write(number):
            print(number, file=application.stdin, flush=True)
            return application.stdout.readline().strip()
        [ask] = blocks(4, "console")
        used = wait_until(lambda: (host := write(0)) == self.finish(ask).split()[0] and host, PATIENCE, "the master is used")
        [master] = [node for node in nodes if node.host == used]
        master.kill()
        self.assertIn(write(1), [node.host for node in nodes.running()])

        survivor = nodes.running()[0]
        wait_until(lambda: all(survivor.ask("DEL", "absent", db=db) == 0 for db in (0, 1, 15)), PATIENCE, "the dbs have failed over")
        self.assertEqual(content(survivor, (0, 1, 15)), {**content(old, (0, 1, 15)), (0, b"after"): ([b"0", b"1"], -1)})
        self.assertEqual(survivor.ask("FCALL", "lib_f", 0), 7)
        master.start()
        nodes.wait_safe()
