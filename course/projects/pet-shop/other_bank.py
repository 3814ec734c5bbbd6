"""A bank that uses each freedom of the protocol. A payment with an unknown card is pending until that exists."""

import json
import os
import threading
from http.server import BaseHTTPRequestHandler
from socketserver import ThreadingTCPServer
from typing import Any

# The statuses of the responses to the first payment, to the second, and so on. The last one has the decision.
STATUSES = [[503, 500, 202, 201], [200, 504, 202], [599, 500, 299], [200]]

cards = {"4242": 50000}
payments: dict[str, dict[str, Any]] = {}
lock = threading.Lock()


def pay(payment_id: object, card: object, amount: object) -> tuple[int, object]:
    if not (isinstance(payment_id, str) and isinstance(card, str) and type(amount) is int and amount > 0):
        return 400, "id and card must be strings, and amount a positive whole number"
    if payment_id not in payments:
        if card not in cards:
            return 200, {"status": "pending"}
        is_paid = cards[card] >= amount
        if is_paid:
            cards[card] -= amount
        statuses = list(STATUSES[len(payments) % len(STATUSES)])
        payments[payment_id] = {"request": (card, amount), "is_paid": is_paid, "statuses": statuses}
    payment = payments[payment_id]
    if payment["request"] != (card, amount):
        return 422, "This id belongs to another payment"
    decision, opposite = ("paid", "declined") if payment["is_paid"] else ("declined", "paid")
    if len(payment["statuses"]) == 1:
        return payment["statuses"][0], {"note": f"not {opposite}", "status": decision}
    status = payment["statuses"].pop(0)
    if status in (500, 504):
        return status, {"status": opposite}
    return status, "Please try again" if status > 500 else {"status": "pending"}


# Python's HTTPServer looks up its own host name before it listens, which can take half a minute on a Mac.
class Server(ThreadingTCPServer):
    allow_reuse_address = True
    daemon_threads = True
    request_queue_size = 128


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def do_GET(self) -> None:
        card = self.path.removeprefix("/cards/")
        if card in cards:
            self.reply(200, {"currency": "EUR", "balance": cards[card]})
        else:
            self.reply(404, "Not found")

    def do_POST(self) -> None:
        try:
            body = dict(json.loads(self.read_body()))
        except (TypeError, ValueError):
            body = {}
        with lock:
            if self.headers.get_content_type() != "application/json":
                self.reply(415, "Content-Type must be application/json")
            elif self.path == "/payments":
                self.reply(*pay(body.get("id"), body.get("card"), body.get("amount")))
            elif self.path == "/cards":
                cards[body["card"]] = body["balance"]
                self.reply(201, {})
            else:
                self.reply(404, "Not found")

    def read_body(self) -> bytes:
        """A client either announces the length of the body, or sends it in chunks."""
        if "Transfer-Encoding" not in self.headers:
            return self.rfile.read(int(self.headers.get("Content-Length", 0)))
        body = b""
        while size := int(self.rfile.readline().split(b";")[0], 16):
            body += self.rfile.read(size + 2)[:size]
        while self.rfile.readline().strip():
            pass
        return body

    def reply(self, status: int, body: object) -> None:
        print(self.command, self.path, status, json.dumps(body), flush=True)
        text = body if isinstance(body, str) else json.dumps(body, indent=2)
        self.send_response_only(status)
        self.send_header("Content-Type", "text/plain" if isinstance(body, str) else "application/json")
        self.send_header("Content-Length", str(len(text)))
        self.send_header("Connection", "close")
        self.end_headers()
        self.wfile.write(text.encode())


Server((os.environ["HOST"], int(os.environ["PORT"])), Handler).serve_forever()
