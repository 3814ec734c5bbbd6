#!/usr/bin/env python3
"""A solution of the workload `pn-counter`: a counter that grows and shrinks, as a state-based CRDT.

Each node sums the additions that its own clients sent, and regularly tells the others. A sum can shrink, so the number
of additions says which of two reports is newer. The counter is the total of all sums.
"""

from node import Message, Node

GOSSIP_SECONDS = 1.0

node = Node()
# For each node, the number of its additions and their sum.
shares: dict[str, tuple[int, int]] = {}


def count(delta: int) -> None:
    additions, total = shares.get(node.id, (0, 0))
    shares[node.id] = (additions + 1, total + delta)


@node.on_init
def recover() -> None:
    def restore(loaded: Message) -> None:
        for delta in loaded["body"]["records"]:
            count(delta)
        node.every(GOSSIP_SECONDS, gossip)

    node.call("disk", {"type": "load"}, restore)


def gossip() -> None:
    for peer in node.peers:
        node.send(peer, {"type": "merge", "share": shares.get(node.id, (0, 0))})


@node.on("merge")
def merge(message: Message) -> None:
    additions, total = message["body"]["share"]
    shares[message["src"]] = max(shares.get(message["src"], (0, 0)), (additions, total))


@node.on("add")
def add(request: Message) -> None:
    delta = request["body"]["delta"]

    def acknowledge(_flushed: Message) -> None:
        count(delta)
        node.reply(request, {"type": "add_ok"})

    node.send("disk", {"type": "append", "record": delta})
    node.call("disk", {"type": "flush"}, acknowledge)


@node.on("read")
def read(request: Message) -> None:
    node.reply(request, {"type": "read_ok", "value": sum(total for _, total in shares.values())})


node.run()
