# Solves raft-vote. One poll every 50 ms, with a random phase, checks the deadline and sends the heartbeats.
# Requests of an earlier term are ignored.
import random
import time

from node import Body, Message, Node

node = Node()


class Election:
    def __init__(self) -> None:
        self.term = 0
        self.vote: str | None = None
        self.role = "follower"
        self.votes: set[str] = set()
        self.deadline = 0.0

    def start(self) -> None:
        self.postpone()
        node.after(random.uniform(0, 0.05), self.start_polling)

    def start_polling(self) -> None:
        node.every(0.05, self.poll)

    def postpone(self) -> None:
        self.deadline = time.monotonic() + random.uniform(0.15, 0.245)

    def tell_all(self, body: Body) -> None:
        for peer in node.peers:
            node.send(peer, {**body, "term": self.term})

    def poll(self) -> None:
        if self.role == "leader":
            self.tell_all({"type": "append", "prev_index": 0, "prev_term": 0, "entries": [], "commit": 0})
        elif time.monotonic() >= self.deadline:
            self.term += 1
            self.role, self.vote, self.votes = "candidate", node.id, set()
            self.postpone()
            self.tell_all({"type": "request_vote", "last_index": 0, "last_term": 0})
            self.count(node.id)

    def count(self, voter: str) -> None:
        self.votes.add(voter)
        if self.role == "candidate" and len(self.votes) * 2 > len(node.ids):
            self.role = "leader"
            self.poll()

    def handle(self, message: Message) -> None:
        sender, body = message["src"], message["body"]
        if body["term"] < self.term:
            return
        if body["term"] > self.term:
            if self.role != "follower":
                self.postpone()
            self.term, self.vote, self.role = body["term"], None, "follower"
        if body["type"] == "request_vote":
            self.vote = self.vote or sender
            if self.vote == sender:
                self.postpone()
            node.send(sender, {"type": "vote", "term": self.term, "granted": self.vote == sender})
        elif body["type"] == "vote" and body["granted"]:
            self.count(sender)
        elif body["type"] == "append":
            self.role = "follower"
            self.postpone()
            node.send(sender, {"type": "appended", "term": self.term, "success": True, "index": 0})


election = Election()
for kind in ("request_vote", "vote", "append", "appended"):
    node.on(kind)(election.handle)
node.on_init(election.start)
node.run()
