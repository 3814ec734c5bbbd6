"""A pet shop, or with ROLE=bank its bank. With STORE, their state is in a key/value store."""

import json
import os
import threading
import time
import uuid
from collections.abc import Callable
from functools import partial
from http.client import HTTPConnection, HTTPException
from http.server import BaseHTTPRequestHandler
from pathlib import Path
from socketserver import ThreadingTCPServer
from typing import Any, TypeVar
from urllib.parse import quote

HOST = os.environ.get("HOST", "127.0.0.1")
PORT = int(os.environ.get("PORT", "4001"))
ROLE = os.environ.get("ROLE", "shop")
BANK = os.environ.get("BANK", "127.0.0.1:4003")
STORE = os.environ.get("STORE", "")
# Groups that share a store need different keys.
GROUP = os.environ.get("GROUP", "")
KEY = quote(f"{GROUP}-{ROLE}" if GROUP else ROLE, safe="")

Json = dict[str, Any]
Reply = tuple[int, Json]
Result = TypeVar("Result")

ANIMALS = [
    {"name": "Rex", "species": "dog", "price": 12000},
    {"name": "Mimi", "species": "cat", "price": 8000},
    {"name": "Coco", "species": "parrot", "price": 25000},
    {"name": "Panpan", "species": "rabbit", "price": 3500},
    {"name": "Turbo", "species": "turtle", "price": 6000},
    {"name": "Bubble", "species": "fish", "price": 450},
]
NEW_SHOP = {"animals": ANIMALS, "sessions": {}, "baskets": {}, "purchases": {}}
NEW_BANK = {"cards": {"4242": 50000}, "payments": {}}
NEW_STATE = json.dumps(NEW_BANK if ROLE == "bank" else NEW_SHOP)

memory: Json = json.loads(NEW_STATE)
lock = threading.Lock()


def call(address: str, method: str, path: str, body: str, headers: Json, timeout: float) -> tuple[int, str, str]:
    """Returns the status, the body and the ETag of the response."""
    connection = HTTPConnection(address, timeout=timeout)
    try:
        connection.request(method, path, body.encode() or None, headers)
        response = connection.getresponse()
        return response.status, response.read().decode(), response.getheader("ETag", "")
    finally:
        connection.close()


def update(change: Callable[[Json], Result]) -> Result:
    """Applies a change as one step. It may run several times, so it must touch nothing but the state."""
    if not STORE:
        with lock:
            return change(memory)
    while True:
        status, before, version = call(STORE, "GET", f"/kv/{KEY}", "", {}, timeout=10)
        condition = {"If-Match": version}
        if status == 404:
            before, condition = NEW_STATE, {"If-None-Match": "*"}
        elif status != 200:
            raise OSError(f"store: {status}")
        state = json.loads(before)
        result = change(state)
        if state == json.loads(before):
            return result
        status, _, _ = call(STORE, "PUT", f"/kv/{KEY}", json.dumps(state), condition, timeout=10)
        if status == 200:
            return result
        # 412 means that somebody else has written meanwhile: begin again, from their state.
        if status != 412:
            raise OSError(f"store: {status}")


def is_text(value: object) -> bool:
    return isinstance(value, str) and value != ""


def is_cents(value: object, minimum: int) -> bool:
    return type(value) is int and value >= minimum


def pay(bank: Json, body: Json) -> Reply:
    card, amount = body.get("card"), body.get("amount")
    if not (is_text(body.get("id")) and is_text(card) and is_cents(amount, 1)):
        return 400, {"error": "expected id, card and a positive whole amount"}
    # Each id is decided once. A repetition gets the same answer, and moves no money.
    if body["id"] not in bank["payments"]:
        status = "paid" if bank["cards"].get(card, 0) >= amount else "declined"
        if status == "paid":
            bank["cards"][card] -= amount
        bank["payments"][body["id"]] = {"card": card, "amount": amount, "status": status}
    payment = bank["payments"][body["id"]]
    if (payment["card"], payment["amount"]) != (card, amount):
        return 422, {"error": "this id belongs to another payment"}
    return 200, {"status": payment["status"]}


def route_bank(bank: Json, route: str, body: Json) -> Reply:
    if route == "POST /payments":
        return pay(bank, body)
    if route == "POST /cards":
        if not (is_text(body.get("card")) and is_cents(body.get("balance"), 0)):
            return 400, {"error": "expected card and balance"}
        bank["cards"][body["card"]] = body["balance"]
        return 200, {}
    card = route.removeprefix("GET /cards/")
    if card in bank["cards"]:
        return 200, {"balance": bank["cards"][card]}
    return 404, {"error": "not found"}


def available(shop: Json) -> Json:
    """The animals that are in no paid or pending purchase, by name."""
    purchases = [purchase for purchase in shop["purchases"].values() if purchase["status"] != "declined"]
    taken = {name for purchase in purchases for name in purchase["animals"]}
    return {animal["name"]: animal for animal in shop["animals"] if animal["name"] not in taken}


def add_animal(shop: Json, body: Json) -> Reply:
    if not (is_text(body.get("name")) and is_text(body.get("species")) and is_cents(body.get("price"), 1)):
        return 400, {"error": "expected name, species and price"}
    if any(animal["name"] == body["name"] for animal in shop["animals"]):
        return 409, {"error": "this name is taken"}
    shop["animals"].append(body)
    return 200, {}


def buy(shop: Json, user: str, card: object) -> Reply:
    """Only records the purchase, which reserves its animals. The bank is called afterwards."""
    if not is_text(card):
        return 400, {"error": "expected card"}
    basket, animals = shop["baskets"].pop(user, []), available(shop)
    if not basket or any(name not in animals for name in basket):
        return 409, {"error": "the basket is empty, or an animal is gone"}
    purchase_id = str(uuid.uuid4())
    amount = sum(animals[name]["price"] for name in basket)
    purchase = {"user": user, "animals": basket, "card": card, "amount": amount, "status": "pending"}
    shop["purchases"][purchase_id] = purchase
    return 200, {"id": purchase_id}


def route_customer(shop: Json, route: str, body: Json, user: str) -> Reply:
    basket = shop["baskets"].get(user, [])
    if route == "GET /basket":
        return 200, {"animals": basket}
    if route == "POST /basket" and is_text(body.get("animal")) and body["animal"] in available(shop):
        shop["baskets"][user] = sorted({*basket, body["animal"]})
        return 200, {}
    if route == "POST /purchases":
        return buy(shop, user, body.get("card"))
    purchase = shop["purchases"].get(route.removeprefix("GET /purchases/"))
    if purchase and purchase["user"] == user:
        return 200, {"status": purchase["status"]}
    return 404, {"error": "not found"}


def route_shop(shop: Json, route: str, body: Json, token: str) -> Reply:
    if route == "GET /animals":
        return 200, {"animals": list(available(shop).values())}
    if route == "POST /animals":
        return add_animal(shop, body)
    if route == "POST /login":
        if not is_text(body.get("name")):
            return 400, {"error": "expected name"}
        token = str(uuid.uuid4())
        shop["sessions"][token] = body["name"]
        return 200, {"token": token}
    if not route.split()[1].startswith(("/basket", "/purchases")):
        return 404, {"error": "no such path"}
    if token not in shop["sessions"]:
        return 401, {"error": "log in first"}
    return route_customer(shop, route, body, shop["sessions"][token])


def ask_bank(purchase_id: str, purchase: Json) -> str:
    """Returns the bank's decision. Without one, the card may or may not have been charged."""
    payment = json.dumps({"id": purchase_id, "card": purchase["card"], "amount": purchase["amount"]})
    try:
        status, body, _ = call(BANK, "POST", "/payments", payment, {"Content-Type": "application/json"}, timeout=2)
        return str(json.loads(body)["status"]) if 200 <= status < 300 else "pending"
    except (OSError, HTTPException, ValueError, KeyError) as error:
        print(f"bank: {error}", flush=True)
        return "pending"


def record_decision(purchase_id: str, decision: str, shop: Json) -> None:
    shop["purchases"][purchase_id]["status"] = decision


def settle_purchases() -> None:
    """The pending purchases are the outbox: each is sent to the bank until the bank has decided."""
    while True:
        try:
            for purchase_id, purchase in update(lambda shop: list(shop["purchases"].items())):
                if purchase["status"] == "pending":
                    decision = ask_bank(purchase_id, purchase)
                    if decision in ("paid", "declined"):
                        update(partial(record_decision, purchase_id, decision))
        except (OSError, HTTPException, KeyError) as error:
            print(f"store: {error}", flush=True)
        time.sleep(0.3)


# Python's HTTPServer looks up its own host name before it listens, which can take half a minute on a Mac.
class Server(ThreadingTCPServer):
    allow_reuse_address = True
    daemon_threads = True
    request_queue_size = 128


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def do_GET(self) -> None:
        if self.path == "/" and ROLE == "shop":
            self.reply(200, "text/html", Path("page.html").read_bytes())
            return
        try:
            status, body = self.route()
        except (OSError, HTTPException) as error:
            status, body = 503, {"error": str(error)}
        self.reply(status, "application/json", json.dumps(body).encode())

    do_POST = do_GET

    def route(self) -> Reply:
        try:
            body = json.loads(self.read_body() or "{}")
        except ValueError:
            body = None
        if not isinstance(body, dict):
            return 400, {"error": "expected a JSON object"}
        route = f"{self.command} {self.path}"
        if ROLE == "bank":
            return update(lambda bank: route_bank(bank, route, body))
        token = self.headers.get("Authorization", "").removeprefix("Bearer ")
        return update(lambda shop: route_shop(shop, route, body, token))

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

    def reply(self, status: int, content_type: str, body: bytes) -> None:
        self.send_response(status)
        self.send_header("Content-Type", content_type)
        self.send_header("Content-Length", str(len(body)))
        self.send_header("Connection", "close")
        self.end_headers()
        self.wfile.write(body)


if ROLE == "shop":
    threading.Thread(target=settle_purchases, daemon=True).start()
print(f"{ROLE}: http://{HOST}:{PORT}", flush=True)
Server((HOST, PORT), Handler).serve_forever()
