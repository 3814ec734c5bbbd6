"""A primary with copies, in memory. n1 leads, and the others fetch its data. Variables of the environment add mistakes.

toy_cluster.py NAME PORT PRIMARY
"""

import json
import os
import sys
import threading
import time
import urllib.request
from http.server import BaseHTTPRequestHandler
from socketserver import ThreadingTCPServer

name, port, primary = sys.argv[1:4]
pairs = {}
is_primary = name == "n1"
opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))


def log(line: str) -> None:
    """Writes a line in one piece. `print` writes several, between which another thread could write."""
    sys.stdout.write(line + "\n")


def promote() -> None:
    global is_primary
    log(f"promoted <{name}>")
    if "CHATTY" in os.environ:
        # Many lines follow the promotion before the node accepts its first write.
        time.sleep(1)
    is_primary = True


def copy():
    """With TAKEOVER, the node leads once the primary has been silent for so many seconds."""
    heard = None
    while not is_primary:
        try:
            pairs.update(json.load(opener.open(f"http://{primary}/all", timeout=0.5)))
            heard = time.monotonic()
        except (OSError, ValueError):
            if heard is not None and time.monotonic() - heard > float(os.environ.get("TAKEOVER", "inf")):
                promote()
        time.sleep(float(os.environ.get("POLL_INTERVAL", "0.05")))


def chat() -> None:
    """With CHATTY, the node fills its log with lines that say nothing."""
    while "CHATTY" in os.environ:
        log(f"no action at {time.time()}")
        time.sleep(0.005)


class Handler(BaseHTTPRequestHandler):
    def do_GET(self):
        if self.path == "/all":
            self.respond(200, json.dumps(dict(pairs)))
        elif self.path == "/role":
            self.respond(200, "primary" if is_primary else "copy")
        elif not is_primary and "LOCAL_READS" not in os.environ:
            self.refuse()
        else:
            self.respond(200, json.dumps({"value": pairs[self.path]} if self.path in pairs else {"error": "no key"}))

    def do_PUT(self):
        body = self.rfile.read(int(self.headers["Content-Length"])).decode()
        if not is_primary:
            self.refuse()
            return
        pairs[self.path] = body
        self.respond(200, "{}")

    def refuse(self):
        self.respond(int(os.environ.get("REFUSAL", "503")), '{"error": "ask n1"}')

    def respond(self, status, body):
        self.send_response_only(status)
        self.send_header("Content-Length", len(body))
        self.end_headers()
        self.wfile.write(body.encode())


# Python's HTTPServer looks up its own host name before it listens, which can take half a minute on a Mac.
class Server(ThreadingTCPServer):
    allow_reuse_address = True
    daemon_threads = True
    request_queue_size = 128


time.sleep(float(os.environ.get("START_DELAY", "0")))
# With PEER_ADDRESS, the node has a second server for its peers.
if "PEER_ADDRESS" in os.environ:
    own = os.environ["PEER_ADDRESS"].split(",")[int(name[1:]) - 1]
    for_peers = Server(("127.0.0.1", int(own.rsplit(":", 1)[1])), Handler)
    threading.Thread(target=for_peers.serve_forever, daemon=True).start()
threading.Thread(target=copy, daemon=True).start()
threading.Thread(target=chat, daemon=True).start()
Server(("127.0.0.1", int(port)), Handler).serve_forever()
