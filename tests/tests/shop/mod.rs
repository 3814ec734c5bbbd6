//! The shop and the bank as processes: the same scripts with every way to deliver messages and with services in other
//! languages, checkouts while nodes are killed, and a search for leaked card numbers.

mod checkouts;
mod customers;
mod outbox;
mod script;
mod services;
mod teams;
mod upgrade;

use std::path::Path;

use harness::http::Client;
use services::ShopAndBank;

/// Requests from other sites are refused, whatever host name they use.
fn refuse_other_pages(page: u16) {
    let mut client = Client::new(page);
    let evil = client.request("POST", "/deeds/heal", &[("Origin", "http://evil.example.org")], b"");
    assert_eq!(evil.unwrap().status, 403);
    let own = format!("http://127.0.0.1:{page}");
    assert_eq!(client.request("GET", "/state", &[("Origin", &own)], b"").unwrap().status, 200);
}

/// Runs all scripts, and searches all data for their card numbers.
fn play(services: ShopAndBank) {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/shop/scripts");
    let mut scripts: Vec<_> =
        folder_listing::read_dir(folder).unwrap().map(|file| file.unwrap().path()).collect();
    scripts.sort();
    assert!(!scripts.is_empty());
    services.page.into_iter().for_each(refuse_other_pages);
    let mut runner = script::Script::new(services);
    for script in scripts {
        println!("{}", script.display());
        runner.begin();
        goldenscript::run(&mut runner, &script).unwrap();
    }
    runner.services.expect_no_numbers(runner.numbers());
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn golden_scripts_pass_when_the_bank_is_called_directly() {
    play(ShopAndBank::start("calls", "calls"));
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn golden_scripts_pass_when_messages_are_lost_delayed_and_duplicated() {
    play(ShopAndBank::start("letters", "letters"));
}

#[test]
fn golden_scripts_pass_when_the_shop_and_the_bank_use_raft() {
    play(ShopAndBank::start("raft", "raft"));
}

#[test]
fn golden_scripts_pass_when_the_shop_and_the_bank_share_one_log() {
    play(ShopAndBank::start("one-log", "one-log"));
}
