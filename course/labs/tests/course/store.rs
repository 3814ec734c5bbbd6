//! The labs of the store.

use crate::judge::{Mistake, Variant};

lab_tests!(one_node, "one-node", ONE_NODE_MISTAKES, ONE_NODE_VARIANTS);
lab_tests!(shards, "shards", SHARDS_MISTAKES, SHARDS_VARIANTS);
lab_tests!(primary_backup, "primary-backup", BACKUP_MISTAKES, BACKUP_VARIANTS);
lab_tests!(quorums, "quorums", QUORUMS_MISTAKES, QUORUMS_VARIANTS);
lab_tests!(basket, "basket", BASKET_MISTAKES, BASKET_VARIANTS);

const REPLY_AFTER_FLUSH: &str = "    disk.after_flush(lambda: node.reply(message, reply))";

const ONE_NODE_MISTAKES: &[Mistake] = &[
    Mistake {
        name: "confirming before the flush",
        patch: &[(
            REPLY_AFTER_FLUSH,
            "    node.reply(message, reply)\n    disk.after_flush(lambda: None)",
        )],
        rule: "durable-write",
        told: "had not been flushed",
    },
    Mistake {
        name: "not recording a cas",
        patch: &[(r#"put(key, request["to"])"#, r#"values[key] = request["to"]"#)],
        rule: "durable-write",
        told: "you did not record this change",
    },
    Mistake {
        name: "serving a value that a crash can still remove",
        patch: &[(
            REPLY_AFTER_FLUSH,
            r#"    if reply["type"] == "read_ok":
        return node.reply(message, reply)
    disk.after_flush(lambda: node.reply(message, reply))"#,
        )],
        rule: "durable-read",
        told: "you answered with the value 0",
    },
    Mistake {
        name: "refusing because of a value that a crash can still remove",
        patch: &[(
            REPLY_AFTER_FLUSH,
            r#"    if reply["type"] == "error":
        return node.reply(message, reply)
    disk.after_flush(lambda: node.reply(message, reply))"#,
        )],
        rule: "durable-read",
        told: "you answered with error 22",
    },
    Mistake {
        name: "waiting for the disk between comparing and setting",
        patch: &[
            ("    values[key] = value\n", ""),
            (
                r#""value": value})"#,
                "\"value\": value})\n    disk.after_flush(lambda: values.update({key: value}))",
            ),
        ],
        rule: "atomic-cas",
        told: "sold twice",
    },
    Mistake {
        name: "taking 0 for a missing value",
        patch: &[("if key not in values:", "if not values.get(key):")],
        rule: "latest-value",
        told: "should have got the value 0",
    },
];

const ONE_NODE_VARIANTS: &[Variant] = &[Variant {
    name: "one request at a time, with a snapshot in each record",
    patch: &[
        (r#"{"key": key, "value": value}"#, "list(values.items())"),
        (r#"values[record["key"]] = record["value"]"#, "values.update(record)"),
        ("    reply = execute(message[\"body\"])\n", ""),
        (
            REPLY_AFTER_FLUSH,
            r#"    waiting.append(message)
    if len(waiting) == 1:
        serve_first()

waiting = []

def serve_first():
    reply = execute(waiting[0]["body"])
    def finish():
        node.reply(waiting.pop(0), reply)
        if waiting:
            serve_first()
    disk.after_flush(finish)"#,
        ),
    ],
}];

const BUILD_RING: &str = "    ring = build_ring(tuple(nodes))";

const SHARDS_MISTAKES: &[Mistake] = &[
    Mistake {
        name: "Python's hash",
        patch: &[("hashlib.sha256(text.encode()).digest()", "hash(text)")],
        rule: "same-owner",
        told: "Python's `hash`",
    },
    Mistake {
        name: "modulo",
        patch: &[(
            BUILD_RING,
            "    return nodes[int.from_bytes(position(key), 'big') % len(nodes)]",
        )],
        rule: "few-moves",
        told: "from one old node to another",
    },
    Mistake {
        name: "one point for each node",
        patch: &[("POINTS_PER_NODE = 200", "POINTS_PER_NODE = 1")],
        rule: "balance",
        told: "A fair share is",
    },
    Mistake {
        name: "storing every key where its request arrives",
        patch: &[("if owner == node.id:", "if True:")],
        rule: "forward-to-owner",
        told: "did not pass the `write` on",
    },
    Mistake {
        name: "taking over the keys of a silent owner",
        patch: &[(
            r#"node.reply(message, answer["body"])"#,
            r#"node.reply(message, execute(request) if answer["body"].get("code") == 0 else answer["body"])"#,
        )],
        rule: "not-linearizable",
        told: "single copy",
    },
    Mistake {
        name: "refusing everything once an owner was silent",
        patch: &[
            (
                r#"node.reply(message, answer["body"])"#,
                r#"(codes.add(answer["body"].get("code")), node.reply(message, answer["body"]))"#,
            ),
            ("disk = Disk(node)", "disk = Disk(node)\ncodes = set()"),
            (
                "    if owner == node.id:",
                "    if 0 in codes:\n        node.error(message, 11, 'a node is down')\n        \
                 node.after(2, codes.clear)\n    elif owner == node.id:",
            ),
        ],
        rule: "shard-unavailable",
        told: "were running",
    },
];

const SHARDS_VARIANTS: &[Variant] = &[Variant {
    name: "rendezvous hashing, and forwarding in the client's name",
    patch: &[
        (BUILD_RING, "    return max(nodes, key=lambda name: position(f'{name} {key}'))"),
        (
            r#"node.call(owner, request, lambda answer: node.reply(message, answer["body"]), FORWARD_TIMEOUT_S)"#,
            r#"print(__import__("json").dumps({"src": message["src"], "dest": owner, "body": request}), flush=True)"#,
        ),
    ],
}];

const HOLD_COPY: &str = "        self.early[number] = message\n";
const RESEND: &str = "                node.call(reply[\"src\"], copy, on_reply, RESEND_AFTER_S)\n";
const CONFIRM_ALONE: &str = "        if not missing:\n            confirm()";

const BACKUP_MISTAKES: &[Mistake] = &[
    Mistake {
        name: "applying copies as they arrive",
        patch: &[(
            "        if number <= self.applied:\n",
            "        self.apply(message['body'])\n        if True:\n",
        )],
        rule: "copy-order",
        told: "the copy that arrived late",
    },
    Mistake {
        name: "skipping every copy below the highest number",
        patch: &[(
            HOLD_COPY,
            "        self.apply(message['body'])\n        self.acknowledge(message)\n",
        )],
        rule: "acknowledged-is-applied",
        told: "should have got the value \"Dan\"",
    },
    Mistake {
        name: "ignoring a repeated copy",
        patch: &[("self.acknowledge(message)  #", "#")],
        rule: "acknowledge-copy",
        told: "repeat it forever",
    },
    Mistake {
        name: "never resending",
        patch: &[(RESEND, "")],
        rule: "resend-copy",
        told: "did not send the copy again",
    },
    Mistake {
        name: "confirming before the backups have it",
        patch: &[(CONFIRM_ALONE, "        confirm()")],
        rule: "confirm-after-copies",
        told: "n2 had not acknowledged it",
    },
    Mistake {
        name: "confirming after the first backup",
        patch: &[(r#"missing.remove(reply["src"])"#, "missing.clear()")],
        rule: "confirm-after-copies",
        told: "n2 had not acknowledged it",
    },
    Mistake {
        name: "acknowledging a copy that is only held",
        patch: &[(
            HOLD_COPY,
            "        self.early[number] = message\n        self.acknowledge(message)\n",
        )],
        rule: "acknowledged-is-applied",
        told: "You acknowledged copy 3",
    },
    Mistake {
        name: "waiting for backups that do not exist",
        patch: &[(CONFIRM_ALONE, "")],
        rule: "serve",
        told: "without any backup to wait for",
    },
    Mistake {
        name: "resending only the latest write",
        patch: &[(
            RESEND,
            "                if copy['number'] == self.applied:\n                    \
                           node.call(reply['src'], copy, on_reply, RESEND_AFTER_S)\n",
        )],
        rule: "nodes-disagree",
        told: "After ten quiet seconds",
    },
];

const BACKUP_VARIANTS: &[Variant] = &[
    Variant {
        name: "dropping early copies",
        patch: &[(
            HOLD_COPY,
            "        if number == self.applied + 1:\n            self.early[number] = message\n",
        )],
    },
    Variant {
        name: "a number for each key, and a timer that resends",
        patch: &[
            (
                "        if number <= self.applied:\n",
                r#"        if number > numbers.get(message["body"]["key"], 0):
            numbers[message["body"]["key"]] = number
            self.apply(message["body"])
        if True:
"#,
            ),
            (
                r#"self.applied = copy["number"]"#,
                r#"self.applied = max(self.applied, copy["number"])"#,
            ),
            (
                "        missing = set(self.backups)\n",
                r#"        pending[copy["number"]] = (copy, list(self.backups), confirm)
        return resend()
"#,
            ),
            (
                "replica = Replica()",
                r#"numbers, pending = {}, {}

def resend():
    for number, (copy, missing, confirm) in list(pending.items()):
        for backup in missing:
            node.send(backup, copy)
        if not missing:
            del pending[number]
            confirm()

@node.on("copy_ok")
def on_copy_ok(message):
    _, missing, _ = pending.get(message["body"]["number"], (None, [], None))
    if message["src"] in missing:
        missing.remove(message["src"])

node.every(0.25, resend)
replica = Replica()"#,
            ),
        ],
    },
];

const NEXT_NUMBER: &str = r#"newest["version"][0] + 1"#;
const REQUEST_NAME: &str = r#"f"{request['src']} {request['body']['msg_id']}""#;
const MAJORITY: &str = "len(node.ids) // 2 + 1";
const WRITE_BACK: &str =
    r#"store_and_reply(request, newest["version"], newest["value"], reply_to_read(newest))"#;

const QUORUMS_MISTAKES: &[Mistake] = &[
    Mistake {
        name: "versions from the clock",
        patch: &[(NEXT_NUMBER, "__import__('time').time()")],
        rule: "higher-version",
        told: "a clock that is ahead",
    },
    Mistake {
        name: "versions from the own replica",
        patch: &[(
            NEXT_NUMBER,
            r#"items.get(request["body"]["key"], NEVER_WRITTEN)["version"][0] + 1"#,
        )],
        rule: "higher-version",
        told: "the confirmed write is lost",
    },
    Mistake {
        name: "only the node's name in a version",
        patch: &[(REQUEST_NAME, "node.id")],
        rule: "unique-version",
        told: "whichever arrives first",
    },
    Mistake {
        name: "reading without writing back",
        patch: &[(WRITE_BACK, "node.reply(request, reply_to_read(newest))")],
        rule: "write-back",
        told: "goes back in time",
    },
    Mistake {
        name: "writing back without waiting",
        patch: &[(
            WRITE_BACK,
            r#"node.reply(request, reply_to_read(newest))
        store_and_reply(request, newest["version"], newest["value"], reply_to_read(newest))"#,
        )],
        rule: "write-back",
        told: "before you had written the value back",
    },
    Mistake {
        name: "a definite error after a partial write",
        patch: &[("node.error(request, TIMEOUT,", "node.error(request, 11,")],
        rule: "unknown-outcome",
        told: "promises that nothing was written",
    },
    Mistake {
        name: "waiting for one node",
        patch: &[(MAJORITY, "len(node.ids) // 2")],
        rule: "write-quorum",
        told: "neither n1 nor n2 had stored the value",
    },
    Mistake {
        name: "waiting for all nodes",
        patch: &[(MAJORITY, "len(node.ids)")],
        rule: "serve",
        told: "still a majority",
    },
    Mistake {
        name: "a quorum that is right only for three nodes",
        patch: &[(MAJORITY, "2 if len(node.ids) == 3 else len(node.ids)")],
        rule: "majority-answers",
        told: "a majority was running",
    },
];

const QUORUMS_VARIANTS: &[Variant] = &[Variant {
    name: "a hybrid clock, random texts, no needless write-back, and error 11 before any set",
    patch: &[
        (NEXT_NUMBER, r#"max(__import__("time").time_ns(), newest["version"][0] + 1)"#),
        (REQUEST_NAME, "__import__('uuid').uuid4().hex"),
        (
            "node.error(request, TIMEOUT,",
            r#"node.error(request, 11 if body["type"] == "get" else TIMEOUT,"#,
        ),
        (
            r#"on_newest(max(replies, key=lambda reply: reply["version"]))"#,
            r#"on_newest({**max(replies, key=lambda reply: reply["version"]),
        "is_everywhere": all(reply["version"] == replies[0]["version"] for reply in replies)})"#,
        ),
        (
            WRITE_BACK,
            r#"if newest["is_everywhere"]:
            return node.reply(request, reply_to_read(newest))
        store_and_reply(request, newest["version"], newest["value"], reply_to_read(newest))"#,
        ),
    ],
}];

const NEW_TAG: &str = "uuid.uuid4().hex";
const CANCEL: &str =
    "self.tombstones.update(tag for tag, added in self.additions.items() if added == item)";
const MERGE_TOMBSTONES: &str = r#"self.tombstones.update(state["tombstones"])"#;

const BASKET_MISTAKES: &[Mistake] = &[
    Mistake {
        name: "a union",
        patch: &[(
            CANCEL,
            "self.additions = {tag: it for tag, it in self.additions.items() if it != item}",
        )],
        rule: "removed-item-returns",
        told: "as a union does",
    },
    Mistake {
        name: "the basket that was changed last wins",
        patch: &[
            (NEW_TAG, "str(__import__('time').time_ns())"),
            (
                r#"self.additions.update(state["additions"])"#,
                r#"self.additions = max(self.additions, state["additions"], key=lambda it: max(it, default=""))"#,
            ),
        ],
        rule: "lost-addition",
        told: "dropped an addition",
    },
    Mistake {
        name: "the last change of each item wins",
        patch: &[
            (NEW_TAG, "str(__import__('time').time_ns())"),
            (CANCEL, "self.tombstones.add((item, str(__import__('time').time_ns())))"),
            (
                "if tag not in self.tombstones",
                "if not any(it == item and at > tag for it, at in self.tombstones)",
            ),
            (MERGE_TOMBSTONES, r#"self.tombstones.update(map(tuple, state["tombstones"]))"#),
        ],
        rule: "lost-addition",
        told: "an addition that it had not seen",
    },
    Mistake {
        name: "a tombstone for the item",
        patch: &[(NEW_TAG, "item")],
        rule: "lost-addition",
        told: "cancelled a later addition",
    },
    Mistake {
        name: "a counter without the node's name",
        patch: &[(NEW_TAG, "f'{item} {len(self.additions)}'")],
        rule: "lost-addition",
        told: "a tag that no other one has",
    },
    Mistake {
        name: "keeping tombstones to oneself",
        patch: &[(MERGE_TOMBSTONES, "")],
        rule: "removed-item-returns",
        told: "does not say what was removed",
    },
];

const BASKET_VARIANTS: &[Variant] = &[Variant {
    name: "a version vector in place of tombstones",
    patch: &[(
        "basket = Basket()",
        r#"class Dots:
    def __init__(self):
        self.dots, self.seen = set(), {}

    def add(self, item):
        self.seen[node.id] = self.seen.get(node.id, 0) + 1
        self.dots.add((item, node.id, self.seen[node.id]))

    def remove(self, item):
        self.dots = {dot for dot in self.dots if dot[0] != item}

    def items(self):
        return list({dot[0] for dot in self.dots})

    def state(self):
        return [sorted(self.dots), self.seen]

    def merge(self, state):
        dots, seen = set(map(tuple, state[0])), state[1]
        unseen = lambda dots, seen: {dot for dot in dots if dot[2] > seen.get(dot[1], 0)}
        self.dots = (self.dots & dots) | unseen(self.dots, seen) | unseen(dots, self.seen)
        self.seen = {name: max(self.seen.get(name, 0), seen.get(name, 0)) for name in node.ids}

basket = Dots()"#,
    )],
}];
