"""A shopping basket that every node may change at any time: an observed-remove set."""

from __future__ import annotations

# <basket>
import uuid

# </basket>
from node import Body, Message, Node

GOSSIP_INTERVAL_S = 0.2

node = Node()


class Basket:
    """This node's copy of the basket."""

    # <basket>
    #en: A set of items cannot tell "added there" from "removed here". Choose a state that can, and write `merge`.
    #fr: Un ensemble d'articles confond « ajouté là-bas » et « retiré ici ». Changez d'état, puis écrivez `merge`.
    #: def __init__(self) -> None:
    #:     self.content: set[str] = set()
    #:
    #: def add(self, item: str) -> None:
    #:     self.content.add(item)
    #:
    #: def remove(self, item: str) -> None:
    #:     self.content.discard(item)
    #:
    #: def items(self) -> list[str]:
    #:     return sorted(self.content)
    #:
    #: def state(self) -> Body:
    #:     """Returns what the peers get. It must be JSON, which has lists but no sets."""
    #:     return {"content": sorted(self.content)}
    #:
    #: def merge(self, state: Body) -> None:
    #:     """Takes in the state of a peer. It may be old, and it may arrive many times."""
    def __init__(self) -> None:
        self.additions: dict[str, str] = {}  # The item of each addition, by a tag that no other addition has.
        self.tombstones: set[str] = set()  # The tags of the additions that were cancelled.

    def add(self, item: str) -> None:
        self.additions[uuid.uuid4().hex] = item

    def remove(self, item: str) -> None:
        """Cancels the additions that this node has seen, and no others."""
        self.tombstones.update(tag for tag, added in self.additions.items() if added == item)

    def items(self) -> list[str]:
        return sorted({item for tag, item in self.additions.items() if tag not in self.tombstones})

    def state(self) -> Body:
        return {"additions": self.additions, "tombstones": sorted(self.tombstones)}

    def merge(self, state: Body) -> None:
        """Both parts only grow, so neither the order of merges nor their repetition matters."""
        self.additions.update(state["additions"])
        self.tombstones.update(state["tombstones"])

    # </basket>


basket = Basket()


@node.on("add")
def add(message: Message) -> None:
    basket.add(message["body"]["item"])
    node.reply(message, {"type": "add_ok"})


@node.on("remove")
def remove(message: Message) -> None:
    basket.remove(message["body"]["item"])
    node.reply(message, {"type": "remove_ok"})


@node.on("read")
def read(message: Message) -> None:
    node.reply(message, {"type": "read_ok", "items": basket.items()})


@node.on("gossip")
def receive_gossip(message: Message) -> None:
    basket.merge(message["body"]["state"])


def send_gossip() -> None:
    for peer in node.peers:
        node.send(peer, {"type": "gossip", "state": basket.state()})


node.every(GOSSIP_INTERVAL_S, send_gossip)
node.run()
