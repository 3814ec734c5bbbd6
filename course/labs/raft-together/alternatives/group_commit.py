# Solves raft-disk, raft-clients and raft-together. Group commit: the changes of 5 ms become one record, with one flush
# at a time. A poll every 50 ms checks the deadline and sends heartbeats. A leader sends new entries after its own
# flush or with a heartbeat, and commits nothing that it has not flushed itself. No no-op.
import json
import random
import time
from collections.abc import Callable

from node import KEY_DOES_NOT_EXIST, PRECONDITION_FAILED, TEMPORARILY_UNAVAILABLE, Body, Disk, Message, Node

node = Node()
disk = Disk(node)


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


class Durable:
    """The term, the vote and the log. `changed` must follow each change."""

    def __init__(self) -> None:
        self.term = 0
        self.vote: str | None = None
        self.log: list[Body] = [{"term": 0, "op": None}]
        self.kept = 1  # So many entries are the same in the records.
        self.is_dirty = False
        self.is_busy = False
        self.waiting: list[tuple[int, Callable[[], None]]] = []

    @property
    def last(self) -> int:
        return len(self.log) - 1

    def restore(self, records: list[Body]) -> None:
        for record in records:
            self.term, self.vote = record["term"], record["vote"]
            self.log[record["kept"] :] = record["entries"]
        self.kept = len(self.log)

    def put(self, index: int, entry: Body) -> None:
        self.log[index:] = [entry]
        self.kept = min(self.kept, index)
        self.changed()

    def changed(self) -> None:
        self.is_dirty = True
        if not self.is_busy:
            self.is_busy = True
            node.after(0.005, self.write)

    def then(self, action: Callable[[], None]) -> None:
        """Runs the action when the present state is durable, unless the term has changed by then."""
        if self.is_busy:
            self.waiting.append((self.term, action))
        else:
            action()

    def write(self) -> None:
        if self.is_dirty:
            disk.append({"term": self.term, "vote": self.vote, "kept": self.kept, "entries": self.log[self.kept :]})
        self.kept, self.is_dirty = len(self.log), False
        batch, self.waiting = self.waiting, []

        def finish() -> None:
            for term, action in batch:
                if term == self.term:
                    action()
            if self.is_dirty or self.waiting:
                self.write()
            else:
                self.is_busy = False

        disk.after_flush(finish)


state = Durable()


class Raft:
    def __init__(self) -> None:
        self.role = "follower"
        self.leader: str | None = None
        self.votes: set[str] = set()
        self.deadline = 0.0
        self.commit = 0
        self.next: dict[str, int] = {}
        self.match: dict[str, int] = {}
        self.data: dict[str, object] = {}
        self.results: dict[tuple[str, int], Body] = {}
        self.taken: set[tuple[str, int]] = set()

    def start(self, records: list[Body]) -> None:
        state.restore(records)
        self.postpone()
        node.after(random.uniform(0, 0.05), self.start_polling)

    def start_polling(self) -> None:
        node.every(0.05, self.poll)

    def postpone(self) -> None:
        self.deadline = time.monotonic() + random.uniform(0.15, 0.235)

    def send_durably(self, peer: str, kind: str, **fields: object) -> None:
        state.then(lambda: node.send(peer, {"type": kind, "term": state.term, **fields}))

    def poll(self) -> None:
        if self.role == "leader":
            for peer in node.peers:
                self.replicate(peer)
        elif time.monotonic() >= self.deadline:
            state.term, state.vote = state.term + 1, node.id
            state.changed()
            self.role, self.leader, self.votes = "candidate", None, set()
            self.postpone()
            for peer in node.peers:
                self.send_durably(peer, "request_vote", last_index=state.last, last_term=state.log[-1]["term"])
            state.then(lambda: self.count(node.id))

    def count(self, voter: str) -> None:
        self.votes.add(voter)
        if self.role == "candidate" and node.id in self.votes and len(self.votes) * 2 > len(node.ids):
            self.role, self.leader = "leader", node.id
            self.next = dict.fromkeys(node.peers, state.last + 1)
            self.match = {**dict.fromkeys(node.peers, 0), node.id: state.last}
            self.poll()

    def replicate(self, peer: str) -> None:
        previous = self.next[peer] - 1
        body = {"type": "append", "term": state.term, "commit": self.commit, "entries": state.log[previous + 1 :]}
        node.send(peer, {**body, "prev_index": previous, "prev_term": state.log[previous]["term"]})

    def apply_until(self, index: int) -> None:
        while self.commit < index:
            self.commit += 1
            if (op := state.log[self.commit]["op"]) is None:
                continue
            key = (op["client"], op["request"]["msg_id"])
            if key not in self.results:
                self.results[key] = execute(self.data, op["request"])
            if op["node"] == node.id:
                node.reply({"src": op["client"], "body": op["request"]}, self.results[key])

    def advance(self) -> None:
        index = min(self.match[node.id], sorted(self.match.values(), reverse=True)[len(node.ids) // 2])
        if state.log[index]["term"] == state.term:
            self.apply_until(index)

    def propose(self, op: Body) -> None:
        if self.role != "leader":
            return
        index = state.last + 1
        state.put(index, {"term": state.term, "op": op})

        def count_own_copy() -> None:
            self.match[node.id] = index
            self.advance()
            if index == state.last:
                self.poll()

        state.then(count_own_copy)

    def on_client(self, message: Message) -> None:
        key = (message["src"], message["body"]["msg_id"])
        op = {"request": message["body"], "client": message["src"], "node": node.id}
        if self.leader is None:
            if key not in self.taken:
                node.error(message, TEMPORARILY_UNAVAILABLE, "no leader")
            return
        self.taken.add(key)
        if self.role == "leader":
            self.propose(op)
        else:
            node.send(self.leader, {"type": "forward", "op": op})

    def on_request_vote(self, peer: str, body: Body) -> None:
        is_current = (body["last_term"], body["last_index"]) >= (state.log[-1]["term"], state.last)
        granted = is_current and state.vote in {None, peer}
        if granted:
            state.vote = peer
            state.changed()
            self.postpone()
        self.send_durably(peer, "vote", granted=granted)

    def on_append(self, peer: str, body: Body) -> None:
        self.role, self.leader = "follower", peer
        self.postpone()
        index = body["prev_index"]
        if index > state.last or state.log[index]["term"] != body["prev_term"]:
            self.send_durably(peer, "appended", success=False, index=min(state.last, index // 2))
            return
        for entry in body["entries"]:
            index += 1
            if index > state.last or state.log[index]["term"] != entry["term"]:
                state.put(index, entry)
        self.send_durably(peer, "appended", success=True, index=index)
        state.then(lambda: self.apply_until(min(body["commit"], index)))

    def on_appended(self, peer: str, body: Body) -> None:
        if body["success"]:
            self.match[peer] = max(self.match[peer], min(body["index"], state.last))
            self.next[peer] = max(self.next[peer], self.match[peer] + 1)
            self.advance()
        elif self.next[peer] > self.match[peer] + 1:
            self.next[peer] = max(self.match[peer] + 1, min(self.next[peer] - 1, body["index"] + 1))
            self.replicate(peer)

    def on_peer(self, message: Message) -> None:
        peer, body = message["src"], message["body"]
        if body["term"] < state.term:
            return
        if body["term"] > state.term:
            if self.role != "follower":
                self.postpone()
            state.term, state.vote = body["term"], None
            state.changed()
            self.role, self.leader = "follower", None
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
node.on("forward")(lambda message: raft.propose(message["body"]["op"]))
disk.load(raft.start)
node.run()
