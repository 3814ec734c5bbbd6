"""A small replicated key/value store over HTTP (Raft), with ten planted mistakes that can be switched on one by one.

It is the blind test of a black-box tester: a model wrote it without seeing the tester's scenarios.
Without --mistake it is meant to be linearizable.

    planted_store.py --name n1 --port 7001 --peers n2=127.0.0.1:7002,n3=127.0.0.1:7003 --data FOLDER

    GET /kv/KEY               200 with the value, or 404
    PUT /kv/KEY               200; the body is the value
    PUT /kv/KEY?expect=OLD    200, or 409 if the key has another value or none
    GET /role                 200 with "leader", "candidate" or "follower"

Any node takes any request. Status 503 means "definitely not done" and 504 means "outcome unknown".
Everything runs on one event loop, so the state can only change under a function's feet at an `await`.
"""

import argparse
import asyncio
import json
import random
import sys
import time
from http import HTTPStatus
from pathlib import Path
from urllib.parse import parse_qs, unquote

MISTAKES = {
    "unconfirmed-read": "The leader answers reads without checking that a majority still follows it.",
    "no-opening-entry": "A new leader serves reads before it has committed an entry of its own term.",
    "early-ack": "The leader acknowledges a plain write as soon as it is in its own log.",
    "vote-by-term": "A voter compares the last terms of the two logs but not their lengths.",
    "forward-retry": "A follower that gets no answer to a forwarded request sends it again.",
    "timeout-as-failure": "A write that is not committed in time is reported as not done, though it stays in the log.",
    "read-then-write": "Compare-and-set is a read followed by a plain write, rather than one step.",
    "unflushed-log": "Log entries are acknowledged while they are still in the process's file buffer.",
    "waiter-by-index": "A waiting client gets the result of whichever entry is committed at its entry's index.",
    "reuse-after-timeout": "A forwarding connection is reused after a timeout, so a late answer goes to a new request.",
}

HEARTBEAT = 0.1  # All times are in seconds.
ELECTION_TIMEOUT = (0.4, 0.8)
RPC_TIMEOUT = 0.8
QUORUM_TIMEOUT = 0.8
FORWARD_TIMEOUT = 1.0
BATCH = 500  # The most entries in one message.
BACK_OFF = 50  # How many entries the leader steps back when a follower's log disagrees with its own.
BYTES = "latin-1"  # Maps bytes to characters one to one, so that any value fits in JSON.
TIMED_OUT = asyncio.TimeoutError  # Not the same as the built-in TimeoutError before Python 3.11.
BROKEN = (OSError, EOFError, ValueError, asyncio.LimitOverrunError)


class NotSentError(Exception):
    """The request never left this node."""


class NoAnswerError(Exception):
    """The request may or may not have reached the peer."""


async def read_message(reader):
    """Read one HTTP request or response; return the words of its first line, its headers and its body."""
    first, *lines = (await reader.readuntil(b"\r\n\r\n")).decode(BYTES).split("\r\n")
    headers = {name.lower(): value.strip().lower() for name, _, value in (line.partition(":") for line in lines)}
    words = first.split(" ", 2)
    if len(words) != 3 or "transfer-encoding" in headers:
        raise ValueError("not an HTTP message that we understand")
    body = await reader.readexactly(int(headers.get("content-length", "0")))
    return words, headers, body.decode(BYTES)


def write_message(writer, head, body):
    writer.write(f"{head}\r\nContent-Length: {len(body)}\r\n\r\n{body}".encode(BYTES))


class Pool:
    """Persistent connections to one peer, each carrying one request at a time. (asyncio sets TCP_NODELAY.)"""

    def __init__(self, address, timeout, keep_after_timeout=False):
        self.address = address
        self.timeout = timeout
        self.keep_after_timeout = keep_after_timeout
        self.idle = []

    async def connect(self):
        while self.idle:
            reader, writer = self.idle.pop()
            if not reader.at_eof() and not writer.is_closing():
                return reader, writer
            writer.close()
        host, _, port = self.address.rpartition(":")
        try:
            return await asyncio.wait_for(asyncio.open_connection(host, int(port)), self.timeout)
        except (OSError, TIMED_OUT) as error:
            raise NotSentError from error

    async def request(self, method, target, body):
        reader, writer = await self.connect()
        keep = False
        try:
            write_message(writer, f"{method} {target} HTTP/1.1\r\nHost: {self.address}", body)
            words, _, answer = await asyncio.wait_for(read_message(reader), self.timeout)
            status = int(words[1])
            keep = True
        except TIMED_OUT as error:
            keep = self.keep_after_timeout
            raise NoAnswerError from error
        except BROKEN as error:
            raise NoAnswerError from error
        finally:
            if keep:
                self.idle.append((reader, writer))
            else:
                writer.close()
        return status, answer


class Storage:
    """The term, the vote and the log, kept in an append-only file with one line of JSON for each change."""

    def __init__(self, folder, flush_entries):
        self.flush_entries = flush_entries
        self.term, self.vote = 0, None
        self.log = [[0, None, None, None]]  # An entry is [term, key, value, expected value]; index 0 is a dummy.
        folder.mkdir(parents=True, exist_ok=True)
        path = folder / "journal"
        self.file = path.open("ab")
        content = path.read_bytes()
        whole = content.rfind(b"\n") + 1
        self.file.truncate(whole)  # A crash may have left half a line, which nobody was ever told about.
        for line in content[:whole].splitlines():
            self.replay(json.loads(line))

    def replay(self, change):
        if "entries" in change:
            self.log[change["at"] :] = change["entries"]
        else:
            self.term, self.vote = change["term"], change["vote"]

    def save(self, **change):
        self.file.write(json.dumps(change).encode() + b"\n")
        if self.flush_entries or "entries" not in change:
            self.file.flush()
        self.replay(change)


class Node:
    def __init__(self, name, peers, folder, mistake):
        self.name, self.mistake = name, mistake
        self.disk = Storage(folder, flush_entries=mistake != "unflushed-log")
        self.log = self.disk.log
        self.peers = {peer: Pool(address, RPC_TIMEOUT) for peer, address in peers.items()}
        keep = mistake == "reuse-after-timeout"
        self.forwarders = {peer: Pool(address, FORWARD_TIMEOUT, keep) for peer, address in peers.items()}
        self.majority = (len(peers) + 1) // 2 + 1
        self.role, self.leader = "follower", None
        self.votes = set()
        self.data = {}
        self.committed = 0  # Entries are applied to the data the moment they are known to be committed.
        self.writes = {}  # Log index -> [(term, future)] of the clients waiting for it.
        self.reads = []  # (ticket, future) of the clients waiting for the leadership to be confirmed.
        self.ticket = 0  # The number of the latest read.
        self.opening = 0  # The index of the leader's first entry in its term.
        self.matched = {}  # Peer -> the last index at which its log is known to match the leader's.
        self.confirmed = {}  # Peer -> the latest read that came before a message which it has answered.
        self.wake = {peer: asyncio.Event() for peer in peers}
        self.tasks = set()
        self.postpone_election()

    def spawn(self, coroutine):
        task = asyncio.create_task(coroutine)
        self.tasks.add(task)  # The event loop itself only keeps a weak reference.
        task.add_done_callback(self.tasks.discard)

    async def call(self, peer, procedure, **message):
        """Send a Raft message; return the reply, or None if there is none or the message's term is over."""
        try:
            status, body = await self.peers[peer].request("POST", f"/raft/{procedure}", json.dumps(message))
            reply = json.loads(body)
        except (NotSentError, NoAnswerError, ValueError):
            return None
        if status != 200:
            return None
        self.observe(reply["term"])
        return reply if self.disk.term == message["term"] else None

    # Elections

    def become(self, role):
        if role != self.role:
            print(f"{self.name} is {role} in term {self.disk.term}", file=sys.stderr, flush=True)
            self.role = role
            self.postpone_election()
            self.release_reads()

    def observe(self, term):
        if term > self.disk.term:
            self.disk.save(term=term, vote=None)
            self.leader = None
            self.become("follower")

    def postpone_election(self):
        self.deadline = time.monotonic() + random.uniform(*ELECTION_TIMEOUT)

    async def watch_leader(self):
        while True:
            await asyncio.sleep(min(ELECTION_TIMEOUT[0], self.deadline - time.monotonic()))
            if time.monotonic() < self.deadline:
                continue
            self.postpone_election()
            if self.role != "leader":
                self.disk.save(term=self.disk.term + 1, vote=self.name)
                self.leader, self.votes = None, {self.name}
                self.become("candidate")
                for peer in self.peers:
                    self.spawn(self.ask_for_vote(peer, self.disk.term, self.log_end()))

    def log_end(self):
        return [self.log[-1][0], len(self.log)]

    async def ask_for_vote(self, peer, term, end):
        reply = await self.call(peer, "vote", term=term, name=self.name, end=end)
        if reply and reply["granted"] and self.role == "candidate":
            self.votes.add(peer)
            if len(self.votes) >= self.majority:
                self.lead()

    def on_vote(self, term, name, end):
        self.observe(term)
        up_to_date = end >= self.log_end()
        if self.mistake == "vote-by-term":
            up_to_date = end[0] >= self.log_end()[0]
        granted = term == self.disk.term and self.disk.vote in (None, name) and up_to_date
        if granted:
            self.disk.save(term=term, vote=name)
            self.postpone_election()
        return {"term": self.disk.term, "granted": granted}

    def lead(self):
        self.become("leader")
        self.leader = self.name
        self.matched = dict.fromkeys(self.peers, 0)
        self.confirmed = dict.fromkeys(self.peers, 0)
        for peer in self.peers:
            self.spawn(self.replicate(peer, self.disk.term, len(self.log)))
        # Until an entry of its own is committed, a leader cannot tell how many of the older ones are.
        if self.mistake != "no-opening-entry":
            self.opening = self.append(None, None, None)

    # Replication

    def append(self, key, value, expect):
        self.disk.save(at=len(self.log), entries=[[self.disk.term, key, value, expect]])
        self.wake_replicators()
        return len(self.log) - 1

    def wake_replicators(self):
        for event in self.wake.values():
            event.set()

    def reached_by_majority(self, own, others):
        return sorted([own, *others.values()])[-self.majority]

    async def replicate(self, peer, term, start):
        """Keep one peer's log up to date for as long as this term lasts."""
        wake = self.wake[peer]
        while self.disk.term == term:
            wake.clear()
            ticket, entries = self.ticket, self.log[start : start + BATCH]
            message = {"start": start, "before": self.log[start - 1][0], "entries": entries, "commit": self.committed}
            reply = await self.call(peer, "append", term=term, name=self.name, **message)
            if reply is None:
                await asyncio.sleep(HEARTBEAT)
                continue
            self.confirmed[peer] = ticket
            start = reply["next"]
            if reply["ok"]:
                self.matched[peer] = start - 1
                index = self.reached_by_majority(len(self.log) - 1, self.matched)
                if self.log[index][0] == term:  # Counting copies proves nothing about entries of older terms.
                    self.commit(index)
            self.release_reads()
            if start == len(self.log):
                timer = asyncio.get_running_loop().call_later(HEARTBEAT, wake.set)
                await wake.wait()
                timer.cancel()

    def on_append(self, term, name, start, before, entries, commit):
        self.observe(term)
        if term < self.disk.term:
            return {"term": self.disk.term, "ok": False, "next": start}
        self.become("follower")
        self.leader = name
        self.postpone_election()
        if start > len(self.log):
            return {"term": term, "ok": False, "next": len(self.log)}
        if self.log[start - 1][0] != before:
            return {"term": term, "ok": False, "next": max(1, start - BACK_OFF)}
        # Cut the log only where it disagrees: this may be an old message that a newer one has overtaken.
        for index, entry in enumerate(entries, start):
            if index == len(self.log) or self.log[index][0] != entry[0]:
                self.disk.save(at=index, entries=entries[index - start :])
                break
        self.commit(min(commit, start + len(entries) - 1))
        return {"term": term, "ok": True, "next": start + len(entries)}

    def commit(self, index):
        while self.committed < index:
            self.committed += 1
            term, key, value, expect = self.log[self.committed]
            status = 200 if expect is None or self.data.get(key) == expect else 409
            if key is not None and status == 200:
                self.data[key] = value
            for wanted, future in self.writes.pop(self.committed, []):
                # If another leader's entry was committed in its place, the client's entry never will be.
                ours = wanted == term or self.mistake == "waiter-by-index"
                if not future.done():
                    future.set_result(status if ours else 503)

    # Clients

    def release_reads(self):
        """Let through the reads for which the leadership is confirmed, or fail them all if it is lost."""
        leading = self.role == "leader"
        for ticket, future in self.reads:
            if future.done():
                continue
            if not leading:
                future.set_result(False)
            elif self.committed >= self.opening and ticket <= self.reached_by_majority(ticket, self.confirmed):
                future.set_result(True)
        self.reads = [read for read in self.reads if not read[1].done()]

    async def confirm_leadership(self):
        if self.mistake == "unconfirmed-read" and self.committed >= self.opening:
            return True
        future = asyncio.get_running_loop().create_future()
        self.ticket += 1
        self.reads.append((self.ticket, future))
        self.wake_replicators()
        try:
            return await asyncio.wait_for(future, QUORUM_TIMEOUT)
        except TIMED_OUT:
            return False

    async def get(self, key):
        if not await self.confirm_leadership():
            return 503, ""
        return (200, self.data[key]) if key in self.data else (404, "")

    async def put(self, key, value, expect):
        if expect is not None and self.mistake == "read-then-write":
            if not await self.confirm_leadership() or self.role != "leader":
                return 503
            if self.data.get(key) != expect:
                return 409
            expect = None
        index = self.append(key, value, expect)
        if expect is None and self.mistake == "early-ack":
            return 200
        future = asyncio.get_running_loop().create_future()
        self.writes.setdefault(index, []).append((self.disk.term, future))
        try:
            return await asyncio.wait_for(future, QUORUM_TIMEOUT)
        except TIMED_OUT:
            return 503 if self.mistake == "timeout-as-failure" else 504

    async def forward(self, method, target, body):
        status = 503
        for _ in range(2 if self.mistake == "forward-retry" else 1):
            if self.leader not in self.forwarders:
                break
            try:
                return await self.forwarders[self.leader].request(method, f"/forwarded{target}", body)
            except NotSentError:
                break
            except NoAnswerError:
                status = 504
        return status, ""

    async def route(self, method, target, body):
        procedure = {"/raft/vote": self.on_vote, "/raft/append": self.on_append}.get(target)
        if procedure and method == "POST":
            return 200, json.dumps(procedure(**json.loads(body)))
        if target == "/role":
            return 200, self.role
        path, _, query = target.removeprefix("/forwarded").partition("?")
        if not path.startswith("/kv/"):
            return 404, ""
        if method not in ("GET", "PUT"):
            return 405, ""
        if self.role != "leader":  # A request is forwarded at most once, so it cannot go around in circles.
            return (503, "") if target.startswith("/forwarded") else await self.forward(method, target, body)
        key = unquote(path.removeprefix("/kv/"), BYTES)
        if method == "GET":
            return await self.get(key)
        expect = parse_qs(query, keep_blank_values=True, encoding=BYTES).get("expect", [None])[0]
        return await self.put(key, body, expect), ""

    async def serve_connection(self, reader, writer):
        try:
            last = False
            while not last:
                (method, target, version), headers, body = await read_message(reader)
                status, answer = await self.route(method, target, body)
                last = version != "HTTP/1.1" or headers.get("connection") == "close"
                head = f"HTTP/1.1 {status} {HTTPStatus(status).phrase}"
                write_message(writer, head + ("\r\nConnection: close" if last else ""), answer)
                await writer.drain()
        except BROKEN:
            pass  # The other side has gone, or does not speak HTTP.
        finally:
            writer.close()


async def serve(options):
    peers = dict(peer.split("=", 1) for peer in options.peers.split(","))
    node = Node(options.name, peers, options.data, options.mistake)
    await asyncio.start_server(node.serve_connection, "127.0.0.1", options.port, backlog=128)
    print(f"{node.name} is follower in term {node.disk.term}", file=sys.stderr, flush=True)
    await node.watch_leader()


def main():
    parser = argparse.ArgumentParser(description="A small replicated key/value store with planted mistakes.")
    parser.add_argument("--name")
    parser.add_argument("--port", type=int)
    parser.add_argument("--peers", help="the other nodes, as NAME=HOST:PORT,NAME=HOST:PORT")
    parser.add_argument("--data", type=Path, help="the folder for this node's journal")
    parser.add_argument("--mistake", choices=MISTAKES, metavar="NAME", help="the mistake to switch on")
    parser.add_argument("--list", action="store_true", help="print the names of the mistakes")
    options = parser.parse_args()
    if options.list:
        print("\n".join(MISTAKES))
    elif not (options.name and options.port and options.peers and options.data):
        parser.error("--name, --port, --peers and --data are required")
    else:
        asyncio.run(serve(options))


if __name__ == "__main__":
    main()
