"""Raft as an actor with an inbox, in asyncio and without the library.

It takes all waiting messages, then looks at its timer, flushes, and only then sends. It handles nothing during a flush.
"""

from __future__ import annotations

import asyncio
import itertools
import json
import random
import sys
from typing import Any

Body = dict[str, Any]

HEARTBEAT_S = 0.05
ELECTION_TIMEOUT_S = (0.18, 0.28)


class Store:
    """The state machine, which executes each request once."""

    def __init__(self) -> None:
        self.values: dict[object, object] = {}
        self.results: dict[tuple[str, int], Body] = {}

    def apply(self, op: Body) -> Body:
        request_id = op["client"], op["request"]["msg_id"]
        if request_id not in self.results:
            self.results[request_id] = self.execute(op["request"])
        return self.results[request_id]

    def execute(self, request: Body) -> Body:
        kind, key = request["type"], request["key"]
        if kind != "write" and key not in self.values:
            return {"type": "error", "code": 20}
        if kind == "read":
            return {"type": "read_ok", "value": self.values[key]}
        if kind == "cas" and self.values[key] != request["from"]:
            return {"type": "error", "code": 22}
        self.values[key] = request["to" if kind == "cas" else "value"]
        return {"type": f"{kind}_ok"}


class Actor:
    """One member of the cluster."""

    def __init__(self) -> None:
        self.loop = asyncio.get_running_loop()
        self.inbox: asyncio.Queue[Body | None] = asyncio.Queue()  # None stands for the timer.
        self.outbox: list[tuple[str, Body]] = []
        self.disk_calls: dict[int, asyncio.Future[Body]] = {}
        self.message_ids = itertools.count(1)
        self.needs_flush = False
        self.due = 0.0
        self.name = ""
        self.peers: list[str] = []
        self.term = 0
        self.voted_for: str | None = None
        self.log: list[Body] = []
        self.role = "follower"
        self.leader: str | None = None
        self.votes: set[str] = set()
        self.previous: dict[str, int] = {}
        self.matched: dict[str, int] = {}
        self.commit = 0
        self.store = Store()

    def write(self, dest: str, body: Body) -> None:
        print(json.dumps({"src": self.name, "dest": dest, "body": body}), flush=True)

    def send(self, dest: str, **body: object) -> None:
        self.outbox.append((dest, body))

    async def call_disk(self, kind: str) -> Body:
        message_id = next(self.message_ids)
        reply: asyncio.Future[Body] = self.loop.create_future()
        self.disk_calls[message_id] = reply
        self.write("disk", {"type": kind, "msg_id": message_id})
        return await reply

    def save(self, record: Body) -> None:
        self.needs_flush = True
        self.write("disk", {"type": "append", "record": record})

    def save_vote(self, term: int, voted_for: str | None) -> None:
        self.term, self.voted_for = term, voted_for
        self.save({"term": term, "voted_for": voted_for})

    def save_entry(self, index: int, entry: Body) -> None:
        self.log[index - 1 :] = [entry]
        self.save({"index": index, "entry": entry})

    def term_at(self, index: int) -> int:
        return self.log[index - 1]["term"] if index else 0

    def reset_election_timer(self) -> None:
        self.due = self.loop.time() + random.uniform(*ELECTION_TIMEOUT_S)

    async def start(self, init: Body) -> None:
        self.name = init["body"]["node_id"]
        self.peers = [name for name in init["body"]["node_ids"] if name != self.name]
        for record in (await self.call_disk("load"))["records"]:
            if "entry" in record:
                self.log[record["index"] - 1 :] = [record["entry"]]
            else:
                self.term, self.voted_for = record["term"], record["voted_for"]
        self.write(init["src"], {"type": "init_ok", "in_reply_to": init["body"]["msg_id"]})
        self.reset_election_timer()

    async def run(self) -> None:
        await self.start(await self.inbox.get() or {})
        while True:
            alarm = self.loop.call_at(self.due + 1e-6, self.inbox.put_nowait, None)
            batch = [await self.inbox.get()]
            batch += [self.inbox.get_nowait() for _ in range(self.inbox.qsize())]
            alarm.cancel()
            for message in filter(None, batch):
                self.handle(message["src"], message["body"])
            if self.loop.time() >= self.due:
                (self.send_heartbeats if self.role == "leader" else self.campaign)()
            if self.needs_flush:
                self.needs_flush = False
                await self.call_disk("flush")
            while self.outbox:
                self.write(*self.outbox.pop(0))

    def handle(self, src: str, body: Body) -> None:
        if body.get("term", 0) > self.term:
            if self.role == "leader":
                self.reset_election_timer()
            self.role, self.leader = "follower", None
            self.save_vote(body["term"], None)
        handlers = {"request_vote": self.on_request_vote, "vote": self.on_vote}
        handlers |= {"append": self.on_append, "appended": self.on_appended}
        handlers |= dict.fromkeys(("read", "write", "cas", "forward"), self.on_request)
        handlers[body["type"]](src, body)

    def campaign(self) -> None:
        self.role, self.leader, self.votes = "candidate", None, {self.name}
        self.save_vote(self.term + 1, self.name)
        self.reset_election_timer()
        last = len(self.log)
        for peer in self.peers:
            self.send(peer, type="request_vote", term=self.term, last_index=last, last_term=self.term_at(last))

    def on_request_vote(self, candidate: str, body: Body) -> None:
        is_up_to_date = (body["last_term"], body["last_index"]) >= (self.term_at(len(self.log)), len(self.log))
        granted = body["term"] == self.term and self.voted_for in (None, candidate) and is_up_to_date
        if granted:
            self.save_vote(self.term, candidate)
            self.reset_election_timer()
        self.send(candidate, type="vote", term=self.term, granted=granted)

    def on_vote(self, voter: str, body: Body) -> None:
        if self.role != "candidate" or body["term"] != self.term or not body["granted"]:
            return
        self.votes.add(voter)
        if len(self.votes) > (len(self.peers) + 1) // 2:
            self.role, self.leader = "leader", self.name
            self.previous = dict.fromkeys(self.peers, len(self.log))
            self.matched = dict.fromkeys(self.peers, 0)
            self.send_heartbeats()

    def send_heartbeats(self) -> None:
        self.due = self.loop.time() + HEARTBEAT_S
        self.replicate()

    def replicate(self) -> None:
        for peer, previous in self.previous.items():
            fields = {"prev_index": previous, "prev_term": self.term_at(previous), "entries": self.log[previous:]}
            self.send(peer, type="append", term=self.term, commit=self.commit, **fields)

    def on_append(self, leader: str, body: Body) -> None:
        previous, is_current = body["prev_index"], body["term"] == self.term
        if is_current:
            self.role, self.leader = "follower", leader
            self.reset_election_timer()
        if not is_current or previous > len(self.log) or self.term_at(previous) != body["prev_term"]:
            self.send(leader, type="appended", term=self.term, success=False, index=self.commit)
            return
        for index, entry in enumerate(body["entries"], previous + 1):
            if index > len(self.log) or self.term_at(index) != entry["term"]:
                self.save_entry(index, entry)
        confirmed = previous + len(body["entries"])
        self.commit_through(min(confirmed, body["commit"]))
        self.send(leader, type="appended", term=self.term, success=True, index=confirmed)

    def on_appended(self, peer: str, body: Body) -> None:
        if self.role != "leader" or body["term"] != self.term:
            return
        if not body["success"]:
            self.previous[peer] = max(self.matched[peer], min(self.previous[peer] - 1, body["index"]))
            return
        self.previous[peer] = self.matched[peer] = max(self.matched[peer], body["index"])
        # The leader's own copy is durable, because an entry is sent only after its flush.
        index = sorted(self.matched.values())[len(self.peers) // 2]
        if self.term_at(index) == self.term:
            self.commit_through(index)

    def commit_through(self, index: int) -> None:
        for op in filter(None, (entry["op"] for entry in self.log[self.commit : index])):
            result = self.store.apply(op)
            if op["node"] == self.name:
                self.send(op["client"], in_reply_to=op["request"]["msg_id"], **result)
        self.commit = max(self.commit, index)

    def on_request(self, src: str, body: Body) -> None:
        op = body.get("op") or {"request": body, "client": src, "node": self.name}
        if self.role == "leader":
            self.save_entry(len(self.log) + 1, {"term": self.term, "op": op})
            self.replicate()
        elif body["type"] != "forward" and self.leader is not None:
            self.send(self.leader, type="forward", op=op)
        elif body["type"] != "forward":
            self.send(src, type="error", code=11, in_reply_to=body["msg_id"])


async def main() -> None:
    actor, reader = Actor(), asyncio.StreamReader(limit=1 << 24)
    await actor.loop.connect_read_pipe(lambda: asyncio.StreamReaderProtocol(reader), sys.stdin)
    task = asyncio.create_task(actor.run())
    async for line in reader:
        if task.done():
            task.result()
        message = json.loads(line)
        if message["src"] == "disk":
            actor.disk_calls.pop(message["body"]["in_reply_to"]).set_result(message["body"])
        else:
            actor.inbox.put_nowait(message)


asyncio.run(main())
