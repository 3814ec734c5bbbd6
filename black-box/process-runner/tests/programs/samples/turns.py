"""Takes turns by the documented exchange, and answers each message after a quarter of a second."""

import json
import os
import sys

assert os.environ["ARCHIPEL_LAB_TURNS"] == "1" and os.environ["ARCHIPEL_LAB_SEED"] == "7"
waiting = []
for line in sys.stdin:
    turn = json.loads(line)
    name, now, message = turn["dest"], turn["body"]["now"], turn["body"]["message"]
    assert turn["src"] == "lab" and turn["body"]["type"] == "turn" and turn["body"]["wall"] > now
    if message is not None:
        waiting.append((now + 250_000_000, message))
    while waiting and waiting[0][0] <= now:
        _, request = waiting.pop(0)
        print("answering", file=sys.stderr, flush=True)
        print(json.dumps({"src": name, "dest": request["src"], "body": request["body"]}))
    idle = {"type": "idle", "wake": waiting[0][0] if waiting else None}
    print(json.dumps({"src": name, "dest": "lab", "body": idle}), flush=True)
