"""A ledger with running balances. Payments are booked on arrival; replies leave every 0.8 s, newest first."""

from node import Message, Node

node = Node()
ledger = [1000]
positions: dict[str, int] = {}
waiting: list[Message] = []


@node.on("pay")
def pay(message: Message) -> None:
    body = message["body"]
    if body["payment"] not in positions:
        positions[body["payment"]] = len(ledger)
        ledger.append(ledger[-1] - body["amount"])
    waiting.append(message)


def answer() -> None:
    while waiting:
        message = waiting.pop()
        node.reply(message, {"type": "pay_ok", "balance": ledger[positions[message["body"]["payment"]]]})


node.every(0.8, answer)
node.run()
