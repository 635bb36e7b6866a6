"""Backups can be read while another one is written, and pruning waits for their readers."""

import signal
import subprocess

from harness import SLOWNESS, child_setup, wait_until
from test_backup import ONE_BUCKET, BackupCase


class Readers(BackupCase):
    def setUp(self):
        self.nodes = self.cluster(1, buckets=ONE_BUCKET, partitions=8)
        self.node = self.nodes["n1"]
        self.saved = self.nodes.directory / "saved"
        self.fill(self.node, 200)
        self.crema(self.nodes, "backup", "saved")

    def begin_and_pause(self, has_begun, *words):
        process = subprocess.Popen(self.words(self.nodes, *words, "--rate", 100, "--quiet"), cwd=self.nodes.directory,
                                   preexec_fn=child_setup())
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        wait_until(has_begun, 20 * SLOWNESS, "the tool has begun")
        process.send_signal(signal.SIGSTOP)
        return process

    def test_a_running_backup_excludes_only_other_backups(self):
        writer = self.begin_and_pause((self.saved / "0002" / "backup.json").exists, "backup", "saved", "--full")
        self.assertIn(f"in use by another backup, with the pid {writer.pid}", self.crema(self.nodes, "backup", "saved", code=1)[1])
        self.assertEqual(self.node.status()["backup"]["outcome"], "complete")
        self.assertRegex(self.crema(self.nodes, "backup", "saved", "--list")[0], rb"(?s)1 .* complete\n *2 .* running\n")
        self.crema(self.nodes, "backup", "saved", "--check")
        self.node.ask("FLUSHDB")
        self.crema(self.nodes, "restore", "saved")
        self.check_filled(self.node, 200)
        writer.kill()
        writer.wait()
        self.assertIn(b"interrupted", self.crema(self.nodes, "backup", "saved", "--list")[0])

    def test_pruning_removes_nothing_during_a_restore(self):
        self.node.ask("FLUSHDB")
        reader = self.begin_and_pause(lambda: self.node.ask("DBSIZE") > 0, "restore", "saved")
        self.assertIn("older backups stay until the next run", self.crema(self.nodes, "backup", "saved", "--keep", 1)[1])
        self.assertEqual(self.crema(self.nodes, "backup", "saved", "--check")[0].count(b"is whole"), 2)
        reader.send_signal(signal.SIGCONT)
        self.assertEqual(reader.wait(30 * SLOWNESS), 0)
        self.check_filled(self.node, 200)
        self.crema(self.nodes, "backup", "saved", "--keep", 1)
        self.assertEqual([x.name for x in self.saved.iterdir()], ["0003"])
