# Everything happens on a tick of 100 ms: one record and one flush for all new posts, pushes, a fetch every second,
# presence every 0.9 s. A report counts for 4.5 s. A post is passed on once, and gets error 0 after 0.8 s.
import itertools
from dataclasses import dataclass

from node import Body, Disk, Message, Node

SEQUENCER = "n0"


@dataclass
class Reader:
    client: str
    cursor: int


node = Node()
disk = Disk(node)
ticks = itertools.count(1)
numbers: dict[str, int] = {}
texts: dict[int, str] = {}  # Only durable messages.
inbox: list[Message] = []
readers: dict[str, Reader] = {}
reports: dict[str, list[str]] = {}
ages: dict[str, int] = {}


def restore(records: list[list[Body]]) -> None:
    for batch in records:
        for post in batch:
            numbers[post["id"]] = post["number"]
            texts[post["number"]] = post["text"]


@node.on("post")
def on_post(message: Message) -> None:
    if node.id == SEQUENCER:
        inbox.append(message)
        return

    def relay(reply: Message) -> None:
        node.reply(message, {key: value for key, value in reply["body"].items() if not key.endswith(("_id", "_to"))})

    node.call(SEQUENCER, {"type": "post", "id": message["body"]["id"], "text": message["body"]["text"]}, relay, 0.8)


def write_batch() -> None:
    requests = inbox.copy()
    inbox.clear()
    batch: list[Body] = []
    for request in requests:
        body = request["body"]
        if body["id"] not in numbers:
            numbers[body["id"]] = len(numbers) + 1
            batch.append({"id": body["id"], "number": len(numbers), "text": body["text"]})

    def announce() -> None:
        restore([batch])
        for request in requests:
            node.reply(request, {"type": "post_ok", "number": numbers[request["body"]["id"]]})
        if batch:
            messages = [{"number": post["number"], "text": post["text"]} for post in batch]
            for peer in node.peers:
                node.send(peer, {"type": "publish", "messages": messages})

    if batch:
        disk.append(batch)
    disk.after_flush(announce)


def complete() -> int:
    return next(number for number in itertools.count() if number + 1 not in texts)


@node.on("publish")
@node.on("fetch_ok")
def learn(message: Message) -> None:
    for post in message["body"].get("messages", []):
        texts[post["number"]] = post["text"]


@node.on("fetch")
def on_fetch(message: Message) -> None:
    wanted = range(message["body"]["after"] + 1, complete() + 1)
    node.reply(message, {"type": "fetch_ok", "messages": [{"number": n, "text": texts[n]} for n in wanted]})


@node.on("join")
def on_join(message: Message) -> None:
    readers[message["body"]["user"]] = Reader(message["src"], message["body"]["after"])
    node.reply(message, {"type": "join_ok"})


@node.on("leave")
def on_leave(message: Message) -> None:
    push()
    readers.pop(message["body"]["user"], None)
    node.reply(message, {"type": "leave_ok"})


@node.on("present")
def on_present(message: Message) -> None:
    reports[message["src"]] = message["body"]["users"]
    ages[message["src"]] = 0


@node.on("who")
def on_who(message: Message) -> None:
    users = set(readers).union(*(names for peer, names in reports.items() if ages[peer] < 45))
    node.reply(message, {"type": "who_ok", "users": sorted(users, reverse=True)})


def push() -> None:
    for reader in readers.values():
        while reader.cursor + 1 in texts:
            reader.cursor += 1
            node.send(reader.client, {"type": "message", "number": reader.cursor, "text": texts[reader.cursor]})


def tick() -> None:
    count = next(ticks)
    for peer in ages:
        ages[peer] += 1
    if inbox:
        write_batch()
    push()
    if count % 10 == 1 and node.id != SEQUENCER:
        node.call(SEQUENCER, {"type": "fetch", "after": complete()}, learn, 2)
    if count % 9 == 1:
        for peer in node.peers:
            node.send(peer, {"type": "present", "users": list(readers)})


@node.on_init
def start() -> None:
    if node.id == SEQUENCER:
        disk.load(restore)
    node.every(0.1, tick)


node.run()
