# Solves raft-log and raft-leaders. One entry in each message, with up to six messages in flight to a peer. A new
# leader appends a no-op. Requests of an earlier term are ignored.
import json
import random

from node import KEY_DOES_NOT_EXIST, PRECONDITION_FAILED, TEMPORARILY_UNAVAILABLE, Body, Message, Node, Timer

WINDOW = 6

node = Node()


def execute(data: dict[str, object], request: Body) -> Body:
    key = json.dumps(request["key"])
    if request["type"] == "write":
        data[key] = request["value"]
        return {"type": "write_ok"}
    if key not in data:
        return {"type": "error", "code": KEY_DOES_NOT_EXIST, "text": "no such key"}
    if request["type"] == "read":
        return {"type": "read_ok", "value": data[key]}
    if data[key] != request["from"]:
        return {"type": "error", "code": PRECONDITION_FAILED, "text": "another value"}
    data[key] = request["to"]
    return {"type": "cas_ok"}


class Raft:
    def __init__(self) -> None:
        self.term = 0
        self.vote: str | None = None
        self.role = "follower"
        self.votes: set[str] = set()
        self.log: list[Body] = [{"term": 0, "op": None}]
        self.commit = 0
        self.data: dict[str, object] = {}
        self.next: dict[str, int] = {}
        self.match: dict[str, int] = {}
        self.sent: dict[str, int] = {}
        self.timer: Timer | None = None

    @property
    def last(self) -> int:
        return len(self.log) - 1

    def send(self, peer: str, kind: str, **fields: object) -> None:
        node.send(peer, {"type": kind, "term": self.term, **fields})

    def restart_timer(self) -> None:
        if self.timer is not None:
            self.timer.cancel()
        if self.role == "leader":
            self.timer = node.every(0.05, self.heartbeat)
        else:
            self.timer = node.after(random.uniform(0.15, 0.3), self.campaign)

    def campaign(self) -> None:
        self.term += 1
        self.role, self.vote, self.votes = "candidate", node.id, set()
        self.restart_timer()
        for peer in node.peers:
            self.send(peer, "request_vote", last_index=self.last, last_term=self.log[-1]["term"])
        self.count(node.id)

    def count(self, voter: str) -> None:
        self.votes.add(voter)
        if self.role == "candidate" and len(self.votes) * 2 > len(node.ids):
            self.role = "leader"
            self.next = dict.fromkeys(node.peers, self.last + 1)
            self.match = dict.fromkeys(node.peers, 0)
            self.log.append({"term": self.term, "op": None})
            self.restart_timer()
            self.heartbeat()

    def send_entry(self, peer: str, index: int) -> None:
        entries, previous = self.log[index : index + 1], self.log[index - 1]["term"]
        self.send(peer, "append", prev_index=index - 1, prev_term=previous, entries=entries, commit=self.commit)
        self.sent[peer] = min(index, self.last)

    def fill_window(self, peer: str) -> None:
        if self.match[peer] + 1 == self.next[peer]:
            for index in range(max(self.sent[peer], self.match[peer]), min(self.last, self.match[peer] + WINDOW)):
                self.send_entry(peer, index + 1)

    def heartbeat(self) -> None:
        for peer in node.peers:
            self.send_entry(peer, self.next[peer])
            self.fill_window(peer)

    def apply_until(self, index: int) -> None:
        while self.commit < index:
            self.commit += 1
            if (op := self.log[self.commit]["op"]) is not None:
                result = execute(self.data, op["request"])
                if op["node"] == node.id:
                    node.reply({"src": op["client"], "body": op["request"]}, result)

    def advance(self) -> None:
        index = sorted([self.last, *self.match.values()], reverse=True)[len(node.ids) // 2]
        if self.log[index]["term"] == self.term:
            self.apply_until(index)

    def on_client(self, message: Message) -> None:
        if self.role != "leader":
            node.error(message, TEMPORARILY_UNAVAILABLE, "not the leader")
            return
        op = {"request": message["body"], "client": message["src"], "node": node.id}
        self.log.append({"term": self.term, "op": op})
        for peer in node.peers:
            self.fill_window(peer)
        self.advance()

    def on_request_vote(self, peer: str, body: Body) -> None:
        is_current = (body["last_term"], body["last_index"]) >= (self.log[-1]["term"], self.last)
        granted = is_current and self.vote in {None, peer}
        if granted:
            self.vote = peer
            self.restart_timer()
        self.send(peer, "vote", granted=granted)

    def on_append(self, peer: str, body: Body) -> None:
        self.role = "follower"
        self.restart_timer()
        index = body["prev_index"]
        if index > self.last or self.log[index]["term"] != body["prev_term"]:
            self.send(peer, "appended", success=False, index=min(self.last, index - 1))
            return
        for entry in body["entries"]:
            index += 1
            if index > self.last or self.log[index]["term"] != entry["term"]:
                self.log[index:] = [entry]
        self.apply_until(min(body["commit"], index))
        self.send(peer, "appended", success=True, index=index)

    def on_appended(self, peer: str, body: Body) -> None:
        if body["success"]:
            self.match[peer] = max(self.match[peer], min(body["index"], self.last))
            self.next[peer] = max(self.next[peer], self.match[peer] + 1)
            self.advance()
            self.fill_window(peer)
        elif self.next[peer] > self.match[peer] + 1:
            self.next[peer] = max(self.match[peer] + 1, min(self.next[peer] - 1, body["index"] + 1))
            self.send_entry(peer, self.next[peer])

    def on_peer(self, message: Message) -> None:
        peer, body = message["src"], message["body"]
        if body["term"] < self.term:
            return
        if body["term"] > self.term:
            was_follower = self.role == "follower"
            self.term, self.vote, self.role = body["term"], None, "follower"
            if not was_follower:
                self.restart_timer()
        if body["type"] == "request_vote":
            self.on_request_vote(peer, body)
        elif body["type"] == "vote" and body["granted"]:
            self.count(peer)
        elif body["type"] == "append":
            self.on_append(peer, body)
        elif body["type"] == "appended" and self.role == "leader":
            self.on_appended(peer, body)


raft = Raft()
for name in ("request_vote", "vote", "append", "appended"):
    node.on(name)(raft.on_peer)
for name in ("read", "write", "cas"):
    node.on(name)(raft.on_client)
node.on_init(raft.restart_timer)
node.run()
