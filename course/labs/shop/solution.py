# The lab `shop`. course/labs/README.md explains the marks.

from __future__ import annotations

from dataclasses import dataclass

from node import KEY_DOES_NOT_EXIST, Body, Disk, Message, Node

PRICE = 10
RETRY_S = 1


@dataclass
class Order:
    id: str
    animals: list[str]
    status: str  # "open", "paid" or "unpaid"
    # <shop>
    #en: What else must be stored with an order, so that you can finish it after a crash?
    #fr: Que faut-il enregistrer de plus avec une commande, pour pouvoir la terminer après une panne ?
    outbox: Body | None = None  # The request that the bank has yet to answer.
    # </shop>


node = Node()
disk = Disk(node)
orders: dict[str, Order] = {}


@node.on("order")
def place_order(message: Message) -> None:
    body = message["body"]
    if body["order"] not in orders:
        order = Order(body["order"], body["animals"], "open" if are_available(body["animals"]) else "unpaid")
        payment = {"type": "pay", "order": order.id, "card": body["card"], "amount": PRICE * len(order.animals)}
        # <shop>
        #en: This asks the bank once, and at once. Put the request into an outbox instead.
        #fr: Ici, la banque est appelée une seule fois, et tout de suite. Passez plutôt par une boîte d'envoi.
        #: save(order)
        #: if order.status == "open":
        #:     node.call(node.peers[0], payment, lambda reply: on_bank_reply(order, reply), RETRY_S)
        if order.status == "open":
            order.outbox = payment
        save(order)
        send(order)
        # </shop>
    reply_with_status(message)


@node.on("cancel")
def cancel(message: Message) -> None:
    # <shop>
    #en: If the order is open, ask the bank to cancel its payment. Only the bank knows whether it is too late.
    #fr: Si la commande est ouverte, demandez à la banque d'annuler. Elle seule sait s'il est trop tard.
    order = orders.get(message["body"]["order"])
    if order is not None and order.status == "open":
        order.outbox = {"type": "cancel", "order": order.id}
        save(order)
        send(order)
    # </shop>
    reply_with_status(message)


def on_bank_reply(order: Order, reply: Message) -> None:
    # <shop>
    #en: A timeout arrives here too, as a reply of the type "error". What does it say about the payment?
    #fr: Un délai dépassé arrive ici aussi, comme une réponse de type "error". Que dit-il du paiement ?
    #: order.status = "paid" if reply["body"].get("status") == "paid" else "unpaid"
    #: save(order)
    # After an error or a timeout the outcome is unknown, so the request stays in the outbox.
    if reply["body"]["type"] != "error" and order.status == "open":
        order.status = "paid" if reply["body"]["status"] == "paid" else "unpaid"
        order.outbox = None
        save(order)
    # </shop>


# <shop>
def send(order: Order) -> None:
    """The request leaves after the flush. Otherwise the bank could charge an order that a crash then removes."""
    request = order.outbox
    if request is not None:
        disk.after_flush(lambda: node.call(node.peers[0], request, lambda reply: on_bank_reply(order, reply), RETRY_S))


def send_all() -> None:
    for order in orders.values():
        send(order)


# </shop>
@node.on("status")
def reply_with_status(message: Message) -> None:
    order = orders.get(message["body"]["order"])
    if order is None:
        node.error(message, KEY_DOES_NOT_EXIST, "there is no such order")
        return
    body = {"type": message["body"]["type"] + "_ok", "status": order.status}
    disk.after_flush(lambda: node.reply(message, body))


@node.on("audit")
def audit(message: Message) -> None:
    node.reply(message, {"type": "audit_ok", "orders": {order.id: order.status for order in orders.values()}})


def are_available(animals: list[str]) -> bool:
    return all(order.status == "unpaid" or set(animals).isdisjoint(order.animals) for order in orders.values())


def save(order: Order) -> None:
    """A record is a whole order, so a crash keeps all of its fields or none."""
    orders[order.id] = order
    disk.append(vars(order))


def recover(records: list[Body]) -> None:
    for record in records:
        orders[record["id"]] = Order(**record)
    # <shop>
    #en: From now on, repeat the requests that the bank has not answered.
    #fr: À partir d'ici, répétez les requêtes auxquelles la banque n'a pas répondu.
    node.every(RETRY_S, send_all)
    # </shop>


disk.load(recover)
node.run()
