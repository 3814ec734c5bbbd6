# The lab `pay-once`. course/labs/README.md explains the marks.

from node import Message, Node

node = Node()
balance = 1000
# <pay-once>
#en: What do you have to remember about the payments that you have made?
#fr: Que devez-vous retenir des paiements déjà effectués ?
answers: dict[str, int] = {}  # For each payment, the balance right after it.
# </pay-once>


@node.on("pay")
def pay(message: Message) -> None:
    global balance
    payment, amount = message["body"]["payment"], message["body"]["amount"]
    # <pay-once>
    #en: Charge each payment once, and give all its copies the same answer.
    #fr: Ne débitez chaque paiement qu'une fois, et donnez la même réponse à toutes ses copies.
    #: balance -= amount
    #: node.reply(message, {"type": "pay_ok", "balance": balance})
    if payment not in answers:
        balance -= amount
        answers[payment] = balance
    node.reply(message, {"type": "pay_ok", "balance": answers[payment]})
    # </pay-once>


node.run()
