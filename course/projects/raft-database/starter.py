"""Your own library for the Raft of the labs. README.md describes each stage."""

import os
from collections.abc import Callable
from pathlib import Path
from typing import Any

HOST = os.environ.get("HOST", "127.0.0.1")
PORT = int(os.environ.get("PORT", "4001"))
NAME = os.environ.get("NAME", "n1")
PEERS = dict(peer.split("=") for peer in os.environ.get("PEERS", "").split(",") if peer)
DATA = Path(os.environ.get("DATA", f"data/{NAME}"))

TEMPORARILY_UNAVAILABLE = 11
KEY_DOES_NOT_EXIST = 20
PRECONDITION_FAILED = 22

Body = dict[str, Any]
Message = dict[str, Any]
Action = Callable[[], None]


class Timer:
    def cancel(self) -> None:
        pass  # TODO (stage 2)


class Node:
    def __init__(self) -> None:
        self.id, self.peers, self.ids = NAME, list(PEERS), sorted([NAME, *PEERS])
        self.handlers: dict[str, Callable[[Message], None]] = {}
        self.init_actions: list[Action] = []

    def on(self, kind: str) -> Callable[[Callable[[Message], None]], None]:
        return lambda handler: self.handlers.update({kind: handler})

    def on_init(self, action: Action) -> None:
        self.init_actions.append(action)

    def error(self, request: Message, code: int, text: str) -> None:
        self.reply(request, {"type": "error", "code": code, "text": text})

    def run(self) -> None:
        print(f"{NAME}: http://{HOST}:{PORT}")
        # TODO (stage 1): start an HTTP server that responds to GET /status.

    def after(self, seconds: float, action: Action) -> Timer:
        return Timer()  # TODO (stage 2)

    def show(self, state: Body) -> None:
        pass  # TODO (stage 2)

    def send(self, dest: str, body: Body) -> None:
        pass  # TODO (stage 3)

    def reply(self, request: Message, body: Body) -> None:
        pass  # TODO (stage 4)


# TODO (stage 7): keep the records in a file. Until then, this disk forgets everything.
class Disk:
    def __init__(self, node: Node) -> None:
        pass

    def append(self, record: Any) -> None:
        pass

    def after_flush(self, action: Action) -> None:
        action()

    # Only a Raft with snapshots calls these two. It also works if the old records are kept.
    def mark(self) -> int:
        return 0

    def drop_before(self, mark: int) -> None:
        pass

    def load(self, on_records: Callable[[list[Any]], None]) -> None:
        on_records([])
