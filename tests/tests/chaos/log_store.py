"""A durable store with a log, snapshots and group commit. Its last argument may plant one mistake.

log_store.py PORT FOLDER MISTAKE
"""

import mmap
import os
import sys
import threading
from pathlib import Path
from socketserver import StreamRequestHandler, ThreadingTCPServer

port, folder, mistake = sys.argv[1:]
SNAPSHOT_INTERVAL = 200
SNAPSHOT = Path("snapshot")
os.chdir(folder)
if mistake == "outside":
    Path("messages").write_text("started")
    os.chdir("..")


def flush_folder():
    if mistake != "unflushed-folder":
        descriptor = os.open(".", os.O_RDONLY)
        os.fsync(descriptor)
        os.close(descriptor)


def logs():
    return sorted(Path().glob("log-*"))


def load():
    for path in [*Path().glob("snapshot"), *logs()]:
        *lines, rest = path.read_bytes().rstrip(b"\0").split(b"\n")
        if rest and mistake == "torn-write":
            sys.exit("the log is damaged")
        yield from (line.split() for line in lines)


class Store:
    def __init__(self):
        self.pairs = dict(load())
        self.lock = threading.Lock()
        self.flush_lock = threading.Lock()
        self.written = self.flushed = 0
        self.open_log()

    def open_log(self):
        number = max((int(path.name[4:]) for path in logs()), default=0) + 1
        self.log = os.open(f"log-{number:06}", os.O_RDWR | os.O_CREAT, 0o400 if mistake == "read-only" else 0o600)
        flush_folder()
        if mistake == "mmap":
            os.ftruncate(self.log, 1 << 20)
            self.mapping = mmap.mmap(self.log, 0)

    def write_snapshot(self):
        path = SNAPSHOT if mistake == "snapshot-in-place" else Path("snapshot.new")
        with path.open("wb") as file:
            file.write(b"".join(b"%s %s\n" % pair for pair in self.pairs.items()))
            file.flush()
            if mistake != "unflushed-snapshot":
                os.fsync(file)
        if mistake == "delete-before-rename":
            SNAPSHOT.unlink(missing_ok=True)
        path.rename(SNAPSHOT)
        flush_folder()
        for old in logs():
            old.unlink()
        self.open_log()

    def serve(self, key, value=None):
        with self.lock:
            if value:
                line = b"%s %s\n" % (key, value)
                if mistake == "mmap":
                    self.mapping.write(line)
                else:
                    os.write(self.log, line)
                self.pairs[key] = value
                self.written += 1
                if self.written % SNAPSHOT_INTERVAL == 0:
                    self.write_snapshot()
            value = self.pairs.get(key, b"none")
            position = self.written
        if mistake not in ("read-only", "mmap", "outside"):
            self.flush(position)
        return value

    def flush(self, position):
        with self.flush_lock:
            if self.flushed < position:
                with self.lock:
                    covered = self.written
                os.fsync(self.log)
                self.flushed = self.written if mistake == "joins-running-flush" else covered


class Handler(StreamRequestHandler):
    def handle(self):
        if words := self.rfile.readline().split():
            self.wfile.write(store.serve(*words) + b"\n")


class Server(ThreadingTCPServer):
    allow_reuse_address = True
    request_queue_size = 128


store = Store()
Server(("127.0.0.1", int(port)), Handler).serve_forever()
