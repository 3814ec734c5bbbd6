"""A server sends heartbeats every 10 seconds, and closes a connection after 25
seconds of silence. So it can tell a dead client from a quiet one: neither
writes, but the quiet one answers."""

HEARTBEAT_INTERVAL_S = 10
TIMEOUT_S = 25


def writes(client, now_s):
    """Ada writes now and then. Ben and Cleo only read."""
    return client == "Ada" and now_s in [4, 18, 33]


def answers(client, now_s):
    """Cleo's battery dies after 12 seconds, and nothing tells the server."""
    return client != "Cleo" or now_s < 12


# When the server last received something on each open connection.
last_received_s = {"Ada": 0, "Ben": 0, "Cleo": 0}
# Time is a number here: nobody really waits.
for now_s in range(1, 41):
    for client in list(last_received_s):
        if writes(client, now_s):
            print(f"{now_s} s: {client} writes a message")
            last_received_s[client] = now_s
        if now_s % HEARTBEAT_INTERVAL_S == 0:
            if answers(client, now_s):
                print(f"{now_s} s: {client} answers a heartbeat")
                last_received_s[client] = now_s
            else:
                print(f"{now_s} s: {client} does not answer a heartbeat")
        if now_s - last_received_s[client] >= TIMEOUT_S:
            print(
                f"{now_s} s: {client} was silent for {TIMEOUT_S} s:",
                "connection closed",
            )
            del last_received_s[client]
