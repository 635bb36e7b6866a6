"""`crema backup` and `crema restore` with s3://BUCKET/PREFIX, against a real server behind a proxy that breaks requests."""

import os
import pathlib
import re
import signal
import ssl
import subprocess
import threading
import time

import ports
import s3
from harness import SLOWNESS, long, wait_until
from test_backup import ONE_BUCKET, BackupCase

URL = f"s3://{s3.BUCKET}/shop"
TOKEN = "session/token=="


def is_part(request):
    return "partNumber" in request.query


def is_values(request):
    return request.method == "PUT" and request.path.endswith(".values.zst")


class TargetCase(BackupCase):
    def setUp(self):
        self.source = self.cluster(1, buckets=ONE_BUCKET)
        self.node = self.source["n1"]
        self.home = self.directory()
        self.variables = {"AWS_ENDPOINT_URL": f"http://127.0.0.1:{ports.free_ports(1)[0]}", "AWS_REGION": s3.REGION,
                          "AWS_ACCESS_KEY_ID": s3.KEY_ID, "AWS_SECRET_ACCESS_KEY": s3.SECRET, "AWS_SESSION_TOKEN": TOKEN}

    def begin(self, *words, **variables):
        """Inherits no AWS_* variable and no proxy. A variable that is None is unset."""
        inherited = {name: value for name, value in os.environ.items() if not re.match("AWS_|.*_proxy$", name, re.IGNORECASE)}
        given = {name: str(value) for name, value in {**self.variables, "HOME": self.home, **variables}.items() if value is not None}
        return self.start(self.source, *words, environment={**inherited, **given}, directory=self.home)

    def end(self, process, code=0):
        said = self.finish(process, code)
        for secret in (s3.KEY_ID, s3.SECRET, TOKEN):
            self.assertNotIn(secret, said)
        return said

    def tool(self, *words, code=0, **variables):
        return self.end(self.begin(*words, **variables), code)


class Refusals(TargetCase):
    def test_what_names_no_target_is_refused_and_makes_no_folder(self):
        for place, reason in [("gs://backups/shop", "allowed: s3://BUCKET/PREFIX"), ("sftp://me:pw@127.0.0.1/shop", "sftp:..."),
                              ("s3:/backups/shop", "allowed: s3://"), ("s3:backups", "allowed: s3://"), ("s3://", "names no bucket"),
                              (f"s3://{s3.KEY_ID}:{s3.SECRET}@backups/shop", "names no bucket"), ("s3://backups/a/../b", "prefix")]:
            for command in ("backup", "restore"):
                self.assertIn(reason, self.tool(command, place, code=1), place)
        for variables, reason in [({"AWS_SECRET_ACCESS_KEY": None}, "no credentials"), ({"AWS_PROFILE": "other"}, "AWS_PROFILE"),
                                  ({"AWS_ENDPOINT_URL": "127.0.0.1:9"}, "endpoint"), ({"AWS_REGION": "a:b"}, "region"),
                                  ({"AWS_SESSION_TOKEN": "a\nb: c"}, "several lines"), ({"AWS_MAX_ATTEMPTS": "x"}, "AWS_MAX_ATTEMPTS"),
                                  ({"AWS_SESSION_TOKEN": "a\x01b"}, "control character"),
                                  ({"AWS_MAX_ATTEMPTS": 2}, "failed 2 times")]:
            self.assertIn(reason, self.tool("backup", URL, code=1, **variables), variables)
        self.assertEqual(list(self.home.iterdir()), [])


class ServerCase(TargetCase):
    def setUp(self):
        if not s3.WEED.exists():
            self.skipTest("SeaweedFS is not in build/peers: `scripts/deps test` installs it where micromamba is present")
        self.server = s3.Server(self.directory())
        self.addCleanup(self.server.stop)
        super().setUp()
        self.proxy = s3.Proxy(self.server)
        self.addCleanup(self.proxy.stop)
        self.variables["AWS_ENDPOINT_URL"] = self.proxy.url
        self.fill(self.node, 300)
        self.server.wait_ready()

    def fill_large(self, megabytes):
        with self.node.client() as client:
            for i in range(2 * megabytes):
                self.assertEqual(client.call("SET", f"large:{i}", self.random.randbytes(1 << 19)), "OK")

    def check_restore(self, *options, url=URL, expected=None):
        expected = expected or self.content(self.node, 0)
        self.node.ask("FLUSHDB")
        self.tool("restore", url, *options)
        self.assertTrue(self.content(self.node, 0) == expected, "the restored keys differ")

    def hold(self, is_wanted):
        """Holds back the first such request. -> events that say that it has come, and let it go on"""
        has_come, may_go = threading.Event(), threading.Event()
        self.addCleanup(may_go.set)

        def handle(request):
            if is_wanted(request) and not has_come.is_set():
                has_come.set()
                may_go.wait()
            return request.forward()
        self.proxy.handle = handle
        return has_come, may_go


class Storing(ServerCase):
    TIMEOUT = 900

    def test_backups_are_listed_checked_pruned_and_restored(self):
        prefix = "a b+c&d/grün=%41"
        url = f"s3://{s3.BUCKET}/{prefix}/"

        def in_small_pages(request):
            if "list-type" in request.query:
                request.target += "&max-keys=2"
            return request.forward()
        self.proxy.handle = in_small_pages
        contents = {}
        for number in range(1, 5):
            self.node.ask("SET", f"new:{number}", number)
            self.node.ask("DEL", f"key:{number}")
            for key in (b'long,"version":', b"long\xff%d" % number, "long" * 15_000):  # Long lines are merged by their beginnings.
                self.assertEqual(self.node.ask("SET", key, self.random.randbytes(200_000)), "OK")
            self.assertIn(f"backup {number} is complete", self.tool("backup", url, "--keep", 3))
            contents[number] = self.content(self.node, 0)
        self.assertEqual({name.split("/")[0] for name in self.server.names(prefix)}, {"0002", "0003", "0004"})
        self.assertTrue(any("continuation-token" in query for _, _, query in self.proxy.seen))
        self.assertEqual(self.tool("backup", url, "--list").count("complete"), 3)
        self.assertEqual(self.tool("backup", url, "--check").count("is whole"), 3)
        self.check_restore("--at", 2, url=url, expected=contents[2])
        self.check_restore(url=url, expected=contents[4])
        self.assertEqual(list(self.home.iterdir()), [])

        # The objects are the files of a directory.
        for name in self.server.names(prefix):
            (self.home / "copy" / name).parent.mkdir(parents=True, exist_ok=True)
            (self.home / "copy" / name).write_bytes(self.server.call("GET", f"{prefix}/{name}")[2])
        self.check_restore(url="copy")

        damaged = f"{prefix}/0004/default-1.values.zst"
        self.server.call("PUT", damaged, self.server.call("GET", damaged)[2][::-1])
        self.assertIn("0004/default-1.values.zst is damaged", self.tool("backup", url, "--check", code=1))
        self.server.call("DELETE", damaged)
        self.assertIn("0004/default-1.values.zst is missing", self.tool("restore", url, "--overwrite", code=1))
        self.assertIn("has other files", self.tool("backup", f"s3://{s3.BUCKET}", code=1))
        self.assertIn("NoSuchBucket", self.tool("backup", "s3://mistyped/shop", code=1))

    def test_settings_come_from_files_and_secrets_reach_no_output(self):
        (self.home / ".aws").mkdir()
        (self.home / ".aws/credentials").write_text(
            f"[default]\naws_access_key_id = other\naws_secret_access_key = other\n\n"
            f"# A comment\n[night]\r\naws_access_key_id={s3.KEY_ID}\r\naws_secret_access_key = {s3.SECRET}\r\n")
        (self.home / "config").write_text(f"[profile night]\nregion = {s3.REGION}\n[default]\nservices = near\n"
                                          f"[services near]\ns3 =\n  endpoint_url = http://127.0.0.1:{self.server.port}\n")
        from_files = {"AWS_ACCESS_KEY_ID": None, "AWS_SECRET_ACCESS_KEY": None, "AWS_REGION": None, "AWS_CONFIG_FILE": "config"}
        self.tool("backup", URL, AWS_PROFILE="night", **from_files)
        self.assertIn("SignatureDoesNotMatch", self.tool("backup", URL, code=1, **from_files))
        # Without the proxy. No region is given, so no default endpoint could take the place of the file's.
        self.tool("backup", URL, AWS_CONFIG_FILE="config", AWS_ENDPOINT_URL=None, AWS_REGION=None, AWS_SESSION_TOKEN=None)

        self.proxy.handle = lambda request: s3.error(403, "AccessDenied", f"{request.headers} {s3.SECRET}")
        self.proxy.seen.clear()
        self.assertIn("AccessDenied", self.tool("backup", URL, code=1))
        self.proxy.handle = lambda request: (307, {"location": f"{self.proxy.url}/elsewhere"}, b"")
        self.assertIn("AWS_REGION", self.tool("backup", URL, code=1))
        self.assertEqual(len(self.proxy.seen), 2, "a refusal is not repeated, and a redirect is not followed")

        self.proxy.handle = lambda request: request.forward() if request.method in ("GET", "HEAD") else s3.error(403, "AccessDenied")
        self.check_restore()  # With the right to read only.

        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN=s3",
                        "-addext", "subjectAltName=IP:127.0.0.1", "-keyout", "key.pem", "-out", "ca.pem"],
                       cwd=self.home, capture_output=True, check=True)
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain(self.home / "ca.pem", self.home / "key.pem")
        secure = s3.Proxy(self.server, tls)
        self.addCleanup(secure.stop)
        self.assertIn("AWS_CA_BUNDLE", self.tool("backup", URL, code=1, AWS_ENDPOINT_URL=secure.url))
        self.tool("backup", URL, AWS_ENDPOINT_URL=secure.url, AWS_CA_BUNDLE="ca.pem")

    @long(covered_by="test_backups_are_listed_checked_pruned_and_restored")
    def test_memory_does_not_grow_with_the_data(self):
        for number in range(199):  # The longest chain, with a large value in each of its backups.
            self.node.ask("SET", f"added:{number}", self.random.randbytes(300_000).hex())
            self.tool("backup", "chain")
        for file in self.home.glob("chain/*/*"):
            self.server.call("PUT", f"shop/{file.parent.name}/{file.name}", file.read_bytes())
        self.fill_large(300)
        for words in (["backup", URL], ["backup", URL, "--check"], ["restore", URL, "--overwrite"], ["backup", URL, "--keep", 2]):
            process, peak_kb = self.begin(*words), 0
            while process.poll() is None:
                with open(f"/proc/{process.pid}/status") as status:
                    peak_kb = max([peak_kb, *map(int, re.findall(r"VmHWM:\s*(\d+)", status.read()))])
                time.sleep(0.02)
            self.end(process)
            self.say(f"{words}: {peak_kb >> 10} MB")
            self.assertLess(peak_kb, 200 << 10, words)


class Faults(ServerCase):
    def test_a_range_may_come_with_the_status_200(self):
        def like_rclone(request):
            status, headers, body = request.forward()
            return 200 if status == 206 else status, headers, body
        self.fill_large(1)
        self.proxy.handle = like_rclone
        self.tool("backup", URL)
        self.check_restore()

    def test_requests_that_fail_or_are_cut_are_repeated(self):
        def lose_reply(request):
            request.forward()

        def cut_reply(request):
            status, headers, body = request.forward()
            return status, {**headers, "content-length": len(body)} if body else headers, body[:-9]

        def flip_bit(request):
            request.body = bytes([request.body[0] ^ 1]) + request.body[1:]
            return request.forward()

        # Each kind of request meets each fault once.
        left = {}

        def handle(request):
            kind = request.method, tuple(request.query), os.path.splitext(request.path)[1], "range" in request.headers
            faults = [lambda _: s3.error(503, "SlowDown"), lose_reply, cut_reply]
            if request.method == "POST":
                faults.insert(0, lambda _: s3.error(200, "InternalError"))
            elif request.body:
                faults.insert(0, flip_bit)
            faults = left.setdefault(kind, faults)
            return faults.pop(0)(request) if faults and "/locks/" not in request.path else request.forward()
        self.fill_large(18)
        self.proxy.handle = handle
        self.tool("backup", URL)
        self.assertEqual({query["partNumber"] for _, _, query in self.proxy.seen if "partNumber" in query}, {"1", "2", "3"})
        self.check_restore()

    def test_a_run_that_gives_up_or_is_killed_leaves_the_backups_whole(self):
        self.tool("backup", URL)
        first = self.content(self.node, 0)
        self.fill_large(9)
        self.proxy.handle = lambda request: s3.error(500, "InternalError") if is_part(request) else request.forward()
        self.assertIn("InternalError", self.tool("backup", URL, code=1, AWS_MAX_ATTEMPTS=2))
        self.assertEqual(self.server.uploads(), [])

        has_come, _ = self.hold(is_part)
        killed = self.begin("backup", URL)
        self.assertTrue(has_come.wait(30 * SLOWNESS))
        killed.kill()
        killed.wait()
        self.assertEqual(len(self.server.uploads()), 1)
        self.tool("backup", URL)
        self.assertEqual(self.server.uploads(), [])
        second = self.content(self.node, 0)
        self.check_restore("--at", 1, expected=first)

        # An unreadable manifest is no damage, and no reason to restore an older backup.
        self.proxy.handle = lambda request: s3.error(500, "InternalError") if request.path.endswith(".json") else request.forward()
        self.assertNotIn("damaged", self.tool("restore", URL, "--overwrite", code=1, AWS_MAX_ATTEMPTS=1))

        # A removal that stops half way is no damage either, and the next run finishes it.
        self.proxy.handle = s3.Request.forward
        self.check_restore(expected=second)
        self.proxy.handle = lambda request: (s3.error(403, "AccessDenied") if request.method == "DELETE" and "0001/default" in request.path
                                             else request.forward())
        self.assertIn("AccessDenied", self.tool("backup", URL, "--keep", 1, code=1))
        self.proxy.handle = s3.Request.forward
        self.tool("backup", URL, "--check")
        self.tool("backup", URL, "--keep", 1)
        self.assertEqual(len({name.split("/")[0] for name in self.server.names("shop")}), 1)
        self.check_restore()

    def test_a_manifest_that_arrives_late_replaces_no_later_one(self):
        late = []

        def delay_first_attempts(request):
            if request.method == "PUT" and request.path.endswith(".json") and request.body not in [x.body for x in late]:
                return late.append(request)
            return request.forward()
        self.proxy.handle = delay_first_attempts
        self.tool("backup", URL)
        self.assertEqual({request.forward()[0] for request in late}, {412})
        self.check_restore()

        for refusal in (s3.error(501, "NotImplemented"), s3.error(412, "PreconditionFailed")):  # Servers without conditional writes.
            self.proxy.handle = lambda request: refusal if {"if-match", "if-none-match"} & set(request.headers) else request.forward()
            self.tool("backup", URL)
        self.assertEqual(self.tool("backup", URL, "--check").count("is whole"), 3)


class TwoRuns(ServerCase):
    def test_a_second_run_is_refused_or_comes_after_the_first(self):
        has_come, may_go = self.hold(is_values)
        first = self.begin("backup", URL)
        self.assertTrue(has_come.wait(30 * SLOWNESS))
        self.assertIn("is in use by another backup", self.tool("backup", URL, code=1))
        self.assertIn("running", self.tool("backup", URL, "--list"))
        may_go.set()
        self.end(first)

        said = [run.communicate(timeout=120 * SLOWNESS)[0] for run in [self.begin("backup", URL, "--keep", 1) for _ in range(3)]]
        numbers = re.findall(r"backup (\d+) is complete", "".join(said))
        self.assertEqual(len(set(numbers)) + "".join(said).count("is in use"), 3, said)
        self.tool("backup", URL, "--check")
        self.check_restore()

    def test_a_backup_during_a_restore_removes_nothing(self):
        self.tool("backup", URL)
        has_come, may_go = self.hold(lambda request: request.method == "GET" and request.path.endswith(".values.zst"))
        reader = self.begin("restore", URL, "--overwrite")
        self.assertTrue(has_come.wait(30 * SLOWNESS))
        self.assertIn("older backups stay until the next run", self.tool("backup", URL, "--keep", 1))
        may_go.set()
        self.end(reader)

    def test_no_request_concerns_a_backup_that_was_pruned(self):
        for _ in range(3):
            self.tool("backup", URL, "--keep", 1)
        before = len(self.proxy.seen)
        self.tool("backup", URL)
        self.assertEqual([x for x in self.proxy.seen[before:] if re.search("/000[12]", str(x))], [])

    def test_a_run_whose_lease_has_run_out_writes_nothing_more(self):
        has_come, may_go = self.hold(is_values)
        stalled = self.begin("backup", URL)
        self.assertTrue(has_come.wait(30 * SLOWNESS))
        stalled.send_signal(signal.SIGSTOP)
        held = self.proxy.handle

        def with_old_lock(request):
            status, headers, body = held(request)
            return status, headers, re.sub(rb"(-%d-(?:(?!</Contents>).)*<LastModified>)\d{4}" % stalled.pid, rb"\g<1>2001", body)
        self.proxy.handle = with_old_lock
        self.node.ask("SET", "later", "x")
        self.tool("backup", URL)
        stored = {name: self.server.call("GET", f"shop/{name}")[2] for name in self.server.names("shop") if name.endswith(".json")}

        # Its next renewal finds that the lock is gone.
        stalled.send_signal(signal.SIGCONT)
        wait_until(lambda: "crema-lock\n" not in [x.read_text() for x in pathlib.Path(f"/proc/{stalled.pid}/task").glob("*/comm")],
                   30 * SLOWNESS, "the run stops renewing its lock")
        may_go.set()
        self.assertIn("has taken over the lock", self.end(stalled, 1))
        self.assertEqual({name: self.server.call("GET", f"shop/{name}")[2] for name in stored}, stored)
        self.check_restore()
