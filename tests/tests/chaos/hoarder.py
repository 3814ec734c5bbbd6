"""A sidecar that opens 420 connections from n2 to n1, and never closes them.

hoarder.py NAME PORT_OF_N1
"""

import contextlib
import signal
import socket
import sys

address = ("127.0.0.1", int(sys.argv[2]))
listener = socket.create_server(address, backlog=512) if sys.argv[1] == "n1" else None
connections = []
while len(connections) < 420:
    with contextlib.suppress(ConnectionRefusedError):
        connections.append(listener.accept() if listener else socket.create_connection(address))
signal.pause()
