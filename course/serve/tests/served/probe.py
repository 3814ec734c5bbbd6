"""A program that does what a test's request says, including what no program should do."""

from __future__ import annotations

import itertools
import json
import os
import signal
import sys
from typing import Any

message_ids = itertools.count(1)
askers: dict[int, dict[str, Any]] = {}
left: list[str] = []


def send(src: str, dest: str, body: dict[str, Any]) -> None:
    print(json.dumps({"src": src, "dest": dest, "body": body}), flush=True)


def reply(request: dict[str, Any], body: dict[str, Any]) -> None:
    send(request["dest"], request["src"], {**body, "in_reply_to": request["body"]["msg_id"]})


def misbehave(body: dict[str, Any]) -> None:
    print("about to \x1b[2J", body["how"], file=sys.stderr, flush=True)
    if body["how"] == "print":
        print("hello, world", flush=True)
    elif body["how"] == "flood":
        while True:
            sys.stdout.write("x" * 65536)
    elif body["how"] == "fork":
        for _ in range(20):
            if os.fork() == 0:
                signal.pause()
    elif body["how"] == "exit":
        # The child keeps the standard streams open.
        if os.fork() == 0:
            signal.pause()
        os._exit(3)


def handle(message: dict[str, Any]) -> None:
    own, body = message["dest"], message["body"]
    if "in_reply_to" in body:
        reply(askers.pop(body["in_reply_to"]), {"type": "ask_ok", "answer": body})
    elif body["type"] == "ask":
        message_id = next(message_ids)
        askers[message_id] = message
        send(own, body["dest"], {**body["body"], "msg_id": message_id})
    elif body["type"] == "tell":
        send(own, body["dest"], body["body"])
        reply(message, {"type": "tell_ok"})
    elif body["type"] == "forward":
        send(message["src"], body["dest"], {**body, "type": "echo"})
    elif body["type"] == "leave":
        left.append(body["user"])
        reply(message, {"type": "leave_ok"})
    elif body["type"] == "who_left":
        reply(message, {"type": "who_left_ok", "users": left})
    elif body["type"] == "fail":
        reply(message, {"type": "error", "code": body["code"], "text": "as you wish"})
    elif body["type"] == "misbehave":
        misbehave(body)
    elif body["type"] != "ignore":
        reply(message, {"type": body["type"] + "_ok", "got": message, "pid": os.getpid()})


for line in sys.stdin:
    handle(json.loads(line))
