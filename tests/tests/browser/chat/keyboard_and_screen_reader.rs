//! The accessibility of the chat page: use by keyboard, and what Chromium passes to a screen reader.

use std::time::Duration;

use harness::{Cluster, holds_for};
use serde_json::{Value, json};

use crate::browser::drivers::chromium::Browser;

/// Starts a node that runs the chat.
pub(crate) fn start_chat(options: &[&str]) -> Cluster {
    let cluster = Cluster::start("chat-page", 1, &[&["--system", "chat"], options].concat());
    cluster.wait_for_latest_format();
    cluster
}

/// Records what a screen reader announces by itself: changes in live regions. `heard` contains all of them.
const LISTEN: &str = "
    var heard = [];
    for (const region of document.querySelectorAll('[role=log], [role=status], [role=alert], [aria-live]')) {
        new MutationObserver(changes => {
            for (const { addedNodes } of changes) heard.push(...[...addedNodes].map(it => it.textContent));
        }).observe(region, { childList: true, subtree: true, characterData: true });
    }";

/// Another user, on a separate connection.
pub(crate) const OTHER: &str = "
    var other = new WebSocket(`ws://${location.host}/`);
    var says = (...all) => all.forEach(it => other.send(JSON.stringify(it)));
    new Promise(done => { other.onopen = () => done(true); })";

pub(crate) fn open(browser: &mut Browser, node: &Cluster) {
    browser.open(&format!("http://{}/", node.addresses()));
    browser.wait_for("isOpen() && shown.epoch !== null");
}

/// The role and name of every control that can be reached by keyboard.
fn controls(browser: &mut Browser) -> Vec<(String, String)> {
    let tree = browser.call("Accessibility.getFullAXTree", json!({}));
    let text = |node: &Value, field: &str| node[field]["value"].as_str().unwrap_or("").to_owned();
    let can_be_reached = |node: &&Value| {
        let properties = node["properties"].as_array().into_iter().flatten();
        let mut focusable = properties.filter(|property| property["name"] == "focusable");
        node["ignored"] == false && focusable.any(|property| property["value"]["value"] == true)
    };
    let nodes = tree["nodes"].as_array().unwrap().iter().filter(can_be_reached);
    nodes.map(|node| (text(node, "role"), text(node, "name"))).collect()
}

fn announcements(browser: &mut Browser) -> Vec<String> {
    let received = browser.evaluate("heard.splice(0)");
    received.as_array().unwrap().iter().map(|text| text.as_str().unwrap().to_owned()).collect()
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn a_screen_reader_announces_each_new_message_once() {
    let node = start_chat(&[]);
    let mut browser = Browser::start();
    browser.resize(1280, 900);
    open(&mut browser, &node);
    browser.evaluate(OTHER);
    browser.evaluate(
        "says({ type: 'login', user: 'bo' }, { type: 'join', room: 'general' }, \
         { type: 'message', room: 'general', content: 'before' })",
    );
    browser.wait_for("document.querySelector('#lines').innerText.includes('before')");
    // Messages that were loaded with the page are not announced.
    open(&mut browser, &node);
    browser.evaluate(LISTEN);
    browser.wait_for("document.querySelector('#lines').innerText.includes('before')");
    browser.evaluate(OTHER);
    browser.evaluate(
        "says({ type: 'login', user: 'carl' }, { type: 'join', room: 'general' }, \
         { type: 'message', room: 'general', content: 'one' }, { type: 'message', room: 'general', content: 'two' })",
    );
    browser.wait_for("document.querySelector('#lines').innerText.includes('two')");
    assert_eq!(announcements(&mut browser), ["carl: one", "carl: two"]);
    // The user's own messages are not announced.
    browser.evaluate("document.querySelector('#text').value = 'mine'");
    browser.press("Enter");
    browser.wait_for("shown.waiting.size === 0 && shown.last === 4");
    assert_eq!(announcements(&mut browser), [""; 0]);
    browser.save_screenshot("chat");
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn a_lost_and_a_restored_connection_are_announced() {
    let mut node = start_chat(&[]);
    let mut browser = Browser::start();
    open(&mut browser, &node);
    browser.evaluate(LISTEN);
    node.kill_all();
    browser.wait_for("!document.querySelector('#now').hidden && heard.length > 0");
    browser.save_screenshot("chat-cut");
    holds_for(Duration::from_millis(2500), "seconds are not counted aloud", || {
        browser.evaluate("heard.length") == 1
    });
    assert_eq!(announcements(&mut browser), ["Connection lost."]);
    node.start_all();
    browser.wait_for("isOpen() && heard.length > 0");
    assert_eq!(announcements(&mut browser), ["Reconnected to node1."]);
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn every_control_has_a_role_and_a_name_and_works_by_keyboard() {
    let node = start_chat(&[]);
    let mut browser = Browser::start();
    browser.resize(1280, 900);
    open(&mut browser, &node);
    for (language, field) in [("en", "Message to general"), ("fr", "Message à general")] {
        if browser.evaluate("document.documentElement.lang") != language {
            browser.evaluate("document.querySelector('#language').click()");
        }
        assert_eq!(browser.evaluate("document.documentElement.lang"), language);
        let controls = controls(&mut browser);
        assert!(controls.len() > 10, "{controls:?}");
        for (role, name) in &controls {
            assert!(!name.is_empty() && role != "generic", "{role} {name:?} of {controls:?}");
        }
        assert!(controls.contains(&("textbox".to_owned(), field.to_owned())), "{controls:?}");
    }
    // After opening a room, the user can write there at once.
    browser.evaluate("document.querySelector('#room').focus()");
    browser.evaluate("document.querySelector('#room').value = 'kitchen'");
    browser.press("Enter");
    browser.wait_for("shown.name === 'kitchen' && document.activeElement.id === 'text'");
    browser.evaluate("document.querySelector('#text').value = 'soup'");
    browser.press("Enter");
    browser.wait_for("shown.last === 1");
    // Moves to the last message, replies to it, and returns.
    browser.press("ArrowUp");
    browser.wait_for("document.activeElement.className === 'answer'");
    browser.press("Enter");
    browser.wait_for(
        "document.activeElement.id === 'text' && !document.querySelector('#quoted').hidden",
    );
    // Lists are redrawn all the time, and the focus stays where it is.
    browser.evaluate("document.querySelector('#rooms button').focus(); showRooms(); showPeople()");
    browser.wait_for("document.activeElement === document.querySelector('#rooms button')");
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn a_draft_stays_in_its_room() {
    let node = start_chat(&[]);
    let mut browser = Browser::start();
    open(&mut browser, &node);
    browser.evaluate(OTHER);
    browser.evaluate("says({ type: 'login', user: 'vic' }, { type: 'join', room: 'general' })");
    browser.wait_for("shown.people.has('vic')");
    browser.evaluate("enter('@vic')");
    browser.evaluate("$('text').value = 'a secret'");
    let to_general = "document.querySelector('#rooms button[data-name=general]').click()";
    browser.evaluate(to_general);
    assert_eq!(browser.evaluate("$('text').value"), "");
    browser.press("Enter");
    browser.evaluate("$('text').value = 'hello'");
    browser.press("Enter");
    browser.wait_for("shown.last === 1");
    assert!(browser.evaluate("$('lines').innerText").as_str().unwrap().contains("hello"));
    browser.evaluate("enter('@vic')");
    assert_eq!(browser.evaluate("$('text').value"), "a secret");
    // The message that the user is about to reply to also stays with its room.
    browser.press("Enter");
    browser.wait_for("shown.last === 1");
    browser.evaluate("shown.list.querySelector('.answer').click()");
    browser.evaluate(to_general);
    assert_eq!(browser.evaluate("$('quoted').hidden"), true);
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn an_open_page_follows_a_cluster_that_starts_again_on_an_empty_folder() {
    let mut node = start_chat(&["--cluster-token", "same"]);
    let mut browser = Browser::start();
    open(&mut browser, &node);
    let post = |browser: &mut Browser, messages: &[&str]| {
        browser.evaluate(OTHER);
        browser.evaluate("says({ type: 'login', user: 'bo' }, { type: 'join', room: 'general' })");
        for message in messages {
            browser.evaluate(&format!("says({{ type: 'message', content: '{message}' }})"));
        }
        let stored = "fetch('/rooms/general/messages').then(it => it.json())";
        browser.wait_for_value(&format!(
            "{stored}.then(it => it.last === {} && it.epoch)",
            messages.len()
        ))
    };
    post(&mut browser, &["old 1", "old 2"]);
    browser.wait_for("shown.last === 2");
    for messages in [&["fewer"][..], &["more 1", "more 2"]] {
        browser.evaluate("reconnect(3600000)");
        node.kill_all();
        std::fs::remove_dir_all(&node.nodes[0].folder).unwrap();
        node.start_all();
        // Whether the new cluster reuses the old epoch depends on the order of the first log entries, so the test
        // forces the epochs to match.
        let epoch = post(&mut browser, messages);
        browser.evaluate(&format!("shown.epoch = {epoch}; connect()"));
        let texts = "[...shown.list.querySelectorAll('.text')].map(it => it.textContent).join()";
        browser.wait_for(&format!("{texts} === '{}'", messages.join(",")));
    }
}
