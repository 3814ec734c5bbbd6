//! Clusters with a known bug: how readers choose one, and how the page shows the guarantee that it breaks.

use serde_json::json;

use crate::browser::{PlayServer, click, drivers::chromium::Browser, open};

/// In this run, a worker completes a task after its lease has expired and another worker has the task.
const ADDRESS: &str = "#system=queue&seed=22&mutant=q01&no-faults&nodes=3";

#[test]
#[ignore = "needs Chromium and the cluster for browsers: `cargo xtask ci --only play` runs it"]
fn a_broken_guarantee_is_shown_when_it_happens() {
    let server = PlayServer::start();
    let mut browser = Browser::start();
    browser.resize(1280, 900);
    open(&server, &mut browser, &format!("{ADDRESS}&lang=en&at=1700"), &[]);
    let includes = |id: &str, text: &str| {
        format!("document.querySelector('{id}').innerText.includes('{text}')")
    };
    browser.wait_for(&includes("#mutant", "Bug in the code: A worker may complete a task"));
    assert_eq!(browser.evaluate("document.querySelector('#verdict').innerText"), "");
    click(&mut browser, "#play");
    browser.wait_for(&includes("#verdict", "a request of a former holder was accepted"));
    browser.wait_for(&includes("#play", "Play"));
    assert_eq!(
        browser.evaluate("document.querySelector('#verdict').getAttribute('role')"),
        "status"
    );
    browser.save_screenshot("broken-guarantee");
    browser.press("ArrowLeft");
    browser.wait_for("document.querySelector('#verdict').innerText === ''");
    click(&mut browser, "#full-run");
    browser.wait_for("document.querySelector('#difference') !== null");
    assert_eq!(
        browser.evaluate(&includes("#difference", "instead: Client 0 completes t1 with token 1")),
        true
    );
    browser.save_screenshot("difference");
    open(&server, &mut browser, &format!("figure.html{ADDRESS}&lang=fr&at=1700&play=1"), &[]);
    browser.wait_for(&includes("#verdict", "Le cluster a violé une garantie"));
    browser.save_screenshot("broken-guarantee-in-a-figure");
}

/// A failed assertion ends the WebAssembly module in which the cluster runs.
#[test]
#[ignore = "needs Chromium and the cluster for browsers: `cargo xtask ci --only play` runs it"]
fn a_run_can_still_be_stepped_through_after_its_check_has_failed_an_assertion() {
    for server in [PlayServer::start(), PlayServer::native()] {
        let mut browser = Browser::start();
        browser.resize(1280, 900);
        open(&server, &mut browser, "#system=queue&seed=0&mutant=q03&lang=en&at=500", &[]);
        let step = browser.evaluate("document.body.dataset.step");
        click(&mut browser, "#full-run");
        browser.wait_for(
            "document.querySelector('dialog .bad')?.innerText.includes('may not be newer than the last delivery')",
        );
        click(&mut browser, "dialog .close");
        browser.press("ArrowRight");
        browser
            .wait_for(&format!("Number(document.body.dataset.step) > {}", step.as_str().unwrap()));
    }
}

/// The cluster of this run stops itself while it is watched.
#[test]
#[ignore = "needs Chromium and the cluster for browsers: `cargo xtask ci --only play` runs it"]
fn a_failed_assertion_is_shown_with_its_message_as_a_broken_guarantee() {
    for server in [PlayServer::start(), PlayServer::native()] {
        let mut browser = Browser::start();
        browser.resize(1280, 900);
        open(&server, &mut browser, "#seed=2&mutant=b31&lang=en&at=500", &[]);
        click(&mut browser, "#play");
        browser.wait_for(
            "document.querySelector('#verdict').innerText.includes('a pipelined append has entries')",
        );
        // The events before it can still be seen.
        click(&mut browser, "#back");
        browser.wait_for("document.querySelector('#now').innerText.includes('Client ')");
    }
}

#[test]
#[ignore = "needs Chromium and the cluster for browsers: `cargo xtask ci --only play` runs it"]
fn an_action_can_be_undone_and_a_waiting_client_says_so() {
    let server = PlayServer::start();
    let mut browser = Browser::start();
    browser.resize(1280, 900);
    let address = "#seed=7&no-faults&nodes=3&spares=0&clients=2&scripted-clients&actions=1000:pause:2,\
                   1000:pause:3,1005:write:0@1&lang=en&at=1100";
    open(&server, &mut browser, address, &[]);
    let is_undo_disabled = "document.querySelector('#undo').disabled";
    assert_eq!(browser.evaluate(is_undo_disabled), true);
    browser.evaluate(
        "document.querySelector('.client').dispatchEvent(new MouseEvent('click', { bubbles: true }))",
    );
    browser.wait_for("document.querySelector('dialog').innerText.includes('still waits')");
    assert_eq!(browser.evaluate("document.querySelector('dialog fieldset button').disabled"), true);
    click(&mut browser, "dialog .close");
    browser.press("1");
    browser.wait_for("document.querySelector('dialog[open] button') === document.activeElement");
    browser.press("Enter");
    browser.wait_for("location.hash.includes(':power-cut:1')");
    assert_eq!(browser.evaluate(is_undo_disabled), false);
    click(&mut browser, "#undo");
    browser.wait_for("!location.hash.includes(':power-cut:1')");
    browser.wait_for(is_undo_disabled);
}

#[test]
#[ignore = "needs Chromium and the cluster for browsers: `cargo xtask ci --only play` runs it"]
fn a_new_cluster_can_have_a_bug() {
    let server = PlayServer::start();
    let mut browser = Browser::start();
    browser.resize(1280, 900);
    open(&server, &mut browser, "#seed=7&no-faults&nodes=3&lang=fr", &[]);
    browser.evaluate("document.querySelector('#menu button:nth-child(2)').click()");
    let list = "document.querySelector('dialog [name=mutant]')";
    let mut choose = |system: &str| {
        browser.evaluate(&format!(
            "(() => {{
                const system = document.querySelector('dialog [name=system]');
                system.value = '{system}';
                system.dispatchEvent(new Event('change'));
            }})()"
        ));
        let groups = format!("[...{list}.querySelectorAll('optgroup')].map((one) => one.label)");
        (browser.evaluate(&groups), browser.evaluate(&format!("{list}.parentElement.hidden")))
    };
    assert_eq!(choose("kv"), (json!(["Raft"]), json!(false)));
    assert_eq!(choose("dht"), (json!([]), json!(true)));
    assert_eq!(choose("queue"), (json!(["file de tâches", "Raft"]), json!(false)));
    assert_eq!(browser.evaluate(&format!("{list}.selectedOptions[0].innerText")), "aucun");
    browser.evaluate(&format!("{list}.value = 'q22'"));
    browser.save_screenshot("new-mutant");
    browser.evaluate("document.querySelector('dialog form button').click()");
    browser.wait_for("location.hash.includes('&mutant=q22&')");
    browser.wait_for(
        "document.querySelector('#mutant').innerText.startsWith('Bug dans le code : La fin')",
    );
}
