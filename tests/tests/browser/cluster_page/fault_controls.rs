//! The controls of the cluster page: a learner stops a node and cuts a link, and sees what clients experience.

use harness::free_port;
use serde_json::Value;

use crate::browser::{cluster_page::failing_nodes::Nodes, drivers::chromium::Browser};

/// The text beside the picture.
const CONTROLS: &str = "(document.querySelector('#controls')?.innerText ?? '')";

/// Presses a button of the controls, and confirms the dialog.
fn press(browser: &mut Browser, label: &str) {
    let find = format!(
        "[...document.querySelectorAll('main button')].find(it => it.textContent === '{label}')"
    );
    browser.wait_for(&format!("Boolean({find})"));
    browser.evaluate(&format!("{find}.click()"));
    if !label.starts_with("Stop clients") {
        browser.wait_for("document.getElementById('dialog').open");
        browser.evaluate("document.querySelector('#dialog button.main').click()");
    }
}

/// Chooses a node, or the link between two.
fn choose(browser: &mut Browser, names: &str) {
    let part = format!("document.querySelector('[data-names=\"{names}\"]')");
    browser.wait_for(&format!("{part} !== null"));
    browser.evaluate(&format!("{part}.focus()"));
    browser.press("Enter");
}

/// Waits until a node or link is described like this to a screen reader.
fn wait_for_label(browser: &mut Browser, names: &str, text: &str) {
    browser.wait_for(&format!(
        "document.querySelector('[data-names=\"{names}\"]').getAttribute('aria-label').includes('{text}')"
    ));
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn a_learner_can_cut_a_link_and_stop_a_node_and_see_the_effect_on_clients() {
    let port = free_port();
    let nodes = Nodes::start(3, &[&format!("--controls=127.0.0.1:{port}")], &[]);
    let page = nodes.page();
    assert!(page.contains(&format!("#up={port}-")), "{page}");
    let mut browser = Browser::start();
    browser.resize(1280, 1000);
    browser.open(&page);
    browser.wait_for("document.querySelectorAll('.node[role=button]').length === 3");
    assert_eq!(browser.evaluate("document.querySelectorAll('.node').length"), 3, "one picture");
    assert_eq!(browser.evaluate("location.hash"), "", "the token is not in the address");
    crate::browser::click(&mut browser, "[href='#faults']");
    browser.wait_for("document.body.dataset.view === 'faults'");
    press(&mut browser, "Start clients");
    browser.wait_for("document.querySelectorAll('.clients td i.done').length > 10");

    choose(&mut browser, "node1 node2");
    press(&mut browser, "Cut the link");
    wait_for_label(&mut browser, "node1 node2", "cut");
    browser.save_screenshot("cluster-controls-cut");
    press(&mut browser, "Heal the link");
    wait_for_label(&mut browser, "node1 node2", "works");

    // The diagram stays current when the node that serves the page is down, and the other nodes' pages get the controls
    // too.
    choose(&mut browser, "node1");
    press(&mut browser, "Kill");
    wait_for_label(&mut browser, "node1", "stopped");
    browser.wait_for("!!document.querySelector('.outdated #stage.current .leader')");
    browser.wait_for("document.querySelector('#findings a').href.includes('#up=')");
    browser.wait_for("document.querySelectorAll('.clients td i.refused').length > 0");
    browser.wait_for("document.querySelector('.clients').innerText.includes('so far')");
    for scheme in ["light", "dark"] {
        browser.prefer(&[("prefers-color-scheme", scheme)]);
        browser.save_screenshot(&format!("cluster-controls-{scheme}"));
    }
    browser.resize(390, 1400);
    browser.save_screenshot("cluster-controls-phone");
    assert_eq!(browser.evaluate("document.documentElement.scrollWidth <= innerWidth"), true);
    press(&mut browser, "Restart");
    browser.wait_for("!document.querySelector('.clients').innerText.includes('so far')");
    press(&mut browser, "Stop clients");
    browser.wait_for("document.querySelector('.clients table').hidden");

    // Without the token there are no controls.
    browser.evaluate("sessionStorage.clear()");
    let address = page.split('#').next().unwrap();
    browser.open(&format!("{address}#faults"));
    browser.wait_for(&format!("{CONTROLS}.includes('open the address that it prints')"));
    assert_eq!(browser.evaluate("document.querySelector('[data-names]')"), Value::Null);

    // Nothing listens at this port, as with a container that does not publish it.
    browser.open(&format!("{address}#up={}-token", free_port()));
    browser.wait_for(&format!("{CONTROLS}.includes('If it runs in a container')"));
}
