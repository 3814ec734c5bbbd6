"""A key/value store in memory, with compare-and-set. You do not need to change it."""

import os
import threading
import uuid
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

HOST = os.environ.get("HOST", "127.0.0.1")
PORT = int(os.environ.get("PORT", "4005"))

# The value and the version of each key.
entries: dict[str, tuple[bytes, str]] = {}
lock = threading.Lock()


class Handler(BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        value, version = entries.get(self.path, (b"", ""))
        self.reply(200 if version else 404, value, version)

    def do_PUT(self) -> None:
        value = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        with lock:
            version = entries[self.path][1] if self.path in entries else None
            if not self.path.startswith("/kv/"):
                self.reply(404)
            elif self.headers.get("If-Match", version) != version or (version and self.headers["If-None-Match"] == "*"):
                self.reply(412)
            else:
                entries[self.path] = (value, f'"{uuid.uuid4()}"')
                self.reply(200)

    def reply(self, status: int, value: bytes = b"", version: str = "") -> None:
        self.send_response_only(status)
        if version:
            self.send_header("ETag", version)
        self.send_header("Content-Length", str(len(value)))
        self.end_headers()
        self.wfile.write(value)


print(f"store: http://{HOST}:{PORT}", flush=True)
ThreadingHTTPServer.request_queue_size = 128
ThreadingHTTPServer((HOST, PORT), Handler).serve_forever()
