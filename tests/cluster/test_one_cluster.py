"""`crema serve` never ends up with two clusters: founding together, lost disks, and other secrets."""

import itertools
import shutil
import subprocess

import resp
from harness import BINARY, ClusterCase, long, wait_until
from network import Network
from serve import GROWS_WITHIN, SECRET, Served, free_serve_port
from test_serve import Writer, answer_of

NEW_SECRET = "the-next-secret-of-the-cluster"


def cluster_id(node):
    return wait_until(lambda: node.status()["cluster_id"], GROWS_WITHIN, f"{node.name} tells its cluster")


def wipe(node):
    if node.process:
        node.kill()
    shutil.rmtree(node.dir)


def crema(node, *words):
    return subprocess.run([BINARY, *map(str, words), "--address", node.address], capture_output=True, text=True, timeout=GROWS_WITHIN,
                          check=False)


class OneCommandLine(ClusterCase):
    TIMEOUT = 600

    def three(self):
        nodes = Served(self)
        everybody = ",".join([nodes.add().address for _ in range(3)])
        for node in nodes:
            node.environment = {"CREMA_SECRET": SECRET, "CREMA_JOIN": everybody}
        return nodes

    def start_in_order(self, nodes, order):
        """Each node has looked for the others before the next one starts. -> the id of their one cluster."""
        for node in order:
            node.start()
            wait_until(lambda node=node: node.check_runs() or any(text in node.log_text() for text in ("cannot join yet", ": epoch ")),
                       GROWS_WITHIN, f"{node.name} waits or runs")
        nodes.wait_safe()
        ids = set(map(cluster_id, nodes))
        self.assertEqual(len(ids), 1)
        return ids.pop()

    def lose_disks(self, nodes, orders_and_victims):
        first_id = cluster_id(nodes["host1"])
        for count, (order, victim) in enumerate(orders_and_victims):
            self.assertEqual(answer_of(victim, "SET", "count", count), "OK")
            for node in nodes:
                node.kill()
            wipe(victim)
            self.assertEqual(self.start_in_order(nodes, order), first_id)
            self.assertEqual(answer_of(victim, "GET", "count"), str(count).encode())
            self.assertNotIn("founds the cluster", victim.log_text())

    def test_each_node_loses_its_disk_and_starts_first_second_or_last(self):
        nodes = self.three()
        a, b, c = nodes
        a.start().wait_log("cannot join yet")
        self.assertRaises(ConnectionRefusedError, a.ask, "PING")
        a.kill()
        self.start_in_order(nodes, [c, a, b])
        self.lose_disks(nodes, [([a, b, c], a), ([c, b, a], b), ([b, a, c], c)])

    @long(covered_by="test_each_node_loses_its_disk_and_starts_first_second_or_last")
    def test_each_node_loses_its_disk_in_every_order_of_starting(self):
        nodes = self.three()
        ids = set()
        for order in itertools.permutations(nodes):
            for node in nodes.running():
                wipe(node)
            ids.add(self.start_in_order(nodes, order))
            self.lose_disks(nodes, [(order, victim) for victim in nodes])
        self.assertEqual(len(ids), 6)

    def test_two_empty_nodes_wait_for_the_one_that_has_the_data(self):
        nodes = self.three()
        a, b, c = nodes
        first_id = self.start_in_order(nodes, [a, b, c])
        c.kill()
        wipe(a)
        wipe(b)
        for node in a, b:
            node.start().wait_log(f"no answer from {c.address}")
        c.start()
        self.assertEqual({cluster_id(node) for node in nodes}, {first_id})

    def test_nodes_that_have_run_alone_do_not_stay_apart_under_one_list(self):
        nodes = self.three()
        for node in nodes:
            listed = node.environment.pop("CREMA_JOIN")
            node.start().wait_ready().kill()
            node.environment["CREMA_JOIN"] = listed
        for node in nodes:
            node.start()

        def refused():
            return [node for node in nodes if "two clusters cannot be merged" in node.log_text()]
        wait_until(lambda: len(refused()) >= 2, GROWS_WITHIN, "at most one node goes on")
        for node in refused():
            self.assertNotEqual(node.wait_exit(), 0)
        for node in nodes.running():
            node.kill()


class ByName(ClusterCase):
    TIMEOUT = 300

    def give_hosts(self, node, text):
        (node.cwd / "hosts").write_text("127.0.0.1 localhost\n" + text)
        script = node.cwd / "crema"
        script.write_text(f'#!/bin/sh\nexec unshare -m sh -c \'mount --bind hosts /etc/hosts && exec "$@"\' - {BINARY} "$@"\n')
        script.chmod(0o755)
        node.binary = str(script)

    def test_one_name_stands_for_as_many_nodes_as_the_option_says(self):
        nodes = Served(self, Network(self, 3))
        a, b, c = [nodes.add("--secret", SECRET, "--join", "all", "--nodes", 3, password="pw") for _ in range(3)]
        for node in nodes:
            self.give_hosts(node, f"{a.host} all\n{b.host} all\n")
            node.environment = {"RESOLV_MULTI": "on"}
            node.start()
        a.wait_log("found 2 of 3 nodes")
        c.wait_log("this node is not among them")
        for node in nodes:
            self.give_hosts(node, "".join(f"{each.host} all\n" for each in nodes))
        nodes.wait_safe()

    def test_a_name_may_be_a_loopback_address_on_its_own_machine(self):
        nodes = Served(self, Network(self, 3))
        for _ in range(3):
            nodes.add("--secret", SECRET, "--join", "host1,host2,host3", password="pw")
        for node in nodes:
            self.give_hosts(node, "".join(f"{'127.0.1.1' if each is node else each.host} {each.name}\n" for each in nodes))
        first = nodes["host1"]
        first.options += ["--bind", "host1"]
        self.assertEqual(first.start().wait_exit(), 2)
        self.assertIn("127.0.1.1, which /etc/hosts gives to this machine's own name", first.log_text())
        del first.options[-2:]
        for node in nodes:
            node.start()
        nodes.wait_safe()
        self.assertEqual([member["host"] for member in first.status()["members"]].count("host1"), 1)


class FirstNodeWithoutJoin(ClusterCase):
    TIMEOUT = 300

    def setUp(self):
        super().setUp()
        self.nodes = Served(self)
        self.first = self.nodes.add("--secret", SECRET).start()
        # Names that do not tell the address, so that the members have to introduce themselves.
        self.others = [self.nodes.add("--secret", SECRET, "--join", self.first.address, "--name", name).start() for name in "bc"]
        self.nodes.wait_safe()
        self.assertEqual(answer_of(self.first, "SET", "k", "old"), "OK")

    def found_second_cluster(self):
        for node in self.others:
            node.kill()
        wipe(self.first)
        self.first.start().wait_ready()

    def test_an_empty_second_cluster_is_given_up(self):
        first_id = cluster_id(self.first)
        self.first.options += ["--user", "shop", "on", ">pw"]  # A user of the configuration is not data.
        self.found_second_cluster()
        self.assertNotEqual(cluster_id(self.first), first_id)
        self.assertEqual([self.first.ask("SET", "gone", 1), self.first.ask("DEL", "gone")], ["OK", 1])
        for node in self.others:
            node.start()
        self.nodes.wait_safe()
        self.assertEqual([cluster_id(self.first), answer_of(self.first, "GET", "k")], [first_id, b"old"])

    def test_a_member_that_has_moved_gets_its_old_name_back(self):
        first = self.first
        name, first_id = first.status()["node"], cluster_id(first)
        first.kill()
        first.port = free_serve_port()
        first.options += ["--port", str(first.port)]
        first.start()
        self.nodes.wait_safe()
        for lose_disk in lambda: wipe(first), self.found_second_cluster:
            lose_disk()
            for node in self.nodes:
                if not node.process:
                    node.start()
            self.nodes.wait_safe()
            self.assertEqual([first.status()["node"], cluster_id(first), answer_of(first, "GET", "k")], [name, first_id, b"old"])

    def test_a_second_cluster_with_data_stops_and_keeps_it(self):
        first, backups = self.first, self.nodes.directory / "backups"
        self.assertEqual(crema(first, "backup", backups).returncode, 0)
        self.found_second_cluster()
        self.assertEqual(first.ask("RPUSH", "k", "new"), 1)
        self.assertIn("a directory for each cluster", crema(first, "backup", backups).stderr)
        for node in self.others:
            node.start()
        self.assertEqual(first.wait_exit(), 2)
        self.assertIn(f"move {first.dir}/node away", first.log_text())
        self.assertEqual(first.start().wait_exit(), 2, "a restart does not serve the second cluster again")

        rescuer = self.nodes.add("--dir", first.dir).start().wait_ready()
        self.assertEqual(rescuer.ask("LRANGE", "k", 0, -1), [b"new"])
        rescuer.kill()
        (first.dir / "node").rename(first.cwd / "saved")
        first.start()
        self.nodes.wait_safe()
        self.assertEqual(answer_of(first, "GET", "k"), b"old")
        self.assertEqual(crema(first, "backup", backups).returncode, 0)


class Secrets(ClusterCase):
    TIMEOUT = 300

    def setUp(self):
        super().setUp()
        self.nodes = Served(self)
        everybody = ",".join([self.nodes.add().address for _ in range(3)])
        for node in self.nodes:
            node.environment = {"CREMA_SECRET": SECRET, "CREMA_REQUIREPASS": "old", "CREMA_JOIN": everybody}
            node.password = "old"
            node.start()
        self.nodes.wait_safe()

    def restart(self, node, **environment):
        self.assertEqual(node.terminate()[0], 0)
        node.environment.update(environment)
        return node.start()

    def test_members_with_another_secret_are_not_forced_out(self):
        a, b, c = self.nodes
        names = [node.status()["node"] for node in (a, b)]
        self.restart(c, CREMA_SECRET=NEW_SECRET).wait_log(f"{names[1]} is running, but refuses the link (it has another cluster secret)")
        self.assertNotIn("force-epoch", c.ctl("status").stdout)
        self.assertIn("it has another cluster secret", wait_until(lambda: "secret" in (text := a.ctl("status").stdout) and text,
                                                                  GROWS_WITHIN, "the majority names the cause"))
        self.assertIn("would split the cluster", c.ctl("force-epoch", "remove", *names, "--yes").stderr)
        a.kill()
        b.kill()
        wait_until(lambda: c.ctl("force-epoch", "remove", *names, "--yes").returncode == 0, GROWS_WITHIN, "stopped members are removed")

    def test_the_secret_and_the_password_are_rotated_while_clients_write(self):
        a = self.nodes["host1"]
        self.assertEqual(a.ask("ACL", "SETUSER", "default", ">new"), "OK")
        for node in self.nodes:
            node.password = "new"
        for secret in f"{SECRET}\n{NEW_SECRET}", f"{NEW_SECRET}\n{SECRET}", NEW_SECRET:
            for node, other in zip(self.nodes, [*self.nodes][1:] + [a]):
                writer = Writer(self, other)
                self.restart(node, CREMA_SECRET=secret, CREMA_REQUIREPASS="new")
                self.nodes.wait_safe()
                writer.stop()
                self.assertEqual(writer.missing_at(node), [])
                self.assertNotRegex(node.log_text(), "secret has changed|another cluster secret|not the password")
        with resp.Client(a.port) as client:
            self.assertEqual(client.call("AUTH", "old"), "OK")
            self.assertEqual(a.ask("ACL", "SETUSER", "default", "<old"), "OK")
            self.assert_error(client.call("AUTH", "old"), "WRONGPASS")
            self.assertEqual(client.call("AUTH", "new"), "OK")
