"""The solution of the lab `agree`: nodes decide one value for each topic, with Paxos."""

import random
from collections import defaultdict
from collections.abc import Callable

from node import Body, Disk, Message, Node

node = Node()
disk = Disk(node)
decisions: dict[str, str] = {}
# <agree>
#en: Here the first node decides alone, so nothing is decided while it is down or cut off.
#en: Replace what you like, and invent your own messages: any majority must be able to decide.
#fr: Ici, le premier nœud décide seul : rien n'est donc décidé tant qu'il est en panne ou isolé.
#fr: Remplacez ce que vous voulez, et inventez vos messages : toute majorité doit pouvoir décider.
#:
#:
#: @node.on("propose")
#: def propose(request: Message) -> None:
#:     topic, value = request["body"]["topic"], request["body"]["value"]
#:     if node.id != node.ids[0]:
#:         body = {"type": "propose", "topic": topic, "value": value}
#:         node.call(node.ids[0], body, lambda reply: node.reply(request, reply["body"]))
#:         return
#:     if topic not in decisions:
#:         decisions[topic] = value
#:         disk.append({"topic": topic, "value": value})
#:     disk.after_flush(lambda: node.reply(request, {"type": "propose_ok", "decided": decisions[topic]}))
#:
#:
#: def recover(records: list[dict[str, str]]) -> None:
#:     for record in records:
#:         decisions[record["topic"]] = record["value"]
#:
#:
# For each topic: the highest round that this node has promised, and the round and the value of its latest vote.
voters: defaultdict[str, Body] = defaultdict(lambda: {"promised": 0, "voted_in": 0, "value": None})
highest_round: defaultdict[str, int] = defaultdict(int)
waiting: defaultdict[str, list[Message]] = defaultdict(list)


@node.on("propose")
def propose(request: Message) -> None:
    topic = request["body"]["topic"]
    waiting[topic].append(request)
    if topic in decisions:
        decide(topic, decisions[topic])
    elif len(waiting[topic]) == 1:
        start_round(topic, request["body"]["value"])


def start_round(topic: str, wish: str) -> None:
    """Collects promises and then votes, and starts a higher round later unless the topic is decided by then."""
    if topic in decisions:
        return
    highest_round[topic] += 1
    ballot = {"topic": topic, "round": highest_round[topic]}

    def ask_for_votes(promises: list[Body]) -> None:
        # An earlier round may have decided without anybody noticing. Then the latest vote has its value.
        latest = max(promises, key=lambda promise: promise["voted_in"])
        value = latest["value"] if latest["voted_in"] > 0 else wish
        ask_majority({"type": "accept", **ballot, "value": value}, lambda _votes: decide(topic, value))

    ask_majority({"type": "prepare", **ballot}, ask_for_votes)
    # With equal delays, two nodes could interrupt each other's rounds for ever.
    node.after(random.uniform(0.25, 0.5), lambda: start_round(topic, wish))


def ask_majority(body: Body, then: Callable[[list[Body]], None]) -> None:
    """Asks all nodes, including this one, and continues as soon as more than half of them have agreed."""
    granted: list[Body] = []

    def count(reply: Message) -> None:
        highest_round[body["topic"]] = max(highest_round[body["topic"]], reply["body"]["promised"])
        if reply["body"]["granted"]:
            granted.append(reply["body"])
            if len(granted) == len(node.ids) // 2 + 1:
                then(granted)

    for name in node.ids:
        node.call(name, body, count)


def decide(topic: str, value: str) -> None:
    decisions[topic] = value
    for request in waiting.pop(topic, []):
        node.reply(request, {"type": "propose_ok", "decided": value})


@node.on("prepare")
def prepare(request: Message) -> None:
    body = request["body"]
    # A node promises each round only once, so at most one proposer gets a majority for it.
    is_granted = body["round"] > voters[body["topic"]]["promised"]
    answer(request, {"promised": body["round"]} if is_granted else {})


@node.on("accept")
def accept(request: Message) -> None:
    body = request["body"]
    is_granted = body["round"] >= voters[body["topic"]]["promised"]
    vote = {"promised": body["round"], "voted_in": body["round"], "value": body["value"]}
    answer(request, vote if is_granted else {})


def answer(request: Message, change: Body) -> None:
    """Grants a request if it changes the voter, and refuses it otherwise. The reply waits for the disk."""
    topic = request["body"]["topic"]
    if change:
        voters[topic].update(change)
        disk.append([topic, change])
    reply = {"type": request["body"]["type"] + "_ok", "granted": bool(change), **voters[topic]}
    disk.after_flush(lambda: node.reply(request, reply))


def recover(records: list[tuple[str, Body]]) -> None:
    for topic, change in records:
        voters[topic].update(change)


# </agree>
disk.load(recover)
node.run()
