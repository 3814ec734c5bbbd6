# Batches of 200 ms, a retry only every 4 s, gossip without msg_id. A value also goes back to where it came from.
from node import Message, Node

RETRY_TICKS = 20

node = Node()
values: set[int] = set()
neighbours: list[str] = []
acknowledged: set[tuple[str, int]] = set()
waits: dict[tuple[str, int], int] = {}


@node.on("topology")
def topology(message: Message) -> None:
    neighbours[:] = message["body"]["topology"].get(node.id, [])
    node.reply(message, {"type": "topology_ok"})


@node.on("broadcast")
def broadcast(message: Message) -> None:
    values.add(message["body"]["message"])
    node.reply(message, {"type": "broadcast_ok"})


@node.on("read")
def read(message: Message) -> None:
    node.reply(message, {"type": "read_ok", "messages": sorted(values, reverse=True)})


@node.on("gossip")
def gossip(message: Message) -> None:
    values.update(message["body"]["messages"])
    node.reply(message, {"type": "gossip_ok", "messages": message["body"]["messages"]})


@node.on("gossip_ok")
def gossip_ok(message: Message) -> None:
    acknowledged.update((message["src"], value) for value in message["body"]["messages"])


def tick() -> None:
    for neighbour in neighbours:
        batch = []
        for value in sorted(values):
            key = (neighbour, value)
            if key in acknowledged:
                continue
            waits[key] = waits.get(key, 0) - 1
            if waits[key] <= 0:
                waits[key] = RETRY_TICKS
                batch.append(value)
        if batch:
            node.send(neighbour, {"type": "gossip", "messages": batch})


node.every(0.2, tick)
node.run()
