"""Nodes that share one folder. While a peer is down, a node stores each write, and redirects half of them there."""

import socket
import sys
import uuid
from http.server import BaseHTTPRequestHandler
from pathlib import Path
from socketserver import ThreadingTCPServer

port, folder, *ports = sys.argv[1:]


def is_down(peer):
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", int(peer))) != 0


class Server(ThreadingTCPServer):
    allow_reuse_address = True
    request_queue_size = 128


class Handler(BaseHTTPRequestHandler):
    def do_GET(self):
        file = Path(folder + self.path)
        if file.exists():
            self.respond(200, file.read_bytes())
        else:
            self.respond(404)

    def do_PUT(self):
        value = self.rfile.read(int(self.headers["Content-Length"]))
        if self.path == "/stored":
            self.respond(200)
            return
        draft = Path(folder, uuid.uuid4().hex)
        draft.write_bytes(value)
        draft.replace(folder + self.path)
        down = next(filter(is_down, ports), None)
        self.respond(307 if down and int(value) % 2 else 200, location=f"http://127.0.0.1:{down}/stored")

    def respond(self, status, body=b"", location=""):
        self.send_response_only(status)
        self.send_header("Location", location)
        self.send_header("Content-Length", len(body))
        self.end_headers()
        self.wfile.write(body)


Server(("127.0.0.1", int(port)), Handler).serve_forever()
