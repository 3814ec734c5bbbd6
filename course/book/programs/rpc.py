"""A shop calls a function of a bank, over a network that loses messages."""

import json
from itertools import count

LOST_MESSAGES = [5, 7]
message_numbers = count(1)
balances = {"Ada": 100}


def bank_charge(name: str, euros: int) -> bool:
    if balances[name] < euros:
        return False
    balances[name] -= euros
    return True


def serve(request: str) -> str:
    """The server: decodes a request, and calls the function that it names."""
    call = json.loads(request)
    function = {"charge": bank_charge}[call["method"]]
    return json.dumps({"result": function(*call["params"])})


def transmit(message: str) -> str:
    """The network: if it loses a message, the caller's timeout expires."""
    number = next(message_numbers)
    if number in LOST_MESSAGES:
        print(f"  message {number} is lost")
        raise TimeoutError
    return message


def charge(name: str, euros: int) -> bool:
    """The stub: it looks like the bank's function, but sends a request."""
    request = json.dumps({"method": "charge", "params": [name, euros]})
    response = transmit(serve(transmit(request)))
    return bool(json.loads(response)["result"])


def pay(euros: int) -> str:
    try:
        return "done" if charge("Ada", euros) else "refused"
    except TimeoutError:
        return "unknown"


for price in [20, 500, 20, 20]:
    print(f"Charge {price} euros")
    print(f"  outcome: {pay(price)}; balance at the bank: {balances['Ada']}")
