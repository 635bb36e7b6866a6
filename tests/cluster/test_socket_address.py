"""A Unix socket as the --address of the tools."""

import os
import subprocess

from harness import BINARY, SLOWNESS, ClusterCase, wait_until
from serve import Served


class Socket(ClusterCase):
    def test_all_tools_reach_a_node_that_has_only_a_socket(self):
        nodes = Served(self)
        node, path = nodes.add(), nodes.directory / "node.sock"
        (node.cwd / "redis.conf").write_text(f"port 0\nunixsocket {path}\nrequirepass secret\n")
        node.options = ["redis.conf", "--bind", node.host]
        node.start()

        def run(*words, at=path, password="secret"):
            return subprocess.run([BINARY, *map(str, words), "--address", at], cwd=nodes.directory, capture_output=True, text=True,
                                  env={**os.environ, "CREMA_PASSWORD": password}, timeout=60 * SLOWNESS, check=False)

        wait_until(lambda: run("put", "key", "value").returncode == 0, 30 * SLOWNESS, "the node serves its socket")
        for words in (("backup", "saved"), ("restore", "saved", "--bucket", 0, "--into", 3), ("dump", "--bucket", 0, "--output", "keys"),
                      ("load", "keys", "--bucket", 1), ("dump", "--bucket", 0, "--format", "rdb", "--output", "rdb"),
                      ("import", "rdb", "--bucket", 2), ("ctl", "status"), ("ctl", "sync-point"), ("ctl", "events"), ("ctl", "repair")):
            done = run(*words)
            self.assertEqual(done.returncode, 0, (words, done.stderr))
            self.assertNotIn("cannot", done.stdout + done.stderr)
        for at in "./node.sock", f"unix:{path}", f"unix://{path}?db=1", f"redis+unix://{path}?db=2", f"{path}.absent,{path}":
            self.assertEqual(run("get", "key", at=at).stdout, "value\n", at)
        self.assertEqual(run("get", "key", at=f"unix://:secret@{path}", password="").stdout, "value\n")
        self.assertIn(f"cannot connect to {path}.absent", run("get", "key", at=f"{path}.absent").stderr)
        self.assertIn("not the path of a Unix socket", run("get", "key", at="/" + "x" * 200).stderr)
