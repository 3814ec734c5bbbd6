//! Other correct ways to write Raft, as patches of `raft.py`. The scenes must accept them all.

use super::Patch;

const TIMEOUT: &str = "random.uniform(*ELECTION_TIMEOUT_S)";
const PEER_MESSAGE: &str = "        peer, body = message[\"src\"], message[\"body\"]\n";
const BEFORE_START: &str = "raft = Raft()\n";

const NO_EMPTY_ENTRY: Patch = &[("self.propose(None)", "self.replicate()")];

const ONE_ENTRY_AT_A_TIME: Patch = &[("ENTRIES_PER_APPEND_MAX = 64", "ENTRIES_PER_APPEND_MAX = 1")];

const ENTRIES_ONLY_WITH_HEARTBEATS: Patch = &[
    ("\"op\": op}])\n        self.replicate()", "\"op\": op}])"),
    ("sorted(owing.intersection(node.peers))", "[]"),
];

const PIPELINING: Patch = &[
    (
        "        previous = {",
        "        self.next_index[peer] = first + len(entries)\n        previous = {",
    ),
    (
        r#"self.next_index[peer] = body["index"] + 1"#,
        r#"self.next_index[peer] = max(self.next_index.get(peer, 0), body["index"] + 1)"#,
    ),
];

const HINT_IS_ZERO: Patch = &[(
    r#""index": index})
"#,
    r#""index": index if success else 0})
"#,
)];

const HINT_IS_NEXT_INDEX: Patch = &[
    ("False, self.index_before_term(previous))", "False, previous)"),
    (
        "self.last_index:\n            self.answer_append(leader, False, self.last_index)",
        "self.last_index:\n            self.answer_append(leader, False, len(self.log))",
    ),
    ("hint + 1))", "hint))"),
];

const HINTS_ARE_IGNORED: Patch =
    &[("min(self.next_index[peer] - 1, hint + 1)", "self.next_index[peer] - 1")];

const REJECTION_CUTS_THE_LOG: Patch = &[(
    "!= body[\"prev_term\"]:\n",
    "!= body[\"prev_term\"]:\n            self.save_entries(previous, [])\n            previous -= 1\n",
)];

const SHORTEST_TIMEOUTS: Patch = &[(TIMEOUT, "random.uniform(0.15, 0.155)")];
const LONGEST_TIMEOUTS: Patch = &[(TIMEOUT, "random.uniform(0.295, 0.3)")];
const TWO_TIMEOUTS: Patch = &[(TIMEOUT, "random.choice(ELECTION_TIMEOUT_S)")];
const TIMEOUT_BY_NAME: Patch = &[(TIMEOUT, "0.15 + 0.03 * node.ids.index(node.id)")];
const TIMEOUT_DRAWN_ONCE: Patch = &[
    (TIMEOUT, "TIMEOUT_S"),
    ("node = Node()\n", "node = Node()\nTIMEOUT_S = random.uniform(0.15, 0.3)\n"),
];

const CAMPAIGNS_AT_ONCE: Patch = &[(
    "self.is_loaded = True\n        self.become_follower()",
    "self.is_loaded = True\n        self.campaign()",
)];

const BATCHED_FLUSHES: Patch = &[(
    "class Raft:",
    r#"batch = []
call = node.call
node.call = lambda dest, body, on_reply: (
    batch.append(on_reply) if body["type"] == "flush" else call(dest, body, on_reply)
)

def flush_batch():
    waiting, batch[:] = list(batch), []
    if waiting:
        call("disk", {"type": "flush"}, lambda reply: [each(reply) for each in waiting])

node.every(0.02, flush_batch)

class Raft:"#,
)];

const FLUSHES_BEFORE_EVERY_MESSAGE: Patch = &[
    (
        "self.disk = Disk(node)",
        r#"self.disk = Disk(node)
        self.disk.after_flush = lambda action: node.call("disk", {"type": "flush"}, lambda _: action())"#,
    ),
    (r#"node.send(peer, {"type": "append""#, r#"self.send_after_flush(peer, {"type": "append""#),
];

/// The candidate's own vote counts only after the flush, and it cannot win without that vote.
const ASKS_BEFORE_THE_FLUSH: Patch = &[
    ("def ask_for_votes() -> None:", "if True:"),
    (
        r#"            self.on_vote(node.id, "#,
        "        def ask_for_votes() -> None:\n            self.on_vote(node.id, ",
    ),
    (">= self.majority:", ">= self.majority and node.id in self.votes:"),
];

const EXTRA_FIELDS_AND_MESSAGES: Patch = &[
    (r#""op": op}]"#, r#""op": op, "index": len(self.log)}]"#),
    (r#""node": node.id}"#, r#""node": node.id, "note": "mine"}"#),
    (
        BEFORE_START,
        r#"send = node.send
node.send = lambda dest, body: send(dest, {**body, "from": node.id} if dest in node.peers else body)
node.every(0.1, lambda: [node.send(name, {"type": "ping"}) for name in node.ids])
raft = Raft()
"#,
    ),
];

const SENDS_EVERYTHING_TWICE: Patch = &[(
    "node.run()",
    r#"send_once = node.send
node.send = lambda dest, body: [send_once(dest, body) for _ in range(1 + (dest in node.peers))]
node.run()"#,
)];

const IGNORES_INSTEAD_OF_REFUSING: Patch = &[
    (
        "< self.term:\n            self.answer_append(leader, False, self.last_index)\n",
        "< self.term:\n",
    ),
    ("        self.send_after_flush(candidate, ", "            self.send_after_flush(candidate, "),
];

/// Thesis §4.2.3, also right after a start.
const IGNORES_CANDIDATES_WHILE_IT_HAS_A_LEADER: Patch = &[
    ("import random\n", "import random\nimport time\n"),
    (
        "        self.is_loaded = False\n",
        "        self.is_loaded = False\n        self.heard_at = time.monotonic()\n",
    ),
    (
        "        self.leader = leader\n",
        "        self.leader = leader\n        self.heard_at = time.monotonic()\n",
    ),
    (
        PEER_MESSAGE,
        r#"        peer, body = message["src"], message["body"]
        if body["type"] == "request_vote" and (self.role == "leader" or time.monotonic() < self.heard_at + 0.15):
            return
"#,
    ),
];

/// Thesis §6.2.
const STEPS_DOWN_WITHOUT_A_MAJORITY: Patch = &[
    (
        "        node.log(f",
        "        self.silent = dict.fromkeys(node.peers, 0)\n        node.log(f",
    ),
    (
        "        if not body[\"success\"]:\n",
        "        if peer != node.id:\n            self.silent[peer] = 0\n        if not body[\"success\"]:\n",
    ),
    (
        "    def send_heartbeats(self) -> None:\n",
        r#"    def send_heartbeats(self) -> None:
        self.silent = {peer: beats + 1 for peer, beats in self.silent.items()}
        if 1 + sum(beats < 3 for beats in self.silent.values()) < self.majority:
            self.leader = None
            return self.become_follower()
"#,
    ),
];

const REFUSES_REQUESTS_UNTIL_ITS_FIRST_COMMIT: Patch = &[(
    "if self.leader is None:",
    r#"if self.leader is None or (self.role == "leader" and self.log[self.commit]["term"] != self.term):"#,
)];

/// It answers at once with what is durable, and again after the flush.
const ACKNOWLEDGES_IN_TWO_STEPS: Patch = &[(
    "        self.merge(previous + 1, entries)\n",
    r#"        if self.disk._flushed == self.disk._appended:
            self.answer_append(leader, True, previous)
        self.merge(previous + 1, entries)
"#,
)];

const REPLIES_AGAIN_AFTER_A_RESTART: Patch = &[
    (" and request_id(op) in self.waiting:", ":"),
    ("self.waiting.remove(", "self.waiting.discard("),
];

/// Every variant is in one of these combinations. The last two are played only in the soak test.
pub(super) const COMBINATIONS: &[&[Patch]] = &[
    &[
        NO_EMPTY_ENTRY,
        ONE_ENTRY_AT_A_TIME,
        HINT_IS_NEXT_INDEX,
        SHORTEST_TIMEOUTS,
        IGNORES_INSTEAD_OF_REFUSING,
        STEPS_DOWN_WITHOUT_A_MAJORITY,
        ASKS_BEFORE_THE_FLUSH,
    ],
    &[
        ENTRIES_ONLY_WITH_HEARTBEATS,
        HINTS_ARE_IGNORED,
        LONGEST_TIMEOUTS,
        BATCHED_FLUSHES,
        IGNORES_CANDIDATES_WHILE_IT_HAS_A_LEADER,
        REFUSES_REQUESTS_UNTIL_ITS_FIRST_COMMIT,
    ],
    &[
        PIPELINING,
        HINT_IS_ZERO,
        REJECTION_CUTS_THE_LOG,
        TIMEOUT_BY_NAME,
        CAMPAIGNS_AT_ONCE,
        EXTRA_FIELDS_AND_MESSAGES,
        ACKNOWLEDGES_IN_TWO_STEPS,
        REPLIES_AGAIN_AFTER_A_RESTART,
    ],
    &[TWO_TIMEOUTS, FLUSHES_BEFORE_EVERY_MESSAGE, SENDS_EVERYTHING_TWICE],
    &[
        TIMEOUT_DRAWN_ONCE,
        NO_EMPTY_ENTRY,
        PIPELINING,
        BATCHED_FLUSHES,
        STEPS_DOWN_WITHOUT_A_MAJORITY,
        IGNORES_CANDIDATES_WHILE_IT_HAS_A_LEADER,
    ],
];
