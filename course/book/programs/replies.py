"""Five requests on one connection, whose responses come in another order,
because some take longer. Matched by order, they show customers the balances of
others; matched by id, their own."""

import socket


def serve(stream):
    balances = {"Ada": 40, "Ben": 10, "Cleo": 50, "Dan": 20, "Eve": 30}
    requests = [line.split() for line in stream]
    # The server counts all balances at once, and is done with the small ones
    # first.
    requests.sort(key=lambda request: balances[request[1]])
    for request_id, name in requests:
        print(request_id, balances[name], file=stream)


# Port 0 stands for any free port.
listener = socket.create_server(("127.0.0.1", 0))
client = socket.create_connection(listener.getsockname())
names = ["Ada", "Ben", "Cleo", "Dan", "Eve"]
for request_id, name in enumerate(names):
    client.sendall(f"{request_id} {name}\n".encode())
client.shutdown(socket.SHUT_WR)
server, _ = listener.accept()
with server, server.makefile("rw") as stream:
    serve(stream)
responses = [line.split() for line in client.makefile()]
print("Matched by order:")
for name, (_, balance) in zip(names, responses):
    print(f"  {name} has {balance} euros")
print("Matched by id:")
for request_id, balance in responses:
    print(f"  {names[int(request_id)]} has {balance} euros")
