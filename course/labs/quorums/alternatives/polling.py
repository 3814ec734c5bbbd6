"""Rounds are repeated by one timer every 0.2 s, and dropped silently after 3 s. Replicas flush every 30 ms.

Versions jump by 1000. A read skips the write-back if a whole majority reports the same version.
"""

from __future__ import annotations

import secrets
import time
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any

from node import KEY_DOES_NOT_EXIST, Body, Disk, Message, Node

if TYPE_CHECKING:
    from collections.abc import Callable


@dataclass(eq=False)
class Round:
    body: Body
    then: Callable[[list[Body]], None]
    end: float
    replies: dict[str, Body] = field(default_factory=dict)


NEVER = {"version": [0, ""], "value": None}
node = Node()
disk = Disk(node)
store: dict[Any, Body] = {}
rounds: list[Round] = []
held: list[tuple[Message, Body]] = []


def keep(body: Body) -> bool:
    is_newer: bool = body["version"] > store.get(body["key"], NEVER)["version"]
    if is_newer:
        store[body["key"]] = {"version": body["version"], "value": body["value"]}
    return is_newer


@node.on("get")
def on_get(message: Message) -> None:
    held.append((message, {"type": "get_ok", **store.get(message["body"]["key"], NEVER)}))


@node.on("set")
def on_set(message: Message) -> None:
    if keep(message["body"]):
        disk.append(message["body"])
    held.append((message, {"type": "set_ok"}))


def flush() -> None:
    batch = held.copy()
    held.clear()

    def release() -> None:
        for message, body in batch:
            node.reply(message, body)

    if batch:
        disk.after_flush(release)


def transmit(current: Round) -> None:
    def collect(reply: Message) -> None:
        if current in rounds and reply["body"]["type"] != "error":
            current.replies[reply["src"]] = reply["body"]
            if 2 * len(current.replies) > len(node.ids):
                rounds.remove(current)
                current.then(list(current.replies.values()))

    for name in node.ids:
        if name not in current.replies:
            node.call(name, current.body, collect)


def ask(body: Body, then: Callable[[list[Body]], None]) -> None:
    rounds.append(Round(body, then, time.monotonic() + 3))
    transmit(rounds[-1])


def repeat() -> None:
    rounds[:] = [current for current in rounds if time.monotonic() < current.end]
    for current in rounds:
        transmit(current)


@node.on("write")
def write(message: Message) -> None:
    key, value = message["body"]["key"], message["body"]["value"]

    def spread(replies: list[Body]) -> None:
        version = [max(reply["version"][0] for reply in replies) + 1000, secrets.token_hex(12)]
        body = {"type": "set", "key": key, "version": version, "value": value}
        ask(body, lambda _: node.reply(message, {"type": "write_ok"}))

    ask({"type": "get", "key": key}, spread)


@node.on("read")
def read(message: Message) -> None:
    key = message["body"]["key"]

    def repair(replies: list[Body]) -> None:
        newest = max(replies, key=lambda reply: reply["version"])
        answer = {"type": "read_ok", "value": newest["value"]}
        if newest["version"] == NEVER["version"]:
            node.error(message, KEY_DOES_NOT_EXIST, "no such key")
        elif all(reply["version"] == newest["version"] for reply in replies):
            node.reply(message, answer)
        else:
            body = {"type": "set", "key": key, "version": newest["version"], "value": newest["value"]}
            ask(body, lambda _: node.reply(message, answer))

    ask({"type": "get", "key": key}, repair)


def recover(records: list[Any]) -> None:
    for record in records:
        keep(record)
    node.every(0.03, flush)
    node.every(0.2, repeat)


disk.load(recover)
node.run()
