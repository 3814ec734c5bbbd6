# The lab `bank`. course/labs/README.md explains the marks.

from node import Body, Disk, Message, Node

node = Node()
disk = Disk(node)
balances = {"ada": 500, "bob": 200, "eve": 20}
payments: dict[str, str] = {}  # For each order: "paid", "declined" or "cancelled".


@node.on("pay")
def pay(message: Message) -> None:
    order, card, amount = (message["body"][field] for field in ("order", "card", "amount"))
    # <bank>
    #en: Decide once for each order, record the decision, and answer when it is durable.
    #fr: Décidez une seule fois par commande, enregistrez la décision, et répondez quand elle est durable.
    #: if 0 < amount <= balances.get(card, 0):
    #:     balances[card] -= amount
    #:     payments[order] = "paid"
    #: else:
    #:     payments[order] = "declined"
    #: node.reply(message, {"type": "pay_ok", "status": payments[order]})
    if order not in payments:
        is_covered = 0 < amount <= balances.get(card, 0)
        decide({"order": order, "status": "paid" if is_covered else "declined", "card": card, "amount": amount})
    answer(message, {"type": "pay_ok", "status": payments[order]})
    # </bank>


@node.on("cancel")
def cancel(message: Message) -> None:
    order = message["body"]["order"]
    # <bank>
    #en: A decision stands. But what if the payment has not arrived yet?
    #fr: Une décision est définitive. Mais si le paiement n'est pas encore arrivé ?
    #: node.reply(message, {"type": "cancel_ok", "status": payments.get(order, "cancelled")})
    if order not in payments:
        # This tombstone blocks the payment, which may still be on its way.
        decide({"order": order, "status": "cancelled"})
    answer(message, {"type": "cancel_ok", "status": payments[order]})
    # </bank>


@node.on("audit")
def audit(message: Message) -> None:
    node.reply(message, {"type": "audit_ok", "balances": balances, "payments": payments})


# <bank>
def decide(record: Body) -> None:
    """The decision takes effect before the flush, so that the next request sees it."""
    disk.append(record)
    apply(record)


def apply(record: Body) -> None:
    payments[record["order"]] = record["status"]
    if record["status"] == "paid":
        balances[record["card"]] -= record["amount"]


def answer(request: Message, body: Body) -> None:
    disk.after_flush(lambda: node.reply(request, body))


# </bank>
def recover(records: list[Body]) -> None:
    # <bank>
    #en: Rebuild `balances` and `payments` from your records.
    #fr: Reconstruisez `balances` et `payments` à partir de vos enregistrements.
    #: pass
    for record in records:
        apply(record)
    # </bank>


disk.load(recover)
node.run()
