"""A shopping cart as a CRDT: an observed-remove set."""

from dataclasses import dataclass


@dataclass
class Cart:
    added: dict[str, str]  # The item of each addition, by its unique tag.
    removed: set[str]  # Tombstones: the tags of cancelled additions.


def merge(a: Cart, b: Cart) -> Cart:
    """Keeps every addition and every tombstone of both carts."""
    return Cart(a.added | b.added, a.removed | b.removed)


def items(cart: Cart) -> list[str]:
    """The items that have an addition without a tombstone."""
    tags = cart.added.keys() - cart.removed
    return sorted({cart.added[tag] for tag in tags})


# During the partition, A adds a pen and B removes the book.
a = Cart({"A1": "book", "A2": "pen"}, set())
b = Cart({"A1": "book"}, {"A1"})
print("A with B:", *items(merge(a, b)))
print("B with A:", *items(merge(b, a)))
print("and A again:", *items(merge(merge(b, a), a)))
