"""A key/value store on one node. It answers only with what a crash can no longer undo."""

from __future__ import annotations

from node import KEY_DOES_NOT_EXIST, PRECONDITION_FAILED, Body, Disk, Message, Node

node = Node()
disk = Disk(node)
values: dict[object, object] = {}


def put(key: object, value: object) -> None:
    values[key] = value
    # <one-node>
    #en: Record the change on the disk.
    #fr: Enregistrez la modification sur le disque.
    disk.append({"key": key, "value": value})
    # </one-node>


def recover(records: list[Body]) -> None:
    """Runs after each start, before the first request."""
    # <one-node>
    #en: Rebuild `values` from your records.
    #fr: Reconstruisez `values` à partir de vos enregistrements.
    for record in records:
        values[record["key"]] = record["value"]
    # </one-node>


def execute(request: Body) -> Body:
    """Carries out a request in one step, and returns the reply."""
    key = request["key"]
    if request["type"] == "write":
        put(key, request["value"])
        return {"type": "write_ok"}
    if key not in values:
        return {"type": "error", "code": KEY_DOES_NOT_EXIST, "text": "the key does not exist"}
    if request["type"] == "read":
        return {"type": "read_ok", "value": values[key]}
    # <one-node>
    #en: This is a `cas`. Set the key to request["to"], but only if its value is request["from"].
    #fr: C'est un `cas`. Donnez à la clé la valeur request["to"], seulement si elle vaut request["from"].
    #: return {"type": "error", "code": PRECONDITION_FAILED, "text": "the key has another value"}
    if values[key] != request["from"]:
        return {"type": "error", "code": PRECONDITION_FAILED, "text": "the key has another value"}
    put(key, request["to"])
    return {"type": "cas_ok"}
    # </one-node>


@node.on("read")
@node.on("write")
@node.on("cas")
def serve(message: Message) -> None:
    reply = execute(message["body"])
    # <one-node>
    #en: Send the reply only when no crash can make it untrue.
    #fr: N'envoyez la réponse que lorsqu'aucune panne ne peut plus la contredire.
    #: node.reply(message, reply)
    # A read or a refusal waits too: it may reveal a change that is not durable yet.
    disk.after_flush(lambda: node.reply(message, reply))
    # </one-node>


disk.load(recover)
node.run()
