"""Gossip: how many rounds does an update need to reach every node?"""

PULL = False  # Does the caller also take the version of its peer?
LOST_PERCENT = 0  # How many calls fail. Keep it below 100.
seed = 7


def random_below(limit: int) -> int:
    """Gives the same numbers in every run, and in both languages."""
    global seed
    seed = seed * 48271 % 2147483647
    return seed % limit


def gossip(before: list[int]) -> list[int]:
    """One round: each node calls another, and the higher version wins."""
    after, count = before.copy(), len(before)
    for node in range(count):
        peer = (node + 1 + random_below(count - 1)) % count
        if random_below(100) < LOST_PERCENT:
            continue
        after[peer] = max(after[peer], before[node])
        if PULL:
            after[node] = max(after[node], before[peer])
    return after


for size in [10, 100, 1000, 10000]:
    versions = [2] + [1] * (size - 1)
    rounds = 0
    while 1 in versions:
        versions = gossip(versions)
        rounds += 1
    print(f"{size} nodes: {rounds} rounds")
