#!/usr/bin/env python3
"""A solution of the workload `echo`: the node returns what it was sent."""

from node import Message, Node

node = Node()


@node.on("echo")
def echo(request: Message) -> None:
    node.reply(request, {"type": "echo_ok", "echo": request["body"]["echo"]})


node.run()
