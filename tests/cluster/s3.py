"""A real S3 server on loopback (SeaweedFS, from scripts/deps), and a proxy in front of it that watches and breaks requests."""

import datetime
import hashlib
import hmac
import http.client
import http.server
import json
import os
import pathlib
import re
import socket
import socketserver
import subprocess
import threading
import urllib.parse
import xml.etree.ElementTree

import ports
from harness import SLOWNESS, child_setup, wait_until

WEED = pathlib.Path(os.environ.get("CREMA_PEERS", pathlib.Path(__file__).parents[2] / "build/peers"), "seaweedfs/bin/weed").absolute()
KEY_ID, SECRET, REGION, BUCKET = "TESTKEYID7", "test/secret+of-the-key", "eu-test-1", "backups"


def query_of(target):
    return dict(urllib.parse.parse_qsl(urllib.parse.urlsplit(target).query, keep_blank_values=True))


def authorization(method, target, headers, signed):
    """Signature Version 4, strictly by its specification. `headers` has names in lower case."""
    path = urllib.parse.quote(urllib.parse.unquote(urllib.parse.urlsplit(target).path))
    query = "&".join(f"{name}={urllib.parse.quote(value, safe='')}" for name, value in sorted(query_of(target).items()))
    request = "\n".join([method, path, query, *(f"{name}:{headers[name]}" for name in sorted(signed)), "", ";".join(sorted(signed)),
                         headers["x-amz-content-sha256"]])
    scope = [headers["x-amz-date"][:8], REGION, "s3", "aws4_request"]
    key = f"AWS4{SECRET}".encode()
    to_sign = "\n".join(["AWS4-HMAC-SHA256", headers["x-amz-date"], "/".join(scope), hashlib.sha256(request.encode()).hexdigest()])
    for text in (*scope, to_sign):
        key = hmac.digest(key, text.encode(), "sha256")
    return f"AWS4-HMAC-SHA256 Credential={KEY_ID}/{'/'.join(scope)}, SignedHeaders={';'.join(sorted(signed))}, Signature={key.hex()}"


def error(status, code, message="planted"):
    return status, {}, f"<Error><Code>{code}</Code><Message>{message}</Message></Error>".encode()


class Server:
    """One process with one bucket. It listens only on 127.0.0.1, and sends no telemetry."""

    def __init__(self, directory):
        (directory / "s3.json").write_text(json.dumps({"identities": [
            {"name": "test", "credentials": [{"accessKey": KEY_ID, "secretKey": SECRET}], "actions": ["Admin", "Read", "Write", "List"]}]}))
        listeners = dict(zip([f"{part}.port{kind}" for part in ("master", "volume", "filer", "s3") for kind in ("", ".grpc")],
                             ports.free_ports(8)))
        self.port = listeners["s3.port"]
        with open(directory / "weed.log", "wb") as log:
            self.process = subprocess.Popen(
                [WEED, f"-logdir={directory}", "server", f"-dir={directory}", "-ip=127.0.0.1", "-ip.bind=127.0.0.1",
                 "-master.telemetry=false", "-master.peers=none", "-master.volumeSizeLimitMB=1024", "-volume.max=30",
                 "-volume.minFreeSpace=0", "-s3", "-s3.config=s3.json", "-s3.port.iceberg=0", "-s3.localSocket=s3.sock",
                 "-filer.localSocket=filer.sock",
                 *(f"-{name}={port}" for name, port in listeners.items())],
                cwd=directory, env={"HOME": str(directory), "TMPDIR": str(directory)}, stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                preexec_fn=child_setup())

    def wait_ready(self):
        wait_until(lambda: self.call("PUT", "")[0] in (200, 409) and self.call("PUT", "probe", b"x")[0] == 200, 60 * SLOWNESS, "S3 serves")

    def stop(self):
        self.process.kill()
        self.process.wait()

    def send(self, method, target, headers, body):
        """Signs the request. -> status, headers, body"""
        headers = {"x-amz-content-sha256": hashlib.sha256(body).hexdigest(), **headers, "host": f"127.0.0.1:{self.port}",
                   "x-amz-date": datetime.datetime.now(datetime.timezone.utc).strftime("%Y%m%dT%H%M%SZ")}
        headers["authorization"] = authorization(method, target, headers, [x for x in headers if x == "host" or x.startswith("x-amz-")])
        connection = http.client.HTTPConnection("127.0.0.1", self.port, timeout=30 * SLOWNESS)
        try:
            connection.request(method, target, body, headers)
            reply = connection.getresponse()
            return reply.status, {name.lower(): value for name, value in reply.getheaders()}, reply.read()
        finally:
            connection.close()

    def call(self, method, key, body=b"", **query):
        return self.send(method, urllib.parse.quote(f"/{BUCKET}/{key}") + "?" + urllib.parse.urlencode(query), {}, body)

    def listed(self, **query):
        return [x.text for x in xml.etree.ElementTree.fromstring(self.call("GET", "", **query)[2]).findall(".//{*}Key")]

    def names(self, prefix):
        return sorted(key[len(prefix) + 1:] for key in self.listed(prefix=prefix + "/"))

    def uploads(self):
        return self.listed(uploads="")


class Request:
    def __init__(self, server, method, target, headers, body):
        self.server, self.method, self.target, self.headers, self.body = server, method, target, headers, body
        self.query, self.path = query_of(target), urllib.parse.unquote(urllib.parse.urlsplit(target).path)

    def forward(self):
        ignored = ("authorization", "expect", "x-amz-security-token")
        return self.server.send(self.method, self.target, {k: v for k, v in self.headers.items() if k not in ignored}, self.body)

    def is_signed(self):
        signed = re.search("SignedHeaders=([^,]*)", self.headers["authorization"])[1].split(";")
        return (all(name in signed for name in self.headers if name == "host" or name.startswith("x-amz-"))
                and self.headers["authorization"] == authorization(self.method, self.target, self.headers, signed)
                and self.headers["x-amz-content-sha256"] == hashlib.sha256(self.body).hexdigest())


class Proxy(socketserver.ThreadingTCPServer):
    """Checks signatures as strictly as Amazon S3, and lets `handle(request)` reply.

    A reply is (status, headers, body), or None to close the connection. A body that is shorter than its content-length is cut off.
    """

    daemon_threads = True

    def __init__(self, server, tls=None):
        super().__init__(("127.0.0.1", 0), Handler)
        if tls:
            self.socket = tls.wrap_socket(self.socket, server_side=True)
        self.s3, self.handle, self.seen = server, Request.forward, []
        self.url = f"{'https' if tls else 'http'}://127.0.0.1:{self.server_address[1]}"
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()

    def stop(self):
        self.shutdown()
        self.server_close()


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def handle(self):
        self.connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        try:
            super().handle()
        except ConnectionError:
            pass  # Tests kill the client.

    def relay(self):
        request = Request(self.server.s3, self.command, self.path, {name.lower(): value for name, value in self.headers.items()},
                          self.rfile.read(int(self.headers.get("content-length", 0))))
        self.server.seen.append((request.method, request.path, request.query))
        reply = self.server.handle(request) if request.is_signed() else error(403, "SignatureDoesNotMatch")
        if reply is None:
            self.close_connection = True
            return
        status, headers, body = reply
        headers = {"content-length": len(body), **{k: v for k, v in headers.items() if k != "transfer-encoding"}}
        self.send_response_only(status)
        for name, value in headers.items():
            self.send_header(name, value)
        self.end_headers()
        if self.command != "HEAD":
            self.wfile.write(body)
            self.close_connection = len(body) < int(headers["content-length"])

    do_GET = do_HEAD = do_PUT = do_POST = do_DELETE = relay
