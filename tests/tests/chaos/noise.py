"""A sidecar that misleads a guess of the leader by traffic: n2 sends n3 a megabyte a second.

noise.py NAME PORT PORT_OF_N3
"""

import contextlib
import socket
import sys
import time

name, port, target = sys.argv[1:]
with socket.create_server(("127.0.0.1", int(port))) as server:
    while True:
        with contextlib.suppress(OSError):
            if name == "n2":
                with socket.create_connection(("127.0.0.1", int(target))) as stream:
                    while True:
                        stream.sendall(bytes(50_000))
                        time.sleep(0.05)
            with server.accept()[0] as stream:
                while stream.recv(1 << 16):
                    pass
        time.sleep(0.05)
