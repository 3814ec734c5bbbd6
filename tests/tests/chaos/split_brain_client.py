"""A client for detector_store.py that shares no code with `archipel chaos`.

    split_brain_client.py ready HOST PORT               waits until this node acknowledges a write
    split_brain_client.py watch SECONDS HOST HOST PORT  prints what the two nodes do during so many seconds
"""

import itertools
import socket
import sys
import time


def ask(host: str, request: str) -> str:
    try:
        with socket.create_connection((host, int(sys.argv[-1])), 5) as connection:
            connection.sendall(request.encode() + b"\n")
            return connection.makefile().readline().strip()
    except OSError:
        return "unknown"


def watch(seconds: int, isolated: str, other: str) -> str:
    end = time.monotonic() + seconds
    finding = "no service"
    for number in itertools.count(1):
        if ask(other, f"key{number} {number}") == "ok":
            finding = "one brain"
            if ask(isolated, f"key{number}") == "none":
                return "split brain"
        if time.monotonic() > end:
            break
        time.sleep(0.2)
    return finding


if sys.argv[1] == "ready":
    while ask(sys.argv[2], "first 1") != "ok":
        time.sleep(0.1)
    # Each node needs a moment to find its peers and start its detectors.
    time.sleep(3)
else:
    print(watch(int(sys.argv[2]), sys.argv[3], sys.argv[4]))
