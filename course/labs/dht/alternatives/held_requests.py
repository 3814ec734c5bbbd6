"""A newcomer holds requests back, retries every 0.9 s, and accepts late replies. A forwarded request has no timeout.

Fingers lie 1, 2 and 3 times a power of four away, and are looked up one at a time. Old values are never deleted.
"""

from __future__ import annotations

import itertools

from node import KEY_DOES_NOT_EXIST, PRECONDITION_FAILED, Body, Message, Node

node = Node()
steps = itertools.cycle([digit * 4**power for power in range(1, 5) for digit in (1, 2, 3)])
fingers: dict[int, Body] = {}
values: dict[int, object] = {}
given: dict[str, Body] = {}
held: list[Message] = []
me: Body = {}
predecessors: list[Body] = []  # The last is the current one.


def nearest(key: int) -> Body:
    return min([me, predecessors[-1], *fingers.values()], key=lambda contact: (contact["position"] - key) % 1024)


@node.on("join")
def join(request: Message) -> None:
    me.update(name=node.id, position=request["body"]["position"])
    if request["body"]["via"] is None:
        enter(request, me)
    else:
        insist(request, request["body"]["via"]["name"], {"type": "find", "key": me["position"]})


def insist(request: Message, dest: str, question: Body) -> None:
    """Repeats one step of the join, until any of its attempts has a clear answer."""

    def on_reply(reply: Message) -> None:
        body = reply["body"]
        if timer.is_cancelled or (body["type"] == "error" and body.get("code") != PRECONDITION_FAILED):
            return
        timer.cancel()
        if body["type"] == "find_ok":
            insist(request, body["owner"]["name"], {"type": "handover", "position": me["position"]})
        elif body["type"] == "handover_ok":
            values.update(body["items"])
            enter(request, body["predecessor"])
        else:
            insist(request, dest, {"type": "find", "key": me["position"]})

    timer = node.every(0.9, lambda: node.call(dest, question, on_reply))
    node.call(dest, question, on_reply)


def enter(request: Message, predecessor: Body) -> None:
    predecessors.append(predecessor)
    while held:
        serve(held.pop(0))
    node.reply(request, {"type": "join_ok"})
    node.every(0.6, refresh)


def refresh() -> None:
    key = (me["position"] - next(steps)) % 1024

    def on_reply(reply: Message) -> None:
        if reply["body"]["type"] == "find_ok":
            fingers[key] = reply["body"]["owner"]

    if nearest(key) != me:
        node.call(nearest(key)["name"], {"type": "find", "key": key}, on_reply)


def hand_over(message: Message) -> None:
    name, position = message["src"], message["body"]["position"]
    if name not in given and nearest(position) == me:
        owned = [key for key in values if nearest(key) == me]
        predecessors.append({"name": name, "position": position})
        items = [[key, values[key]] for key in reversed(owned) if nearest(key) != me]
        given[name] = {"type": "handover_ok", "predecessor": predecessors[-2], "items": items}
    node.reply(message, given.get(name, {"type": "error", "code": PRECONDITION_FAILED}))


def serve(message: Message) -> None:
    body = message["body"]
    if not predecessors:
        held.append(message)
    elif body["type"] == "handover":
        hand_over(message)
    elif nearest(body["key"]) != me:
        node.call(nearest(body["key"])["name"], body, lambda reply: node.reply(message, reply["body"]))
    elif body["type"] == "find":
        node.reply(message, {"type": "find_ok", "owner": me})
    elif body["type"] == "write":
        values[body["key"]] = body["value"]
        node.reply(message, {"type": "write_ok"})
    elif body["key"] in values:
        node.reply(message, {"type": "read_ok", "value": values[body["key"]]})
    else:
        node.error(message, KEY_DOES_NOT_EXIST, "no value")


for kind in ("handover", "find", "read", "write"):
    node.on(kind)(serve)
node.run()
