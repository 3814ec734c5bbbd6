"""A shop with an outbox, and a bank that decides each payment once."""

# The bank's database.
balances = {"ada": 100}
payments: dict[int, str] = {}
# The shop's database.
purchases: dict[int, str] = {}
outbox: dict[int, tuple[str, int]] = {}


def pay(key: int, card: str, amount: int) -> str:
    """One transaction at the bank. A known key gets its stored result."""
    if key in payments:
        return payments[key]
    payments[key] = "paid" if balances[card] >= amount else "declined"
    if payments[key] == "paid":
        balances[card] -= amount
    return payments[key]


def cancel(key: int) -> str:
    """An earlier result stands. Otherwise a tombstone blocks the payment."""
    if key not in payments:
        payments[key] = "cancelled"
    return payments[key]


def buy(key: int, card: str, amount: int) -> None:
    """One transaction at the shop stores the purchase and its message."""
    purchases[key] = "being paid"
    outbox[key] = (card, amount)


def deliver_messages() -> None:
    """Hands each message to the bank, and its result to the shop."""
    for key, (card, amount) in list(outbox.items()):
        purchases[key] = pay(key, card, amount)
        del outbox[key]


def report(event: str, key: int) -> None:
    print(f"{event}: purchase {key} {purchases[key]}, {balances['ada']} left")


buy(1, "ada", 30)
pay(1, *outbox[1])  # The shop crashes before it stores this result.
report("crash", 1)
deliver_messages()
report("restart", 1)

buy(2, "ada", 30)
cancel(2)  # The cancellation overtakes the payment.
deliver_messages()
report("late payment", 2)
