"""The start that scripts/container/kubernetes.yaml describes. A pod is a network namespace, and the DNS is a hosts file."""

import ctypes
import pathlib
import re
import shutil
import subprocess
import urllib.error
import urllib.request

from harness import BINARY, ClusterCase, child_setup, wait_until
from network import Network
from serve import GROWS_WITHIN, SECRET, Served

FOLDER = pathlib.Path(__file__).parents[2] / "scripts/container"
MANIFEST = (FOLDER / "kubernetes.yaml").read_text()
CRON_JOB = (FOLDER / "kubernetes-backup.yaml").read_text()
SECRETS = {"secret": SECRET, "password": "the-password"}
IPV6_SWITCH = pathlib.Path("/proc/sys/net/ipv6/conf/all/disable_ipv6")
CLONE_NEWNS, MS_BIND, MS_REC, MS_PRIVATE = 0x20000, 0x1000, 0x4000, 0x40000


def field(pattern):
    return re.search(pattern, MANIFEST)[1]


REPLICAS = int(field(r"replicas: (\d+)"))
SERVICE = field(r"serviceName: (\S+)") + ".shop.svc.cluster.local"


class Sandbox:
    """A network namespace, and the files that replace those of the machine."""

    def __init__(self, namespace, files):
        self.namespace, self.files = namespace, files

    def enter(self):
        libc = ctypes.CDLL(None, use_errno=True)
        self.namespace.enter()
        if libc.unshare(CLONE_NEWNS) or libc.mount(None, b"/", None, MS_REC | MS_PRIVATE, None) or any(
                libc.mount(bytes(file), b"/etc/" + file.name.encode(), None, MS_BIND, None) for file in self.files):
            raise OSError(ctypes.get_errno(), "cannot mount")


class Compose(ClusterCase):
    def test_the_nodes_of_one_host_have_a_memory_limit_and_listen_as_pods_do(self):
        shared, services = (FOLDER / "serve.yaml").read_text().split("\nservices:")
        self.assertEqual(services.count("<<: *node"), services.count("command: serve"))
        self.assertIn("\n  mem_limit: ", shared)
        self.assertEqual(re.search(r'CREMA_BIND: "(.*)"', shared)[1], field(r"--bind=(\S+)"))


class Manifests(ClusterCase):
    def test_pods_meet_the_restricted_policy(self):
        for manifest in MANIFEST, CRON_JOB:
            for line in "runAsNonRoot: true", "seccompProfile: {type: RuntimeDefault}", "allowPrivilegeEscalation: false", "drop: [ALL]":
                self.assertIn(line, manifest)

    def test_a_pod_pauses_before_it_stops_and_still_has_time_for_open_pops(self):
        pause = int(field(r'preStop: {exec: {command: \[sleep, "(\d+)"'))
        self.assertGreaterEqual(pause, 2)
        self.assertGreater(int(field(r"terminationGracePeriodSeconds: (\d+)")) - pause, 60)


class Kubernetes(ClusterCase):
    TIMEOUT = 300

    def add_pod(self, name):
        pod = self.pods.add()
        fields = {"metadata.name": name, "metadata.namespace": "shop"}
        pod.environment = {variable: fields.get(source) or SECRETS[source]
                           for variable, source in re.findall(r"name: (\w+), valueFrom: .*(?:fieldPath|key): ([\w.]+)", MANIFEST)}
        volume = field(r"mountPath: ([\w/]+)")
        command, *options = field(r"args:\n((?: +- .*\n)+)").split()[1::2]
        self.assertEqual(command, "serve")
        pod.options = [re.sub(r"\$\((\w+)\)", lambda x: pod.environment[x[1]], word).replace(volume, str(pod.dir)) for word in options]
        pod.password = SECRETS["password"]
        return pod

    def schedule(self, hosts):
        """Starts the pods of `hosts` at the addresses of these hosts. The headless service lists the pods that run."""
        for pod, host in hosts.items():
            pod.host, pod.namespace = self.network.address(host), Sandbox(self.network.namespaces[host], self.etc)
        self.etc[0].write_text("127.0.0.1 localhost\n" + "".join(
            f"{pod.host} {pod.environment['POD_NAME']}.{SERVICE}\n{pod.host} {SERVICE}\n" for pod in [*self.pods.running(), *hosts]))
        for pod in hosts:
            pod.start()

    def passes(self, pod, probe):
        path, port = re.search(probe + r"Probe: \{httpGet: \{path: (\S+), port: (\d+)", MANIFEST).groups()
        pod.check_runs()
        try:
            host = f"[{pod.host}]" if ":" in pod.host else pod.host
            with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(f"http://{host}:{port}{path}", timeout=5):
                return True
        except (urllib.error.URLError, ConnectionError):
            return False

    def wait_for(self, probe, pod):
        wait_until(lambda: self.passes(pod, probe), GROWS_WITHIN, f"{pod.name} passes its {probe} probe", every=0.1)

    def assert_serves(self, count):
        for pod in self.pods:
            for probe in "startup", "liveness", "readiness":
                self.wait_for(probe, pod)
        self.pods.wait_safe()
        self.assertEqual([pod.ask("INCR", "count") for pod in self.pods], [count + 1, count + 2, count + 3])

    def add_pods(self):
        self.network = Network(self, REPLICAS + 1)
        self.pods = Served(self, self.network)
        self.etc = [self.pods.directory / name for name in ("hosts", "nsswitch.conf", "host.conf")]
        for file, text in zip(self.etc, ("", "hosts: files\n", "multi on\n")):
            file.write_text(text)
        return [self.add_pod(f"crema-{number}") for number in range(REPLICAS)]

    def assert_cron_job_saves(self, pod, host):
        """Runs the job on `host`, with a folder as its place. The Service leads to `pod`."""
        self.assertNotIn(field(r"selector: (\{.*\})"), CRON_JOB)
        secrets = {**SECRETS, "CREMA_BACKUP_TO": str(self.pods.directory / "backups")}
        environment = {name: secrets[key] for name, key in re.findall(r"name: (\w+), valueFrom: .*key: (\w+)", CRON_JOB)}
        words = [re.sub(r"\$\((\w+)\)", lambda x: environment[x[1]], word)
                 for word in re.search(r"args:\n((?: +- .*\n)+)", CRON_JOB)[1].split()[1::2]]
        self.etc[0].write_text(self.etc[0].read_text() + f"{pod.host} crema\n")
        done = subprocess.run([BINARY, *words], env=environment, capture_output=True, text=True, timeout=GROWS_WITHIN, check=False,
                              preexec_fn=child_setup(Sandbox(self.network.namespaces[host], self.etc)))
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertIn("backup 1 is complete: 1 keys", done.stdout)

    def test_pods_serve_with_only_ipv6_addresses(self):
        if not IPV6_SWITCH.exists():
            self.skipTest("this machine has no IPv6")
        pods = self.add_pods()
        self.network.address = lambda index: f"fd77::{index + 1}"
        self.network.switch.run("ip", "addr", "add", "fd77::fe/64", "dev", "br0", "nodad")
        for index, host in enumerate(self.network.namespaces):
            host.run("ip", "-4", "addr", "flush", "dev", "eth0")
            host.run("ip", "addr", "add", f"{self.network.address(index)}/64", "dev", "eth0", "nodad")
        self.schedule({pod: index for index, pod in enumerate(pods)})
        self.assert_serves(0)

    def test_pods_start_together_and_find_each_other_at_new_addresses(self):
        first, second, third = self.add_pods()
        if IPV6_SWITCH.exists():
            self.network.namespaces[1].run("tee", str(IPV6_SWITCH), stdin="1")
        self.schedule({first: 0, second: 1, third: 2})
        self.assert_serves(0)
        self.assert_error(first.ask("CLUSTER", "SLOTS"), "ERR", "cluster support disabled")
        self.assertIn(f"laddr={first.host}:6379", first.ask("CLIENT", "INFO").decode())
        self.assert_cron_job_saves(second, 3)

        self.network.cut(0)  # The machine of the first pod fails, and takes its volume along.
        first.kill()
        for pod in second, third:
            wait_until(lambda: pod.sees("crema-0", "down"), GROWS_WITHIN, "the pod is missed")
            self.wait_for("readiness", pod)
        shutil.rmtree(first.dir)
        self.schedule({first: 3})
        self.assert_serves(3)

        self.network.heal()
        for pod in self.pods:
            pod.terminate()
            pod.environment["CREMA_REQUIREPASS"] = pod.password = "a-new-password"
        self.schedule({first: 1})  # Each pod gets the former address of another one.
        self.wait_for("startup", first)
        self.assertFalse(self.passes(first, "readiness"))
        self.schedule({second: 2, third: 3})
        self.assert_serves(6)
