//! The live diagram of `archipel lab up` in a browser. `session_steps.rs` plays the sessions' demos on the same page.

use std::time::{Duration, Instant};

use process_table::{RunningProcess, proc_fs};
use serde_json::json;

use super::{
    browser::Browser, click, lab_up::Up, lab_up_history::start_with_program, learn_labs::text_of,
    served::wait_for_text,
};

/// Copies each write to its peers, and sends heartbeats. It has no timeouts, so a busy machine changes nothing.
const COPYING: &str = r#"
from node import Node
node = Node()
def tell_peers(body):
    for peer in node.peers:
        node.send(peer, body)
@node.on("<i>copy")
def store(message):
    node.show({"data": {message["body"]["key"]: message["body"]["value"]}})
@node.on("write")
def write(message):
    store(message)
    tell_peers({**message["body"], "type": "<i>copy"})
    node.reply(message, {"type": "write_ok"})
node.on("heartbeat")(lambda message: None)
node.on_init(lambda: node.every(0.1, lambda: tell_peers({"type": "heartbeat"})))
node.run()
"#;

/// Three nodes send up to 1,200 messages a second. No two are alike, so none is folded, and each changes a value.
const CHATTY: &str = r#"
import random, string
from node import Node
node = Node()
def chat():
    for peer in node.peers:
        node.send(peer, {"type": "gossip", "text": "".join(random.choices(string.ascii_letters, k=200))})
node.on("gossip")(lambda message: node.show({"data": {"last": message["body"]["text"]}}))
node.on_init(lambda: node.every(0.005, chat))
node.run()
"#;

fn open(up: &Up) -> Browser {
    let mut page = Browser::start();
    page.resize(1366, 680);
    page.open(&up.controls.address);
    wait_for_text(&mut page, "#summary.healthy", "processes running");
    page
}

fn write(page: &mut Browser, value: &str) {
    page.evaluate(&format!(
        "document.querySelector('#write [name=value]').value = {}",
        json!(value)
    ));
    click(page, "#write button");
    wait_for_text(page, "#result.good", value);
}

fn choose(page: &mut Browser, menu: &str, value: &str) {
    let menu = format!("document.querySelector('{menu}')");
    page.evaluate(&format!(
        "{menu}.value = {}; {menu}.dispatchEvent(new Event('change'))",
        json!(value)
    ));
}

fn labels(page: &mut Browser, rows: &str) -> Vec<String> {
    let script = format!(
        "[...document.querySelectorAll('{rows} .label')].map((label) => label.textContent)"
    );
    serde_json::from_value(page.evaluate(&script)).unwrap()
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn a_learner_freezes_filters_follows_and_inspects_messages_also_after_a_reload() {
    let up = start_with_program("failover", "main.py", COPYING);
    up.wait_for_peers(0);
    let mut page = open(&up);
    wait_for_text(&mut page, "#sequence .fold", "× heartbeat");
    page.wait_for("document.querySelector('#stage .flight') !== null");
    write(&mut page, "Ada");

    click(&mut page, "#freeze");
    write(&mut page, "<img src=x>");
    let sentence = "n1: colour changed from Ada to <img src=x>, on a <i>copy from n0.";
    wait_for_text(&mut page, "#events", sentence);
    assert!(!text_of(&mut page, "#sequence").contains("<img"));
    click(&mut page, "#freeze");
    wait_for_text(&mut page, "#sequence", "<img");

    page.evaluate("document.body.replaceChildren(); location.reload()");
    wait_for_text(&mut page, "#events", sentence);
    click(&mut page, "#exchanges li:last-child button");
    wait_for_text(&mut page, ".event.followed", "write colour=Ada");
    // On a busy machine, a message may also arrive late, which has a row of its own.
    assert_eq!(
        labels(&mut page, ".event.followed.sent"),
        [
            "client → n0  write colour=Ada",
            "n0 → n1  <i>copy key=colour value=Ada",
            "n0 → n2  <i>copy key=colour value=Ada",
            "n0 → client  write_ok"
        ]
    );

    choose(&mut page, "#node-filter", "n1");
    choose(&mut page, "#type-filter", "<i>copy");
    assert_eq!(labels(&mut page, ".event.sent").len(), 2);
    click(&mut page, ".event.unrelated:has(.change:not(:empty))");
    assert!(text_of(&mut page, "#details .body").contains(r#""value":"<img src=x>""#));
    wait_for_text(
        &mut page,
        "#details .states",
        r#"n1 before{"data":{"colour":"Ada"}}n1 after{"data":{"colour":"<img"#,
    );
    assert_eq!(page.evaluate("document.querySelector('img, i:not(:empty)')"), json!(null));
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn scrolling_back_freezes_the_diagram_and_shows_older_rows() {
    let up = start_with_program("failover", "main.py", &CHATTY.replace("0.005", "0.05"));
    up.wait_for_history("more rows than the live view has", |history| {
        history["rows"][100].is_object()
    });
    let mut page = open(&up);
    page.wait_for("document.querySelectorAll('#sequence .event').length === 40");
    assert_eq!(text_of(&mut page, "#freeze"), "Freeze");
    page.evaluate("document.querySelector('#sequence .scroller').scrollTop -= 200");
    wait_for_text(&mut page, "#freeze", "Back to live");
    assert_eq!(page.evaluate("document.querySelectorAll('#sequence .event').length > 100"), true);
}

/// The resident memory and the CPU time of these processes.
fn describe_usage(processes: &[&RunningProcess]) -> String {
    let bytes: u64 =
        processes.iter().filter_map(|process| proc_fs::resident_bytes(process.id)).sum();
    let cpu_time: Duration = processes.iter().map(|process| process.cpu_time).sum();
    format!("{} MiB, {} CPU s", bytes >> 20, cpu_time.as_secs())
}

#[test]
#[ignore = "measures for ten minutes: `cargo xtask soak` runs it"]
fn benchmark_ten_minutes_with_a_chatty_program() {
    let up = start_with_program("failover", "main.py", CHATTY);
    let mut page = open(&up);
    page.call("Performance.enable", json!({}));
    let began = Instant::now();
    let mut heaps_mib = Vec::new();
    for minute in 1..=10 {
        while began.elapsed() < Duration::from_secs(60 * minute) {
            page.evaluate("new Promise((resolve) => setTimeout(resolve, 1000))");
        }
        page.call("HeapProfiler.collectGarbage", json!({}));
        let metrics = page.call("Performance.getMetrics", json!({}));
        let metric = |name: &str| {
            let mut all = metrics["metrics"].as_array().unwrap().iter();
            all.find(|metric| metric["name"] == name).unwrap()["value"].as_f64().unwrap()
        };
        let heap_mib = metric("JSHeapUsedSize") / f64::from(1 << 20);
        heaps_mib.push(heap_mib);
        let history = up.controls.ask(&format!("GET /history/{}", u64::MAX), "");
        let counts = history["counts"].as_array().unwrap().iter();
        let message_count: u64 = counts.map(|link| link[1].as_u64().unwrap()).sum();
        let table = process_table::running().unwrap();
        let family =
            process_table::with_descendants(&table, |process| process.id == up.process.id());
        println!(
            "minute {minute}: {message_count} messages; page {heap_mib:.1} MiB of heap, {} DOM nodes, {:.0} CPU s; \
             command {}; nodes and programs {}",
            metric("Nodes"),
            metric("ProcessTime"),
            describe_usage(&family[..1]),
            describe_usage(&family[1..])
        );
    }
    assert!(heaps_mib[9] < 2.0 * heaps_mib[0], "the page's memory grows: {heaps_mib:?}");
}
