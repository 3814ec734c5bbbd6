"""A key/value store with compare-and-set. You do not need to change it."""

from __future__ import annotations

import base64
import itertools
import json
import os
import sys
import threading
import time
import uuid
from http.client import HTTPConnection, HTTPException
from http.server import BaseHTTPRequestHandler
from socketserver import ThreadingTCPServer
from typing import Any
from urllib.parse import quote

HOST = os.environ.get("HOST", "127.0.0.1")
PORT = int(os.environ.get("PORT", "4005"))
# With the addresses of archipel's nodes in CLUSTER, the keys are kept there, under the name in GROUP.
NODES = os.environ.get("CLUSTER", "").replace(",", " ").split()
GROUP = os.environ.get("GROUP", "")


class Memory:
    def __init__(self) -> None:
        # The value and the version of each key.
        self.entries: dict[str, tuple[bytes, str]] = {}
        self.lock = threading.Lock()

    def read(self, key: str) -> tuple[bytes, str]:
        return self.entries.get(key, (b"", ""))

    def write(self, key: str, value: bytes, expected: str | None) -> bool:
        with self.lock:
            # The version that a write expects: empty for a new key, and absent if any will do.
            if expected not in (None, self.read(key)[1]):
                return False
            self.entries[key] = (value, f'"{uuid.uuid4()}"')
            return True


class Cluster:
    def __init__(self) -> None:
        self.client_id = str(uuid.uuid4())
        self.serials = itertools.count(1)
        self.current = 0

    def read(self, key: str) -> tuple[bytes, str]:
        status, pair, revision = self.call("GET", "/kv/" + quote(f"{GROUP}/{key}"), "")
        if status == 404:
            return b"", ""
        value = base64.b64decode(pair["valueBase64"]) if "valueBase64" in pair else pair["value"].encode()
        return value, f'"{revision}"'

    def write(self, key: str, value: bytes, expected: str | None) -> bool:
        pair: dict[str, object] = {"key": f"{GROUP}/{key}", "valueBase64": base64.b64encode(value).decode()}
        if expected and not expected.strip('"').isdecimal():
            return False
        if expected is not None:
            pair["expect"] = {"revision": int(expected.strip('"'))} if expected else None
        return self.call("POST", "/kv", json.dumps(pair))[0] == 200

    def call(self, method: str, path: str, body: str) -> tuple[int, Any, str]:
        """Tries the nodes in turn. All attempts of a write have one idempotency key, so it takes effect once."""
        headers = {"X-Client-Id": self.client_id, "X-Serial": str(next(self.serials))} if body else {}
        end = time.monotonic() + 7
        while time.monotonic() < end:
            index = self.current
            connection = HTTPConnection(NODES[index], timeout=2)
            try:
                connection.request(method, path, body or None, headers)
                response = connection.getresponse()
                text = response.read().decode()
                if response.status in (200, 409 if body else 404):
                    return response.status, json.loads(text), response.getheader("X-Revision", "")
                print(f"{NODES[index]}: {response.status} {text}", flush=True)
            except (OSError, HTTPException, ValueError) as error:
                print(f"{NODES[index]}: {error}", flush=True)
            finally:
                connection.close()
            self.current = (index + 1) % len(NODES)
            time.sleep(0.2)
        raise ConnectionError("no node in CLUSTER serves the request")


store = Cluster() if NODES else Memory()


# Python's HTTPServer looks up its own host name before it listens, which can take half a minute on a Mac.
class Server(ThreadingTCPServer):
    allow_reuse_address = True
    daemon_threads = True
    request_queue_size = 128


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def handle(self) -> None:
        # A request whose outcome is unknown gets no response, which no client can mistake for a success.
        try:
            super().handle()
        except ConnectionError as error:
            print(f"store: {error}", flush=True)

    def do_GET(self) -> None:
        value, version = store.read(self.path[4:]) if self.path.startswith("/kv/") else (b"", "")
        self.reply(200 if version else 404, value, version)

    def do_PUT(self) -> None:
        try:
            value = self.read_body()
        except ValueError:
            self.reply(400)
            return
        version, is_new = self.headers["If-Match"], self.headers["If-None-Match"] == "*"
        if not self.path.startswith("/kv/"):
            self.reply(404)
        elif version == "" or (version and is_new):
            self.reply(412)
        else:
            self.reply(200 if store.write(self.path[4:], value, "" if is_new else version) else 412)

    def read_body(self) -> bytes:
        """A client either announces the length of the body, or sends it in chunks."""
        if "Transfer-Encoding" not in self.headers:
            return self.read_exactly(int(self.headers.get("Content-Length", 0)))
        body = b""
        while size := int(self.rfile.readline().split(b";")[0], 16):
            body += self.read_exactly(size)
            self.rfile.readline()
        while self.rfile.readline().strip():
            pass
        return body

    def read_exactly(self, size: int) -> bytes:
        content = self.rfile.read(max(size, 0))
        if len(content) != size:
            raise ValueError("the body is incomplete")
        return content

    def reply(self, status: int, value: bytes = b"", version: str = "") -> None:
        self.send_response_only(status)
        if version:
            self.send_header("ETag", version)
        self.send_header("Content-Length", str(len(value)))
        self.send_header("Connection", "close")
        self.end_headers()
        self.wfile.write(value)


if NODES and not GROUP:
    sys.exit("With CLUSTER, set GROUP to the name of your group.")
if any("/" in node or not node.rpartition(":")[2].isdecimal() for node in NODES):
    sys.exit("CLUSTER must look like 192.0.2.4:3001,192.0.2.4:3002.")
print(f"store: http://{HOST}:{PORT}", flush=True)
Server((HOST, PORT), Handler).serve_forever()
