//! The views of the page at `/cluster/`: URLs, charts, invisible characters, editing and consumers.

use std::{io::Write, net::TcpStream};

use serde_json::json;

use crate::browser::{
    cluster_page::{
        failing_nodes::Nodes,
        panels::{click, click_and_confirm, fill, open, request, run_redis, start, wait_for_text},
    },
    drivers::chromium::Browser,
};

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn every_key_has_a_url_and_can_be_deleted() {
    let cluster = start("kv", &[]);
    let mut browser = Browser::start();
    open(&mut browser, &cluster);
    for (key, encoded, marks) in [(".", ".", 2), ("..", "..", 2), ("a&b?\n ", "a%26b%3F%0A%20", 4)]
    {
        request(
            &mut browser,
            "POST",
            "/kv",
            &json!({ "key": key, "value": "x\u{1b} " }).to_string(),
        );
        browser.open(&format!("http://127.0.0.1:{}/cluster/#data?key={encoded}", cluster.up.port));
        wait_for_text(&mut browser, "x⟨U+001B⟩");
        let shown = "document.querySelectorAll('.detail :is(h2, .value) .mark').length";
        assert_eq!(browser.evaluate(shown), marks, "{key:?}");
        browser.wait_for("document.querySelector('.detail .danger')?.textContent === 'Delete'");
        click_and_confirm(&mut browser, "Delete");
        wait_for_text(&mut browser, "This key does not exist now.");
    }
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn a_chart_has_units_a_time_range_and_values_at_its_cursor() {
    let cluster = start("kv", &[]);
    let mut browser = Browser::start();
    open(&mut browser, &cluster);
    browser.evaluate("location.hash = 'metrics?range=15m'");
    browser.wait_for("document.querySelector('.ranges [aria-current]')?.textContent === '15 min'");
    let chart = "document.querySelector('svg[aria-label=Memory]')";
    browser.wait_for(&format!(
        "/iB$/.test([...{chart}.querySelectorAll('.tick')].at(-1).textContent)"
    ));
    browser.wait_for(&format!(
        "{chart}.dispatchEvent(new PointerEvent('pointermove', {{ clientX: innerWidth }})) && \
         /node1 .*iB/.test({chart}.parentNode.querySelector('.tooltip:not([hidden])').textContent)"
    ));
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn values_in_another_database_are_edited_unless_they_have_changed() {
    let cluster = start("store", &[]);
    let mut browser = Browser::start();
    browser.resize(1280, 900);
    open(&mut browser, &cluster);
    let port = cluster.up.port;
    run_redis(port, &["select 3", "set text old ex 5000", "rpush list a b a"]);
    browser.open(&format!("http://127.0.0.1:{port}/cluster/#data?db=3&key=text"));
    wait_for_text(&mut browser, "db3 (2 keys)");
    click(&mut browser, "Edit");
    fill(&mut browser, "textarea", "new");
    click_and_confirm(&mut browser, "Write");
    browser.wait_for("document.querySelector('.value')?.textContent === 'new'");
    let stored = request(&mut browser, "GET", "/entry?key=text&database=3", "");
    assert!(stored["expiresInMs"].is_u64(), "{stored}");
    click(&mut browser, "Edit");
    run_redis(port, &["select 3", "set text other"]);
    click_and_confirm(&mut browser, "Write");
    wait_for_text(&mut browser, "nothing was changed");

    click(&mut browser, "list");
    crate::browser::click(&mut browser, ".detail tr:nth-child(3) .danger");
    crate::browser::click(&mut browser, "dialog[open] .main.danger");
    wait_for_text(&mut browser, "2 items");
    let items = &request(&mut browser, "GET", "/entry?key=list&database=3", "")["items"];
    assert_eq!(*items, json!([{ "value": "a" }, { "value": "b" }]));
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn the_consumers_of_other_nodes_are_listed() {
    let cluster = Nodes::start(3, &["--system", "queue"], &[]);
    let mut browser = Browser::start();
    open(&mut browser, &cluster);
    let mut worker = TcpStream::connect(("127.0.0.1", cluster.up.port + 1 + 8299)).unwrap();
    worker.write_all(b"reserve\r\n").unwrap();
    wait_for_text(&mut browser, "beanstalkd at node2");
    wait_for_text(&mut browser, "1 waiting");
    request(&mut browser, "POST", "/task", r#"{"type":"a","payload":1}"#);
    browser.wait_for("document.querySelector('.consumers td:last-child').textContent === '1'");
}
