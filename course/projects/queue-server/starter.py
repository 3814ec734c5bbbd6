"""A work queue over TCP. README.md explains each stage."""

import os

HOST = os.environ.get("HOST", "127.0.0.1")
PORT = int(os.environ.get("PORT", "4000"))
print(f"HOST={HOST} PORT={PORT}")

# TODO, stage 1: listen on HOST and PORT, and answer PING with PONG.
