"""Clients and packages as they come with Debian work with a strong bucket, unchanged, while a node is killed."""

import os
import pathlib
import subprocess
import unittest

from harness import SLOWNESS, ClusterCase, child_setup, wait_until
from test_sloppy import fields

APPLICATIONS = pathlib.Path(__file__).with_name("applications")
PYTHON = "/usr/bin/python3"  # The one that Debian's packages are for.
NODE = "/usr/bin/node"


class Applications(ClusterCase):
    def test_redis_py(self):
        self.goes_on(PYTHON, "-c", "import redis", program="redis_py.py")

    def test_redis_py_in_cluster_mode(self):
        self.goes_on(PYTHON, "-c", "import redis.cluster", program="redis_cluster.py")

    def test_cache_of_django(self):
        self.goes_on(PYTHON, "-c", "import django_redis", program="django_cache.py")

    def test_rate_limits(self):
        self.goes_on(PYTHON, "-c", "import limits, redis", program="rate_limits.py")

    def test_results_of_celery(self):
        self.goes_on(PYTHON, "-c", "import celery, redis", program="celery_results.py")

    def test_job_queue_of_scripts(self):
        self.goes_on(PYTHON, "-c", "import redis", program="job_queue.py")

    def test_node_redis(self):
        self.goes_on(NODE, "-e", "require('redis')", program="node_redis.js")

    def goes_on(self, interpreter, *needs, program):
        """The program asks a node that is not the primary. That one is killed when the program says `begun`."""
        environment = {**os.environ, "NODE_PATH": "/usr/share/nodejs"}
        if subprocess.run([interpreter, *needs], capture_output=True, env=environment).returncode != 0:
            self.skipTest(f"{program} needs a package that this machine lacks")
        cluster = self.cluster(buckets=[{"name": "app", "db": 0, "mode": "strong", "transactions": "bucket"}])
        wait_until(lambda: cluster["n1"].ask("SET", "begun", 1) == "OK" and cluster["n1"].ask("DEL", "begun") == 1, 20 * SLOWNESS,
                   "the bucket serves")
        primary = fields(cluster["n1"].ask("KV.EXPLAIN", "GET", "x")[1]).get("primary", b"n2").decode()
        client, victim = (cluster[name] for name in (("n2", "n1") if primary == "n1" else ("n1", primary)))
        with subprocess.Popen([interpreter, APPLICATIONS / program, str(client.port), "200"], stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, text=True, env=environment, preexec_fn=child_setup()) as session:
            said = session.stdout.readline()
            victim.kill()
            said += session.stdout.read()
        self.assertEqual((session.returncode, said), (0, "begun\ndone\n"))


if __name__ == "__main__":
    unittest.main()
