"""Computes where a key is stored: by hash, by range and on a ring.
A fourth machine moves most keys by hash, and about a quarter otherwise."""

from bisect import bisect_left, bisect_right
from itertools import cycle, product
from string import ascii_lowercase

# The first key of each range. A fourth machine splits the third range.
STARTS = ["", "i", "q", "u"]


def hash_text(text):
    """FNV-1a, with three more lines that scatter similar texts."""
    number = 2_166_136_261
    for byte in text.encode():
        number = (number ^ byte) * 16_777_619 % 2**32
    number = (number ^ (number >> 16)) * 0x21F0AAAD % 2**32
    number = (number ^ (number >> 15)) * 0x735A2D97 % 2**32
    return number ^ (number >> 15)


def place_by_hash(key, machines):
    return hash_text(key) % machines


def place_by_range(key, machines):
    return bisect_right(STARTS[:machines], key) - 1


def build_ring(machines):
    """Each machine has 100 points on the ring."""
    points = product(range(machines), range(100))
    return sorted(
        (hash_text(f"{machine} {point}"), machine) for machine, point in points
    )


def place_on_ring(key, ring):
    """The next point on the ring decides. After the last comes the first."""
    following = bisect_left(ring, (hash_text(key), 0))
    return ring[following % len(ring)][1]


ring, new_ring = build_ring(3), build_ring(4)
for key in ["alice", "steve", "zoe"]:
    by_hash, by_range = place_by_hash(key, 3), place_by_range(key, 3)
    on_ring = place_on_ring(key, ring)
    print(f"{key}: machine {by_hash} by hash,", end=" ")
    print(f"{by_range} by range, {on_ring} on the ring")

by_hash = by_range = on_ring = 0
for letter, number in zip(cycle(ascii_lowercase), range(1, 1001)):
    key = f"{letter}{number}"
    by_hash += place_by_hash(key, 3) != place_by_hash(key, 4)
    by_range += place_by_range(key, 3) != place_by_range(key, 4)
    on_ring += place_on_ring(key, ring) != place_on_ring(key, new_ring)
print("Of 1,000 keys, a fourth machine moves:")
print(f"{by_hash} by hash, {by_range} by range, {on_ring} on the ring")
