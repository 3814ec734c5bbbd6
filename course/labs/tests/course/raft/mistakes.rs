//! Typical mistakes in Raft. Each is a patch of the solution of the first lab that catches it.

use crate::judge::Mistake;

const VOTE_COUNTS: &str = r#"body["term"] == self.term and body["granted"]:"#;
const UP_TO_DATE: &str =
    r#"(body["last_term"], body["last_index"]) >= (self.log[-1]["term"], self.last_index)"#;
const TIMEOUT: &str = "random.uniform(*ELECTION_TIMEOUT_S)";
const FORWARD: &str = r#"node.send(self.leader, {"type": "forward", "op": op})"#;

pub(super) const VOTE: &[Mistake] = &[
    Mistake {
        name: "votes twice",
        patch: &[("self.voted_for in (None, candidate)", "True")],
        rule: "one-vote",
        told: "You gave n1 your vote in term 5. Then you gave n2 your vote in term 5.",
    },
    Mistake {
        name: "forgets its vote when a candidate becomes a follower",
        patch: &[(
            "def become_follower(self) -> None:\n",
            r#"def become_follower(self) -> None:
        if self.role == "candidate":
            self.voted_for = None
"#,
        )],
        rule: "one-vote",
        told: "sent you a heartbeat. Then you gave n2 your vote in term 1.",
    },
    Mistake {
        name: "counts a vote of an earlier term",
        patch: &[(VOTE_COUNTS, r#"body["granted"]:"#)],
        rule: "majority",
        told: "the vote of n1 for term 1 arrive. You sent `append` as the leader of term 2",
    },
    Mistake {
        name: "counts a refusal",
        patch: &[(VOTE_COUNTS, r#"body["term"] == self.term:"#)],
        rule: "majority",
        told: "with `granted` false. You sent `append`",
    },
    Mistake {
        name: "counts a copied vote",
        patch: &[("self.votes.add(voter)", "self.votes.add(f'{voter} {len(self.votes)}')")],
        rule: "majority",
        told: "three times. You sent `append` as the leader of term 1, although only 2 of the 5 nodes",
    },
    Mistake {
        name: "keeps the votes of its last campaign",
        patch: &[(r#""candidate", None, set()"#, r#""candidate", None, self.votes"#)],
        rule: "majority",
        told: "only n2 voted for you. You sent `append` as the leader of term 2",
    },
    Mistake {
        name: "has equal timeouts",
        patch: &[(TIMEOUT, "0.2")],
        rule: "random-timeout",
        told: "after 200, 400 and 600 ms",
    },
    Mistake {
        name: "draws its timeouts from a fixed seed",
        patch: &[("node = Node()", "node = Node()\nrandom.seed(1)")],
        rule: "random-timeout",
        told: "campaigned at the same 20 moments",
    },
    Mistake {
        name: "sends heartbeats too seldom",
        patch: &[("HEARTBEAT_S = 0.05", "HEARTBEAT_S = 0.2")],
        rule: "heartbeat",
        told: "got no `append` for 150 ms",
    },
    Mistake {
        name: "does not reset its timer at a heartbeat",
        patch: &[(
            "self.become_follower()\n            success,",
            r#"self.role = "follower"
            success,"#,
        )],
        rule: "follow",
        told: "You began term 2 nevertheless.",
    },
    Mistake {
        name: "follows a leader of an earlier term",
        patch: &[(r#"if body["term"] == self.term:"#, "if True:")],
        rule: "old-term",
        told: "an `append` of term 2 came from n1, and you accepted it",
    },
    Mistake {
        name: "ignores the term of an answer",
        patch: &[(
            r#"if body["term"] > self.term:"#,
            r#"if body["term"] > self.term and body["type"] != "appended":"#,
        )],
        rule: "step-down",
        told: "You went on sending `append` in term 1.",
    },
    Mistake {
        name: "counts indexes from 0",
        patch: &[(r#""last_index": self.last_index,"#, r#""last_index": self.last_index - 1,"#)],
        rule: "format",
        told: "an empty log ends at index 0",
    },
    Mistake {
        name: "answers every answer twice",
        patch: &[(
            r#"answer to an `append`."""
"#,
            r#"answer to an `append`."""
        self.send_heartbeats()
"#,
        )],
        rule: "endless",
        told: "there was no end in sight",
    },
    Mistake {
        name: "uses a service",
        patch: &[(
            "= term, voted_for\n",
            r#"= term, voted_for
        node.send("lin-kv", {"type": "write", "key": node.id, "value": term})
"#,
        )],
        rule: "address",
        told: r#"You sent a message to "lin-kv"."#,
    },
];

pub(super) const LOG: &[Mistake] = &[
    Mistake {
        name: "has fields of its own in place of the shared ones",
        patch: &[(
            r#"[{"term": self.term, "op": op}]"#,
            r#"[{"term": self.term, "op": op and op["request"]}]"#,
        )],
        rule: "format",
        told: "an `op` must have the object `request`",
    },
    Mistake {
        name: "refuses every request",
        patch: &[(r#"if self.role == "leader":"#, "if False:")],
        rule: "serve",
        told: "this node does not lead",
    },
    Mistake {
        name: "commits without a majority",
        patch: &[("[self.majority - 1]", "[0]")],
        rule: "commit-majority",
        told: "all your messages to n1 and n2 were lost. You ",
    },
    Mistake {
        name: "accepts entries behind a gap",
        patch: &[("if previous > self.last_index or ", "if previous <= self.last_index and ")],
        rule: "match",
        told: "You acknowledged index 3, although you lack entry 2.",
    },
    Mistake {
        name: "does not compare prev_term",
        patch: &[(r#" or self.log[previous]["term"] != body["prev_term"]"#, "")],
        rule: "match",
        told: "You acknowledged index 3, although your entry 2 has another term.",
    },
    Mistake {
        name: "cuts the log at every append",
        patch: &[(
            "        confirmed = ",
            "        self.save_entries(previous + 1, entries)\n        confirmed = ",
        )],
        rule: "keep-entries",
        told: "with only entry 1. In your next `request_vote`, your log ended at index 1",
    },
    Mistake {
        name: "commits beyond what the append has confirmed",
        patch: &[(r#"min(body["commit"], confirmed)"#, r#"min(body["commit"], self.last_index)"#)],
        rule: "commit-limit",
        told: "You answered a read with 2 instead of 3.",
    },
    Mistake {
        name: "acknowledges its whole log",
        patch: &[("return True, confirmed", "return True, self.last_index")],
        rule: "acknowledge",
        told: "only entry 1 is known to match",
    },
    Mistake {
        name: "does not go back after a rejection",
        patch: &[(r#"self.back_up(peer, body.get("index", 0))"#, "pass")],
        rule: "replicate",
        told: "it did not have your log",
    },
];

pub(super) const LEADERS: &[Mistake] = &[
    Mistake {
        name: "votes for any log",
        patch: &[(UP_TO_DATE, "True")],
        rule: "up-to-date",
        told: "n2 had only the first one, and you voted for it.",
    },
    Mistake {
        name: "lets the longer log win",
        patch: &[(UP_TO_DATE, r#"body["last_index"] >= self.last_index"#)],
        rule: "up-to-date",
        told: "Its log is longer than yours, but lacks the committed entry.",
    },
    Mistake {
        name: "wants a log that is both newer and longer",
        patch: &[(
            UP_TO_DATE,
            r#"body["last_term"] >= self.log[-1]["term"] and body["last_index"] >= self.last_index"#,
        )],
        rule: "grant",
        told: "You never granted it.",
    },
    Mistake {
        name: "commits an entry of an earlier term by counting",
        patch: &[(r#"if self.log[index]["term"] != self.term:"#, "if False:")],
        rule: "commit-own-term",
        told: "So n2 could still have won",
    },
    Mistake {
        name: "counts an acknowledgement of an earlier term",
        patch: &[(r#"if body["term"] != self.term:"#, "if False:")],
        rule: "commit-majority",
        told: "Then a late `appended` of n1 arrived",
    },
];

pub(super) const DISK: &[Mistake] = &[
    Mistake {
        name: "stores the term without the vote",
        patch: &[(r#""voted_for": voted_for}"#, r#""voted_for": None}"#)],
        rule: "durable-vote",
        told: "The first vote was not on your disk",
    },
    Mistake {
        name: "votes before the flush",
        patch: &[("self.send_after_flush(candidate, ", "node.send(candidate, ")],
        rule: "durable-vote",
        told: "You gave n1 your vote in term 5. Then the power failed, and you started again. \
               Afterwards you gave n2 your vote in term 5. The first vote had not been flushed.",
    },
    Mistake {
        name: "leads before its own vote is flushed",
        patch: &[(
            "disk.after_flush(lambda: self.ask_for_votes(request))",
            "self.ask_for_votes(request)",
        )],
        rule: "durable-vote",
        told: "Your own vote was one of the two",
    },
    Mistake {
        name: "acknowledges before the flush",
        patch: &[("self.send_after_flush(leader, ", "node.send(leader, ")],
        rule: "durable-log",
        told: "The last entry had not been flushed.",
    },
    Mistake {
        name: "loads entries that were replaced",
        patch: &[(r#"self.log[record["index"] :] = record"#, "self.log += record")],
        rule: "durable-log",
        told: "your log ended at index 3 with term 4, not at index 2",
    },
    Mistake {
        name: "counts its own entry before the flush",
        patch: &[(
            "disk.after_flush(lambda: self.on_appended(node.id, stored))",
            "self.on_appended(node.id, stored)",
        )],
        rule: "durable-log",
        told: "You confirmed a client's write of 1. Then the power failed",
    },
];

pub(super) const CLIENTS: &[Mistake] = &[
    Mistake {
        name: "does not forward",
        patch: &[(FORWARD, r#"node.error(message, TEMPORARILY_UNAVAILABLE, "ask the leader")"#)],
        rule: "forward",
        told: "although you had a leader",
    },
    Mistake {
        name: "reads its own map as a follower",
        patch: &[(FORWARD, r#"node.reply(message, self.store.execute(message["body"]))"#)],
        rule: "fresh-read",
        told: "You answered with 1 by yourself.",
    },
    Mistake {
        name: "reads its own map as a leader that was replaced",
        patch: &[(
            "            self.propose(op)\n",
            r#"            if op["request"]["type"] == "read":
                return self.reply(op, self.store.execute(op["request"]))
            self.propose(op)
"#,
        )],
        rule: "fresh-read",
        told: "confirmed a write of 2. After that you answered a read with 1.",
    },
    Mistake {
        name: "applies a copied request twice",
        patch: &[("if request_id not in self.results:", "if True:")],
        rule: "once",
        told: "a late copy of the `forward` arrived. You answered a read with 1 instead of 2.",
    },
    Mistake {
        name: "recognises copies only as a leader",
        patch: &[
            ("if request_id not in self.results:", "if True:"),
            (
                r#"self.propose(message["body"]["op"])"#,
                r#"any(e["op"] == message["body"]["op"] for e in self.log) or self.propose(message["body"]["op"])"#,
            ),
        ],
        rule: "once",
        told: "a copy of the first request",
    },
];

pub(super) const TOGETHER: &[Mistake] = &[
    Mistake {
        name: "counts votes by a field of its own",
        patch: &[
            (r#""granted": granted}"#, r#""granted": granted, "voter": node.id}"#),
            ("self.votes.add(voter)", r#"self.votes.add(body.get("voter", node.id))"#),
        ],
        rule: "win",
        told: "voted for you, but you sent no `append`",
    },
    Mistake {
        name: "compares a field of its own in entries",
        patch: &[
            (r#""op": op}])"#, r#""op": op, "index": len(self.log)}])"#),
            (
                "        # The log is cut only",
                r#"        if entries and entries[0].get("index") != previous + 1:
            return False, previous
        # The log is cut only"#,
            ),
        ],
        rule: "acknowledge",
        told: "You rejected it even with `prev_index` 0.",
    },
    Mistake {
        name: "counts committed entries from 0",
        patch: &[
            (r#"entries, "commit": self.commit}"#, r#"entries, "commit": self.commit - 1}"#),
            (r#"min(body["commit"], "#, r#"min(body["commit"] + 1, "#),
        ],
        rule: "format",
        told: "`commit` must be a whole number that is not negative",
    },
];
