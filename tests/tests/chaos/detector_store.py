"""A small replicated store in memory, with a choice of failure detectors, and with or without a split brain.

    detector_store.py NAME PORT CLUSTER DESIGN DETECTOR SECONDS VARIANT

CLUSTER lists the HOST:PORT at which each node listens for its peers. A detector suspects a peer about SECONDS after it
has become unreachable, and never trusts it again. Clients send a line `KEY` or `KEY VALUE`.

DESIGN `backup` has two nodes. The primary passes each request on to its backup, which takes over when it suspects the
primary. DESIGN `quorum` has three nodes and no leader: each request reads from a majority, and writes to a majority.

With VARIANT `safe` both are linearizable. With `split`, a node that suspects its peers goes on without them.
"""

import errno
import json
import socket
import struct
import sys
import threading
import time
from collections.abc import Callable
from queue import SimpleQueue
from typing import Any

Address = tuple[str, int]
# A counter and a unique number, which order the writes to a key, and then the value.
Version = tuple[int, int, str]

CALL_TIMEOUT = 1.0
HEARTBEAT_INTERVAL = 0.2
MISSING: Version = (0, 0, "none")

name, port, cluster, design, detector, seconds, variant = sys.argv[1:]
timeout = int(seconds)
addresses = [(host, int(number)) for host, _, number in (entry.rpartition(":") for entry in cluster.split(","))]
own_address = addresses[int(name[1:]) - 1]
peers = [address for address in addresses if address != own_address]

suspected: set[Address] = set()
versions: dict[str, Version] = {}
lock = threading.Lock()


def spawn(function: Callable[..., object], *arguments: object) -> None:
    threading.Thread(target=function, args=arguments, daemon=True).start()


# The failure detectors. Each returns or raises once it suspects the peer.


def open_watch(peer: Address, request: str) -> socket.socket:
    connection = socket.create_connection(peer)
    connection.sendall(json.dumps([request]).encode() + b"\n")
    return connection


def watch_with_read_timeout(peer: Address) -> None:
    with open_watch(peer, "send-heartbeats") as connection:
        connection.settimeout(timeout)
        while connection.recv(100):
            pass


def watch_with_keepalive(peer: Address) -> None:
    with open_watch(peer, "listen") as connection:
        connection.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
        connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_KEEPIDLE, 1)
        connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_KEEPINTVL, 1)
        connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_KEEPCNT, timeout - 1)
        connection.recv(1)


def watch_with_user_timeout(peer: Address) -> None:
    with open_watch(peer, "listen") as connection:
        connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_USER_TIMEOUT, timeout * 1000)
        while True:
            connection.sendall(b".")
            time.sleep(HEARTBEAT_INTERVAL)


def watch_with_connect_timeout(peer: Address) -> None:
    """Only a timeout counts. An immediate error may just mean that the peer is restarting."""
    while True:
        try:
            socket.create_connection(peer, timeout).close()
        except TimeoutError:
            return
        except OSError:
            pass
        time.sleep(HEARTBEAT_INTERVAL)


def watch_with_blocking_connect(peer: Address) -> None:
    while True:
        with socket.socket() as connection:
            connection.setsockopt(socket.SOL_SOCKET, socket.SO_SNDTIMEO, struct.pack("ll", timeout, 0))
            if connection.connect_ex(peer) in (errno.EINPROGRESS, errno.EALREADY):
                return
        time.sleep(HEARTBEAT_INTERVAL)


def watch_with_heartbeats(peer: Address) -> None:
    heard_at = time.monotonic()
    while time.monotonic() - heard_at < timeout:
        if call(peer, "ping") is not None:
            heard_at = time.monotonic()
        time.sleep(HEARTBEAT_INTERVAL)


def watch_with_datagrams(peer: Address) -> None:
    heard_at = time.monotonic()
    with socket.socket(type=socket.SOCK_DGRAM) as endpoint:
        endpoint.settimeout(HEARTBEAT_INTERVAL)
        while time.monotonic() - heard_at < timeout:
            endpoint.sendto(b".", peer)
            try:
                endpoint.recv(1)
            except TimeoutError:
                continue
            heard_at = time.monotonic()
            time.sleep(HEARTBEAT_INTERVAL)


DETECTORS = {
    "read-timeout": watch_with_read_timeout,
    "keepalive": watch_with_keepalive,
    "user-timeout": watch_with_user_timeout,
    "connect-timeout": watch_with_connect_timeout,
    "blocking-connect": watch_with_blocking_connect,
    "heartbeats": watch_with_heartbeats,
    "datagrams": watch_with_datagrams,
}


def watch(peer: Address) -> None:
    while call(peer, "ping") is None:
        time.sleep(HEARTBEAT_INTERVAL)
    try:
        DETECTORS[detector](peer)
    except OSError as error:
        print("the detector has failed:", error)
    print(f"suspects n{addresses.index(peer) + 1}")
    with lock:
        suspected.add(peer)


# The requests between nodes. Their failures never make a node suspect a peer.


def call(peer: Address, *request: object) -> Any:
    """Returns the peer's response, or None if there is none."""
    try:
        with socket.create_connection(peer, CALL_TIMEOUT) as connection:
            connection.sendall(json.dumps(request).encode() + b"\n")
            return json.loads(connection.makefile().readline())
    except (OSError, ValueError):
        return None


def serve_peer(connection: socket.socket, line: str) -> None:
    kind, *arguments = json.loads(line)
    response: object = "pong"
    if kind == "send-heartbeats":
        while True:
            connection.sendall(b".")
            time.sleep(HEARTBEAT_INTERVAL)
    elif kind == "listen":
        while connection.recv(100):
            pass
    elif kind == "execute":
        with lock:
            response = "refused" if suspected else execute(*arguments)
    elif kind == "merge":
        response = merge(*arguments)
    connection.sendall(json.dumps(response).encode() + b"\n")


def answer_datagrams() -> None:
    endpoint = socket.socket(type=socket.SOCK_DGRAM)
    endpoint.bind(own_address)
    while True:
        endpoint.sendto(*endpoint.recvfrom(1))


# The two designs.


def execute(key: str, value: str | None) -> str:
    if value is None:
        return versions.get(key, MISSING)[2]
    versions[key] = (0, 0, value)
    return "ok"


def serve_with_backup(key: str, value: str | None) -> str:
    is_primary = name == "n1"
    if suspected and (not is_primary or variant == "split"):
        return execute(key, value)
    if suspected or not is_primary:
        return "refused"

    response = call(peers[0], "execute", key, value)
    if response == "ok":
        execute(key, value)
    return str(response or "unknown")


def merge(key: str, version: Version) -> Version:
    counter, number, value = version
    with lock:
        versions[key] = max(versions.get(key, MISSING), (counter, number, value))
        return versions[key]


def merge_at_majority(key: str, version: Version) -> Version | None:
    """Returns the latest version that a majority has, or None if no majority responds."""
    latest = merge(key, version)
    if variant == "split" and len(suspected) == len(peers):
        return latest

    responses: SimpleQueue[Any] = SimpleQueue()
    for peer in peers:
        spawn(lambda peer: responses.put(call(peer, "merge", key, version)), peer)
    for _ in peers:
        if response := responses.get():
            return max(latest, (response[0], response[1], response[2]))
    return None


def serve_with_quorum(key: str, value: str | None) -> str:
    latest = merge_at_majority(key, MISSING)
    if latest is None:
        return "refused"
    if value is not None:
        latest = (latest[0] + 1, int(value), value)
    if merge_at_majority(key, latest) is None:
        return "unknown"
    return latest[2] if value is None else "ok"


def serve_client(connection: socket.socket, line: str) -> None:
    key, _, value = line.strip().partition(" ")
    serve = serve_with_backup if design == "backup" else serve_with_quorum
    connection.sendall(serve(key, value or None).encode() + b"\n")


def listen(address: Address, serve: Callable[[socket.socket, str], None]) -> None:
    def handle(connection: socket.socket) -> None:
        with connection:
            try:
                if line := connection.makefile().readline():
                    serve(connection, line)
            except OSError:
                pass

    listener = socket.create_server(address, backlog=256)
    while True:
        spawn(handle, listener.accept()[0])


spawn(answer_datagrams)
spawn(listen, own_address, serve_peer)
for address in peers:
    spawn(watch, address)
listen((own_address[0], int(port)), serve_client)
