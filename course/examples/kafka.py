#!/usr/bin/env python3
"""A solution of the workload `kafka` that keeps each log as a list in the service `lin-kv`.

The offset of a message is its position in the list. A `cas` appends it, so two nodes cannot use the same position.
"""

from collections.abc import Callable
from typing import Any

from node import Message, Node

STORE = "lin-kv"

node = Node()


def update(key: str, change: Callable[[Any], Any], then: Callable[[Any], None]) -> None:
    """Replaces the value of a key, or None, by `change` of it. Tries again if another request was faster."""

    def swap(found: Message) -> None:
        old = found["body"].get("value")
        new = change(old)
        body = {"type": "cas", "key": key, "from": old, "to": new, "create_if_not_exists": True}
        node.call(STORE, body, lambda reply: then(new) if reply["body"]["type"] == "cas_ok" else fetch())

    def fetch() -> None:
        node.call(STORE, {"type": "read", "key": key}, swap)

    fetch()


def read_all(prefix: str, keys: list[str], then: Callable[[dict[str, Any]], None]) -> None:
    """Reads keys side by side, and passes on the values of those that exist."""
    values: dict[str, Any] = {}

    def read(key: str) -> None:
        def collect(reply: Message) -> None:
            values[key] = reply["body"].get("value")
            if len(values) == len(keys):
                then({name: value for name, value in values.items() if value is not None})

        node.call(STORE, {"type": "read", "key": prefix + key}, collect)

    for key in keys:
        read(key)
    if not keys:
        then({})


@node.on("send")
def send(request: Message) -> None:
    def acknowledge(log: list[int]) -> None:
        node.reply(request, {"type": "send_ok", "offset": len(log) - 1})

    update("log/" + request["body"]["key"], lambda log: [*(log or []), request["body"]["msg"]], acknowledge)


@node.on("poll")
def poll(request: Message) -> None:
    offsets = request["body"]["offsets"]

    def answer(logs: dict[str, list[int]]) -> None:
        messages = {key: list(enumerate(log))[offsets[key] :] for key, log in logs.items()}
        node.reply(request, {"type": "poll_ok", "msgs": messages})

    read_all("log/", list(offsets), answer)


@node.on("commit_offsets")
def commit_offsets(request: Message) -> None:
    remaining = list(request["body"]["offsets"].items())

    def commit_next(_committed: int | None = None) -> None:
        if remaining:
            key, offset = remaining.pop()
            update("committed/" + key, lambda old: max(old or 0, offset), commit_next)
        else:
            node.reply(request, {"type": "commit_offsets_ok"})

    commit_next()


@node.on("list_committed_offsets")
def list_committed_offsets(request: Message) -> None:
    def answer(offsets: dict[str, int]) -> None:
        node.reply(request, {"type": "list_committed_offsets_ok", "offsets": offsets})

    read_all("committed/", request["body"]["keys"], answer)


node.run()
