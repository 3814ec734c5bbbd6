"""The store hides a write, and holds fetches back, until the old leases have ended. It repeats its invalidations.

A cache retries after a whole second, and still uses the late reply to an earlier fetch.
"""

from __future__ import annotations

import time
from collections import defaultdict
from dataclasses import dataclass, field

from node import Message, Node

node = Node()


@dataclass
class Copy:
    """What a cache knows of a key between two invalidations."""

    value: object = None
    end: float = -1.0
    fetches: int = 0
    readers: list[tuple[float, Message]] = field(default_factory=list)


@dataclass
class Row:
    """A key in the store. Only the latest lease of each cache counts."""

    value: object = None
    leases: dict[str, object] = field(default_factory=dict)
    writes: list[Message] = field(default_factory=list)
    fetches: list[Message] = field(default_factory=list)


copies: dict[str, Copy] = defaultdict(Copy)
rows: dict[str, Row] = defaultdict(Row)


@node.on("read")
def read(message: Message) -> None:
    key = message["body"]["key"]
    copy = copies[key]
    if node.id == "n0":
        node.reply(message, {"type": "read_ok", "value": rows[key].value})
    elif time.monotonic() < copy.end:
        node.reply(message, {"type": "read_ok", "value": copy.value})
    else:
        copy.readers.append((time.monotonic(), message))
        if len(copy.readers) == 1:
            ask(key, copy)


def ask(key: str, copy: Copy) -> None:
    copy.fetches += 1
    number, end = copy.fetches, time.monotonic() + 2

    def fill(reply: Message) -> None:
        if end > copy.end:
            copy.value, copy.end = reply["body"]["value"], end
        while copy.readers and copy.readers[0][0] < copy.end:
            node.reply(copy.readers.pop(0)[1], {"type": "read_ok", "value": copy.value})

    def retry() -> None:
        if copy.fetches != number or not copy.readers:
            return
        if copies[key] is copy:
            ask(key, copy)
        else:
            while copy.readers:
                read(copy.readers.pop()[1])

    node.call("n0", {"type": "fetch", "key": key}, fill)
    node.after(1, retry)


@node.on("invalidate")
def invalidate(message: Message) -> None:
    copies.pop(message["body"]["key"], None)
    node.reply(message, {"type": "invalidate_ok"})


@node.on("fetch")
def fetch(message: Message) -> None:
    row = rows[message["body"]["key"]]
    if row.writes:
        row.fetches.append(message)
        return
    lease = row.leases[message["src"]] = object()
    node.after(2, lambda: release(row, message["src"], lease))
    node.reply(message, {"type": "fetch_ok", "value": row.value})


@node.on("write")
def write(message: Message) -> None:
    key = message["body"]["key"]
    row = rows[key]
    row.writes.append(message)
    if len(row.writes) == 1:
        for cache, lease in row.leases.items():
            revoke(key, cache, lease)
    publish(row)


def revoke(key: str, cache: str, lease: object) -> None:
    if rows[key].leases.get(cache) is lease:
        node.call(cache, {"type": "invalidate", "key": key}, lambda _: release(rows[key], cache, lease))
        node.after(0.3, lambda: revoke(key, cache, lease))


def release(row: Row, cache: str, lease: object) -> None:
    if row.leases.get(cache) is lease:
        del row.leases[cache]
        publish(row)


def publish(row: Row) -> None:
    if row.leases or not row.writes:
        return
    row.value = row.writes[-1]["body"]["value"]
    while row.writes:
        node.reply(row.writes.pop(), {"type": "write_ok"})
    while row.fetches:
        fetch(row.fetches.pop())


node.run()
