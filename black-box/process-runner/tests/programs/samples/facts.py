"""Answers with what it finds out about its world."""

import datetime
import json
import os
import random
import secrets
import sys
import time
import uuid

for _ in sys.stdin:
    body = {
        "wall_ms": [
            int(time.time() * 1000),
            time.time_ns() // 10**6,
            int(datetime.datetime.now().timestamp() * 1000),
            int(time.mktime(time.localtime())) * 1000,
        ],
        "monotonic_ms": [int(time.monotonic() * 1000), int(time.perf_counter() * 1000)],
        "random": [
            random.random(),
            random.Random().random(),
            secrets.token_hex(8),
            os.urandom(8).hex(),
            str(uuid.uuid1()),
            str(uuid.uuid4()),
            os.getpid(),
            list(set("abcdefghijklmnopqrstuvwxyz")),
        ],
        "files": os.listdir("."),
    }
    open("left-behind", "w").close()
    print(json.dumps({"src": "n0", "dest": "lab", "body": {"type": "show", "state": body}}), flush=True)
