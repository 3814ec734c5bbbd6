"""Every 0.25 s, decides the waiting requests in order, stores one record for all, and replies in reverse."""

from typing import Any

from node import Body, Disk, Message, Node

node = Node()
disk = Disk(node)
balances = {"ada": 500, "bob": 200, "eve": 20}
payments: dict[str, str] = {}
inbox: list[Message] = []


def decide(body: Body) -> str:
    if body["type"] == "cancel":
        return "cancelled"
    if body["card"] not in balances or balances[body["card"]] < body["amount"]:
        return "declined"
    balances[body["card"]] -= body["amount"]
    return "paid"


def execute(body: Body, decided: dict[str, str]) -> Body:
    if body["type"] == "audit":
        return {"type": "audit_ok", "balances": balances.copy(), "payments": payments.copy()}
    order = body["order"]
    if order not in payments:
        payments[order] = decided[order] = decide(body)
    return {"type": body["type"] + "_ok", "status": payments[order]}


def tick() -> None:
    if not inbox:
        return
    decided: dict[str, str] = {}
    replies = [(message, execute(message["body"], decided)) for message in inbox]
    inbox.clear()
    if decided:
        disk.append({"balances": balances, "decided": decided})

    def release() -> None:
        for message, body in reversed(replies):
            node.reply(message, body)

    disk.after_flush(release)


def recover(records: list[Any]) -> None:
    for record in records:
        balances.update(record["balances"])
        payments.update(record["decided"])
    node.every(0.25, tick)


for kind in ("pay", "cancel", "audit"):
    node.on(kind)(inbox.append)
disk.load(recover)
node.run()
