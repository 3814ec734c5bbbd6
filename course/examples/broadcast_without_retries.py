#!/usr/bin/env python3
"""A wrong solution of the workload `broadcast`: a node tells its neighbours once, so a partition loses values."""

from node import Message, Node

node = Node()
values: set[int] = set()
neighbours: list[str] = []


@node.on("topology")
def topology(request: Message) -> None:
    neighbours.extend(request["body"]["topology"][node.id])
    node.reply(request, {"type": "topology_ok"})


@node.on("gossip")
def learn(message: Message) -> None:
    value = message["body"]["message"]
    if value in values:
        return
    values.add(value)
    node.log(f"learned {value} from {message['src']}")
    node.show({"values": sorted(values)})
    for neighbour in neighbours:
        node.send(neighbour, {"type": "gossip", "message": value})


@node.on("broadcast")
def broadcast(request: Message) -> None:
    learn(request)
    node.reply(request, {"type": "broadcast_ok"})


@node.on("read")
def read(request: Message) -> None:
    node.reply(request, {"type": "read_ok", "messages": sorted(values)})


node.run()
