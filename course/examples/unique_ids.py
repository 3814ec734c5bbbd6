#!/usr/bin/env python3
"""A solution of the workload `unique-ids` that needs no messages between nodes.

An id consists of the node's name, the number of its earlier starts, and a counter. The counter begins again after a
crash, so the node records each start on its disk before it generates an id.
"""

from __future__ import annotations

import itertools

from node import Message, Node

node = Node()
counter = itertools.count()
earlier_starts: int | None = None
waiting: list[Message] = []


@node.on_init
def count_starts() -> None:
    def record_start(loaded: Message) -> None:
        node.send("disk", {"type": "append", "record": "started"})
        node.call("disk", {"type": "flush"}, lambda _: begin(len(loaded["body"]["records"])))

    node.call("disk", {"type": "load"}, record_start)


def begin(starts: int) -> None:
    global earlier_starts
    earlier_starts = starts
    while waiting:
        generate(waiting.pop(0))


@node.on("generate")
def generate(request: Message) -> None:
    if earlier_starts is None:
        waiting.append(request)
    else:
        node.reply(request, {"type": "generate_ok", "id": f"{node.id}-{earlier_starts}-{next(counter)}"})


node.run()
