//! The lab in which learners invent a protocol for agreement.

use crate::judge::{Mistake, Variant};

lab_tests!(agree, "agree", MISTAKES, VARIANTS);

const MAJORITY: &str = "len(node.ids) // 2 + 1";
const START: &str = r#"start_round(topic, request["body"]["value"])"#;
const LOAD: &str = "disk.load(recover)";
const RETRY: &str = "node.after(random.uniform(0.25, 0.5), lambda: start_round(topic, wish))";
const REPLY_AFTER_FLUSH: &str = "disk.after_flush(lambda: node.reply(request, reply))";

const MISTAKES: &[Mistake] = &[
    Mistake {
        name: "waiting for everybody",
        patch: &[(MAJORITY, "len(node.ids)")],
        rule: "majority-decides",
        told: "or for all of them",
    },
    Mistake {
        name: "a fixed leader that asks a majority",
        patch: &[(
            "    waiting[topic].append(request)\n",
            r#"    if node.id != "n0":
        return node.call("n0", request["body"], lambda reply: node.reply(request, reply["body"]))
    waiting[topic].append(request)
"#,
        )],
        rule: "majority-decides",
        told: "one particular node",
    },
    Mistake {
        name: "deciding alone after a timeout",
        patch: &[(
            RETRY,
            "node.after(0.3, lambda: start_round(topic, wish))\n    \
             node.after(1, lambda: decide(topic, decisions.get(topic, wish)))",
        )],
        rule: "not-alone",
        told: "without having heard from anybody",
    },
    Mistake {
        name: "taking over after a timeout, and copying the decision to a majority",
        patch: &[
            (START, r#"follow(topic, request["body"]["value"], 0)"#),
            (
                LOAD,
                r#"def follow(topic, value, leader):
    def on_reply(reply):
        if "decided" in reply["body"]:
            decide(topic, reply["body"]["decided"])
        else:
            follow(topic, value, (leader + 1) % len(node.ids))
    node.call(node.ids[leader], {"type": "lead", "topic": topic, "value": value}, on_reply, 0.3)

@node.on("lead")
def lead(request):
    topic = request["body"]["topic"]
    value = voters[topic]["value"] = voters[topic]["value"] or request["body"]["value"]
    copy = {"type": "accept", "topic": topic, "round": 0, "value": value}
    ask_majority(copy, lambda _: node.reply(request, {"type": "lead_ok", "decided": value}))

disk.load(recover)"#,
            ),
        ],
        rule: "one-decision",
        told: "A node that takes over",
    },
    Mistake {
        name: "a single vote",
        patch: &[
            (START, r#"count_votes(topic, request["body"]["value"])"#),
            (
                LOAD,
                r#"def count_votes(topic, value):
    votes = []
    def count(reply):
        votes.append(reply["body"]["value"])
        if 2 * votes.count(votes[-1]) > len(node.ids):
            decide(topic, votes[-1])
    if topic not in decisions:
        for name in node.ids:
            node.call(name, {"type": "vote", "topic": topic, "value": value}, count)
        node.after(0.5, lambda: count_votes(topic, value))

@node.on("vote")
def vote(request):
    has_voted = voters[request["body"]["topic"]]["value"]
    answer(request, {} if has_voted else {"value": request["body"]["value"]})

disk.load(recover)"#,
            ),
        ],
        rule: "majority-decides",
        told: "must be able to vote again",
    },
    Mistake {
        name: "voting again without regard to earlier votes",
        patch: &[(
            r#"latest["value"] if latest["voted_in"] > 0 else wish"#,
            r#"voters[topic]["value"] or wish"#,
        )],
        rule: "one-decision",
        told: "what may have been decided",
    },
    Mistake {
        name: "voting in a round that a promise has excluded",
        patch: &[(r#"body["round"] >= voters[body["topic"]]["promised"]"#, "True")],
        rule: "one-decision",
        told: "refuse older attempts",
    },
    Mistake {
        name: "not counting the own vote",
        patch: &[("for name in node.ids:", "for name in node.peers:")],
        rule: "proposed-value",
        told: "your own vote",
    },
    Mistake {
        name: "one decision for all topics",
        patch: &[(
            r#"    topic = request["body"]["topic"]
    waiting"#,
            "    topic = ''\n    waiting",
        )],
        rule: "proposed-value",
        told: "whose `decided` is \"pizza\"",
    },
    Mistake {
        name: "votes only in memory",
        patch: &[("        disk.append([topic, change])\n", "")],
        rule: "durable-decision",
        told: "did not record",
    },
    Mistake {
        name: "voting before the flush",
        patch: &[(REPLY_AFTER_FLUSH, "node.reply(request, reply)")],
        rule: "durable-decision",
        told: "had not been flushed",
    },
];

const VARIANTS: &[Variant] = &[Variant {
    name: "rounds that belong to one node each, and decisions that are told to all",
    patch: &[
        (
            "highest_round[topic] += 1",
            "highest_round[topic] = (highest_round[topic] // 10 + 1) * 10 + node.ids.index(node.id)",
        ),
        ("lambda _votes: decide(topic, value)", "lambda _votes: tell_all(topic, value)"),
        (
            LOAD,
            r#"def tell_all(topic, value):
    for name in node.ids:
        node.send(name, {"type": "learn", "topic": topic, "value": value})

node.on("learn")(lambda message: decide(message["body"]["topic"], message["body"]["value"]))
disk.load(recover)"#,
        ),
    ],
}];
