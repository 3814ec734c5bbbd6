#!/usr/bin/env python3
"""A linearizable key/value store, replicated with Raft. A § names a section of the Raft paper.

    archipel lab scenes raft --bin examples/lab/raft.py
    archipel lab test -w lin-kv --bin examples/lab/raft.py --node-count 3 --concurrency 2n --nemesis partition,kill

Every request goes through the log, also a read. The log is never compacted. docs/lab.md describes the messages.
"""

from __future__ import annotations

import json
import random

from node import (
    KEY_DOES_NOT_EXIST,
    PRECONDITION_FAILED,
    TEMPORARILY_UNAVAILABLE,
    Action,
    Body,
    Disk,
    Message,
    Node,
    Timer,
)

HEARTBEAT_S = 0.05
ELECTION_TIMEOUT_S = (0.15, 0.3)
ENTRIES_PER_APPEND_MAX = 64
ENTRIES_SHOWN_MAX = 40

node = Node()


def canonical(value: object) -> str:
    """Returns the same text for equal JSON values."""
    return json.dumps(value, sort_keys=True)


def request_id(op: Body) -> str:
    """Returns what all copies of a request have in common."""
    return f"{op['client']} {op['request'].get('msg_id')}"


class Store:
    """The state machine. All nodes apply the same operations in the same order, and so get the same results."""

    def __init__(self) -> None:
        self.values: dict[str, object] = {}
        self.results: dict[str, Body] = {}

    def apply(self, op: Body) -> Body:
        """Returns the reply. A request that is in the log twice takes effect once (§8)."""
        if request_id(op) not in self.results:
            self.results[request_id(op)] = self.execute(op["request"])
        return self.results[request_id(op)]

    def execute(self, request: Body) -> Body:
        key = canonical(request.get("key"))
        if request["type"] == "write":
            self.values[key] = request.get("value")
            return {"type": "write_ok"}
        if key not in self.values:
            return {"type": "error", "code": KEY_DOES_NOT_EXIST, "text": "the key does not exist"}
        if request["type"] == "read":
            return {"type": "read_ok", "value": self.values[key]}
        if canonical(self.values[key]) != canonical(request.get("from")):
            return {"type": "error", "code": PRECONDITION_FAILED, "text": "the key has another value"}
        self.values[key] = request.get("to")
        return {"type": "cas_ok"}


class Raft:
    """One member of the cluster."""

    def __init__(self) -> None:
        # These three are on the disk. The log begins with a placeholder, so that the first entry has index 1.
        self.term = 0
        self.voted_for: str | None = None
        self.log: list[Body] = [{"term": 0, "op": None}]

        self.disk = Disk(node)
        self.store = Store()
        self.is_loaded = False
        self.role = "follower"
        self.leader: str | None = None
        self.commit = 0  # The entries up to this index are committed and applied.
        self.timer: Timer | None = None  # It starts the next election or, in a leader, the next heartbeat.
        self.waiting: set[str] = set()  # The requests to which this node owes a reply.
        self.votes: set[str] = set()
        self.next_index: dict[str, int] = {}
        self.match_index: dict[str, int] = {}

    @property
    def last_index(self) -> int:
        return len(self.log) - 1

    @property
    def majority(self) -> int:
        return len(node.ids) // 2 + 1

    def show(self) -> None:
        """Shows the state in the player. `log` has the terms of the last entries."""
        first = max(1, len(self.log) - ENTRIES_SHOWN_MAX)
        terms = [entry["term"] for entry in self.log[first:]]
        node.show({"role": self.role, "term": self.term, "commit": self.commit, "first_index": first, "log": terms})

    def set_timer(self, seconds: float, action: Action) -> None:
        if self.timer is not None:
            self.timer.cancel()
        self.timer = node.after(seconds, action)

    # The disk

    def recover(self, reply: Message) -> None:
        for record in reply["body"]["records"]:
            if "entries" in record:
                self.log[record["index"] :] = record["entries"]
            else:
                self.term, self.voted_for = record["term"], record["voted_for"]
        self.is_loaded = True
        self.become_follower()

    def save_vote(self, term: int, voted_for: str | None) -> None:
        self.term, self.voted_for = term, voted_for
        self.disk.append({"term": term, "voted_for": voted_for})

    def save_entries(self, index: int, entries: list[Body]) -> None:
        """Replaces the log from this index on."""
        self.log[index:] = entries
        self.disk.append({"index": index, "entries": entries})
        self.show()

    def send_after_flush(self, dest: str, body: Body) -> None:
        """A vote or an acknowledgement is a promise, which must hold after a crash."""
        self.disk.after_flush(lambda: node.send(dest, body))

    # Elections (§5.2)

    def on_peer_message(self, message: Message) -> None:
        if not self.is_loaded:
            return
        peer, body = message["src"], message["body"]
        if body["term"] > self.term:
            self.save_vote(body["term"], None)
            self.leader = None
            if self.role != "follower":
                self.become_follower()
            self.show()
        if body["type"] == "request_vote":
            self.on_request_vote(peer, body)
        elif body["type"] == "vote":
            self.on_vote(peer, body)
        elif body["type"] == "append":
            self.on_append(peer, body)
        else:
            self.on_appended(peer, body)

    def become_follower(self) -> None:
        self.role = "follower"
        self.reset_election_timer()
        self.show()

    def reset_election_timer(self) -> None:
        # With equal timeouts, the nodes would campaign at the same moment and split the vote again and again.
        self.set_timer(random.uniform(*ELECTION_TIMEOUT_S), self.campaign)

    def campaign(self) -> None:
        self.role, self.leader, self.votes = "candidate", None, set()
        self.save_vote(self.term + 1, node.id)
        self.reset_election_timer()
        self.show()
        term = self.term
        request = {"type": "request_vote", "term": term, "last_index": self.last_index}
        request["last_term"] = self.log[-1]["term"]

        def ask_for_votes() -> None:
            for peer in node.peers:
                node.send(peer, request)
            self.on_vote(node.id, {"term": term, "granted": True})

        self.disk.after_flush(ask_for_votes)

    def on_request_vote(self, candidate: str, body: Body) -> None:
        is_free = self.voted_for in (None, candidate)
        # A candidate whose log is behind may lack a committed entry (§5.4.1).
        is_up_to_date = (body["last_term"], body["last_index"]) >= (self.log[-1]["term"], self.last_index)
        granted = body["term"] == self.term and is_free and is_up_to_date
        if granted:
            self.save_vote(self.term, candidate)
            self.reset_election_timer()
        self.send_after_flush(candidate, {"type": "vote", "term": self.term, "granted": granted})

    def on_vote(self, voter: str, body: Body) -> None:
        if self.role == "candidate" and body["term"] == self.term and body["granted"]:
            self.votes.add(voter)
            if len(self.votes) >= self.majority:
                self.become_leader()

    def become_leader(self) -> None:
        self.role, self.leader = "leader", node.id
        self.next_index = dict.fromkeys(node.peers, self.last_index + 1)
        self.match_index = dict.fromkeys(node.ids, 0)
        node.log(f"leading term {self.term}")
        # Entries of earlier terms are committed only together with one of this term.
        self.propose(None)
        self.set_timer(HEARTBEAT_S, self.send_heartbeats)

    # The leader's side of replication (§5.3)

    def propose(self, op: Body | None) -> None:
        self.save_entries(self.last_index + 1, [{"term": self.term, "op": op}])
        self.replicate()
        # The leader counts towards the majority like a follower: when the entry is durable.
        stored = {"term": self.term, "success": True, "index": self.last_index}
        self.disk.after_flush(lambda: self.on_appended(node.id, stored))

    def send_heartbeats(self) -> None:
        self.replicate()
        self.set_timer(HEARTBEAT_S, self.send_heartbeats)

    def replicate(self) -> None:
        for peer in node.peers:
            self.send_append(peer)

    def send_append(self, peer: str) -> None:
        """Sends the entries that the peer has not acknowledged, so a heartbeat makes up for a lost message."""
        first = self.next_index[peer]
        entries = self.log[first : first + ENTRIES_PER_APPEND_MAX]
        previous = {"prev_index": first - 1, "prev_term": self.log[first - 1]["term"]}
        node.send(peer, {"type": "append", "term": self.term, **previous, "entries": entries, "commit": self.commit})

    def on_appended(self, peer: str, body: Body) -> None:
        if self.role != "leader" or body["term"] != self.term:
            return
        if not body["success"]:
            self.back_off(peer, body["index"])
        elif body["index"] > self.match_index[peer]:
            self.match_index[peer] = body["index"]
            self.next_index[peer] = body["index"] + 1
            if peer != node.id and self.last_index - body["index"] >= ENTRIES_PER_APPEND_MAX:
                self.send_append(peer)
            self.advance_commit()

    def back_off(self, peer: str, hint: int) -> None:
        """Tries an earlier entry, but none that the peer has acknowledged: the rejection may be a late one."""
        earlier = max(self.match_index[peer] + 1, min(self.next_index[peer] - 1, hint + 1))
        if earlier < self.next_index[peer]:
            self.next_index[peer] = earlier
            self.send_append(peer)

    def advance_commit(self) -> None:
        index = sorted(self.match_index.values(), reverse=True)[self.majority - 1]
        # An entry of an earlier term can still be replaced, even if a majority has it (§5.4.2, figure 8).
        if index > self.commit and self.log[index]["term"] == self.term:
            owing = {entry["op"]["node"] for entry in self.log[self.commit + 1 : index + 1] if entry["op"]}
            self.commit_through(index)
            # A peer whose client is waiting gets the news at once, the others with the next heartbeat.
            for peer in sorted(owing.intersection(node.peers)):
                self.send_append(peer)

    # The follower's side of replication

    def on_append(self, leader: str, body: Body) -> None:
        if body["term"] < self.term:
            self.answer_append(leader, False, self.last_index)
            return
        self.leader = leader
        if self.role != "follower":
            self.become_follower()
        self.reset_election_timer()
        previous, entries = body["prev_index"], body["entries"]
        if previous > self.last_index:
            self.answer_append(leader, False, self.last_index)
            return
        if self.log[previous]["term"] != body["prev_term"]:
            self.answer_append(leader, False, self.index_before_term(previous))
            return
        self.merge(previous + 1, entries)
        # Entries behind this index may be those of an earlier leader.
        confirmed = previous + len(entries)
        self.commit_through(min(body["commit"], confirmed))
        self.answer_append(leader, True, confirmed)

    def merge(self, first: int, entries: list[Body]) -> None:
        """Cuts the log only where it conflicts. Otherwise a late `append` would delete acknowledged entries."""
        for index, entry in enumerate(entries, first):
            if index > self.last_index or self.log[index]["term"] != entry["term"]:
                self.save_entries(index, entries[index - first :])
                return

    def index_before_term(self, index: int) -> int:
        """Lets the leader skip all entries of the conflicting term at once."""
        term = self.log[index]["term"]
        while index > self.commit and self.log[index]["term"] == term:
            index -= 1
        return index

    def answer_append(self, leader: str, success: bool, index: int) -> None:
        self.send_after_flush(leader, {"type": "appended", "term": self.term, "success": success, "index": index})

    # Clients (§8)

    def commit_through(self, index: int) -> None:
        if index <= self.commit:
            return
        for entry in self.log[self.commit + 1 : index + 1]:
            if entry["op"] is not None:
                self.apply(entry["op"])
        self.commit = index
        self.show()

    def apply(self, op: Body) -> None:
        result = self.store.apply(op)
        if op["node"] == node.id and request_id(op) in self.waiting:
            self.waiting.remove(request_id(op))
            node.reply({"src": op["client"], "body": op["request"]}, result)

    def on_request(self, message: Message) -> None:
        if self.leader is None:
            node.error(message, TEMPORARILY_UNAVAILABLE, "there is no leader")
            return
        op = {"request": message["body"], "client": message["src"], "node": node.id}
        self.waiting.add(request_id(op))
        if self.role == "leader":
            self.propose(op)
        else:
            node.send(self.leader, {"type": "forward", "op": op})

    def on_forward(self, message: Message) -> None:
        # Any other node drops it. An error would be wrong, because a copy may have reached the leader.
        if self.role == "leader":
            self.propose(message["body"]["op"])


raft = Raft()
node.on_init(lambda: node.call("disk", {"type": "load"}, raft.recover))
for kind in ("request_vote", "vote", "append", "appended"):
    node.on(kind)(raft.on_peer_message)
for kind in ("read", "write", "cas"):
    node.on(kind)(raft.on_request)
node.on("forward")(raft.on_forward)
node.run()
