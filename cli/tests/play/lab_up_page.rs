//! The demos of the sessions on the page of `archipel lab up`, and the button that opens it.

use std::fs;

use harness::{wait_for, wait_until};
use labs::{CodeLanguage, Lab, Version};
use serde_json::Value;

use super::{
    browser::Browser,
    click,
    lab_up::{Up, solution, start_course},
    learn_labs::{code, open_lab, text_of, type_program},
    served::{submit, wait_for_text},
};

const NODES: [&str; 3] = ["n0", "n1", "n2"];

fn open(up: &Up) -> Browser {
    let mut page = Browser::start();
    page.resize(1280, 800);
    page.open(&up.controls.address);
    wait_for_text(&mut page, "#summary.healthy", "processes running");
    page
}

/// Waits until all nodes but `apart` are in one term with one leader, and returns its name.
fn leader(up: &Up, apart: &str) -> String {
    wait_for("the nodes have one leader", || {
        let mut nodes = up.controls.processes();
        nodes.retain(|node| node["name"] != apart);
        let leaders: Vec<&Value> = nodes.iter().filter(|node| node["role"] == "leader").collect();
        let [leader] = leaders[..] else { return None };
        let name = leader["name"].as_str()?.to_owned();
        nodes.iter().all(|node| node["term"] == leader["term"]).then_some(name)
    })
}

/// Returns the name of the leader that is cut off.
fn isolate_leader(up: &Up, page: &mut Browser) -> String {
    let old = leader(up, "");
    click(page, &format!("#process-{old} .isolate"));
    wait_for_text(page, &format!("#process-{old} .head"), "isolated");
    old
}

/// Sends a form to a node. Returns what the page shows, as an error if that is red.
fn request(page: &mut Browser, node: &str, form: &str, values: &[&str]) -> Result<String, String> {
    click(page, &format!("#choose-{node}"));
    submit(page, form, values);
    page.wait_for("!!document.querySelector('#result:is(.good, .bad)')");
    let error = text_of(page, "#result.bad");
    if error.is_empty() { Ok(text_of(page, "#result")) } else { Err(error) }
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn session_5_books_one_table_on_both_sides_and_loses_a_confirmed_booking() {
    let up = Up::start("failover");
    let page = &mut open(&up);
    let old = isolate_leader(&up, page);
    let new = leader(&up, &old);
    page.wait_for("document.querySelectorAll('.node.leader').length === 2");
    request(page, &old, "write", &["table7", "Ada"]).unwrap();
    assert!(request(page, &new, "read", &["table7"]).unwrap_err().contains("does not exist"));
    request(page, &new, "write", &["table7", "Ben"]).unwrap();
    wait_for_text(page, &format!("#process-{old} .shown"), "table7 = Ada");
    wait_for_text(page, &format!("#process-{new} .shown"), "table7 = Ben");
    page.save_screenshot("up-store");
    click(page, "#toolbar .heal");
    for node in NODES {
        wait_for_text(page, &format!("#process-{node} .shown"), "table7 = Ben");
    }
    assert_eq!(request(page, &old, "read", &["table7"]), Ok(format!("{old} table7 = Ben")));
    page.resize(390, 800);
    page.save_screenshot("up-phone");
    assert_eq!(page.evaluate("document.documentElement.scrollWidth <= 390"), true);
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn session_10_confirms_only_the_booking_of_the_majority_and_keeps_it() {
    // With longer election timeouts, a leader lasts on a busy machine too.
    let folder = solution("raft-clients");
    let program = fs::read_to_string(folder.join("main.py")).unwrap();
    let (before, after) = program.split_once("(0.15, 0.3)").unwrap();
    fs::write(folder.join("main.py"), format!("{before}(2.0, 4.0){after}")).unwrap();
    let up = Up::start_in(folder, 0);
    let page = &mut open(&up);
    let old = isolate_leader(&up, page);
    request(page, &old, "write", &["table7", "Ada"]).unwrap_err();
    page.wait_for(&format!("!!document.querySelector('#process-{old} .entry')"));
    // Raft is unavailable until an election has ended.
    wait_until("Ben's booking is confirmed", || {
        request(page, &leader(&up, &old), "write", &["table7", "Ben"]).is_ok()
    });
    page.wait_for("!!document.querySelector('.entry.committed')");
    assert_eq!(text_of(page, &format!("#process-{old} .committed")), "");
    page.save_screenshot("up-raft");
    let expect_ben = |page: &mut Browser| {
        let shown = wait_for("a read succeeds", || request(page, &old, "read", &["table7"]).ok());
        assert_eq!(shown, format!("{old} table7 = Ben"));
    };
    click(page, "#toolbar .heal");
    expect_ben(page);
    click(page, "#restart");
    wait_for_text(page, "#uncommitted:not([hidden])", "does not mean that data is lost");
    page.save_screenshot("up-raft-restarted");
    expect_ben(page);
    page.wait_for("document.querySelector('#uncommitted').hidden");
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn the_button_beside_check_runs_the_program_in_the_editor() {
    let (learn, mut page) = (start_course(), Browser::start());
    page.resize(1280, 800);
    let address =
        format!("http://{}/en/queue-labs/work-queue.html#token={}", learn.host, learn.secret);
    open_lab(&mut page, &address, CodeLanguage::Python);
    type_program(
        &mut page,
        &code(Lab::named("work-queue").unwrap(), CodeLanguage::Python, Version::Solution),
    );
    click(&mut page, ".lab .run-system");
    let address = page.wait_for_value("document.querySelector('.system-page')?.href ?? false");
    page.save_screenshot("up-button");
    page.open(address.as_str().unwrap());
    wait_for_text(&mut page, "#leased", "worker-1");
    click(&mut page, "#process-worker-1 .kill");
    wait_for_text(&mut page, "#summary", "4 of 5");
    page.save_screenshot("up-queue");
    click(&mut page, "#stop");
    wait_for_text(&mut page, "#silence", "The system has stopped");
}
