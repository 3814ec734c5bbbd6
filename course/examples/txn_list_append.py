#!/usr/bin/env python3
"""A strictly serializable solution of the workload `txn-list-append`, with a shared log in the service `lin-kv`.

Entry number i of the log is the key i. A node tries to create the first entry that it has not seen. If that exists
already, the node applies it and tries the next. So all nodes run all transactions in the same order. Transactions that
only read go through the log too, because their node may be behind.
"""

from collections import defaultdict, deque
from typing import Any

from node import Message, Node

STORE = "lin-kv"

Steps = list[list[Any]]

node = Node()
lists: defaultdict[int, list[int]] = defaultdict(list)
next_entry = 0
waiting: deque[Message] = deque()


def run(steps: Steps) -> Steps:
    """Applies the next entry of the log, and returns its steps with the results of the reads."""
    global next_entry
    next_entry += 1
    results: Steps = []
    for kind, key, value in steps:
        if kind == "append":
            lists[key].append(value)
        results.append([kind, key, list(lists[key]) if kind == "r" else value])
    return results


def propose() -> None:
    """Tries to put the oldest waiting transaction into the log. No entry is null, so the `cas` can only create one."""
    steps = waiting[0]["body"]["txn"]
    body = {"type": "cas", "key": next_entry, "from": None, "to": steps, "create_if_not_exists": True}
    node.call(STORE, body, decide)


def decide(reply: Message) -> None:
    if reply["body"]["type"] != "cas_ok":
        node.call(STORE, {"type": "read", "key": next_entry}, catch_up)
        return
    request = waiting.popleft()
    node.reply(request, {"type": "txn_ok", "txn": run(request["body"]["txn"])})
    if waiting:
        propose()


def catch_up(entry: Message) -> None:
    run(entry["body"]["value"])
    propose()


@node.on("txn")
def transact(request: Message) -> None:
    waiting.append(request)
    if len(waiting) == 1:
        propose()


node.run()
