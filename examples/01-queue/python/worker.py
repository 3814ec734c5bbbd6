"""Takes a task, works on it for five seconds, and says that it is done."""

import time

from client import ask

while True:
    reply = ask("TAKE")
    if not reply.startswith("TASK "):
        if reply != "EMPTY":
            print(reply)
        time.sleep(0.5)
        continue
    task_id, _, text = reply.removeprefix("TASK ").partition(" ")
    print(f"🔥 {task_id} {text}")
    time.sleep(5)
    # A repeated DONE does no harm, so the worker tries again while the queue is away.
    while (reply := ask(f"DONE {task_id}")).startswith("ERROR no answer"):
        time.sleep(0.5)
    print(f"✅ {task_id} {text}" if reply == "OK" else reply)
