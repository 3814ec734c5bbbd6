"""A correct solution of `unique-ids`, which seeds its random numbers with the clock that the argument names."""

import json
import random
import sys
import time

clock = getattr(time, sys.argv[1])
at_start = random.Random(f"start {clock()}")
for line in sys.stdin:
    request = json.loads(line)
    body = {"type": request["body"]["type"] + "_ok", "in_reply_to": request["body"]["msg_id"]}
    if request["body"]["type"] == "init":
        random.seed(clock())
    else:
        body["id"] = (random if request["body"]["msg_id"] % 2 else at_start).getrandbits(60)
    print(json.dumps({"src": request["dest"], "dest": request["src"], "body": body}), flush=True)
