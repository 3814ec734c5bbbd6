"""Group commit: every 0.15 s, one record with all changed tasks, one flush, then all replies. UUID tokens."""

import time
import uuid
from typing import Any

from node import PRECONDITION_FAILED, Body, Disk, Message, Node

# Five seconds from the reply, which leaves up to one tick and one flush after the decision.
LEASE = 5.3
node = Node()
disk = Disk(node)
tasks: dict[str, dict[str, Any]] = {}
changed: set[str] = set()
replies: list[tuple[Message, Body]] = []


def idle() -> list[str]:
    return [name for name, task in tasks.items() if not task["done"] and task["end"] <= time.time()]


def change(name: str, **fields: object) -> None:
    tasks.setdefault(name, {}).update(fields)
    changed.add(name)


@node.on("put")
def put(message: Message) -> None:
    if message["body"]["task"] not in tasks:
        change(message["body"]["task"], done=False, end=0, left=3, token=None)
    replies.append((message, {"type": "put_ok"}))


@node.on("take")
def take(message: Message) -> None:
    name = max((name for name in idle() if tasks[name]["left"]), default=None)
    body: Body = {"type": "take_ok", "task": name}
    if name is not None:
        body["token"] = uuid.uuid4().hex
        change(name, end=time.time() + LEASE, left=tasks[name]["left"] - 1, token=body["token"])
    replies.append((message, body))


@node.on("complete")
def complete(message: Message) -> None:
    name = message["body"]["task"]
    task = tasks.get(name)
    if task and task["token"] == message["body"]["token"] and (task["done"] or time.time() < task["end"]):
        change(name, done=True)
        replies.append((message, {"type": "complete_ok"}))
    else:
        replies.append((message, {"type": "error", "code": PRECONDITION_FAILED, "text": "no such lease"}))


@node.on("dead_letters")
def dead_letters(message: Message) -> None:
    replies.append((message, {"type": "dead_letters_ok", "tasks": [n for n in idle() if not tasks[n]["left"]]}))


def commit() -> None:
    if changed:
        disk.append({name: tasks[name] for name in sorted(changed)})
        changed.clear()
    batch = replies.copy()
    replies.clear()

    def release() -> None:
        for message, body in batch:
            node.reply(message, body)

    if batch:
        disk.after_flush(release)


def recover(records: list[Any]) -> None:
    for record in records:
        tasks.update(record)
    node.every(0.15, commit)


disk.load(recover)
node.run()
