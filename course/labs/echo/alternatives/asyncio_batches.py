"""No library, asyncio: replies leave every 0.4 s in one write, newest first, each with a msg_id of its own."""

import asyncio
import itertools
import json
import sys

outbox: list[str] = []


async def drain() -> None:
    while True:
        await asyncio.sleep(0.4)
        if outbox:
            sys.stdout.write("".join(reversed(outbox)))
            sys.stdout.flush()
            outbox.clear()


async def main() -> None:
    reader = asyncio.StreamReader(limit=1 << 28)
    await asyncio.get_running_loop().connect_read_pipe(lambda: asyncio.StreamReaderProtocol(reader), sys.stdin)
    writer = asyncio.create_task(drain())
    numbers = itertools.count()
    while line := await reader.readline():
        message = json.loads(line)
        request = message["body"]
        body = {"msg_id": next(numbers), "in_reply_to": request["msg_id"], "type": request["type"] + "_ok"}
        if request["type"] == "echo":
            body["echo"] = request["echo"]
        outbox.append(json.dumps({"body": body, "dest": message["src"], "src": message["dest"]}) + "\n")
    writer.cancel()


asyncio.run(main())
