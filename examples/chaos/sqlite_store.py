"""A key/value store over HTTP that keeps its data in SQLite. Arguments: PORT FILE JOURNAL_MODE SYNCHRONOUS."""

import sqlite3
import sys
from http.server import BaseHTTPRequestHandler
from socketserver import TCPServer

port, file, journal_mode, synchronous = sys.argv[1:]
database = sqlite3.connect(file, isolation_level=None)
database.execute(f"pragma journal_mode = {journal_mode}")
database.execute(f"pragma synchronous = {synchronous}")
database.execute("create table if not exists pairs (key text primary key, value blob)")


# Python's HTTPServer looks up its own host name before it listens, which can take half a minute on a Mac.
class Server(TCPServer):
    allow_reuse_address = True
    request_queue_size = 128


class Handler(BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        row = database.execute("select value from pairs where key = ?", [self.path]).fetchone()
        self.respond(200 if row else 404, row[0] if row else b"")

    def do_PUT(self) -> None:
        if "Content-Length" not in self.headers:
            self.respond(411, b"Send a Content-Length.")
            return
        value = self.rfile.read(int(self.headers["Content-Length"]))
        database.execute("replace into pairs values (?, ?)", [self.path, value])
        self.respond(200, b"")

    def respond(self, status: int, body: bytes) -> None:
        self.send_response_only(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)


Server(("127.0.0.1", int(port)), Handler).serve_forever()
