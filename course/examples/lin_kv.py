#!/usr/bin/env python3
"""The smallest solution of the workload `lin-kv`: every node passes its requests on to the service `lin-kv`.

Try `seq-kv` or `lww-kv` here to see what weaker stores do. `raft.py` solves the workload without a service.
"""

from node import Message, Node

STORE = "lin-kv"

node = Node()


@node.on("read")
@node.on("write")
@node.on("cas")
def forward(request: Message) -> None:
    node.call(STORE, request["body"], lambda reply: node.reply(request, reply["body"]))


node.run()
