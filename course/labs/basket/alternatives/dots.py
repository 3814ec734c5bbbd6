# A set without tombstones: live dots and a version vector. The whole state goes out only every 0.9 s.
from node import Message, Node

node = Node()
seen: dict[str, int] = {}
live: set[tuple[str, str, int]] = set()


@node.on("add")
def add(message: Message) -> None:
    seen[node.id] = seen.get(node.id, 0) + 1
    live.add((message["body"]["item"], node.id, seen[node.id]))
    node.reply(message, {"type": "add_ok"})


@node.on("remove")
def remove(message: Message) -> None:
    live.difference_update([dot for dot in live if dot[0] == message["body"]["item"]])
    node.reply(message, {"type": "remove_ok"})


@node.on("read")
def read(message: Message) -> None:
    node.reply(message, {"type": "read_ok", "items": sorted({dot[0] for dot in live}, reverse=True)})


@node.on("dots")
def merge(message: Message) -> None:
    theirs = {(item, writer, count) for item, writer, count in message["body"]["live"]}
    their_seen = message["body"]["seen"]
    live.difference_update([dot for dot in live - theirs if dot[2] <= their_seen.get(dot[1], 0)])
    live.update(dot for dot in theirs if dot[2] > seen.get(dot[1], 0))
    for writer, count in their_seen.items():
        seen[writer] = max(seen.get(writer, 0), count)


def spread() -> None:
    for peer in node.peers:
        node.send(peer, {"type": "dots", "live": sorted(live), "seen": seen})


@node.on_init
def start() -> None:
    node.every(0.9, spread)


node.run()
