# Paxos with asyncio, without the library. One coroutine for each topic, with random backoff. Decisions are neither
# stored nor announced: a node that does not know one runs both phases again.
import asyncio
import itertools
import json
import os
import random
import sys
from collections.abc import Coroutine
from typing import Any

Json = dict[str, Any]


class Paxos:
    def __init__(self) -> None:
        self.me = ""
        self.ids: list[str] = []
        self.numbers = itertools.count(random.randrange(1 << 40))
        self.calls: dict[int, asyncio.Queue[Json]] = {}
        self.slots: dict[str, Json] = {}
        self.decisions: dict[str, asyncio.Task[str]] = {}
        self.tasks: set[asyncio.Task[None]] = set()
        self.loaded = asyncio.Event()

    def spawn(self, work: Coroutine[Any, Any, None]) -> None:
        task = asyncio.create_task(work)
        self.tasks.add(task)
        task.add_done_callback(self.tasks.discard)

    def send(self, dest: str, body: Json) -> None:
        sys.stdout.write(json.dumps({"src": self.me, "dest": dest, "body": body}) + "\n")
        sys.stdout.flush()

    async def ask_disk(self, kind: str) -> Json:
        number = next(self.numbers)
        self.calls[number] = asyncio.Queue()
        self.send("disk", {"type": kind, "msg_id": number})
        reply = await self.calls[number].get()
        del self.calls[number]
        if reply["body"]["type"] != f"{kind}_ok":
            raise OSError(reply)
        body: Json = reply["body"]
        return body

    def slot(self, topic: str) -> Json:
        return self.slots.get(topic, {"topic": topic, "promised": 0, "voted": 0, "value": None})

    async def accept(self, body: Json) -> Json:
        slot = dict(self.slot(body["topic"]))
        ballot = body["ballot"]
        # A promise is given only once, so no ballot can be used twice, even after a crash.
        agrees = ballot > slot["promised"] if body["type"] == "prepare" else ballot >= slot["promised"]
        if agrees:
            slot["promised"] = ballot
            if body["type"] == "accept":
                slot.update(voted=ballot, value=body["value"])
            self.slots[body["topic"]] = slot
            self.send("disk", {"type": "append", "record": slot})
            await self.ask_disk("flush")
        return {"type": "answer", "agrees": agrees, **slot}

    async def poll(self, body: Json) -> tuple[list[Json], int]:
        """Returns the answers of a majority that agrees, or none, and the highest ballot that was seen."""
        own = await self.accept(body)
        highest = own["promised"]
        if not own["agrees"]:
            return [], highest
        number = next(self.numbers)
        replies = self.calls[number] = asyncio.Queue()
        for peer in self.ids:
            if peer != self.me:
                self.send(peer, {**body, "msg_id": number})
        timer = asyncio.get_running_loop().call_later(0.25, replies.put_nowait, {})
        answers = {self.me: own}
        while len(answers) * 2 <= len(self.ids) and (reply := await replies.get()):
            highest = max(highest, reply["body"]["promised"])
            if reply["body"]["agrees"]:
                answers[reply["src"]] = reply["body"]
            elif reply["body"]["promised"] > body["ballot"]:
                break
        timer.cancel()
        del self.calls[number]
        return (list(answers.values()) if len(answers) * 2 > len(self.ids) else []), highest

    async def decide(self, topic: str, wish: str) -> str:
        highest = 0
        while True:
            size = len(self.ids)
            ballot = (max(highest, self.slot(topic)["promised"]) // size + 1) * size + self.ids.index(self.me)
            promises, highest = await self.poll({"type": "prepare", "topic": topic, "ballot": ballot})
            if promises:
                latest = max(promises, key=lambda promise: promise["voted"])
                value = latest["value"] if latest["voted"] else wish
                votes, highest = await self.poll({"type": "accept", "topic": topic, "ballot": ballot, "value": value})
                if votes:
                    return value
            await asyncio.sleep(random.uniform(0.1, 0.45))

    async def handle(self, message: Json) -> None:
        body = message["body"]
        if "in_reply_to" in body:
            if body["in_reply_to"] in self.calls:
                self.calls[body["in_reply_to"]].put_nowait(message)
        elif body["type"] == "init":
            self.me, self.ids = body["node_id"], body["node_ids"]
            self.send(message["src"], {"type": "init_ok", "in_reply_to": body["msg_id"]})
            self.slots = {slot["topic"]: slot for slot in (await self.ask_disk("load"))["records"]}
            self.loaded.set()
        elif body["type"] == "propose":
            await self.loaded.wait()
            if body["topic"] not in self.decisions:
                self.decisions[body["topic"]] = asyncio.create_task(self.decide(body["topic"], body["value"]))
            decided = await self.decisions[body["topic"]]
            self.send(message["src"], {"type": "propose_ok", "decided": decided, "in_reply_to": body["msg_id"]})
        elif body["type"] in {"prepare", "accept"}:
            await self.loaded.wait()
            self.send(message["src"], {**await self.accept(body), "in_reply_to": body["msg_id"]})


async def main() -> None:
    paxos = Paxos()
    chunks: asyncio.Queue[bytes] = asyncio.Queue()
    asyncio.get_running_loop().add_reader(0, lambda: chunks.put_nowait(os.read(0, 1 << 16)))
    unfinished = b""
    while chunk := await chunks.get():
        *lines, unfinished = (unfinished + chunk).split(b"\n")
        for line in lines:
            paxos.spawn(paxos.handle(json.loads(line)))


asyncio.run(main())
