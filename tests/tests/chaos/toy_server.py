"""One node with everything in memory: registers, and payments that count each time they are sent."""

import os
import sys
from http.server import BaseHTTPRequestHandler
from socketserver import ThreadingTCPServer

pairs, balance = {}, 0


# Python's HTTPServer looks up its own host name before it listens, which can take half a minute on a Mac.
class Server(ThreadingTCPServer):
    allow_reuse_address = True
    daemon_threads = True


class Handler(BaseHTTPRequestHandler):
    def do_GET(self):
        if self.path == "/balance":
            self.respond(200, str(balance))
        else:
            self.respond(200 if self.path in pairs else 404, pairs.get(self.path, "<b>no such key\x1b[2J"))

    def do_PUT(self):
        global balance
        body = self.rfile.read(int(self.headers["Content-Length"])).decode()
        if self.path.startswith("/elsewhere/"):
            self.respond(307, "", Location=os.environ["ELSEWHERE"])
        elif self.path.startswith("/moved/"):
            self.respond(307, "", Location=f"http://localhost:{sys.argv[1]}{self.path.removeprefix('/moved')}")
        elif self.path.startswith("/then-redirect/"):
            pairs[self.path.removeprefix("/then-redirect")] = body
            self.respond(302 if int(body) % 2 else 200, "", Location="http://localhost:0/")
        elif self.path.startswith("/then-refuse/"):
            pairs[self.path.removeprefix("/then-refuse")] = body
            self.respond([200, 301, 302][int(body) % 3], "", Location="/refuse")
        elif self.path == "/refuse":
            self.respond(503, "")
        elif self.path.startswith("/found/"):
            self.respond(302, "", Location=self.path.removeprefix("/found"))
        else:
            balance -= int(body)
            pairs[self.path] = body
            self.respond(200, "stored")

    def respond(self, status, body, **headers):
        self.send_response_only(status)
        for name, value in {**headers, "Content-Length": len(body)}.items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(body.encode())


started = os.path.join(sys.argv[2], "started")
if "CRASHES" in os.environ and os.path.exists(started):
    raise ValueError("the log is damaged")
open(started, "w").close()
print("the process is", os.getpid())
Server(("127.0.0.1", int(sys.argv[1])), Handler).serve_forever()
