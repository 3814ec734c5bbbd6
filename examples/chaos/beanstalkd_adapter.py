"""An adapter for `archipel chaos`: turns each request on standard input into a command of beanstalkd."""

from __future__ import annotations

import json
import socket
import sys
from typing import Any

Body = dict[str, Any]
NOT_DONE, UNKNOWN = 11, 13


class Beanstalkd:
    """One connection. Only the connection that has reserved a job may delete it."""

    def __init__(self, port: int) -> None:
        self.stream = socket.create_connection(("127.0.0.1", port), timeout=1).makefile("rw", newline="\r\n")

    def ask(self, command: str) -> list[str]:
        print(command, file=self.stream, flush=True)
        return self.read_line().split()

    def read_line(self) -> str:
        line = self.stream.readline()
        if not line.endswith("\r\n"):
            raise ConnectionResetError("the connection was closed")
        return line.strip()

    def handle(self, request: Body) -> Body:
        if request["type"] == "put":
            words = self.ask(f"put 0 0 1 {len(request['task'])}\n{request['task']}")
        elif request["type"] == "take":
            words = self.ask("reserve-with-timeout 0")
        else:
            words = self.ask(f"delete {request['token']}")
        if words[0] == "RESERVED":
            return {"type": "take_ok", "task": self.read_line(), "token": words[1]}
        if words[0] in ("INSERTED", "TIMED_OUT", "DEADLINE_SOON", "DELETED"):
            return {"type": f"{request['type']}_ok"}
        return {"type": "error", "code": NOT_DONE if words[0] == "NOT_FOUND" else UNKNOWN, "text": words[0]}


def main() -> None:
    server: Beanstalkd | None = None
    for line in sys.stdin:
        message = json.loads(line)
        request = message["body"]
        if request["type"] == "init":
            continue
        try:
            server = server or Beanstalkd(int(sys.argv[1]))
            reply = server.handle(request)
        except OSError as error:
            # Without a connection, nothing was sent.
            reply = {"type": "error", "code": UNKNOWN if server else NOT_DONE, "text": str(error)}
            server = None
        body = {**reply, "in_reply_to": request["msg_id"]}
        print(json.dumps({"src": message["dest"], "dest": message["src"], "body": body}), flush=True)


main()
