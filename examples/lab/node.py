"""A small library for programs that `archipel lab` tests. Copy it beside your program.

    node = Node()

    @node.on("echo")
    def echo(message: Message) -> None:
        node.reply(message, {"type": "echo_ok", "echo": message["body"]["echo"]})

    node.run()

Handlers and timers run one after another in a single thread, so they need no locks. They must not block.
"""

from __future__ import annotations

import heapq
import itertools
import json
import os
import random
import select
import sys
import time
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from collections.abc import Callable

    Body = dict[str, Any]
    Message = dict[str, Any]  # It has the keys "src", "dest" and "body".
    Handler = Callable[[Message], None]
    Action = Callable[[], None]
else:
    Body = Message = dict
    Handler = Action = Any

TIMEOUT = 0
NOT_SUPPORTED = 10
TEMPORARILY_UNAVAILABLE = 11
KEY_DOES_NOT_EXIST = 20
PRECONDITION_FAILED = 22
TXN_CONFLICT = 30


class Timer:
    """An action that runs later, once or repeatedly."""

    def __init__(self, action: Action, interval: float | None) -> None:
        self.action = action
        self.interval = interval
        self.is_cancelled = False

    def cancel(self) -> None:
        """Keeps the action from running again."""
        self.is_cancelled = True


class Node:
    """One node of a cluster. `id`, `ids` and `peers` are set when `init` arrives."""

    def __init__(self) -> None:
        self.id = ""
        self.ids: list[str] = []
        self.peers: list[str] = []
        self._handlers: dict[str, Handler] = {}
        self._init_actions: list[Action] = []
        self._calls: dict[int, Handler] = {}
        # A reply to a request from before a crash must not match a new request, so the numbers begin at random.
        self._message_ids = itertools.count(random.randrange(1_000_000) * 1000 + 1)
        self._timers: list[tuple[float, int, Timer]] = []
        self._timer_numbers = itertools.count()

    def on(self, kind: str) -> Callable[[Handler], Handler]:
        """Returns a decorator that registers the handler for messages of this type."""

        def register(handler: Handler) -> Handler:
            self._handlers[kind] = handler
            return handler

        return register

    def on_init(self, action: Action) -> Action:
        """Registers an action that runs right after the node has answered `init`."""
        self._init_actions.append(action)
        return action

    def send(self, dest: str, body: Body) -> None:
        """Sends a message, which may get lost."""
        sys.stdout.write(json.dumps({"src": self.id, "dest": dest, "body": body}) + "\n")
        sys.stdout.flush()

    def reply(self, request: Message, body: Body) -> None:
        """Answers a request."""
        if "msg_id" in request["body"]:
            body = {**body, "in_reply_to": request["body"]["msg_id"]}
        self.send(request["src"], body)

    def error(self, request: Message, code: int, text: str) -> None:
        """Answers a request with an error."""
        self.reply(request, {"type": "error", "code": code, "text": text})

    def call(self, dest: str, body: Body, on_reply: Handler, timeout: float | None = None) -> None:
        """Sends a request, and passes the first reply to `on_reply`.

        If `timeout` seconds pass without a reply, `on_reply` gets an error with the code `TIMEOUT` instead.
        """
        message_id = next(self._message_ids)
        self._calls[message_id] = on_reply
        self.send(dest, {**body, "msg_id": message_id})
        if timeout is not None:
            error = {"type": "error", "code": TIMEOUT, "text": "no reply came in time", "in_reply_to": message_id}
            timer = self.after(timeout, lambda: self._handle({"src": dest, "dest": self.id, "body": error}))

            def cancel_timeout(reply: Message) -> None:
                timer.cancel()
                on_reply(reply)

            self._calls[message_id] = cancel_timeout

    def after(self, seconds: float, action: Action) -> Timer:
        """Runs an action once, after a delay."""
        return self._schedule(seconds, Timer(action, None))

    def every(self, seconds: float, action: Action) -> Timer:
        """Runs an action repeatedly, for the first time after one interval."""
        return self._schedule(seconds, Timer(action, seconds))

    def show(self, state: Any) -> None:
        """Shows any JSON value as the state of this node in `archipel lab play`."""
        self.send("lab", {"type": "show", "state": state})

    def log(self, text: str) -> None:
        """Writes a line to standard error. Standard output is for messages only."""
        print(text, file=sys.stderr, flush=True)

    def run(self) -> None:
        """Handles messages and timers until standard input ends."""
        unfinished = b""
        while True:
            readable, _, _ = select.select([0], [], [], self._run_due_timers())
            if not readable:
                continue
            data = os.read(0, 1 << 16)
            if not data:
                return
            *lines, unfinished = (unfinished + data).split(b"\n")
            for line in lines:
                self._handle(json.loads(line))

    def _schedule(self, seconds: float, timer: Timer) -> Timer:
        heapq.heappush(self._timers, (time.monotonic() + seconds, next(self._timer_numbers), timer))
        return timer

    def _run_due_timers(self) -> float | None:
        """Returns the seconds until the next timer, if there is one."""
        now = time.monotonic()
        while self._timers:
            due, _, timer = self._timers[0]
            if due > now and not timer.is_cancelled:
                return max(0.0, due - time.monotonic())
            heapq.heappop(self._timers)
            if not timer.is_cancelled:
                if timer.interval is not None:
                    self._schedule(max(timer.interval, 0.001), timer)
                timer.action()
        return None

    def _handle(self, message: Message) -> None:
        body = message["body"]
        kind = body.get("type")
        if body.get("in_reply_to") in self._calls:
            self._calls.pop(body["in_reply_to"])(message)
        elif kind == "init":
            self._initialize(message)
        elif kind in self._handlers:
            self._handlers[kind](message)
        elif "msg_id" in body and "in_reply_to" not in body:
            self.error(message, NOT_SUPPORTED, f"this node has no handler for {kind}")

    def _initialize(self, request: Message) -> None:
        self.id = request["body"]["node_id"]
        self.ids = request["body"]["node_ids"]
        self.peers = [name for name in self.ids if name != self.id]
        self.reply(request, {"type": "init_ok"})
        for action in self._init_actions:
            action()
