"""A store with one primary and its backups. A write is confirmed when every backup has applied it."""

from __future__ import annotations

from node import KEY_DOES_NOT_EXIST, TEMPORARILY_UNAVAILABLE, Action, Body, Message, Node

RESEND_AFTER_S = 0.1

node = Node()


class Replica:
    """One copy of the data. The first node begins as the primary."""

    def __init__(self) -> None:
        self.values: dict[object, object] = {}
        self.applied = 0  # The number of the last write that `values` contains.
        self.is_primary = False
        self.backups: list[str] = []
        # <primary-backup>
        self.early: dict[int, Message] = {}  # Copies that wait for one with a lower number.
        # </primary-backup>

    def start(self) -> None:
        self.is_primary = node.id == node.ids[0]
        self.backups = node.peers if self.is_primary else []

    def promote(self, message: Message) -> None:
        """The other nodes have been stopped for good, and this one continues alone."""
        self.is_primary = True
        node.reply(message, {"type": "promote_ok"})

    def read(self, message: Message) -> None:
        key = message["body"]["key"]
        if key in self.values:
            node.reply(message, {"type": "read_ok", "value": self.values[key]})
        else:
            node.error(message, KEY_DOES_NOT_EXIST, "the key does not exist")

    def apply(self, copy: Body) -> None:
        self.values[copy["key"]] = copy["value"]
        self.applied = copy["number"]

    def write(self, message: Message) -> None:
        if not self.is_primary:
            node.error(message, TEMPORARILY_UNAVAILABLE, "only the primary accepts writes")
            return
        body = message["body"]
        copy = {"type": "copy", "number": self.applied + 1, "key": body["key"], "value": body["value"]}
        self.apply(copy)
        self.replicate(copy, lambda: node.reply(message, {"type": "write_ok"}))

    def replicate(self, copy: Body, confirm: Action) -> None:
        """Runs on the primary. It brings a write to the backups, and calls `confirm` to answer the client."""
        # <primary-backup>
        #en: A copy or its acknowledgement may get lost. Confirm only a write that survives the loss of this node.
        #fr: Une copie ou son acquittement peut se perdre. Ne confirmez que ce qui survit à la perte de ce nœud.
        #: for backup in self.backups:
        #:     node.send(backup, copy)
        #: confirm()
        # <short primary-backup>
        #en: on_reply gets a `copy_ok`, or else an error after the timeout: then send that copy again. Remember
        #en: which backups are missing. Call `confirm` when none is, which is at once if there are no backups.
        #en: Each write needs its own set of the missing ones.
        #fr: on_reply reçoit un `copy_ok`, ou une erreur après le délai : renvoyez alors la copie. Retenez quels
        #fr: secondaires manquent. Appelez `confirm` quand aucun ne manque, donc aussitôt s'il n'y en a pas.
        #fr: Chaque écriture a besoin de son propre ensemble de manquants.
        #: def on_reply(reply: Message) -> None:
        #:     pass
        #:
        #: for backup in self.backups:
        #:     node.call(backup, copy, on_reply, RESEND_AFTER_S)
        #: confirm()
        missing = set(self.backups)

        def on_reply(reply: Message) -> None:
            if reply["body"]["type"] != "copy_ok":
                node.call(reply["src"], copy, on_reply, RESEND_AFTER_S)
                return
            missing.remove(reply["src"])
            if not missing:
                confirm()

        for backup in self.backups:
            node.call(backup, copy, on_reply, RESEND_AFTER_S)
        if not missing:
            confirm()
        # </short primary-backup>
        # </primary-backup>

    def receive_copy(self, message: Message) -> None:
        """Runs on a backup."""
        # <primary-backup>
        #en: Copies arrive in any order, and some of them twice. Never let an older write replace a newer one.
        #fr: Les copies arrivent dans le désordre, parfois en double. Ne remplacez jamais une écriture plus récente.
        #: self.apply(message["body"])
        #: self.acknowledge(message)
        number = message["body"]["number"]
        if number <= self.applied:
            self.acknowledge(message)  # The first acknowledgement may have been lost.
            return
        self.early[number] = message
        while self.applied + 1 in self.early:
            following = self.early.pop(self.applied + 1)
            self.apply(following["body"])
            self.acknowledge(following)
        # </primary-backup>

    def acknowledge(self, message: Message) -> None:
        node.reply(message, {"type": "copy_ok", "number": message["body"]["number"]})


replica = Replica()
node.on_init(replica.start)
node.on("read")(replica.read)
node.on("write")(replica.write)
node.on("copy")(replica.receive_copy)
node.on("promote")(replica.promote)
node.run()
