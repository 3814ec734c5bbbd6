"""Rendezvous hashing. Every client request is passed on in a batch each 40 ms, also if this node is the owner.

There are no timeouts: if a message is lost, the client gets no reply.
"""

import hashlib
import json
from typing import Any

from node import KEY_DOES_NOT_EXIST, PRECONDITION_FAILED, Body, Disk, Message, Node

node = Node()
disk = Disk(node)
store: dict[str, Any] = {}
outbox: list[Message] = []


def owner(key: str, nodes: list[str]) -> str:
    return min(nodes, key=lambda name: hashlib.blake2b(json.dumps([name, key]).encode()).digest())


def execute(body: Body) -> Body:
    key = body["key"]
    if body["type"] != "write" and key not in store:
        return {"type": "error", "code": KEY_DOES_NOT_EXIST, "text": "no such key"}
    if body["type"] == "read":
        return {"type": "read_ok", "value": store[key]}
    if body["type"] == "cas" and store[key] != body["from"]:
        return {"type": "error", "code": PRECONDITION_FAILED, "text": "another value"}
    store[key] = body["to" if body["type"] == "cas" else "value"]
    disk.append([key, store[key]])
    return {"type": body["type"] + "_ok"}


def request(message: Message) -> None:
    if message["src"] in node.ids and owner(message["body"]["key"], node.ids) == node.id:
        body = execute(message["body"])
        disk.after_flush(lambda: node.reply(message, body))
    else:
        outbox.append(message)


def forward(message: Message) -> None:
    body = message["body"]
    node.call(owner(body["key"], node.ids), body, lambda reply: node.reply(message, reply["body"]))


def tick() -> None:
    while outbox:
        forward(outbox.pop(0))


@node.on("owner")
def find_owner(message: Message) -> None:
    node.reply(message, {"type": "owner_ok", "node": owner(message["body"]["key"], message["body"]["nodes"])})


for kind in ("read", "write", "cas"):
    node.on(kind)(request)
disk.load(store.update)
node.every(0.04, tick)
node.run()
