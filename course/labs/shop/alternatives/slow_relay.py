"""A slow relay sends the whole outbox at each start and every 4 s; even a first attempt waits for it.

Replies to customers share one flush every 0.2 s. The shop never cancels by itself.
"""

from functools import partial
from typing import Any

from node import KEY_DOES_NOT_EXIST, Body, Disk, Message, Node

node = Node()
disk = Disk(node)
orders: dict[str, dict[str, Any]] = {}
held: list[tuple[Message, Body]] = []


def save(number: str, **fields: object) -> None:
    orders.setdefault(number, {}).update(fields)
    disk.append([number, orders[number]])


def report(message: Message) -> None:
    body = message["body"]
    if body["order"] in orders:
        held.append((message, {"type": body["type"] + "_ok", "status": orders[body["order"]]["status"]}))
    else:
        held.append((message, {"type": "error", "code": KEY_DOES_NOT_EXIST, "text": "no such purchase"}))


@node.on("order")
def order(message: Message) -> None:
    body = message["body"]
    number, animals = body["order"], body["animals"]
    if number not in orders:
        taken = {name for other in orders.values() if other["status"] != "unpaid" for name in other["animals"]}
        request = {"type": "pay", "order": number, "card": body["card"], "amount": 10 * len(animals)}
        save(number, animals=animals, request=request, status="open" if taken.isdisjoint(animals) else "unpaid")
    report(message)


@node.on("cancel")
def cancel(message: Message) -> None:
    number = message["body"]["order"]
    if number in orders and orders[number]["status"] == "open":
        save(number, request={"type": "cancel", "order": number})
    report(message)


@node.on("audit")
def audit(message: Message) -> None:
    held.append((message, {"type": "audit_ok", "orders": {number: o["status"] for number, o in orders.items()}}))


def settle(number: str, reply: Message) -> None:
    status = reply["body"].get("status")
    if status is not None and orders[number]["status"] == "open":
        save(number, status="paid" if status == "paid" else "unpaid")
        disk.after_flush(lambda: None)


def relay() -> None:
    numbers = [number for number, purchase in orders.items() if purchase["status"] == "open"]

    def send() -> None:
        for number in reversed(numbers):
            if orders[number]["status"] == "open":
                node.call(node.peers[0], orders[number]["request"], partial(settle, number))

    disk.after_flush(send)


def answer() -> None:
    batch = held.copy()
    held.clear()

    def release() -> None:
        for message, body in batch:
            node.reply(message, body)

    if batch:
        disk.after_flush(release)


def recover(records: list[Any]) -> None:
    orders.update(records)
    relay()
    node.every(4, relay)
    node.every(0.2, answer)


node.on("status")(report)
disk.load(recover)
node.run()
