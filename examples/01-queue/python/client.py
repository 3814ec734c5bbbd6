"""Sends one request to the queue, and prints the answer: python3 client.py PING"""

import os
import socket
import sys

QUEUE = os.environ.get("QUEUE", "127.0.0.1")
PORT = int(os.environ.get("PORT", "4000"))


def ask(request: str) -> str:
    try:
        with socket.create_connection((QUEUE, PORT), timeout=3) as connection:
            connection.sendall(request.encode() + b"\n")
            line = connection.makefile("rb").readline()
    except OSError as error:
        return f"ERROR no answer from {QUEUE}:{PORT} ({error})"
    return line.decode().strip() if line.endswith(b"\n") else "ERROR the connection ended before a whole line came"


if __name__ == "__main__":
    print(ask(" ".join(sys.argv[1:])))
