"""The solution of the lab `broadcast`: every node gets every value, although messages are lost."""

from collections import defaultdict

from node import Message, Node

node = Node()
values: set[int] = set()
neighbours: list[str] = []
# <broadcast>
#en: Keep track of the values that each neighbour has not confirmed yet.
#fr: Retenez les valeurs que chaque voisin n'a pas encore confirmées.
unconfirmed: defaultdict[str, set[int]] = defaultdict(set)
# </broadcast>


def learn(received: list[int], sender: str) -> None:
    """Handles values that a client or another node has sent."""
    # <broadcast>
    #en: This tells the neighbours once, and only about values from clients. Pass on every
    #en: value that is new to this node, and send it again until it is confirmed.
    #fr: Ce code ne prévient les voisins qu'une fois, et seulement des valeurs des clients. Faites
    #fr: suivre toute valeur nouvelle pour ce nœud, et renvoyez-la jusqu'à sa confirmation.
    #: values.update(received)
    #: if sender not in node.ids:
    #:     for neighbour in neighbours:
    #:         node.send(neighbour, {"type": "gossip", "messages": received})
    new = set(received) - values
    values.update(new)
    for neighbour in neighbours:
        if neighbour != sender:
            unconfirmed[neighbour] |= new
    # </broadcast>
    node.show({"values": len(values)})


# <broadcast>
def send_unconfirmed() -> None:
    """Sends one batch to each neighbour. The first attempt and the retries are the same code."""
    for neighbour, waiting in unconfirmed.items():
        if waiting:
            node.send(neighbour, {"type": "gossip", "messages": sorted(waiting)})


# </broadcast>
@node.on("gossip_ok")
def gossip_ok(reply: Message) -> None:
    # <broadcast>
    #en: The node reply["src"] confirms the values reply["body"]["messages"].
    #fr: Le nœud reply["src"] confirme les valeurs reply["body"]["messages"].
    #: pass
    unconfirmed[reply["src"]] -= set(reply["body"]["messages"])
    # </broadcast>


@node.on("gossip")
def gossip(request: Message) -> None:
    received = request["body"]["messages"]
    learn(received, request["src"])
    node.reply(request, {"type": "gossip_ok", "messages": received})


@node.on("broadcast")
def broadcast(request: Message) -> None:
    learn([request["body"]["message"]], request["src"])
    node.reply(request, {"type": "broadcast_ok"})


@node.on("read")
def read(request: Message) -> None:
    node.reply(request, {"type": "read_ok", "messages": sorted(values)})


@node.on("topology")
def topology(request: Message) -> None:
    neighbours[:] = request["body"]["topology"][node.id]
    node.reply(request, {"type": "topology_ok"})


@node.on_init
def start() -> None:
    # Until `topology` arrives, all other nodes are neighbours.
    neighbours[:] = node.peers
    # <broadcast>
    node.every(0.2, send_unconfirmed)
    # </broadcast>


node.run()
