//! The steps of `docs/servers/shop.md`, while a customer orders.

use std::{collections::BTreeSet, thread};

use harness::{archipel, wait_until};
use serde_json::{Value, json};

use super::{back_up, call, call_with};
use crate::{
    operations::access::{
        root::start_node_for_root,
        users::{ROOT_PASSWORD, auth_header},
    },
    support::steady::{run, start_node},
};

const CARD: &str = "4242424242424242";

/// Orders a new animal, and returns the number of the order. Waits while the shop is paused.
fn order(shop: u16, root: &str) -> u64 {
    let animal =
        call_with(shop, root, r#"POST /animals {"species":"cat","name":"Minou","price":100}"#);
    let number =
        call_with(shop, root, &format!("PUT /basket/{}", animal["id"]))["number"].as_u64().unwrap();
    call_with(shop, root, &format!("POST /orders/{number} {}", json!({ "cardNumber": CARD })));
    number
}

/// The payment number and amount of each paid item in a list of orders or payments.
fn paid(list: &Value, number: &str) -> BTreeSet<String> {
    let paid = list.as_array().unwrap().iter().filter(|item| item["state"] == "paid");
    paid.map(|item| format!("{} {}", item[number], item["amount"])).collect()
}

#[test]
fn the_accounts_of_a_restored_shop_and_its_bank_agree() {
    let (old_shop, shop) = start_node_for_root("shop");
    let (old_bank, bank) = start_node("bank", &[]);
    let root = auth_header("root", ROOT_PASSWORD);
    let shop_file = old_shop.folder.join("backup").display().to_string();
    let back_up_shop = ["backup", &shop_file, "--cluster", &shop.to_string()];
    for (customer, refusal) in [("ann", "has no user root"), ("root", "--user root")] {
        call(
            shop,
            &format!("POST /customers {}", json!({ "name": customer, "password": ROOT_PASSWORD })),
        );
        run(&back_up_shop).expect(5, refusal);
    }
    call(bank, &format!("POST /cards {}", json!({ "cardNumber": CARD, "balance": 1_000_000 })));
    let connect = |shop, bank: u16| {
        call_with(
            shop,
            &root,
            &format!("PUT /bank {}", json!({ "at": bank.to_string(), "posts": true })),
        )
    };
    connect(shop, bank);
    let bank_file = thread::scope(|scope| {
        scope.spawn(|| (0..40).map(|_| order(shop, &root)).max());
        wait_until("an order is paid", || call(bank, "GET /payments")["payments"] != json!([]));
        call_with(shop, &root, "DELETE /bank");
        harness::run(
            archipel()
                .args(back_up_shop)
                .arg("--user=root")
                .env("ARCHIPEL_PASSWORD", ROOT_PASSWORD),
        )
        .success();
        let file = back_up(&old_bank);
        connect(shop, bank);
        file
    });
    let lost = order(shop, &root);

    let (_new_bank, bank) = start_node("bank", &["--restore", &bank_file]);
    let (_new_shop, shop) = start_node("shop", &["--restore", &shop_file]);
    connect(shop, bank);
    assert!(order(shop, &root) > lost, "the basket has a new number");
    let orders = || call_with(shop, &root, "GET /orders")["orders"].take();
    wait_until("no order is open", || {
        orders().as_array().unwrap().iter().all(|order| order["state"] == "paid")
    });
    let debits = paid(&call(bank, "GET /payments")["payments"], "number");
    assert!(debits.len() >= 2);
    assert_eq!(paid(&orders(), "payment"), debits);
}
