#!/usr/bin/env python3
"""A totally available solution of the workload `txn-rw-register`, for `--consistency-models read-committed`.

A node runs a transaction on its own copy and answers at once. It then sends the last value that the transaction wrote
to each key to the other nodes. Lamport timestamps order the transactions, so all nodes keep the same write.

It is not serializable: a node can miss writes for as long as a partition lasts, and a crash empties its copy.
"""

from collections import defaultdict
from typing import Any

from node import Message, Node

REPLICATION_SECONDS = 0.1
BATCH_SIZE = 200

Timestamp = tuple[int, str]

node = Node()
clock = 0
registers: dict[int, tuple[Timestamp, int]] = {}
# For each peer, the writes of the transactions that it has not confirmed, as pairs of key and value.
unconfirmed: defaultdict[str, dict[Timestamp, list[tuple[int, int]]]] = defaultdict(dict)


def apply(timestamp: Timestamp, writes: list[tuple[int, int]]) -> None:
    global clock
    clock = max(clock, timestamp[0])
    for key, value in writes:
        if key not in registers or registers[key][0] < timestamp:
            registers[key] = (timestamp, value)


@node.on("txn")
def transact(request: Message) -> None:
    written: dict[int, int] = {}
    steps: list[list[Any]] = []
    for kind, key, value in request["body"]["txn"]:
        if kind == "w":
            written[key] = value
        stored = registers[key][1] if key in registers else None
        steps.append([kind, key, written.get(key, stored)])
    if written:
        timestamp = (clock + 1, node.id)
        apply(timestamp, list(written.items()))
        for peer in node.peers:
            unconfirmed[peer][timestamp] = list(written.items())
    node.reply(request, {"type": "txn_ok", "txn": steps})


def replicate_to(peer: str) -> None:
    batch = list(unconfirmed[peer].items())[:BATCH_SIZE]

    def confirm(_reply: Message) -> None:
        for timestamp, _ in batch:
            unconfirmed[peer].pop(timestamp, None)

    if batch:
        node.call(peer, {"type": "replicate", "transactions": batch}, confirm)


@node.on_init
def start_replication() -> None:
    def replicate_to_all() -> None:
        for peer in node.peers:
            replicate_to(peer)

    node.every(REPLICATION_SECONDS, replicate_to_all)


@node.on("replicate")
def replicate(request: Message) -> None:
    for (time, origin), writes in request["body"]["transactions"]:
        apply((time, origin), writes)
    node.reply(request, {"type": "replicate_ok"})


node.run()
