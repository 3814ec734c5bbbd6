"""One timer repeats all unacknowledged copies every 0.9 s, newest first, without msg_id.

A backup buffers copies after a gap. The primary applies and confirms in order, once all backups have a write.
"""

from dataclasses import dataclass, field
from typing import Any

from node import KEY_DOES_NOT_EXIST, TEMPORARILY_UNAVAILABLE, Message, Node


@dataclass
class State:
    is_primary: bool = False
    backups: list[str] = field(default_factory=list)
    numbered: int = 0
    applied: int = 0


node = Node()
state = State()
store: dict[Any, Any] = {}
writes: dict[int, tuple[Message, set[str]]] = {}
early: dict[int, Message] = {}


@node.on_init
def start() -> None:
    state.is_primary = node.id == node.ids[0]
    state.backups = node.peers
    node.every(0.9, repeat)


def send_copies(number: int) -> None:
    message, missing = writes[number]
    body = message["body"]
    for backup in sorted(missing):
        node.send(backup, {"type": "copy", "number": number, "key": body["key"], "value": body["value"]})


def repeat() -> None:
    for number in reversed(writes):
        send_copies(number)


def apply(message: Message) -> None:
    state.applied += 1
    store[message["body"]["key"]] = message["body"]["value"]


def confirm() -> None:
    while state.applied + 1 in writes and not writes[state.applied + 1][1]:
        message, _ = writes.pop(state.applied + 1)
        apply(message)
        node.reply(message, {"type": "write_ok"})


@node.on("read")
def read(message: Message) -> None:
    key = message["body"]["key"]
    if key in store:
        node.reply(message, {"type": "read_ok", "value": store[key]})
    else:
        node.error(message, KEY_DOES_NOT_EXIST, "no such key")


@node.on("write")
def write(message: Message) -> None:
    if not state.is_primary:
        node.error(message, TEMPORARILY_UNAVAILABLE, "this is a backup")
        return
    state.numbered += 1
    writes[state.numbered] = (message, set(state.backups))
    send_copies(state.numbered)
    confirm()


@node.on("copy_ok")
def copy_ok(message: Message) -> None:
    if entry := writes.get(message["body"]["number"]):
        entry[1].discard(message["src"])
        confirm()


@node.on("copy")
def copy(message: Message) -> None:
    if state.is_primary:
        return
    number = message["body"]["number"]
    if number <= state.applied:
        node.reply(message, {"type": "copy_ok", "number": number})
        return
    early[number] = message
    while ready := early.pop(state.applied + 1, None):
        apply(ready)
        node.reply(ready, {"type": "copy_ok", "number": state.applied})


@node.on("promote")
def promote(message: Message) -> None:
    if not state.is_primary:
        state.is_primary = True
        state.backups = []
        state.numbered = state.applied
        early.clear()
    node.reply(message, {"type": "promote_ok"})


node.run()
