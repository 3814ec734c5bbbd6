#!/usr/bin/env python3
"""A solution of the workload `g-counter` that keeps the counter in the service `seq-kv`, as challenge 4 intends.

`seq-kv` may answer a read from the past. A write that changes something brings its caller up to date.
"""

import uuid
from collections.abc import Callable

from node import Message, Node

STORE = "seq-kv"

node = Node()


def fetch(then: Callable[[int], None]) -> None:
    """Reads the counter, which may be stale. An error means that it does not exist yet."""
    node.call(STORE, {"type": "read", "key": "counter"}, lambda reply: then(reply["body"].get("value", 0)))


@node.on("add")
def add(request: Message) -> None:
    def swap(old: int) -> None:
        new = old + request["body"]["delta"]
        body = {"type": "cas", "key": "counter", "from": old, "to": new, "create_if_not_exists": True}
        node.call(STORE, body, finish)

    def finish(reply: Message) -> None:
        if reply["body"]["type"] == "cas_ok":
            node.reply(request, {"type": "add_ok"})
        else:
            fetch(swap)

    fetch(swap)


@node.on("read")
def read(request: Message) -> None:
    def answer(value: int) -> None:
        node.reply(request, {"type": "read_ok", "value": value})

    node.call(STORE, {"type": "write", "key": node.id, "value": str(uuid.uuid4())}, lambda _: fetch(answer))


node.run()
