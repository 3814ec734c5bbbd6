"""A bank for any shop: it has cards with a balance, and executes each payment number once.

It implements the API of `archipel openapi bank`, and keeps all data in memory.
"""

import hashlib
import hmac
import json
import os
import secrets
import threading
from http.server import BaseHTTPRequestHandler
from socketserver import ThreadingTCPServer
from urllib.parse import parse_qs, unquote, urlsplit

SECRET = secrets.token_bytes(32)
CENTS_MAX = 2**53

cards = {}  # token: {card, lastFour, opened, balance}
payments = {}  # number: {number, card, amount, state}
one_at_a_time = threading.Lock()


class Refused(Exception):
    """An error response with its HTTP status."""

    def __init__(self, status, code, message):
        super().__init__(message)
        self.status, self.code = status, code


def card_of(body):
    """Returns the token and last four digits of a card. The full number is not stored."""
    number = body.get("cardNumber")
    digits = number.replace(" ", "").replace("-", "") if isinstance(number, str) else ""
    if not (12 <= len(digits) <= 19 and digits.isascii() and digits.isdigit() and is_luhn(digits)):
        raise Refused(400, "bad_card", "This is not a card number: a digit is wrong, missing or too many.")
    token = hmac.new(SECRET, digits.encode(), hashlib.sha256).hexdigest()[:32]
    return {"card": token, "lastFour": digits[-4:]}


def is_luhn(digits):
    """Whether the check digit is right (Luhn)."""
    doubled = [int(digit) * (1 + place % 2) for place, digit in enumerate(reversed(digits))]
    return sum(value - 9 if value > 9 else value for value in doubled) % 10 == 0


def cents(body, name, least):
    """Returns an amount, which must be an integer."""
    amount = body.get(name)
    if type(amount) is not int or not least <= amount <= CENTS_MAX:
        raise Refused(400, "bad_field", f"The field {name!r} must be a whole number from {least} to {CENTS_MAX}.")
    return amount


def open_card(body):
    card, balance = card_of(body), cents(body, "balance", 0)
    known = cards.setdefault(card["card"], {**card, "opened": balance, "balance": balance})
    if known["opened"] != balance:
        raise Refused(409, "known", "Not done: this card was opened before, with another balance.")
    return 201, known


def pay(number, body):
    """Charges the card once. A repeated request gets the same response."""
    amount, card = cents(body, "amount", 1), body.get("card")
    known = payments.get(number)
    if known is None:
        covers = card in cards and cards[card]["balance"] >= amount
        if covers:
            cards[card]["balance"] -= amount
        known = {"number": number, "card": card, "amount": amount, "state": "paid" if covers else "declined"}
        payments[number] = known
    elif known["state"] != "cancelled" and (known["card"], known["amount"]) != (card, amount):
        raise Refused(422, "differs", "Not done: this number is that of another payment.")
    return 200, {"number": number, "state": known["state"]}


def cancel(number):
    """Cancels a payment that may still arrive. A completed payment stays."""
    mark = {"number": number, "card": "0" * 32, "amount": 0, "state": "cancelled"}
    return 200, {"number": number, "state": payments.setdefault(number, mark)["state"]}


def page(rows, query):
    after, limit = query.get("after", [""])[0], int(query.get("limit", ["1000"])[0])
    return [rows[key] for key in sorted(rows) if key > after][:limit]


def answer(method, path, query, body):
    """Handles a request and returns a status and a body."""
    match method, path.split("/")[1:]:
        case "POST", ["cards"]:
            return open_card(body)
        case "POST", ["tokens"]:
            return 200, card_of(body)
        case "PUT", ["payments", number] if number:
            return pay(unquote(number), body)
        case "DELETE", ["payments", number] if number:
            return cancel(unquote(number))
        case "GET", ["payments"]:
            return 200, {"payments": page(payments, query)}
        case "GET", ["cards"]:
            return 200, {"cards": page(cards, query)}
    raise Refused(404, "no_such_route", "There is nothing here.")


# Python's HTTPServer looks up its own host name before it listens, which can take half a minute on a Mac.
class Server(ThreadingTCPServer):
    allow_reuse_address = True
    daemon_threads = True


class Counter(BaseHTTPRequestHandler):
    """Handles one request at a time."""

    protocol_version = "HTTP/1.1"

    def handle_any(self):
        length = int(self.headers.get("Content-Length") or 0)
        text = self.rfile.read(length)
        try:
            body = json.loads(text or b"{}")
            if not isinstance(body, dict):
                raise ValueError
            url = urlsplit(self.path)
            with one_at_a_time:
                status, said = answer(self.command, url.path, parse_qs(url.query), body)
        except ValueError:
            status, said = 400, {"error": "The body is no JSON object.", "code": "not_json"}
        except Refused as refused:
            status, said = refused.status, {"error": str(refused), "code": refused.code}
        text = json.dumps(said).encode()
        self.send_response(status)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(text)))
        self.end_headers()
        self.wfile.write(text)

    do_GET = do_POST = do_PUT = do_DELETE = handle_any

    def log_message(self, *_):
        """Does not log requests."""


if __name__ == "__main__":
    port = int(os.environ.get("PORT", "3701"))
    server = Server(("127.0.0.1", port), Counter)
    print(f"The bank is open at http://127.0.0.1:{port}.", flush=True)
    try:
        server.serve_forever()
    except KeyboardInterrupt:
        pass
