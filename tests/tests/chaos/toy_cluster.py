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
from pathlib import Path
from socketserver import ThreadingTCPServer

FETCH_TIMEOUT_S = 0.5
PULSE = Path("n1.pulse")
CRASHED = Path("n1.crashed")

name, port, primary = sys.argv[1:4]
pairs = {}
writes = threading.Semaphore(0)
is_primary = name == "n1"
opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))


def log(line: str) -> None:
    """Writes a line in one piece. `print` writes several, between which another thread could write."""
    sys.stdout.write(line + "\n")


def promote() -> None:
    global is_primary
    log(f"promoted <{name}>")
    if "CHATTY" in os.environ:
        # The tester dates a line when it reads the line, which must be before the node accepts its first write.
        while "promoted" not in (Path(os.environ["CHATTY"]) / f"{name}.log").read_text():
            time.sleep(0.05)
        # Many lines follow the promotion before that write.
        time.sleep(1)
    is_primary = True


def beat() -> None:
    """With TAKEOVER, the primary shows through a file that it is running."""
    while name == "n1" and "TAKEOVER" in os.environ:
        PULSE.touch()
        time.sleep(0.05)


def is_primary_running() -> bool:
    return PULSE.exists() and time.time() - PULSE.stat().st_mtime < FETCH_TIMEOUT_S


def copy():
    """With TAKEOVER, the node leads once the primary has been unreachable for so many seconds.

    That time counts only while both nodes run. Otherwise a busy machine could cause a takeover before the partition.
    """
    silence = 0.0
    counted_until = time.monotonic()
    while not is_primary:
        try:
            pairs.update(json.load(opener.open(f"http://{primary}/all", timeout=FETCH_TIMEOUT_S)))
            silence = 0.0
        except (OSError, ValueError):
            if is_primary_running():
                silence += min(time.monotonic() - counted_until, 2 * FETCH_TIMEOUT_S)
            if silence > float(os.environ.get("TAKEOVER", "inf")):
                promote()
        counted_until = time.monotonic()
        time.sleep(float(os.environ.get("POLL_INTERVAL", "0.05")))


def chat() -> None:
    """With CHATTY, which names the folder of the logs, the node fills its log with lines that say nothing."""
    while "CHATTY" in os.environ:
        log(f"no action at {time.time()}")
        time.sleep(0.005)


def crash_once() -> None:
    """With CRASH_ONCE, the primary exits after that many writes, but only the first time that it runs."""
    for _ in range(int(os.environ["CRASH_ONCE"])):
        writes.acquire()
    CRASHED.touch()
    os._exit(1)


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
        writes.release()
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


if "STARTUP_WARNING" in os.environ:
    log(os.environ["STARTUP_WARNING"])
    sys.stdout.flush()
time.sleep(float(os.environ.get("START_DELAY", "0")))
# With PEER_ADDRESS, the node has a second server for its peers.
if "PEER_ADDRESS" in os.environ:
    own = os.environ["PEER_ADDRESS"].split(",")[int(name[1:]) - 1]
    for_peers = Server(("127.0.0.1", int(own.rsplit(":", 1)[1])), Handler)
    threading.Thread(target=for_peers.serve_forever, daemon=True).start()
    # With LATE_BIND, a node whose ports collide first serves that many writes on the port that it has bound.
    if own.endswith(f":{port}"):
        for _ in range(int(os.environ.get("LATE_BIND", "0"))):
            writes.acquire()
if "CRASH_ONCE" in os.environ and not CRASHED.exists():
    threading.Thread(target=crash_once, daemon=True).start()
threading.Thread(target=beat, daemon=True).start()
threading.Thread(target=copy, daemon=True).start()
threading.Thread(target=chat, daemon=True).start()
Server(("127.0.0.1", int(port)), Handler).serve_forever()
