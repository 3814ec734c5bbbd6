//! Typical mistakes, as patches of `raft.py`. Each has the scene that catches it, and a part of its story.

use super::Patch;

/// A wrong Raft.
pub(super) struct Mistake {
    pub name: &'static str,
    pub patch: Patch,
    pub scene: &'static str,
    pub rule: &'static str,
    pub told: &'static str,
}

const VOTE_COUNTS: &str = r#"body["term"] == self.term and body["granted"]:"#;
const UP_TO_DATE: &str =
    r#"(body["last_term"], body["last_index"]) >= (self.log[-1]["term"], self.last_index)"#;
const TIMEOUT: &str = "random.uniform(*ELECTION_TIMEOUT_S)";
const SAVE_VOTE: &str = r#"self.disk.append({"term": term, "voted_for": voted_for})"#;
const FORWARD: &str = r#"node.send(self.leader, {"type": "forward", "op": op})"#;
const NEW_OP: &str = "        self.waiting.add(request_id(op))\n";

pub(super) const MISTAKES: &[Mistake] = &[
    Mistake {
        name: "votes twice",
        patch: &[("self.voted_for in (None, candidate)", "True")],
        scene: "two-candidates",
        rule: "one-vote",
        told: "You gave n1 your vote in term 5. Then you gave n2 your vote in term 5.",
    },
    Mistake {
        name: "forgets its vote when a candidate becomes a follower",
        patch: &[(
            "self.role = \"follower\"\n        self.reset",
            "self.role = \"follower\"\n        self.voted_for = None\n        self.reset",
        )],
        scene: "own-vote",
        rule: "one-vote",
        told: "sent you a heartbeat. Then you gave n2 your vote in term 1.",
    },
    Mistake {
        name: "counts a vote of an earlier term",
        patch: &[(VOTE_COUNTS, r#"body["granted"]:"#)],
        scene: "late-vote",
        rule: "majority",
        told: "the vote of n1 for term 1 arrive. You sent `append` as the leader of term 2",
    },
    Mistake {
        name: "counts a refusal",
        patch: &[(VOTE_COUNTS, r#"body["term"] == self.term:"#)],
        scene: "refused-vote",
        rule: "majority",
        told: "with `granted` false. You sent `append`",
    },
    Mistake {
        name: "counts a copied vote",
        patch: &[("self.votes.add(voter)", "self.votes.add(f'{voter} {len(self.votes)}')")],
        scene: "copied-vote",
        rule: "majority",
        told: "three times. You sent `append` as the leader of term 1, although only 2 of the 5 nodes",
    },
    Mistake {
        name: "keeps the votes of its last campaign",
        patch: &[(r#""candidate", None, set()"#, r#""candidate", None, self.votes"#)],
        scene: "copied-vote",
        rule: "majority",
        told: "only n2 voted for you. You sent `append` as the leader of term 2",
    },
    Mistake {
        name: "has equal timeouts",
        patch: &[(TIMEOUT, "0.2")],
        scene: "timeouts",
        rule: "random-timeout",
        told: "after 208, 408 and 608 ms",
    },
    Mistake {
        name: "draws its timeouts from a fixed seed",
        patch: &[("node = Node()", "node = Node()\nrandom.seed(1)")],
        scene: "timeouts",
        rule: "random-timeout",
        told: "campaigned at the same 20 moments",
    },
    Mistake {
        name: "sends heartbeats too seldom",
        patch: &[("HEARTBEAT_S = 0.05", "HEARTBEAT_S = 0.2")],
        scene: "election",
        rule: "heartbeat",
        told: "got no `append` for 150 ms",
    },
    Mistake {
        name: "does not reset its timer at a heartbeat",
        patch: &[("        self.reset_election_timer()\n        previous,", "        previous,")],
        scene: "follow",
        rule: "follow",
        told: "You began term 2 nevertheless.",
    },
    Mistake {
        name: "follows a leader of an earlier term",
        patch: &[(r#"if body["term"] < self.term:"#, "if False:")],
        scene: "old-leader",
        rule: "old-term",
        told: "an `append` of term 2 came from n1, and you accepted it",
    },
    Mistake {
        name: "ignores the term of an answer",
        patch: &[(
            r#"if body["term"] > self.term:"#,
            r#"if body["term"] > self.term and body["type"] != "appended":"#,
        )],
        scene: "step-down",
        rule: "step-down",
        told: "You went on sending `append` in term 1.",
    },
    Mistake {
        name: "counts indexes from 0",
        patch: &[(r#""last_index": self.last_index}"#, r#""last_index": self.last_index - 1}"#)],
        scene: "election",
        rule: "format",
        told: "an empty log ends at index 0",
    },
    Mistake {
        name: "has fields of its own in place of the shared ones",
        patch: &[(
            r#"[{"term": self.term, "op": op}]"#,
            r#"[{"term": self.term, "op": op and op["request"]}]"#,
        )],
        scene: "requests",
        rule: "format",
        told: "an `op` must have the object `request`",
    },
    Mistake {
        name: "refuses every request",
        patch: &[("if self.leader is None:", "if True:")],
        scene: "requests",
        rule: "serve",
        told: "there is no leader",
    },
    Mistake {
        name: "commits without a majority",
        patch: &[("[self.majority - 1]", "[0]")],
        scene: "lost-append",
        rule: "commit-majority",
        told: "all your messages to n1 and n2 were lost. You ",
    },
    Mistake {
        name: "accepts entries behind a gap",
        patch: &[(
            "if previous > self.last_index:\n",
            "if previous > self.last_index:\n            self.answer_append(leader, True, previous + len(entries))\n",
        )],
        scene: "gap",
        rule: "match",
        told: "You acknowledged index 3, although you lack entry 2.",
    },
    Mistake {
        name: "does not compare prev_term",
        patch: &[(r#"if self.log[previous]["term"] != body["prev_term"]:"#, "if False:")],
        scene: "conflict",
        rule: "match",
        told: "You acknowledged index 3, although your entry 2 has another term.",
    },
    Mistake {
        name: "cuts the log at every append",
        patch: &[("self.merge(previous + 1, entries)", "self.save_entries(previous + 1, entries)")],
        scene: "late-append",
        rule: "keep-entries",
        told: "with only entry 1. In your next `request_vote`, your log ended at index 1",
    },
    Mistake {
        name: "commits beyond what the append has confirmed",
        patch: &[(r#"min(body["commit"], confirmed)"#, r#"min(body["commit"], self.last_index)"#)],
        scene: "commit-limit",
        rule: "commit-limit",
        told: "You answered a read with 2 instead of 3.",
    },
    Mistake {
        name: "acknowledges its whole log",
        patch: &[("(leader, True, confirmed)", "(leader, True, self.last_index)")],
        scene: "commit-limit",
        rule: "acknowledge",
        told: "only entry 1 is known to match",
    },
    Mistake {
        name: "does not go back after a rejection",
        patch: &[(r#"self.back_off(peer, body["index"])"#, "pass")],
        scene: "catch-up",
        rule: "replicate",
        told: "it did not have your log",
    },
    Mistake {
        name: "votes for any log",
        patch: &[(UP_TO_DATE, "True")],
        scene: "shorter-log",
        rule: "up-to-date",
        told: "n2 had only the first one, and you voted for it.",
    },
    Mistake {
        name: "lets the longer log win",
        patch: &[(UP_TO_DATE, r#"body["last_index"] >= self.last_index"#)],
        scene: "longer-log",
        rule: "up-to-date",
        told: "Its log is longer than yours, but lacks the committed entry.",
    },
    Mistake {
        name: "wants a log that is both newer and longer",
        patch: &[(
            UP_TO_DATE,
            r#"body["last_term"] >= self.log[-1]["term"] and body["last_index"] >= self.last_index"#,
        )],
        scene: "newer-log",
        rule: "grant",
        told: "You never granted it.",
    },
    Mistake {
        name: "commits an entry of an earlier term by counting",
        patch: &[(r#" and self.log[index]["term"] == self.term:"#, ":")],
        scene: "figure-8",
        rule: "commit-own-term",
        told: "So n2 could still have won",
    },
    Mistake {
        name: "counts an acknowledgement of an earlier term",
        patch: &[(
            r#"if self.role != "leader" or body["term"] != self.term:"#,
            r#"if self.role != "leader":"#,
        )],
        scene: "late-acknowledgement",
        rule: "commit-majority",
        told: "Then a late `appended` of n1 arrived",
    },
    Mistake {
        name: "stores the term without the vote",
        patch: &[(SAVE_VOTE, r#"self.disk.append({"term": term, "voted_for": None})"#)],
        scene: "crash-after-vote",
        rule: "durable-vote",
        told: "The first vote was not on your disk",
    },
    Mistake {
        name: "votes before the flush",
        patch: &[("self.send_after_flush(candidate, ", "node.send(candidate, ")],
        scene: "crash-after-vote",
        rule: "durable-vote",
        told: "You gave n1 your vote in term 5. Then the power failed, and you started again. \
               Afterwards you gave n2 your vote in term 5. The first vote had not been flushed.",
    },
    Mistake {
        name: "leads before its own vote is flushed",
        patch: &[("self.disk.after_flush(ask_for_votes)", "ask_for_votes()")],
        scene: "crash-after-winning",
        rule: "durable-vote",
        told: "Your own vote was one of the two",
    },
    Mistake {
        name: "acknowledges before the flush",
        patch: &[("self.send_after_flush(leader, ", "node.send(leader, ")],
        scene: "crash-after-append",
        rule: "durable-log",
        told: "The last entry had not been flushed.",
    },
    Mistake {
        name: "loads entries that were replaced",
        patch: &[(r#"self.log[record["index"] :] = record"#, "self.log += record")],
        scene: "crash-after-conflict",
        rule: "durable-log",
        told: "your log ended at index 3 with term 4, not at index 2",
    },
    Mistake {
        name: "counts its own entry before the flush",
        patch: &[(
            "self.disk.after_flush(lambda: self.on_appended(node.id, stored))",
            "self.on_appended(node.id, stored)",
        )],
        scene: "crash-after-commit",
        rule: "durable-log",
        told: "You confirmed a client's write of 1. Then the power failed",
    },
    Mistake {
        name: "does not forward",
        patch: &[(FORWARD, r#"node.error(message, TEMPORARILY_UNAVAILABLE, "ask the leader")"#)],
        scene: "forward",
        rule: "forward",
        told: "although you had a leader",
    },
    Mistake {
        name: "reads its own map as a follower",
        patch: &[(FORWARD, r#"node.reply(message, self.store.execute(message["body"]))"#)],
        scene: "forward",
        rule: "fresh-read",
        told: "You answered with 1 by yourself.",
    },
    Mistake {
        name: "reads its own map as a leader that was replaced",
        patch: &[(
            NEW_OP,
            r#"        if self.role == "leader" and op["request"]["type"] == "read":
            return node.reply(message, self.store.execute(op["request"]))
        self.waiting.add(request_id(op))
"#,
        )],
        scene: "replaced-leader",
        rule: "fresh-read",
        told: "confirmed a write of 2. After that you answered a read with 1.",
    },
    Mistake {
        name: "applies a copied request twice",
        patch: &[("if request_id(op) not in self.results:", "if True:")],
        scene: "copied-request",
        rule: "once",
        told: "a late copy of the `forward` arrived. You answered a read with 1 instead of 2.",
    },
    Mistake {
        name: "recognises copies only as a leader",
        patch: &[
            ("if request_id(op) not in self.results:", "if True:"),
            (
                r#"self.propose(message["body"]["op"])"#,
                r#"any(e["op"] == message["body"]["op"] for e in self.log) or self.propose(message["body"]["op"])"#,
            ),
        ],
        scene: "copied-entry",
        rule: "once",
        told: "a copy of the first request",
    },
    Mistake {
        name: "answers every answer twice",
        patch: &[(
            "        if not body[\"success\"]:\n",
            "        self.replicate()\n        if not body[\"success\"]:\n",
        )],
        scene: "election",
        rule: "endless",
        told: "there was no end in sight",
    },
    Mistake {
        name: "uses a service",
        patch: &[(
            SAVE_VOTE,
            r#"node.send("lin-kv", {"type": "write", "key": node.id, "value": term})"#,
        )],
        scene: "election",
        rule: "address",
        told: r#"You sent a message to "lin-kv"."#,
    },
];
