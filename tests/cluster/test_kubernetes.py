"""The start that scripts/container/kubernetes.yaml describes. A pod is a network namespace, and the DNS is a hosts file."""

import ctypes
import pathlib
import re
import shutil
import urllib.error
import urllib.request

from harness import ClusterCase, wait_until
from network import Network
from serve import GROWS_WITHIN, SECRET, Served

MANIFEST = (pathlib.Path(__file__).parents[2] / "scripts/container/kubernetes.yaml").read_text()
SECRETS = {"secret": SECRET, "password": "the-password"}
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
            with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(f"http://{pod.host}:{port}{path}", timeout=5):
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

    def test_pods_start_together_and_find_each_other_at_new_addresses(self):
        self.network = Network(self, REPLICAS + 1)
        self.pods = Served(self, self.network)
        self.etc = [self.pods.directory / name for name in ("hosts", "nsswitch.conf", "host.conf")]
        for file, text in zip(self.etc, ("", "hosts: files\n", "multi on\n")):
            file.write_text(text)
        first, second, third = [self.add_pod(f"crema-{number}") for number in range(REPLICAS)]
        self.schedule({first: 0, second: 1, third: 2})
        self.assert_serves(0)
        self.assert_error(first.ask("CLUSTER", "SLOTS"), "ERR", "cluster support disabled")

        self.network.cut(0)  # The machine of the first pod fails, and takes its volume along.
        first.kill()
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
