"""Your replicated key/value store. README.md describes each stage."""

import os

HOST = os.environ.get("HOST", "127.0.0.1")
PORT = int(os.environ.get("PORT", "4001"))
NAME = os.environ.get("NAME", "n1")
# The address of each other node, such as {"n2": "127.0.0.1:4002"}.
PEERS = dict(peer.split("=") for peer in os.environ.get("PEERS", "").split(",") if peer)

print(f"{NAME}: http://{HOST}:{PORT}", PEERS)

# TODO (stage 1): start an HTTP server that responds to GET /status.
