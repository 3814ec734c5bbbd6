"""A chat server. README.md describes each stage."""

import os

HOST = os.environ.get("HOST", "127.0.0.1")
PORT = int(os.environ.get("PORT", "4001"))
NAME = os.environ.get("NAME", "n1")
print(f"{NAME}: ws://{HOST}:{PORT}", flush=True)

# TODO: Accept WebSocket connections on HOST and PORT, and answer hello with welcome.
