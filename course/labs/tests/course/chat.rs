//! Wrong solutions, and correct ones of another shape, of the labs that build a chat.

use crate::judge::{Mistake, Variant};

lab_tests!(broadcast, "broadcast", BROADCAST_MISTAKES, BROADCAST_VARIANTS);
lab_tests!(causal_order, "causal-order", CAUSAL_MISTAKES, CAUSAL_VARIANTS);
lab_tests!(room, "room", ROOM_MISTAKES, ROOM_VARIANTS);

const BROADCAST_MISTAKES: &[Mistake] = &[
    Mistake {
        name: "no retries",
        patch: &[("sorted(waiting)})", "sorted(waiting)}); waiting.clear()")],
        rule: "lost-value",
        told: "the partition ended",
    },
    Mistake {
        name: "forwarding known values",
        patch: &[("set(received) - values", "set(received)")],
        rule: "gossip-ends",
        told: "not new to you",
    },
    Mistake {
        name: "waiting for a neighbour before answering",
        patch: &[(
            r#"node.reply(request, {"type": "broadcast_ok"})"#,
            r#"gossip = {"type": "gossip", "messages": sorted(values)}
    node.call(neighbours[0], gossip, lambda _: node.reply(request, {"type": "broadcast_ok"}))"#,
        )],
        rule: "serve",
        told: "cut you off",
    },
    Mistake {
        name: "passing on only the values of clients",
        patch: &[("neighbour != sender", "sender not in node.ids")],
        rule: "lost-value",
        told: "n2 no `gossip` with 8",
    },
    Mistake {
        name: "taking a confirmation for all values",
        patch: &[(r#"-= set(reply["body"]["messages"])"#, "= set()")],
        rule: "lost-value",
        told: "and only 7",
    },
    Mistake {
        name: "ignoring confirmations",
        patch: &[(r#"-= set(reply["body"]["messages"])"#, "-= set()")],
        rule: "gossip-ends",
        told: "did not end your retries",
    },
    Mistake {
        name: "confirming only new values",
        patch: &[(
            r#"    learn(received, request["src"])"#,
            r#"    if values.issuperset(received):
        return
    learn(received, request["src"])"#,
        )],
        rule: "confirm-gossip",
        told: "repeat the value forever",
    },
];

const BROADCAST_VARIANTS: &[Variant] = &[Variant {
    name: "a call with retries for each value",
    patch: &[
        ("unconfirmed[neighbour] |= new", "for value in new: tell(neighbour, value)"),
        (
            "node.run()",
            r#"def tell(peer, value):
    def check(reply):
        if reply["body"]["type"] == "error":
            tell(peer, value)

    node.call(peer, {"type": "gossip", "messages": [value]}, check, timeout=1)

node.run()"#,
        ),
    ],
}];

const CAUSAL_MISTAKES: &[Mistake] = &[
    Mistake {
        name: "sorting by the clock",
        patch: &[
            (
                "    receive(post)\n",
                "    post[\"time\"] = __import__(\"time\").time()\n    receive(post)\n",
            ),
            ("list(shown.values())", r#"sorted(shown.values(), key=lambda post: post["time"])"#),
            ("question is not None and question not in shown", "False"),
        ],
        rule: "answer-before-question",
        told: "No sorting helps",
    },
    Mistake {
        name: "holding back, and then sorting by the clock",
        patch: &[
            (
                "    receive(post)\n",
                "    post[\"time\"] = __import__(\"time\").time()\n    receive(post)\n",
            ),
            ("list(shown.values())", r#"sorted(shown.values(), key=lambda post: post["time"])"#),
        ],
        rule: "answer-before-question",
        told: "is not above it",
    },
    Mistake {
        name: "sorting by Lamport time without holding back",
        patch: &[
            (
                "    receive(post)\n",
                r#"    post["time"] = 1 + max((it["time"] for it in shown.values()), default=0)
    receive(post)
"#,
            ),
            ("list(shown.values())", r#"sorted(shown.values(), key=lambda post: post["time"])"#),
            ("question is not None and question not in shown", "False"),
        ],
        rule: "answer-before-question",
        told: "No sorting helps",
    },
    Mistake {
        name: "never releasing held posts",
        patch: &[(r#"ready += held.pop(post["id"], [])"#, "pass")],
        rule: "missing-post",
        told: "did not show `yes`",
    },
    Mistake {
        name: "releasing only direct answers",
        patch: &[(
            r#"ready += held.pop(post["id"], [])"#,
            r#"shown.update({it["id"]: it for it in held.pop(post["id"], [])})"#,
        )],
        rule: "missing-post",
        told: "did not show `outside`",
    },
    Mistake {
        name: "holding one answer for each question",
        patch: &[("held[question].append(post)", "held[question] = [post]")],
        rule: "missing-post",
        told: "nothing left to wait for",
    },
    Mistake {
        name: "dropping a question while an answer waits for another one",
        patch: &[(
            "question is not None and question not in shown",
            "(question is not None and question not in shown) or (not question and held and post[\"id\"] not in held)",
        )],
        rule: "missing-post",
        told: "did not show `coffee?`",
    },
];

const CAUSAL_VARIANTS: &[Variant] = &[Variant {
    name: "holding back, and then sorting by Lamport time",
    patch: &[
        (
            "    receive(post)\n",
            r#"    post["time"] = 1 + max((it["time"] for it in shown.values()), default=0)
    receive(post)
"#,
        ),
        ("list(shown.values())", r#"sorted(shown.values(), key=lambda post: post["time"])"#),
    ],
}];

const ROOM_MISTAKES: &[Mistake] = &[
    Mistake {
        name: "numbering a repeated post twice",
        patch: &[(r#"if record["id"] in numbers:"#, "if False:")],
        rule: "one-number",
        told: "should have got 1",
    },
    Mistake {
        name: "forgetting the ids in a crash",
        patch: &[("        add(record)\n", "        texts.append(record[\"text\"])\n")],
        rule: "one-number",
        told: "the power failed",
    },
    Mistake {
        name: "subscribing after fetching the history",
        patch: &[(
            r#"    readers[request["body"]["user"]] = Reader(request["src"], request["body"]["after"])
"#,
            r#"    def subscribe(reply):
        for message in reply["body"]["messages"]:
            node.send(request["src"], {"type": "message", **message})
        last = request["body"]["after"] + len(reply["body"]["messages"])
        readers[request["body"]["user"]] = Reader(request["src"], max(last, len(history)))

    node.call(SEQUENCER, {"type": "fetch", "after": request["body"]["after"]}, subscribe)
"#,
        )],
        rule: "once-in-order",
        told: "before message 2 existed",
    },
    Mistake {
        name: "no history for a user who comes back",
        patch: &[(r#"request["body"]["after"])"#, "len(history))")],
        rule: "withheld-message",
        told: "Ada still lacked message 2",
    },
    Mistake {
        name: "sending the whole history again",
        patch: &[(r#"request["body"]["after"])"#, "0)")],
        rule: "once-in-order",
        told: "already had",
    },
    Mistake {
        name: "fetching only when a gap is visible",
        patch: &[
            ("    node.send(SEQUENCER, {\"type\": \"fetch\", \"after\": len(history)})\n", ""),
            (
                r#"            history.append(message["text"])"#,
                r#"            history.append(message["text"])
        elif message["number"] > len(history):
            node.send(SEQUENCER, {"type": "fetch", "after": len(history)})"#,
            ),
        ],
        rule: "withheld-message",
        told: "Nobody posted after that",
    },
    Mistake {
        name: "presence that never expires",
        patch: &[("time.monotonic() < expires_at", "True")],
        rule: "presence",
        told: "still listed Ben",
    },
    Mistake {
        name: "presence that expires with one lost report",
        patch: &[("VALID_SECONDS = 3.0", "VALID_SECONDS = 0.6")],
        rule: "presence",
        told: "lacked Ben",
    },
    Mistake {
        name: "no report without users",
        patch: &[("for peer in node.peers:", "for peer in node.peers if readers else []:")],
        rule: "report-users",
        told: "`users` []",
    },
    Mistake {
        name: "publishing before the flush",
        patch: &[("disk.after_flush(publish)", "publish(); disk.after_flush(lambda: None)")],
        rule: "one-number",
        told: "the power failed",
    },
    // Only the random runs find the following ones.
    Mistake {
        name: "forwarding a post under a new id",
        patch: &[(r#""post", **record}"#, r#""post", **record, "id": str(time.monotonic())}"#)],
        rule: "one-number",
        told: "has both the numbers",
    },
    Mistake {
        name: "the sequencer also pushes to its own users directly",
        patch: &[(
            "        for name in node.ids:",
            r#"        for reader in readers.values():
            node.send(reader.client, {"type": "message", "number": number, "text": record["text"]})
        for name in node.ids:"#,
        )],
        rule: "once-in-order",
        told: "was due",
    },
];

const ROOM_VARIANTS: &[Variant] = &[Variant {
    name: "only polling, and other periods",
    patch: &[
        ("@node.on(\"publish\")\n", ""),
        ("REPORT_SECONDS = 0.5", "REPORT_SECONDS = 1.0"),
        ("VALID_SECONDS = 3.0", "VALID_SECONDS = 5.0"),
    ],
}];
