"""Runs the transactions of `txn-list-append` side by side, in the style that the first argument names.

With the second argument `locked`, one lock covers each transaction, and the program is correct.
"""

import asyncio
import json
import sys
import threading
import time
from typing import Any

STYLE, IS_LOCKED = sys.argv[1], "locked" in sys.argv
lists: dict[int, list[int]] = {}
step_lock = threading.Lock()


def run_step(kind: str, key: int, value: int) -> list[Any]:
    if kind == "r":
        return [kind, key, list(lists.get(key, []))]
    lists.setdefault(key, []).append(value)
    return [kind, key, value]


def reply(request: dict[str, Any], steps: list[Any]) -> None:
    body = {"type": request["body"]["type"] + "_ok", "in_reply_to": request["body"]["msg_id"]}
    if steps:
        body["txn"] = steps
    sys.stdout.write(json.dumps({"src": request["dest"], "dest": request["src"], "body": body}) + "\n")
    sys.stdout.flush()


def handle_in_thread(request: dict[str, Any], lock: Any) -> None:
    steps = []
    with lock:
        for step in request["body"].get("txn", []):
            if STYLE == "step_locks":
                with step_lock:
                    steps.append(run_step(*step))
            else:
                steps.append(run_step(*step))
                time.sleep(0)
    reply(request, steps)


async def handle_in_task(request: dict[str, Any], lock: asyncio.Lock) -> None:
    steps = []
    async with lock:
        for step in request["body"].get("txn", []):
            steps.append(run_step(*step))
            await asyncio.sleep(0)
    reply(request, steps)


async def serve_with_tasks() -> None:
    reader, lock, tasks = asyncio.StreamReader(), asyncio.Lock(), []
    await asyncio.get_running_loop().connect_read_pipe(lambda: asyncio.StreamReaderProtocol(reader), sys.stdin)
    async for line in reader:
        tasks.append(asyncio.create_task(handle_in_task(json.loads(line), lock if IS_LOCKED else asyncio.Lock())))


def serve_with_threads() -> None:
    lock = threading.Lock()
    for line in sys.stdin:
        arguments = (json.loads(line), lock if IS_LOCKED else threading.Lock())
        threading.Thread(target=handle_in_thread, args=arguments).start()


if STYLE == "tasks":
    asyncio.run(serve_with_tasks())
else:
    serve_with_threads()
