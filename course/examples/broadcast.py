#!/usr/bin/env python3
"""A solution of the workload `broadcast` that meets the targets of challenges 3d and 3e, and survives crashes.

The node that gets a value from a client sends it to every other node, until each has confirmed it. Values travel in
batches, which saves messages. A node confirms a value only when it is on its disk.
"""

from collections import defaultdict

from node import Action, Message, Node

BATCH_SECONDS = 0.3

node = Node()
values: set[int] = set()
unconfirmed: defaultdict[str, set[int]] = defaultdict(set)


def store(new_values: list[int], then: Action) -> None:
    """Adds values once they are durable, so that no read returns a value that a crash can still remove."""

    def add(_flushed: Message) -> None:
        values.update(new_values)
        node.show({"values": len(values)})
        then()

    node.send("disk", {"type": "append", "record": new_values})
    node.call("disk", {"type": "flush"}, add)


def spread(new_values: list[int]) -> None:
    for peer in node.peers:
        unconfirmed[peer].update(new_values)


def send_batch(peer: str) -> None:
    batch = sorted(unconfirmed[peer])

    def confirm(reply: Message) -> None:
        if reply["body"]["type"] == "gossip_ok":
            unconfirmed[peer].difference_update(batch)

    if batch:
        node.call(peer, {"type": "gossip", "values": batch}, confirm)


def send_batches() -> None:
    for peer in node.peers:
        send_batch(peer)


@node.on_init
def recover() -> None:
    def restore(loaded: Message) -> None:
        # The disk does not say which peers had confirmed a value before the crash.
        for record in loaded["body"]["records"]:
            values.update(record)
            spread(record)

    node.call("disk", {"type": "load"}, restore)
    node.every(BATCH_SECONDS, send_batches)


@node.on("topology")
def topology(request: Message) -> None:
    node.reply(request, {"type": "topology_ok"})


@node.on("broadcast")
def broadcast(request: Message) -> None:
    value = request["body"]["message"]

    def acknowledge() -> None:
        spread([value])
        node.reply(request, {"type": "broadcast_ok"})

    store([value], acknowledge)


@node.on("gossip")
def gossip(request: Message) -> None:
    store(request["body"]["values"], lambda: node.reply(request, {"type": "gossip_ok"}))


@node.on("read")
def read(request: Message) -> None:
    node.reply(request, {"type": "read_ok", "messages": sorted(values)})


node.run()
