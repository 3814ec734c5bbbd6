# Vector clocks: a post waits for all that its author's node showed. Every 0.8 s each peer gets one batch with the own
# posts that it has not confirmed; the confirmation travels in the batch of the other direction.
from node import Body, Message, Node

node = Node()
own: list[Body] = []
shown: list[Body] = []
clock: dict[str, int] = {}
confirmed: dict[str, int] = {}
held: dict[tuple[str, int], Body] = {}


def show(author: str, post: Body) -> None:
    clock[author] = clock.get(author, 0) + 1
    shown.append({"id": post["id"], "text": post["text"]})


@node.on("post")
def on_post(message: Message) -> None:
    body = message["body"]
    if all(post["id"] != body["id"] for post in shown):
        own.append({"id": body["id"], "text": body["text"], "needs": dict(clock)})
        show(node.id, body)
    node.reply(message, {"type": "post_ok"})


@node.on("read")
def on_read(message: Message) -> None:
    node.reply(message, {"type": "read_ok", "messages": shown})


def release_one() -> bool:
    for key, post in held.items():
        if all(clock.get(name, 0) >= count for name, count in post["needs"].items()):
            show(key[0], held.pop(key))
            return True
    return False


@node.on("batch")
def on_batch(message: Message) -> None:
    author, body = message["src"], message["body"]
    confirmed[author] = max(confirmed.get(author, 0), body["clock"].get(node.id, 0))
    for post in body["posts"]:
        position = post["needs"].get(author, 0)
        if position >= clock.get(author, 0):
            held[author, position] = post
    while release_one():
        pass


def spread() -> None:
    for peer in node.peers:
        node.send(peer, {"type": "batch", "clock": clock, "posts": own[confirmed.get(peer, 0) :]})


node.every(0.8, spread)
node.run()
