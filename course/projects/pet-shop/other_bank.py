"""A bank that uses each freedom of the protocol. It tells its decision only at the third request."""

import json
import os
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any

cards = {"4242": 50000}
payments: dict[str, dict[str, Any]] = {}
lock = threading.Lock()


def pay(payment_id: object, card: object, amount: object) -> tuple[int, object]:
    if not (isinstance(payment_id, str) and isinstance(card, str) and type(amount) is int and amount > 0):
        return 400, "id and card must be strings, and amount a positive whole number"
    if payment_id not in payments:
        is_paid = cards.get(card, 0) >= amount
        if is_paid:
            cards[card] -= amount
        payments[payment_id] = {"request": (card, amount), "is_paid": is_paid, "attempts": 0}
    payment = payments[payment_id]
    if payment["request"] != (card, amount):
        return 422, "This id belongs to another payment"
    payment["attempts"] += 1
    if payment["attempts"] == 1:
        return 503, "Please try again"
    if payment["attempts"] == 2:
        return 202, {"status": "pending"}
    return 201, {"prepaid": False, "status": "paid" if payment["is_paid"] else "declined"}


class Handler(BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        card = self.path.removeprefix("/cards/")
        if card in cards:
            self.reply(200, {"currency": "EUR", "balance": cards[card]})
        else:
            self.reply(404, "Not found")

    def do_POST(self) -> None:
        try:
            body = dict(json.loads(self.rfile.read(int(self.headers.get("Content-Length", 0)))))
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

    def reply(self, status: int, body: object) -> None:
        print(self.command, self.path, status, json.dumps(body), flush=True)
        text = body if isinstance(body, str) else json.dumps(body, indent=2)
        self.send_response_only(status)
        self.send_header("Content-Type", "text/plain" if isinstance(body, str) else "application/json")
        self.send_header("Content-Length", str(len(text)))
        self.end_headers()
        self.wfile.write(text.encode())


ThreadingHTTPServer((os.environ["HOST"], int(os.environ["PORT"])), Handler).serve_forever()
