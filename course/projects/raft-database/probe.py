"""Takes the place of Raft, and shows in /status whether the learner's library calls it for one event at a time."""

import importlib
import os
import sys
import time

os.chdir(os.environ["LIBRARY"])
sys.path.insert(0, os.getcwd())
node = importlib.import_module("node").Node()

running: list[str] = []
state: dict[str, object] = {"role": "follower", "term": 0}


def report(**fields: object) -> None:
    state.update(fields)
    node.show(dict(state))


def handle(kind: str) -> None:
    """Takes long enough for another thread to come in."""
    running.append(kind)
    if len(kinds := sorted(running)) > 1:
        report(overlap=", ".join(kinds))
    time.sleep(0.03)
    running.remove(kind)


def on_timer() -> None:
    # This timer is due while the event that cancels it is still running.
    timer = node.after(0.001, lambda: report(fired_after_cancel=True))
    handle("after")
    timer.cancel()
    node.after(0.005, on_timer)


def on_read(request: object) -> None:
    handle("GET /kv/")
    node.reply(request, {"type": "read_ok", "value": "Ada"})


node.on_init(lambda: node.after(0.005, on_timer))
node.on("vote")(lambda _: handle("POST /raft"))
node.on("read")(on_read)
node.run()
