//! Wrong solutions, and correct ones of another shape, of the labs that build a work queue.

use crate::judge::{Mistake, Variant};

lab_tests!(echo, "echo", ECHO_MISTAKES, ECHO_VARIANTS);
lab_tests!(pay_once, "pay-once", PAY_MISTAKES, PAY_VARIANTS);
lab_tests!(work_queue, "work-queue", QUEUE_MISTAKES, QUEUE_VARIANTS);
lab_tests!(durable_queue, "durable-queue", DURABLE_MISTAKES, DURABLE_VARIANTS);

const PRINT: &str = "print(json.dumps(message), flush=True)";

const ECHO_MISTAKES: &[Mistake] = &[
    Mistake {
        name: "logging to standard output",
        patch: &[(PRINT, r#"print("received", body, flush=True)"#)],
        rule: "bad-line",
        told: "standard error",
    },
    Mistake {
        name: "not flushing",
        patch: &[(PRINT, "print(json.dumps(message))")],
        rule: "no-flush",
        told: "flush",
    },
    Mistake {
        name: "leaving out in_reply_to",
        patch: &[(r#""in_reply_to": body["msg_id"], "echo""#, r#""echo""#)],
        rule: "reply",
        told: r#"needs "in_reply_to": 1"#,
    },
    Mistake {
        name: "always answering the same client",
        patch: &[(PRINT, r#"print(json.dumps({**message, "dest": "c1"}), flush=True)"#)],
        rule: "reply",
        told: "had come from c2",
    },
    Mistake {
        name: "turning the value into text",
        patch: &[(r#"body["echo"]"#, r#"str(body["echo"])"#)],
        rule: "wrong-echo",
        told: "instead",
    },
];

const ECHO_VARIANTS: &[Variant] = &[Variant {
    name: "reusing the body of the request",
    patch: &[(r#""echo": body["echo"]}"#, "}\n        reply = {**body, **reply}")],
}];

const IS_NEW: &str = "    if payment not in answers:";
const PAYMENT: &str = r#"message["body"]["payment"]"#;

const PAY_MISTAKES: &[Mistake] = &[
    Mistake {
        name: "remembering only the last payment",
        patch: &[("answers[payment] = balance", "answers.clear(); answers[payment] = balance")],
        rule: "charge-once",
        told: "charged it twice",
    },
    Mistake {
        name: "recognising copies by msg_id",
        patch: &[(PAYMENT, r#"message["body"]["msg_id"]"#)],
        rule: "charge-once",
        told: "again, with the `msg_id` 2",
    },
    Mistake {
        name: "recognising copies by their amount",
        patch: &[(PAYMENT, r#"message["body"]["amount"]"#)],
        rule: "charge",
        told: "p2 is no copy",
    },
    Mistake {
        name: "remembering payments for each client",
        patch: &[(PAYMENT, r#"message["src"] + message["body"]["payment"]"#)],
        rule: "charge-once",
        told: "came back under the name c2",
    },
    Mistake {
        name: "answering with the current balance",
        patch: &[(r#""balance": answers[payment]"#, r#""balance": balance"#)],
        rule: "same-answer",
        told: "which is the current balance",
    },
    Mistake {
        name: "taking a balance of 0 for no answer",
        patch: &[(IS_NEW, "    if not answers.get(payment):")],
        rule: "charge-once",
        told: "You answered with the balance -1000",
    },
];

const PAY_VARIANTS: &[Variant] = &[Variant {
    name: "replying later, with a further field",
    patch: &[
        (
            r#"node.reply(message, {"type": "pay_ok","#,
            r#"reply = ({"type": "pay_ok", "payment": payment,"#,
        ),
        (
            "answers[payment]})",
            "answers[payment]})\n    node.after(0.02, lambda: node.reply(message, reply))",
        ),
    ],
}];

const LEASE: &str = "time.time() + LEASE_S";
const TOKEN_GIVEN: &str = r#""token": task.attempts}"#;
const TOKEN_CHECKED: &str = r#"message["body"]["token"] != task.attempts"#;

const QUEUE_MISTAKES: &[Mistake] = &[
    Mistake {
        name: "a lease that never ends",
        patch: &[(LEASE, "time.time() + LEASE_S * 1000")],
        rule: "expiry",
        told: "the lease of attempt 1 of 3 had ended",
    },
    Mistake {
        name: "no lease",
        patch: &[(LEASE, "0")],
        rule: "lease",
        told: "its lease had not ended",
    },
    Mistake {
        name: "ignoring the token",
        patch: &[(TOKEN_CHECKED, "False")],
        rule: "token",
        told: "that token was out of date",
    },
    Mistake {
        name: "one token for all deliveries",
        patch: &[(TOKEN_GIVEN, r#""token": 1}"#), (TOKEN_CHECKED, "False")],
        rule: "new-token",
        told: "cannot tell the two apart",
    },
    Mistake {
        name: "retrying without end",
        patch: &[(" and task.attempts < ATTEMPTS_MAX", "")],
        rule: "attempts",
        told: "fourth delivery",
    },
    Mistake {
        name: "a dead letter during its last lease",
        patch: &[("task.is_pending() and task.attempts ==", "task.attempts ==")],
        rule: "attempts",
        told: r#"["poison"] instead of []"#,
    },
    Mistake {
        name: "not marking a task as done",
        patch: &[("    task.is_done = True\n", "")],
        rule: "done",
        told: "already done",
    },
];

const RANDOM_TOKENS: Variant = Variant {
    name: "random tokens, and the newest task first",
    patch: &[
        ("import time\n", "import random\nimport time\n"),
        ("    is_done: bool = False\n", "    is_done: bool = False\n    token: str = \"\"\n"),
        ("task.attempts += 1", "task.attempts += 1; task.token = hex(random.getrandbits(64))"),
        (TOKEN_GIVEN, r#""token": task.token, "until": task.leased_until}"#),
        (TOKEN_CHECKED, r#"message["body"]["token"] != task.token"#),
        ("    for task in tasks.values():", "    for task in reversed(tasks.values()):"),
    ],
};

const QUEUE_VARIANTS: &[Variant] = &[
    RANDOM_TOKENS,
    Variant {
        name: "refusing a report after the end of its lease",
        patch: &[("task.attempts == 0 or", "task.is_pending() or")],
    },
];

const REPLY_AFTER_FLUSH: &str = "    disk.after_flush(lambda: node.reply(request, body))";

const DURABLE_MISTAKES: &[Mistake] = &[
    Mistake {
        name: "replying before the flush",
        patch: &[(
            REPLY_AFTER_FLUSH,
            "    node.reply(request, body)\n    disk.after_flush(lambda: None)",
        )],
        rule: "keep",
        told: "before the record was flushed",
    },
    Mistake {
        name: "confirming a repeated put at once",
        patch: &[(
            "    if name not in tasks:\n",
            "    if name in tasks:\n        return node.reply(message, {\"type\": \"put_ok\"})\n    else:\n",
        )],
        rule: "keep",
        told: "2 times at once",
    },
    Mistake {
        name: "not recording deliveries",
        patch: &[("            save(task)\n", "")],
        rule: "lease",
        told: "this was not on your disk",
    },
    Mistake {
        name: "counting tokens from 1 again",
        patch: &[
            ("import time\n", "import itertools\nimport time\n"),
            ("node = Node()", "node = Node()\ntokens = itertools.count(1)"),
            ("    is_done: bool = False\n", "    is_done: bool = False\n    token: int = 0\n"),
            ("task.attempts += 1", "task.attempts += 1; task.token = next(tokens)"),
            (TOKEN_GIVEN, r#""token": task.token}"#),
            (TOKEN_CHECKED, r#"message["body"]["token"] != task.token"#),
        ],
        rule: "new-token",
        told: "has the same token",
    },
    Mistake {
        name: "not recording completions",
        patch: &[("    task.is_done = True\n    save(task)\n", "    task.is_done = True\n")],
        rule: "done",
        told: "this was not on your disk",
    },
];

const DURABLE_VARIANTS: &[Variant] = &[RANDOM_TOKENS];
