"""The solution of the lab `causal-order`: no node shows an answer before its question."""

from __future__ import annotations

from collections import defaultdict
from typing import TypedDict

from node import Message, Node


class Post(TypedDict):
    """A message of the chat. `reply_to` is the id of the post that it answers, if it answers one."""

    id: str
    text: str
    reply_to: str | None


node = Node()
# The posts that `read` returns, by their ids. A dict keeps the order of insertion.
shown: dict[str, Post] = {}
# <causal-order>
#en: Keep the posts that have arrived too early.
#fr: Conservez les messages arrivés trop tôt.
# The answers that have arrived too early, by the id of their question.
held: defaultdict[str, list[Post]] = defaultdict(list)
# </causal-order>


def receive(post: Post) -> None:
    """Handles a post from a client or from another node. The same post may arrive several times."""
    # <causal-order>
    #en: This shows each post as it arrives. Show an answer only after its question.
    #fr: Ce code affiche chaque message dès son arrivée. N'affichez une réponse qu'après sa question.
    #: shown[post["id"]] = post
    question = post["reply_to"]
    if question is not None and question not in shown:
        held[question].append(post)
        return
    ready = [post]
    while ready:
        post = ready.pop(0)
        shown[post["id"]] = post
        # An answer may have answers of its own.
        ready += held.pop(post["id"], [])
    # </causal-order>


def send_until_confirmed(peer: str, post: Post) -> None:
    def check(reply: Message) -> None:
        if reply["body"]["type"] != "gossip_ok":
            node.after(0.25, lambda: send_until_confirmed(peer, post))

    node.call(peer, {"type": "gossip", "post": post}, check, timeout=0.5)


@node.on("post")
def on_post(request: Message) -> None:
    body = request["body"]
    post = Post(id=body["id"], text=body["text"], reply_to=body.get("reply_to"))
    receive(post)
    for peer in node.peers:
        send_until_confirmed(peer, post)
    node.reply(request, {"type": "post_ok"})


@node.on("gossip")
def on_gossip(request: Message) -> None:
    receive(request["body"]["post"])
    node.reply(request, {"type": "gossip_ok"})


@node.on("read")
def on_read(request: Message) -> None:
    node.reply(request, {"type": "read_ok", "messages": list(shown.values())})


node.run()
