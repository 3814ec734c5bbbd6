"""An echo server that first sends its peers more than a pipe holds, without reading. It logs a line every 10 ms."""

import json
import sys
import threading
import time


def send(src, dest, body):
    print(json.dumps({"src": src, "dest": dest, "body": body}), flush=True)


def tick():
    while True:
        sys.stderr.write("tick\n")
        sys.stderr.flush()
        time.sleep(0.01)


threading.Thread(target=tick, daemon=True).start()
for line in sys.stdin:
    request = json.loads(line)
    name, body = request["dest"], request["body"]
    if body["type"] == "ballast":
        assert len(body["text"]) == 100_000
        continue
    send(name, request["src"], {**body, "type": body["type"] + "_ok", "in_reply_to": body["msg_id"]})
    for peer in [peer for peer in body.get("node_ids", []) if peer != name] * 20:
        send(name, peer, {"type": "ballast", "text": "x" * 100_000})
