"""Two buyers have seen the last ticket. Compare-and-set sells it once."""

store = {"tickets": 1}


def compare_and_set(key: str, expected: int, new: int) -> bool:
    """The store runs one call at a time, from start to end."""
    if store.get(key) != expected:
        return False
    store[key] = new
    return True


seen = store["tickets"]  # Both read before either writes.
for buyer in ["Ada", "Bob"]:
    is_sold = compare_and_set("tickets", seen, seen - 1)
    print(buyer, "has a ticket" if is_sold else "must read again")
