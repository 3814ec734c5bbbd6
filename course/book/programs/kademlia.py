"""A Kademlia lookup among 100 nodes with 8-bit ids, one query at a time."""

K = 1  # The size of a bucket.
NODES = [index * 37 % 256 for index in range(100)]
KEY = 0b11110101


def distance(a: int, b: int) -> int:
    """XOR: the earlier two ids differ, the further apart they are."""
    return a ^ b


def contacts(node: int) -> list[int]:
    """The node itself, and up to K others for each length of shared prefix."""
    buckets: list[list[int]] = [[] for _ in range(9)]
    for other in NODES:
        buckets[distance(node, other).bit_length()].append(other)
    return [other for bucket in buckets for other in bucket[:K]]


print(f"key  {KEY:08b}")
node = NODES[0]
while True:
    print(f"node {node:08b} is at distance {distance(node, KEY)}")
    closest = min(contacts(node), key=lambda other: distance(other, KEY))
    if closest == node:
        break
    node = closest
