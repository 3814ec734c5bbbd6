"""Compacts every 1.5 s, into several records that count only once the last is there. Five applied entries stay.

A leader begins with an empty entry, sends ahead of the acknowledgements, and prefers a snapshot to over 30 entries.
"""

from __future__ import annotations

import json
import random

from node import KEY_DOES_NOT_EXIST, PRECONDITION_FAILED, TEMPORARILY_UNAVAILABLE, Body, Disk, Message, Node, Timer

node = Node()
disk = Disk(node)


class Raft:
    def __init__(self) -> None:
        self.term = self.commit = self.saved = 0
        self.vote: str | None = None
        self.leader: str | None = None
        self.log: dict[int, Body] = {0: {"term": 0}}
        self.values: dict[object, object] = {}
        self.sessions: dict[str, Body] = {}
        self.votes: set[str] = set()
        self.sent: dict[str, int] = {}
        self.matched: dict[str, int] = {}
        self.timer: Timer | None = None

    def recover(self, records: list[Body]) -> None:
        snapshot: Body = {}
        for record in records:
            if "values" in record:
                snapshot = record
            elif "tail" in record:
                self.install(snapshot)
                self.log.update(record["tail"])
            else:
                self.replay(record)
        self.wait()
        node.every(1.5, lambda: self.checkpoint() if self.saved != self.commit else None)

    def replay(self, record: Body) -> None:
        if "vote" in record:
            self.term, self.vote = record["term"], record["vote"]
        else:
            self.log = {index: entry for index, entry in self.log.items() if index < record["index"]}
            self.log[record["index"]] = record["entry"]

    def save(self, **record: object) -> None:
        self.replay(record)
        disk.append(record)

    def snapshot(self) -> Body:
        last = {"last_index": self.commit, "last_term": self.log[self.commit]["term"]}
        return {**last, "values": list(reversed(self.values.items())), "sessions": self.sessions}

    def install(self, snapshot: Body) -> None:
        self.commit, self.values, self.sessions = snapshot["last_index"], dict(snapshot["values"]), snapshot["sessions"]
        self.log = {self.commit: {"term": snapshot["last_term"]}}

    def checkpoint(self) -> None:
        self.saved = self.commit
        self.log = {index: entry for index, entry in self.log.items() if index >= self.commit - 5}
        mark = disk.mark()
        disk.append(self.snapshot())
        disk.append({"tail": list(self.log.items())})
        self.save(term=self.term, vote=self.vote)
        disk.after_flush(lambda: disk.drop_before(mark))

    def promise(self, peer: str, **fields: object) -> None:
        body = {"term": self.term, **fields}
        if peer == node.id:
            disk.after_flush(lambda: self.receive({"src": peer, "body": body}))
        else:
            disk.after_flush(lambda: node.send(peer, body))

    def wait(self) -> None:
        if self.timer:
            self.timer.cancel()
        if self.leader == node.id:
            self.timer = node.every(0.05, self.broadcast)
        else:
            self.timer = node.after(random.uniform(0.15, 0.3), self.campaign)

    def campaign(self) -> None:
        self.leader, self.votes = None, set()
        self.save(term=self.term + 1, vote=node.id)
        self.wait()
        self.promise(node.id, type="vote", granted=True)
        last = max(self.log)
        for peer in node.peers:
            self.promise(peer, type="request_vote", last_index=last, last_term=self.log[last]["term"])

    def receive(self, message: Message) -> None:
        body = message["body"]
        if body["term"] > self.term:
            self.save(term=body["term"], vote=None)
            was_leader, self.leader = self.leader == node.id, None
            if was_leader:
                self.wait()
        if body["term"] == self.term:
            if body["type"] in ("append", "snapshot"):
                self.leader = message["src"]
                self.wait()
            getattr(self, f"on_{body['type']}")(message["src"], body)

    def on_request_vote(self, peer: str, body: Body) -> None:
        mine = (self.log[max(self.log)]["term"], max(self.log))
        granted = self.vote in (None, peer) and (body["last_term"], body["last_index"]) >= mine
        if granted:
            self.save(term=self.term, vote=peer)
            self.wait()
        self.promise(peer, type="vote", granted=granted)

    def on_vote(self, peer: str, body: Body) -> None:
        if self.leader is None and self.vote == node.id and body["granted"]:
            self.votes.add(peer)
            if node.id in self.votes and 2 * len(self.votes) > len(node.ids):
                self.leader = node.id
                self.sent, self.matched = dict.fromkeys(node.ids, max(self.log)), dict.fromkeys(node.ids, 0)
                self.wait()
                self.propose(None)

    def has(self, index: int, term: int) -> bool:
        return index < min(self.log) or (index in self.log and self.log[index]["term"] == term)

    def on_append(self, peer: str, body: Body) -> None:
        previous = body["prev_index"]
        if not self.has(previous, body["prev_term"]):
            self.promise(peer, type="appended", success=False, index=self.commit)
            return
        for index, entry in enumerate(body["entries"], previous + 1):
            if not self.has(index, entry["term"]):
                self.save(index=index, entry=entry)
        end = previous + len(body["entries"])
        self.apply(min(end, body["commit"]))
        self.promise(peer, type="appended", success=True, index=max(end, self.commit))

    def on_snapshot(self, peer: str, body: Body) -> None:
        if self.has(body["last_index"], body["last_term"]):
            self.apply(body["last_index"])
        else:
            self.install(body)
            self.checkpoint()
        self.promise(peer, type="appended", success=True, index=self.commit)

    def on_appended(self, peer: str, body: Body) -> None:
        if self.leader != node.id:
            return
        if body["success"]:
            self.matched[peer] = max(self.matched[peer], body["index"])
            index = sorted(self.matched.values())[(len(node.ids) - 1) // 2]
            if index > self.commit and self.log[index]["term"] == self.term:
                self.apply(index)
        else:
            self.sent[peer] = self.matched[peer]

    def broadcast(self) -> None:
        for peer in node.peers:
            previous = self.sent[peer]
            if previous < max(min(self.log), self.commit - 30):
                node.send(peer, {"type": "snapshot", "term": self.term, **self.snapshot()})
                previous = self.commit
            self.sent[peer] = max(self.log)
            entries = [self.log[index + 1] for index in range(previous, self.sent[peer])]
            place = {"prev_index": previous, "prev_term": self.log[previous]["term"]}
            node.send(peer, {"type": "append", "term": self.term, **place, "entries": entries, "commit": self.commit})

    def propose(self, op: Body | None) -> None:
        if self.leader == node.id:
            self.save(index=max(self.log) + 1, entry={"term": self.term, "op": op})
            self.broadcast()
            self.promise(node.id, type="appended", success=True, index=max(self.log))

    def apply(self, index: int) -> None:
        while self.commit < index:
            self.commit += 1
            op = self.log[self.commit]["op"]
            if op is None:
                continue
            client, request = op["client"], op["request"]
            if client not in self.sessions or self.sessions[client]["msg_id"] < request["msg_id"]:
                self.sessions[client] = {"msg_id": request["msg_id"], "result": self.execute(request)}
            if op["node"] == node.id and self.sessions[client]["msg_id"] == request["msg_id"]:
                node.reply({"src": client, "body": request}, self.sessions[client]["result"])

    def execute(self, request: Body) -> Body:
        kind, key = request["type"], request["key"]
        if kind != "write" and key not in self.values:
            return {"type": "error", "code": KEY_DOES_NOT_EXIST}
        if kind == "read":
            return {"type": "read_ok", "value": self.values[key]}
        if kind == "cas" and self.values[key] != request["from"]:
            return {"type": "error", "code": PRECONDITION_FAILED, "text": f"it is {json.dumps(self.values[key])}"}
        self.values[key] = request["to" if kind == "cas" else "value"]
        return {"type": f"{kind}_ok"}

    def request(self, message: Message) -> None:
        op = {"request": message["body"], "client": message["src"], "node": node.id}
        if self.leader is None:
            node.error(message, TEMPORARILY_UNAVAILABLE, "no leader")
        elif self.leader == node.id:
            self.propose(op)
        else:
            node.send(self.leader, {"type": "forward", "op": op})


raft = Raft()
disk.load(raft.recover)
for name in ("request_vote", "vote", "append", "appended", "snapshot"):
    node.on(name)(raft.receive)
for name in ("read", "write", "cas"):
    node.on(name)(raft.request)
node.on("forward")(lambda message: raft.propose(message["body"]["op"]))
node.run()
