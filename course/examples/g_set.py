#!/usr/bin/env python3
"""A solution of the workload `g-set`: a set that only grows, as a state-based CRDT.

Each node regularly sends its whole set to all others, which form the union. So it does not matter if a message is
lost, repeated or late. The node that gets an element from a client keeps it on its disk.
"""

from node import Message, Node

GOSSIP_SECONDS = 2.0

node = Node()
elements: set[int] = set()


@node.on_init
def recover() -> None:
    node.call("disk", {"type": "load"}, lambda loaded: elements.update(loaded["body"]["records"]))
    node.every(GOSSIP_SECONDS, gossip)


def gossip() -> None:
    for peer in node.peers:
        node.send(peer, {"type": "merge", "elements": sorted(elements)})


@node.on("merge")
def merge(message: Message) -> None:
    elements.update(message["body"]["elements"])


@node.on("add")
def add(request: Message) -> None:
    element = request["body"]["element"]

    def acknowledge(_flushed: Message) -> None:
        elements.add(element)
        node.reply(request, {"type": "add_ok"})

    node.send("disk", {"type": "append", "record": element})
    node.call("disk", {"type": "flush"}, acknowledge)


@node.on("read")
def read(request: Message) -> None:
    node.reply(request, {"type": "read_ok", "value": sorted(elements)})


node.run()
