"""A work queue over TCP, with leases and a log on disk."""

import os
import socket
import threading
import time
from dataclasses import dataclass
from pathlib import Path

HOST = os.environ.get("HOST", "127.0.0.1")
PORT = int(os.environ.get("PORT", "4000"))
LEASE = float(os.environ.get("LEASE", "10"))
DATA = Path(os.environ.get("DATA", "data"))
LOG = DATA / "queue.log"


@dataclass
class Task:
    text: str
    lease_end: float = 0
    is_done: bool = False


tasks: dict[str, Task] = {}
lock = threading.Lock()


def state(task: Task) -> str:
    if task.is_done:
        return "done"
    return "taken" if time.monotonic() < task.lease_end else "waiting"


def apply(line: str) -> None:
    """Changes the tasks in memory, for a PUT or a DONE."""
    command, _, argument = line.partition(" ")
    if command == "PUT":
        tasks[str(len(tasks) + 1)] = Task(argument)
    else:
        tasks[argument].is_done = True


def save(line: str) -> None:
    """Returns when the line is on disk."""
    with open(LOG, "ab") as file:
        file.write(line.encode() + b"\n")
        file.flush()
        os.fsync(file.fileno())


def load() -> None:
    DATA.mkdir(parents=True, exist_ok=True)
    LOG.touch()
    # A crash can leave half a line at the end. No client got OK for it, so it can go.
    os.truncate(LOG, LOG.read_bytes().rfind(b"\n") + 1)
    for line in LOG.read_bytes().split(b"\n")[:-1]:
        apply(line.decode())


def take() -> str:
    for task_id, task in tasks.items():
        if state(task) == "waiting":
            task.lease_end = time.monotonic() + LEASE
            return f"TASK {task_id} {task.text}"
    return "EMPTY"


def answer(line: str) -> str:
    command, _, argument = line.partition(" ")
    if command == "PING":
        return "PONG"
    if command == "ECHO":
        return argument
    if command == "PUT":
        save(line)
        apply(line)
        return f"OK {len(tasks)}"
    if command == "TAKE":
        return take()
    if command == "DONE":
        if argument not in tasks:
            return "ERROR unknown task"
        save(line)
        apply(line)
        return "OK"
    if command == "STATS":
        states = [state(task) for task in tasks.values()]
        return " ".join(f"{name}={states.count(name)}" for name in ["waiting", "taken", "done"])
    return "ERROR unknown command"


def serve(connection: socket.socket) -> None:
    buffer = b""
    try:
        while piece := connection.recv(4096):
            buffer += piece
            while b"\n" in buffer:
                line, _, buffer = buffer.partition(b"\n")
                # One request at a time, or two workers could take the same task.
                with lock:
                    reply = answer(line.decode(errors="replace").strip())
                connection.sendall(reply.encode() + b"\n")
    except ConnectionError:
        print("a connection broke")
    finally:
        connection.close()


load()
server = socket.create_server((HOST, PORT))
print(f"listening on {HOST}:{PORT}, with {len(tasks)} tasks")
while True:
    connection, _ = server.accept()
    threading.Thread(target=serve, args=(connection,), daemon=True).start()
