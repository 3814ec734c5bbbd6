"""A TCP server that counts letters for several clients at once, and refuses
what is not a text. TCP carries bytes, not messages: a byte before each message
says how many bytes it has."""

import socket
from threading import Thread


def send(stream, message):
    stream.write(bytes([len(message)]) + message)
    stream.flush()


def receive(stream):
    """Returns the next message, or None if the connection ends before."""
    if length := stream.read(1):
        message = stream.read(length[0])
        if len(message) == length[0]:
            return message
    return None


def serve(client):
    """Answers one client until it closes the connection."""
    with client, client.makefile("rwb") as stream:
        while (message := receive(stream)) is not None:
            try:
                answer = f"{len(message.decode())} letters"
            except UnicodeDecodeError:
                answer = "Error: this is not a text"
            send(stream, answer.encode())


def accept(listener):
    while True:
        client, _ = listener.accept()
        Thread(target=serve, args=[client], daemon=True).start()


# Port 0 stands for any free port.
listener = socket.create_server(("127.0.0.1", 0))
Thread(target=accept, args=[listener], daemon=True).start()
# All clients are connected before the first message, and the last one to
# connect asks first.
messages = ["Noël".encode(), b"\xff\xff", b"archipelago"]
clients = [
    socket.create_connection(listener.getsockname()).makefile("rwb")
    for _ in messages
]
for number in reversed(range(3)):
    send(clients[number], messages[number])
    print(f"client {number}: {receive(clients[number]).decode()}")
