"""A web application with a pool of connections to each node of a causal bucket. What a user has seen is in his cookie."""

import http.client
import pathlib
import subprocess
import threading

from harness import SLOWNESS, ClusterCase, child_setup, wait_until

PYTHON = "/usr/bin/python3"
APPLICATION = pathlib.Path(__file__).with_name("web_application.py")
USERS = 4


class Browser:
    """Writes numbers and reads them back. Then he tells what he has read of his neighbour, and checks what others tell."""

    def __init__(self, port, user):
        self.port, self.user = port, user
        self.cookie, self.written, self.rounds, self.faults = "", 0, 0, []
        self.stopped = threading.Event()
        self.thread = threading.Thread(target=self.run)
        self.thread.start()

    def ask(self, method, name, body=None):
        """-> what the page says; None: not now."""
        connection = http.client.HTTPConnection("127.0.0.1", self.port, timeout=20 * SLOWNESS)
        connection.request(method, f"/{name}", body, {"Cookie": self.cookie} if self.cookie else {})
        response = connection.getresponse()
        text = response.read().decode()
        if response.status == 200:
            self.cookie = response.getheader("Set-Cookie").split(";")[0]
        elif response.status != 503:
            self.faults.append(f"{response.status}: {text[-500:]}")
        connection.close()
        return text if response.status == 200 else None

    def run(self):
        neighbour = (self.user + 1) % USERS
        while not self.stopped.is_set():
            if self.ask("PUT", f"page-{self.user}", str(self.written + 1)):
                self.written += 1
            mine = self.ask("GET", f"page-{self.user}")
            if mine is not None and int(mine) < self.written:
                self.faults.append(f"wrote {self.written}, and reads {mine}")
            theirs = self.ask("GET", f"page-{neighbour}")
            if theirs is not None:
                self.ask("PUT", f"seen-{self.user}", theirs)
            told = self.ask("GET", f"seen-{neighbour}")  # Of the page of the one after that.
            page = self.ask("GET", f"page-{(neighbour + 1) % USERS}")
            if told is not None and page is not None and int(page) < int(told):
                self.faults.append(f"was told of {told}, and reads {page}")
            self.rounds += 1

    def stop(self):
        self.stopped.set()
        self.thread.join()


class WebApplication(ClusterCase):
    def test_nobody_misses_what_he_saw_while_nodes_are_killed(self):
        if subprocess.run([PYTHON, "-c", "import flask, redis"], capture_output=True).returncode != 0:
            self.skipTest("no python3-flask or python3-redis on this machine")
        cluster = self.cluster(buckets=[{"name": "default", "db": 0}, {"name": "feed", "db": 1, "mode": "causal"}])
        with subprocess.Popen([PYTHON, "-B", APPLICATION, *(str(node.port) for node in cluster)], stdout=subprocess.PIPE,
                              stderr=subprocess.DEVNULL, text=True, preexec_fn=child_setup()) as application:
            users = []
            try:
                port = int(application.stdout.readline())
                users = [Browser(port, user) for user in range(USERS)]
                for name in ("n2", "n3"):
                    self.go_on(users)
                    cluster[name].kill()
                    self.go_on(users)
                    cluster[name].start().wait_ready()
                self.go_on(users)
            finally:
                for user in users:
                    user.stop()
                application.kill()
        self.assertEqual([fault for user in users for fault in user.faults], [])

    def go_on(self, users):
        before = [user.rounds for user in users]
        wait_until(lambda: all(user.rounds >= count + 20 for user, count in zip(users, before)), 60 * SLOWNESS, "all users are served")
