"""A key/value store over HTTP whose writes go through Raft, and whose reads return the node's own copy."""

import sys
from http.server import BaseHTTPRequestHandler
from socketserver import ThreadingTCPServer

from pysyncobj import SyncObj, SyncObjConf, SyncObjException  # type: ignore[import-not-found]
from pysyncobj.batteries import ReplDict  # type: ignore[import-not-found]

port, peer_port, address, peers, folder = sys.argv[1:]
pairs = ReplDict()
settings = SyncObjConf(bindAddress=f"127.0.0.1:{peer_port}", journalFile=f"{folder}/journal", connectionRetryTime=0.2)
raft = SyncObj(address, peers.split(","), settings, consumers=[pairs])


# Python's HTTPServer looks up its own host name before it listens, which can take half a minute on a Mac.
class Server(ThreadingTCPServer):
    allow_reuse_address = True
    daemon_threads = True


class Handler(BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        value = pairs.get(self.path)
        self.respond(404 if value is None else 200, value or b"")

    def do_PUT(self) -> None:
        value = self.rfile.read(int(self.headers["Content-Length"]))
        try:
            pairs.set(self.path, value, sync=True, timeout=1)
        except SyncObjException:
            self.respond(504, b"the write may or may not be committed")
        else:
            self.respond(200, b"")

    def respond(self, status: int, body: bytes) -> None:
        self.send_response_only(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)


Server(("127.0.0.1", int(port)), Handler).serve_forever()
