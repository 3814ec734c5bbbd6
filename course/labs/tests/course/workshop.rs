//! Wrong solutions, and correct ones of another shape, of the labs that build a bank and a shop.

use archipel_labs::{CodeLanguage, Lab};
use harness::Folder;
use runner::Lockstep;
use tester::{language::Language, run::Run};

use crate::judge::{Mistake, Patch, Variant, patched, program};

lab_tests!(bank, "bank", BANK_MISTAKES, BANK_VARIANTS);
lab_tests!(shop, "shop", SHOP_MISTAKES, SHOP_VARIANTS);

const ANSWER: &str = "    disk.after_flush(lambda: node.reply(request, body))";
const ANSWER_PAY: &str = r#"    answer(message, {"type": "pay_ok", "status": payments[order]})"#;
const IF_NEW: &str = "    if order not in payments:\n        is_covered";
const CHARGES_COPIES: Patch =
    &[(IF_NEW, "    if payments.get(order, 'paid') == 'paid':\n        is_covered")];
const NO_TOMBSTONE: Patch = &[(
    r#"decide({"order": order, "status": "cancelled"})"#,
    r#"return answer(message, {"type": "cancel_ok", "status": "cancelled"})"#,
)];

const BANK_MISTAKES: &[Mistake] = &[
    Mistake {
        name: "charging a copy",
        patch: CHARGES_COPIES,
        rule: "charge-once",
        told: "was 440 instead of 470",
    },
    Mistake {
        name: "forgetting a cancellation that overtook its payment",
        patch: NO_TOMBSTONE,
        rule: "decision-stands",
        told: r#""paid" instead of "cancelled""#,
    },
    Mistake {
        name: "checking the balance before the flush, and debiting after it",
        patch: &[(
            "    disk.append(record)\n    apply(record)",
            "    disk.append(record)\n    payments[record['order']] = record['status']\n    \
             disk.after_flush(lambda: apply(record))",
        )],
        rule: "covered",
        told: "must see the first debit",
    },
    Mistake {
        name: "answering before the flush",
        patch: &[(ANSWER, "    node.reply(request, body)\n    disk.after_flush(lambda: None)")],
        rule: "durable-decision",
        told: "had not been flushed",
    },
    Mistake {
        name: "keeping a cancellation only in memory",
        patch: &[(
            r#"decide({"order": order, "status": "cancelled"})"#,
            "payments[order] = 'cancelled'",
        )],
        rule: "durable-decision",
        told: "did not record this decision",
    },
    Mistake {
        name: "answering a copy at once",
        patch: &[(
            IF_NEW,
            "    if order in payments:
        return node.reply(message, {'type': 'pay_ok', 'status': payments[order]})
    else:
        is_covered",
        )],
        rule: "durable-decision",
        told: "had not been flushed",
    },
];

const BANK_VARIANTS: &[Variant] = &[Variant {
    name: "snapshots, and late replies with another field",
    patch: &[
        (
            "    disk.append(record)\n    apply(record)",
            "    apply(record)\n    disk.append([balances, payments])",
        ),
        (
            "        apply(record)",
            "        balances.update(record[0])\n        payments.update(record[1])",
        ),
        (
            ANSWER_PAY,
            "    answer(message, {'type': 'pay_ok', 'status': payments[order], 'order': order})",
        ),
        (
            ANSWER,
            "    node.after(0.05, lambda: disk.after_flush(lambda: node.reply(request, body)))",
        ),
    ],
}];

const SEND: &str = "disk.after_flush(lambda: node.call(node.peers[0], request, \
                    lambda reply: on_bank_reply(order, reply), RETRY_S))";
const TIMEOUT_IS_REFUSAL: Patch = &[
    (r#"reply["body"]["type"] != "error" and "#, ""),
    (r#"reply["body"]["status"]"#, r#"reply["body"].get("status")"#),
];
const NO_RETRIES: Patch = &[("    node.every(RETRY_S, send_all)", "")];

const SHOP_MISTAKES: &[Mistake] = &[
    Mistake {
        name: "taking a timeout for a refusal",
        patch: TIMEOUT_IS_REFUSAL,
        rule: "bank-decides",
        told: r#""unpaid" instead of "open""#,
    },
    Mistake {
        name: "a new number for each attempt",
        patch: &[(
            "orders.values():\n        send(order)",
            "orders.values():\n        if order.outbox:\n            order.outbox['order'] += '+'\n        send(order)",
        )],
        rule: "bank-request",
        told: r#""o1+""#,
    },
    Mistake {
        name: "storing the order without its message",
        patch: &[("disk.append(vars(order))", "disk.append({**vars(order), 'outbox': None})")],
        rule: "keep-asking",
        told: "started again. The customer asked for the status of o1. You answered \"open\". In the next 5 seconds",
    },
    Mistake {
        name: "asking only once",
        patch: NO_RETRIES,
        rule: "keep-asking",
        told: "no message from the bank reached you",
    },
    Mistake {
        name: "asking the bank before the flush",
        patch: &[(
            SEND,
            "node.call(node.peers[0], request, lambda reply: on_bank_reply(order, reply), RETRY_S)",
        )],
        rule: "durable-order",
        told: "before its record was durable",
    },
    Mistake {
        name: "cancelling without the bank",
        patch: &[(
            r#"order.outbox = {"type": "cancel", "order": order.id}"#,
            "order.status, order.outbox = 'unpaid', None",
        )],
        rule: "bank-decides",
        told: r#"cancel o1. You answered "unpaid""#,
    },
    Mistake {
        name: "keeping a cancellation only in memory",
        patch: &[("\"order\": order.id}\n        save(order)", "\"order\": order.id}")],
        rule: "keep-asking",
        told: "no `cancel` for o1",
    },
];

const SHOP_VARIANTS: &[Variant] = &[
    Variant {
        name: "sending only from a slow timer",
        patch: &[
            ("RETRY_S = 1", "RETRY_S = 4"),
            (
                "        send(order)\n    reply_with_status(message)\n\n\n@node.on(\"cancel\")",
                "    reply_with_status(message)\n\n\n@node.on(\"cancel\")",
            ),
        ],
    },
    Variant {
        name: "cancelling after a timeout",
        patch: &[(
            "    # After an error",
            "    if reply['body']['type'] == 'error' and order.status == 'open':
        order.outbox = {'type': 'cancel', 'order': order.id}
        save(order)
    # After an error",
        )],
    },
];

/// No scene judges a classmate's program, so the random runs must find its mistakes by themselves.
#[test]
#[ignore = "takes long: `cargo xtask ci --only real` runs it"]
fn random_runs_find_mistakes_of_either_service() {
    const SELLS_TWICE: Patch = &[(r#"if are_available(body["animals"])"#, "if True")];
    let cases: [(Patch, Patch, &str); 5] = [
        (&[], CHARGES_COPIES, "wrong-balance"),
        (&[], NO_TOMBSTONE, "status-changed"),
        (NO_RETRIES, &[], "order-stays-open"),
        (TIMEOUT_IS_REFUSAL, &[], "records-disagree"),
        (SELLS_TWICE, &[], "one-owner"),
    ];
    let (folder, lab) = (Folder::new("workshop"), Lab::named("shop").unwrap());
    for (shop, bank, rule) in cases {
        let programs = [("shop", shop), ("bank", bank)].map(|(name, patch)| {
            program(&folder, name, CodeLanguage::Python, &patched(Lab::named(name).unwrap(), patch))
        });
        let mut nodes = Lockstep::new(programs.to_vec()).unwrap();
        let found = (1..=lab.seeds).find_map(|seed| {
            let options = lab.options(seed, Language::English)?;
            let report = Run::new(&options, seed).unwrap().finish_with(&mut nodes);
            let rule = report.failure.as_ref()?.rule();
            println!("Seed {seed}: {}", report.explain());
            Some(rule)
        });
        assert_eq!(found, Some(rule));
    }
}
