"""Every 60 ms, executes the waiting requests, stores one snapshot of the whole store, and replies in reverse."""

from typing import Any

from node import KEY_DOES_NOT_EXIST, PRECONDITION_FAILED, Body, Disk, Message, Node

node = Node()
disk = Disk(node)
store: dict[Any, Any] = {}
inbox: list[Message] = []


def execute(body: Body) -> Body:
    key = body["key"]
    if body["type"] == "write":
        store[key] = body["value"]
        return {"type": "write_ok"}
    if key not in store:
        return {"type": "error", "code": KEY_DOES_NOT_EXIST, "text": "no such key"}
    if body["type"] == "read":
        return {"type": "read_ok", "value": store[key]}
    if store[key] != body["from"]:
        return {"type": "error", "code": PRECONDITION_FAILED, "text": "another value"}
    store[key] = body["to"]
    return {"type": "cas_ok"}


def tick() -> None:
    if not inbox:
        return
    before = store.copy()
    replies = [(message, execute(message["body"])) for message in inbox]
    inbox.clear()
    if store != before:
        disk.append(list(store.items()))

    def release() -> None:
        for message, body in reversed(replies):
            node.reply(message, body)

    disk.after_flush(release)


def recover(records: list[Any]) -> None:
    if records:
        store.update(records[-1])
    node.every(0.06, tick)


for kind in ("read", "write", "cas"):
    node.on(kind)(inbox.append)
disk.load(recover)
node.run()
