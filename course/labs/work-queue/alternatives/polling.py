"""One sweep every 0.8 s ends leases. Newest task first, UUID tokens, and a late `complete` is accepted."""

import time
import uuid

from node import PRECONDITION_FAILED, Message, Node

node = Node()
tokens: dict[str, list[str]] = {}
waiting: list[str] = []
leases: dict[str, float] = {}
dead: set[str] = set()


@node.on("put")
def put(message: Message) -> None:
    task = message["body"]["task"]
    if task not in tokens:
        tokens[task] = []
        waiting.append(task)
    node.reply(message, {"type": "put_ok"})


@node.on("take")
def take(message: Message) -> None:
    if not waiting:
        node.reply(message, {"type": "take_ok", "task": None})
        return
    task = waiting.pop()
    tokens[task].append(str(uuid.uuid4()))
    leases[task] = time.monotonic() + 5.05
    node.reply(message, {"type": "take_ok", "task": task, "token": tokens[task][-1]})


@node.on("complete")
def complete(message: Message) -> None:
    task = message["body"]["task"]
    if task in dead or tokens.get(task, [])[-1:] != [message["body"]["token"]]:
        node.error(message, PRECONDITION_FAILED, "this token is not valid")
        return
    leases.pop(task, None)
    if task in waiting:
        waiting.remove(task)
    node.reply(message, {"type": "complete_ok"})


@node.on("dead_letters")
def dead_letters(message: Message) -> None:
    node.reply(message, {"type": "dead_letters_ok", "tasks": sorted(dead, reverse=True)})


def sweep() -> None:
    for task, end in list(leases.items()):
        if end <= time.monotonic():
            del leases[task]
            if len(tokens[task]) == 3:
                dead.add(task)
            else:
                waiting.append(task)


node.every(0.8, sweep)
node.run()
