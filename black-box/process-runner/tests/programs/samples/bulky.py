"""n0 and n1 send each other more than a pipe holds, without reading, and log a line every 10 ms.

Each leaves a file in the given folder when it has read everything. n2 starts only then, so the run waits for them.
"""

import json
import sys
import threading
import time
from pathlib import Path

PEERS = {"n0": "n1", "n1": "n0"}


def send(src, dest, body):
    print(json.dumps({"src": src, "dest": dest, "body": body}), flush=True)


def tick():
    while True:
        sys.stderr.write("tick\n")
        sys.stderr.flush()
        time.sleep(0.01)


threading.Thread(target=tick, daemon=True).start()
folder, received = Path(sys.argv[1]), 0
for line in sys.stdin:
    request = json.loads(line)
    name, body = request["dest"], request["body"]
    if body["type"] == "ballast":
        assert len(body["text"]) == 100_000
        received += 1
        if received == 20:
            (folder / name).touch()
        continue
    while name not in PEERS and not all((folder / peer).exists() for peer in PEERS):
        time.sleep(0.01)
    send(name, request["src"], {"type": "init_ok", "in_reply_to": body["msg_id"]})
    for _ in range(20 if name in PEERS else 0):
        send(name, PEERS[name], {"type": "ballast", "text": "x" * 100_000})
