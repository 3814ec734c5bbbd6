"""A store that acknowledges each write just before it flushes it."""

import os
import sys
import threading
from socketserver import StreamRequestHandler, ThreadingTCPServer

log = os.open(os.path.join(sys.argv[2], "log\x1b"), os.O_RDWR | os.O_CREAT | os.O_APPEND)
pairs, lock = dict(line.split() for line in os.read(log, 1 << 20).splitlines()), threading.Lock()


class Handler(StreamRequestHandler):
    def handle(self):
        line = self.rfile.readline()
        words = line.split() or [b""]
        with lock:
            if len(words) == 2:
                os.write(log, line)
                pairs[words[0]] = words[1]
            self.wfile.write(pairs.get(words[0], b"none") + b"\n")
        os.fsync(log)


ThreadingTCPServer.allow_reuse_address, ThreadingTCPServer.request_queue_size = True, 128
ThreadingTCPServer(("127.0.0.1", int(sys.argv[1])), Handler).serve_forever()
