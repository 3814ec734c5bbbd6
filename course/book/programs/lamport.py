"""Lamport clocks: an effect gets a higher timestamp than its cause."""

# Each event: its name, its node, and the event whose message it receives.
EVENTS = [
    ("a", "Ada", ""), ("b", "Ada", ""), ("c", "Cleo", ""), ("d", "Ben", "b"),
    ("e", "Ben", ""), ("f", "Ada", ""), ("g", "Cleo", "e"), ("h", "Ben", "f"),
]


def tick(clock: int, received: int) -> int:
    """The next timestamp. Without a message, `received` is 0."""
    return max(clock, received) + 1


clocks: dict[str, int] = {}
stamps: dict[str, int] = {}
for event, node, send in EVENTS:
    clocks[node] = tick(clocks.get(node, 0), stamps.get(send, 0))
    stamps[event] = clocks[node]

# A total order: sort by timestamp, and break ties by the node's name.
for event, node, send in sorted(EVENTS, key=lambda e: (stamps[e[0]], e[1])):
    note = f" receives {send}" if send else ""
    print(f"{stamps[event]} {node}: {event}{note}")
