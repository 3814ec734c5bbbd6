"""A chat bot that replies to messages which begin with its name, and reconnects to another node when its own fails."""

import itertools
import json
import os
import time
import uuid

from websocket import WebSocket

NODES = os.environ.get("CHAT_URL", "localhost:3001,localhost:3002,localhost:3003").split(",")
ROOM = os.environ.get("CHAT_ROOM", "general").lower()
NAME = os.environ.get("BOT_NAME", "echo_py")

secret = str(uuid.uuid4())  # Identifies the bot at every node, so that repeated messages count once.
epoch, last_sequence, last_timestamp = None, None, None
serials = itertools.count(1)  # One for each message of the bot.
unacknowledged = {}  # Messages without an acknowledgement, by their serial.


def enter_epoch(current):
    """A room that was deleted and created again has another epoch, and its messages begin with number 1."""
    global epoch, last_sequence
    if current != epoch:
        epoch, last_sequence = current, 0


def handle_message(post, line):
    global last_sequence, last_timestamp
    if line["room"] != ROOM:
        return  # Private messages arrive as well.
    enter_epoch(line["id"].split("-")[0])
    if line["sequence"] >= last_sequence:
        last_timestamp = line["timestamp"]
    if line["sequence"] > last_sequence:
        last_sequence = line["sequence"]
        question = line["content"].removeprefix(f"{NAME}: ")
        # Other kinds are notices, which bots must not answer, and changes of the room or of a message.
        if question != line["content"] and "kind" not in line:
            # A message that is sent again with the same serial counts once.
            serial = next(serials)
            unacknowledged[serial] = f"{line['user']}: {question}"
            post(serial)


def connect(node):
    global epoch, last_sequence
    socket = WebSocket(node)

    def send(**message):
        socket.send(json.dumps(message))

    def post(serial):
        send(type="message", room=ROOM, content=unacknowledged[serial], serial=serial)

    send(type="login", user=NAME, client=secret, session=secret)
    send(type="join", room=ROOM, since=last_sequence, sinceTimestamp=last_timestamp, epoch=epoch)
    while (text := socket.receive()) is not None:
        message = json.loads(text)
        kind, data = message["type"], message.get("data", {})
        if kind == "joined":
            if last_sequence is None:
                # The bot ignores messages from before it joined.
                epoch, last_sequence = data["epoch"], data["sequence"]
            elif not data["recovered"]:
                last_sequence = 0  # Messages are missing, and all that follow are new, whatever their numbers.
            enter_epoch(data["epoch"])
            print(f"{NAME} is in {ROOM} at {node}", flush=True)
            for serial in sorted(unacknowledged):
                post(serial)
        elif kind == "message":
            handle_message(post, data)
        elif kind == "history":
            for line in data["messages"]:
                handle_message(post, line)
        elif kind == "ack":
            unacknowledged.pop(data["serial"], None)
        elif kind == "error":
            print(data["message"], flush=True)
            if data["status"] < 500 and data["code"] != "too_fast":
                unacknowledged.pop(data.get("serial"), None)  # It was refused, so it is not sent again.
            return


for attempt in range(10**9):
    try:
        connect(NODES[attempt % len(NODES)])
    except OSError:
        pass  # Try the next node.
    time.sleep(0.2)
