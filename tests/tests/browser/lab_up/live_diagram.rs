//! The live diagram of `archipel lab up` in a browser.
//! `browser/book/session_steps.rs` plays the sessions' demos on the same page.

use std::{
    fs,
    time::{Duration, Instant},
};

use harness::{Folder, archipel, run, wait_until};
use process_table::{RunningProcess, proc_fs};
use serde_json::json;

use crate::{
    browser::{
        click,
        drivers::chromium::Browser,
        editor::labs_on_disk::text_of,
        lab_serve::{submit, wait_for_text},
    },
    course::up::{controls::Up, history::start_with_program},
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
    wait_for_text(page, "#exchanges li", &format!("{value} confirmed"));
}

fn leader_other_than(page: &mut Browser, other: &str) -> String {
    let head = format!("document.querySelector('.process:not(#process-{other}):has(.leader)')");
    page.wait_for_value(&format!("{head}?.ariaLabel ?? false")).as_str().unwrap().to_owned()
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
    write(&mut page, "Ada");

    click(&mut page, "#freeze");
    write(&mut page, "<img src=x>");
    wait_for_text(&mut page, "#process-n1", "colour = <img src=x>");
    assert!(!text_of(&mut page, "#sequence .rows").contains("<img"));
    click(&mut page, "#freeze");
    wait_for_text(&mut page, "#sequence .rows", "colour: Ada\u{a0}→\u{a0}<img");

    page.evaluate("document.body.replaceChildren(); location.reload()");
    wait_for_text(&mut page, "#sequence .rows", "<img");
    click(&mut page, "#exchanges li:last-child button");
    wait_for_text(&mut page, ".event.followed", "write colour=Ada");
    // On a busy machine, a message may also arrive late, which has a row of its own, and a broadcast may take two rows.
    let followed = labels(&mut page, ".event.followed.sent");
    assert_eq!(followed[0], "client → n0 write colour=Ada");
    assert!(followed[1].ends_with("<i>copy key=colour value=Ada"), "{followed:?}");
    assert_eq!(followed.last().unwrap(), "n0 → client write_ok");

    choose(&mut page, "#follow", "process n1");
    assert!(labels(&mut page, ".event.sent").iter().all(|label| label.contains("n1")));
    choose(&mut page, "#follow", "subject colour");
    assert!(!text_of(&mut page, "#sequence .rows").contains("heartbeat"));
    choose(&mut page, "#follow", "kind <i>copy");
    click(&mut page, ".event.unrelated:has(.change)");
    assert!(text_of(&mut page, "#details .body").contains(r#""value":"<img src=x>""#));
    wait_for_text(
        &mut page,
        "#details .states",
        r#"n1 before{"data":{"colour":"Ada"}}n1 after{"data":{"colour":"<img"#,
    );
    assert_eq!(page.evaluate("document.querySelector('img, i:not(:empty)')"), json!(null));
}

/// For each change of state, the process in whose column its middle stands.
const COLUMNS_OF_CHANGES: &str = "[...document.querySelectorAll('.change')].map((change) => {
    const { left, width } = change.getBoundingClientRect();
    const heads = [...document.querySelectorAll('.process')];
    return heads.find((head) => head.getBoundingClientRect().right > left + width / 2).ariaLabel;
})";

/// The visible texts that are smaller than 12 pixels.
const SMALL_TEXTS: &str = "[...document.querySelectorAll('body *')]
    .filter((one) => one.checkVisibility() && parseFloat(getComputedStyle(one).fontSize) < 12)
    .map((one) => one.outerHTML)";

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn each_change_stands_in_its_own_column_and_a_program_without_a_state_gets_advice() {
    let up = start_with_program("failover", "main.py", COPYING);
    up.wait_for_peers(0);
    let mut page = open(&up);
    wait_for_text(&mut page, "#advice", r#"node.show({"role": role, "data": values})"#);
    write(&mut page, "Ada");
    write(&mut page, "Ben");
    page.wait_for("document.querySelectorAll('.change').length === 3");
    assert_eq!(page.evaluate(COLUMNS_OF_CHANGES), json!(["n0", "n1", "n2"]));
    // The page fetches the nodes' states apart from their messages, so the advice can outlast the first change.
    page.wait_for("document.querySelector('#advice').textContent === ''");
    assert_eq!(page.evaluate(SMALL_TEXTS), json!([]));
    assert_eq!(page.evaluate("document.querySelector('#sequence').offsetHeight > 550"), true);
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn a_program_that_confirms_a_write_but_shows_no_key_gets_advice() {
    let program = COPYING.replace(r#"{message["body"]["key"]: message["body"]["value"]}"#, "{}");
    let up = start_with_program("failover", "main.py", &program);
    up.wait_for_peers(0);
    let mut page = open(&up);
    write(&mut page, "Ada");
    wait_until("all nodes show a state", || {
        up.controls.processes().iter().all(|node| node["shown"]["data"] == json!({}))
    });
    page.open(&up.controls.address);
    wait_for_text(&mut page, "#advice", "Your program does not show its data");
}

/// True if one node leads, and all nodes know its epoch.
const IS_EPOCH_SHARED: &str = r"document.querySelectorAll('.process:has(.leader)').length === 1
    && new Set(['n1', 'n2', 'n3'].map((node) =>
        document.querySelector(`#process-${node}`).textContent.match(/epoch\s\d+/)[0])).size === 1";

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn the_project_of_the_store_has_a_form_and_reports_a_lost_write() {
    let up = Up::start("store-server");
    let mut page = open(&up);
    // Otherwise the next leader would begin the same epoch, and the old leader could win the tie.
    page.wait_for(IS_EPOCH_SHARED);
    let old = leader_other_than(&mut page, "none");
    up.fault(&format!("isolate {old}")).success();
    let new = leader_other_than(&mut page, &old);
    for (node, name) in [(&old, "Dan"), (&new, "Eve")] {
        click(&mut page, &format!("#choose-{node}"));
        write(&mut page, name);
    }
    wait_for_text(&mut page, "#sequence .rows", &format!("client → {old} write colour=Dan"));
    // A node that still follows the old leader would accept its delayed copy, and could be the last to lose Dan.
    for node in ["n1", "n2", "n3"].into_iter().filter(|node| *node != old) {
        wait_for_text(&mut page, &format!("#process-{node}"), "colour = Eve");
    }
    click(&mut page, "#network button:last-child");
    wait_for_text(&mut page, "#outcomes", "A confirmed write is lost: colour = Dan");
    wait_for_text(
        &mut page,
        "#outcomes",
        &format!("{old} replaced Dan with Eve. This page only polls"),
    );
    wait_for_text(&mut page, ".marked", "Dan");
    wait_for_text(&mut page, "#exchanges", "colour = Dan confirmed, then lost");
    page.save_screenshot("up-project-store");
}

#[test]
#[ignore = "needs Chromium and Go: `cargo xtask ci --only play` runs it"]
fn the_demo_of_raft_works_in_go() {
    let folder = Folder::new("lab-up");
    run(archipel().args(["lab", "solution", "raft-clients", "--go", "--write"]).arg(folder.path()))
        .success();
    // With longer election timeouts, a leader lasts on a busy machine too.
    let program = fs::read_to_string(folder.join("main.go")).unwrap();
    let program =
        program.replace("150 * time.M", "2000 * time.M").replace("300 * time.M", "4000 * time.M");
    fs::write(folder.join("main.go"), program).unwrap();
    let up = Up::start_go(folder);
    let mut page = open(&up);
    let old = leader_other_than(&mut page, "none");
    up.fault(&format!("isolate {old}")).success();
    let new = leader_other_than(&mut page, &old);
    click(&mut page, &format!("#choose-{old}"));
    submit(&mut page, "write", &["colour", "Ada"]);
    wait_for_text(&mut page, &format!("#process-{old} .entry:not(.committed)"), "colour=Ada");
    click(&mut page, &format!("#choose-{new}"));
    write(&mut page, "Ben");
    click(&mut page, "#network button:last-child");
    wait_for_text(
        &mut page,
        "#outcomes",
        &format!("Only uncommitted entries were dropped, on {old}"),
    );
    wait_for_text(&mut page, ".marked", &format!("{new} → {old} append"));
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn scrolling_back_freezes_the_diagram_and_shows_older_rows() {
    let up = start_with_program("failover", "main.py", &CHATTY.replace("0.005", "0.05"));
    up.wait_for_history("more rows than the live view has", |history| {
        history["rows"][400].is_object()
    });
    let mut page = open(&up);
    page.wait_for("document.querySelectorAll('#sequence .event').length === 40");
    assert_eq!(text_of(&mut page, "#freeze"), "Freeze");
    page.evaluate("document.querySelector('#sequence .scroller').scrollTop -= 200");
    wait_for_text(&mut page, "#freeze", "Back to live");
    assert_eq!(page.evaluate("document.querySelectorAll('#sequence .event').length"), 150);
    page.evaluate("document.querySelector('#sequence .scroller').scrollTop = 0");
    page.wait_for("document.querySelectorAll('#sequence .event').length === 300");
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
