"""What the adapters for MongoDB and PostgreSQL share: the messages of `archipel chaos`, each in its own thread."""

from __future__ import annotations

import json
import sys
import threading
from collections.abc import Callable
from typing import Any

Body = dict[str, Any]
NOT_DONE, UNKNOWN = 11, 13


class NotDoneError(Exception):
    """The request has had no effect, and never will. After any other exception, its outcome is unknown."""


def serve(handle: Callable[[Body], Body]) -> None:
    """Answers each request with the fields that `handle` returns."""
    output = threading.Lock()

    def respond(message: Body) -> None:
        request = message["body"]
        try:
            reply = {"type": f"{request['type']}_ok", **handle(request)}
        except Exception as error:  # noqa: BLE001 - each driver has errors of its own
            code = NOT_DONE if isinstance(error, NotDoneError) else UNKNOWN
            reply = {"type": "error", "code": code, "text": str(error)}
        body = {**reply, "in_reply_to": request["msg_id"]}
        with output:
            print(json.dumps({"src": message["dest"], "dest": message["src"], "body": body}), flush=True)

    for line in sys.stdin:
        message = json.loads(line)
        if message["body"]["type"] != "init":
            threading.Thread(target=respond, args=(message,), daemon=True).start()
