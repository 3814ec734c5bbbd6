//! Rolling upgrades of a shop, a bank, and both in one log, from an earlier build to this one, while customers order.

use harness::{Cluster, Folder};
use serde_json::json;

use super::{
    checkouts::{during_checkouts, wait_for_checkouts},
    services::{Service, ShopAndBank},
};
use crate::{
    operations::upgrade::{start_old, upgrade},
    support::report::report,
};

/// The minimum number of checkouts between two upgrade steps. Each is several writes.
const CHECKOUTS: u64 = 100;

/// Upgrades `cluster`, which is the shop, the bank or both, while customers order at all nodes of the shop.
fn upgrade_during_checkouts(
    system: &str,
    cluster: &mut Cluster,
    shop_ports: &[u16],
    bank_ports: &[u16],
) {
    let service = |port: &u16| Service { port: *port, prefix: "" };
    let nodes: Vec<Service> = shop_ports.iter().map(service).collect();
    let services = ShopAndBank {
        shop: service(&shop_ports[0]),
        bank: service(&bank_ports[0]),
        page: None,
        processes: Vec::new(),
        folder: Folder::new("upgrade-checkouts"),
    };
    let addresses: Vec<String> =
        bank_ports.iter().map(|port| format!("127.0.0.1:{port}")).collect();
    // In one log, an order and its payment are one entry, so no payment is left to send.
    let bank = json!({ "at": addresses.join(","), "posts": shop_ports != bank_ports });
    services.shop.request_ok("PUT", "/bank", "", &bank);
    let checkouts = during_checkouts(&services, &nodes, |done| {
        upgrade(cluster, || wait_for_checkouts(done, CHECKOUTS));
    });
    report(&format!("{system} upgraded: {checkouts}; nothing is lost, and the books agree"));
}

#[test]
#[ignore = "needs the program of an earlier build: `cargo xtask soak --upgrade` runs it"]
fn soak_an_upgrade_of_a_shop_loses_no_order() {
    let mut shop = start_old("shop-upgrade", &["--system", "shop"]);
    let bank = start_old("shop-upgrade-bank", &["--system", "bank"]);
    let ports = shop.client_ports();
    upgrade_during_checkouts("shop", &mut shop, &ports, &bank.client_ports());
}

#[test]
#[ignore = "needs the program of an earlier build: `cargo xtask soak --upgrade` runs it"]
fn soak_an_upgrade_of_a_bank_loses_and_repeats_no_payment() {
    let shop = start_old("bank-upgrade-shop", &["--system", "shop"]);
    let mut bank = start_old("bank-upgrade", &["--system", "bank"]);
    let ports = bank.client_ports();
    upgrade_during_checkouts("bank", &mut bank, &shop.client_ports(), &ports);
}

#[test]
#[ignore = "needs the program of an earlier build: `cargo xtask soak --upgrade` runs it"]
fn soak_an_upgrade_of_a_shop_and_bank_in_one_log_loses_no_order() {
    let mut cluster = start_old("market-upgrade", &["--system", "shop+bank"]);
    let ports = cluster.client_ports();
    upgrade_during_checkouts("shop+bank", &mut cluster, &ports, &ports);
}
