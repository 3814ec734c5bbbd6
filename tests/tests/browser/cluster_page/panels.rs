//! The panels of the page at `/cluster/`: what each system has stored, and who may change it.

use std::{
    io::{Read, Write},
    net::TcpStream,
    path::Path,
};

use base64::{Engine as _, prelude::BASE64_STANDARD};
use harness::{Folder, TIMEOUT, archipel, is_ready, wait_until};
use serde_json::{Value, json};

use crate::browser::{
    cluster_page::{
        failing_nodes::Nodes,
        recording::{expect_refusal, wait_for_entry},
    },
    drivers::chromium::Browser,
};

const PASSWORD: &str = "a long password";

/// Starts a cluster with one node.
pub(crate) fn start(system: &str, options: &[&str]) -> Nodes {
    // The timeouts of the leaderless store are fixed.
    let timeout = if system == "dynamo" { &[][..] } else { &["--request-timeout-ms=600000"] };
    Nodes::start(1, &["--system", system], &[options, timeout].concat())
}

/// Opens the data view, and waits until the panel is there or asks for a login.
pub(crate) fn open(browser: &mut Browser, cluster: &Nodes) {
    wait_until("the node is ready", || is_ready(cluster.up.port));
    browser.open(&format!("http://127.0.0.1:{}/cluster/#data", cluster.up.port));
    browser.wait_for("!!document.querySelector('#panel h2, dialog[open]')");
}

/// Sends a request from the page, and returns the response.
pub(crate) fn request(browser: &mut Browser, method: &str, path: &str, body: &str) -> Value {
    request_as(browser, "", method, path, body)
}

/// Like `request`, with a password.
pub(crate) fn request_as(
    browser: &mut Browser,
    user: &str,
    method: &str,
    path: &str,
    body: &str,
) -> Value {
    let login = format!("'Basic ' + btoa('{user}:{PASSWORD}')");
    let headers = if user.is_empty() { String::new() } else { format!("Authorization: {login}") };
    let body = if body.is_empty() { String::new() } else { format!("body: {body:?},") };
    // A request that coincides with an election is retried.
    let response = browser.wait_for_value(&format!(
"fetch({path:?}, {{ method: {method:?}, {body} headers: {{ {headers} }} }}).then(async (response) => \
         ![503, 504].includes(response.status) && [response.ok, await response.text()])"
    ));
    assert_eq!(response[0], true, "{method} {path}: {response}");
    serde_json::from_str(response[1].as_str().unwrap()).unwrap_or_default()
}

const PANEL: &str = "document.querySelector('#panel')";

/// The first link, button or summary of the panel with this text.
fn control(text: &str) -> String {
    format!(
        "[...{PANEL}.querySelectorAll('a, button, summary')].find((it) => it.textContent.trim() === {text:?})"
    )
}

pub(crate) fn click(browser: &mut Browser, text: &str) {
    let control = control(text);
    browser.wait_for(&format!("!!({control})"));
    browser.evaluate(&format!("({control}).click()"));
}

/// Clicks a button that changes something, and confirms the dialog.
pub(crate) fn click_and_confirm(browser: &mut Browser, text: &str) {
    click(browser, text);
    browser.wait_for("!!document.querySelector('dialog[open] button.main')");
    browser.evaluate("document.querySelector('dialog[open] button.main').click()");
    browser.wait_for("!document.querySelector('dialog[open]')");
}

pub(crate) fn wait_for_text(browser: &mut Browser, text: &str) {
    browser.wait_for(&format!("{PANEL}.innerText.includes({text:?})"));
}

pub(crate) fn fill(browser: &mut Browser, selector: &str, text: &str) {
    browser.wait_for(&format!("!!{PANEL}.querySelector({selector:?})"));
    browser.evaluate(&format!(
        "(() => {{ const field = {PANEL}.querySelector({selector:?}); field.value = {text:?};
            field.dispatchEvent(new Event('input', {{ bubbles: true }})); }})()"
    ));
}

fn has_control(browser: &mut Browser, text: &str) -> bool {
    browser.evaluate(&format!("!!({})", control(text))) == true
}

/// Logs in when the page asks for it.
pub(crate) fn log_in(browser: &mut Browser, user: &str) {
    browser.wait_for("!!document.querySelector('dialog[open] [name=password]')");
    browser.evaluate(&format!(
        "(() => {{ const form = document.querySelector('dialog[open] form');
            form.elements.user.value = {user:?}; form.elements.password.value = {PASSWORD:?};
            form.requestSubmit(); }})()"
    ));
    browser.wait_for("!document.querySelector('dialog[open]')");
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` or `--only browser` runs it"]
fn a_key_is_found_changed_and_deleted() {
    let cluster = start("kv", &[]);
    let mut browser = Browser::start();
    browser.resize(1280, 900);
    open(&mut browser, &cluster);
    let write_keys = "Promise.all([...Array(130).keys()].map((number) => fetch('/kv', { method: 'POST', body:
        JSON.stringify({ key: `users/${String(number).padStart(3, '0')}`, value: JSON.stringify({ number }) }) })))
        .then((responses) => responses.every((response) => response.ok))";
    assert_eq!(browser.evaluate(write_keys), true);
    request(&mut browser, "POST", "/kv", r#"{"key":"<img src=x>","value":"<b>bold</b>"}"#);
    request(&mut browser, "POST", "/kv", r#"{"key":"bytes","valueBase64":"/wAB"}"#);
    click(&mut browser, "Refresh");
    // Pagination works, and HTML in keys and values is shown as text.
    click(&mut browser, "<img src=x>");
    wait_for_text(&mut browser, "<b>bold</b>");
    assert_eq!(browser.evaluate(&format!("{PANEL}.querySelector('img, b')")), Value::Null);
    click(&mut browser, "More");
    browser.wait_for(&format!("{PANEL}.querySelectorAll('.list .scroll tbody tr').length === 100"));
    click(&mut browser, "bytes");
    wait_for_text(&mut browser, "Binary, 3 bytes");
    crate::browser::click(&mut browser, "[data-prefix='users/']");
    browser.wait_for(&format!("!({}) && !!({})", control("bytes"), control("↑ all keys")));
    fill(&mut browser, "input[type=search]", "users/12");
    browser.wait_for(&format!("{PANEL}.querySelectorAll('.list .scroll tbody tr').length === 10"));
    click(&mut browser, "Changes as they happen");
    click(&mut browser, "users/120");
    wait_for_text(&mut browser, "\"number\": 120");
    browser.save_screenshot("panel-kv");
    click(&mut browser, "Edit");
    fill(&mut browser, "textarea", "changed");
    click_and_confirm(&mut browser, "Write");
    wait_for_text(&mut browser, "write 2");
    browser.wait_for(&format!("{PANEL}.querySelector('.changes').innerText.includes('changed')"));
    click_and_confirm(&mut browser, "Delete");
    wait_for_text(&mut browser, "This key does not exist now.");
    browser.wait_for(&format!("{PANEL}.querySelectorAll('.list .scroll tbody tr').length === 9"));
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn a_user_who_may_only_read_sees_no_controls_for_keys() {
    let cluster = start("kv", &[]);
    let mut browser = Browser::start();
    open(&mut browser, &cluster);
    request(&mut browser, "POST", "/kv", r#"{"key":"ann/1","value":"hers"}"#);
    let users = [
        ("user/add", format!(r#"{{"name":"root","password":"{PASSWORD}"}}"#)),
        ("user/add", format!(r#"{{"name":"ann","password":"{PASSWORD}"}}"#)),
        ("role/add", r#"{"name":"root"}"#.to_owned()),
        ("role/add", r#"{"name":"ann"}"#.to_owned()),
        (
            "role/grant",
            r#"{"name":"ann","perm":{"permType":"READ","key":"YW5u","range_end":"YW5v"}}"#
                .to_owned(),
        ),
        ("user/grant", r#"{"user":"root","role":"root"}"#.to_owned()),
        ("user/grant", r#"{"user":"ann","role":"ann"}"#.to_owned()),
        ("enable", "{}".to_owned()),
    ];
    for (path, body) in users {
        request(&mut browser, "POST", &format!("/v3/auth/{path}"), &body);
    }
    open(&mut browser, &cluster);
    log_in(&mut browser, "ann");
    // She may not list all keys, and the page says why.
    wait_for_text(&mut browser, "permission");
    fill(&mut browser, "input[type=search]", "ann");
    click(&mut browser, "ann/1");
    wait_for_text(&mut browser, "hers");
    wait_for_text(&mut browser, "write 1");
    for control in ["New key", "Edit", "Delete"] {
        assert!(!has_control(&mut browser, control), "{control}");
    }
    browser.evaluate("sessionStorage.clear()");
    open(&mut browser, &cluster);
    log_in(&mut browser, "root");
    click(&mut browser, "ann/1");
    browser.wait_for(&format!("!!({})", control("Delete")));
    assert!(has_control(&mut browser, "New key") && has_control(&mut browser, "Edit"));
}

/// Ann may read the queue or the keys `mail*`, and root may do everything.
pub(crate) fn write_users_file(folder: &Path) -> String {
    let file = folder.join("users").display().to_string();
    for arguments in [
        &["role", "readers", "read:mail*"][..],
        &["add", "ann", "readers"],
        &["add", "root", "root"],
    ] {
        let mut command = archipel();
        command.arg("user").args(arguments).args(["--file", &file]);
        harness::run(command.env("ARCHIPEL_PASSWORD", PASSWORD)).success();
    }
    file
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn a_dead_letter_can_be_retried_by_users_with_permission() {
    let folder = Folder::new("users");
    let cluster = start("queue", &["--users", &write_users_file(&folder)]);
    let mut browser = Browser::start();
    browser.resize(1280, 900);
    open(&mut browser, &cluster);
    let as_root = |browser: &mut Browser, method, path: &str, body: &str| {
        request_as(browser, "root", method, path, body)
    };
    for number in 0..40 {
        let body = format!(
            r#"{{"type":"mail","queue":"mail","maxRetries":1,"payload":{{"to":"person {number}"}}}}"#
        );
        as_root(&mut browser, "POST", "/task", &body);
    }
    let task = as_root(&mut browser, "POST", "/dequeue?queue=mail&leaseMs=3600000", "");
    let body =
        serde_json::json!({ "lease": task["lease"], "error": "no such address" }).to_string();
    as_root(&mut browser, "POST", &format!("/fail/{}", task["id"].as_str().unwrap()), &body);
    log_in(&mut browser, "ann");
    click(&mut browser, "mail");
    wait_for_text(&mut browser, "no such address");
    assert!(!has_control(&mut browser, "Retry") && !has_control(&mut browser, "Pause"));
    browser.save_screenshot("panel-queue");
    click(&mut browser, "Ready (39)");
    wait_for_text(&mut browser, "person 25");
    browser.evaluate("sessionStorage.clear()");
    open(&mut browser, &cluster);
    log_in(&mut browser, "root");
    click(&mut browser, "mail");
    click(&mut browser, task["id"].as_str().unwrap());
    wait_for_text(&mut browser, "person 0");
    click_and_confirm(&mut browser, "Retry");
    browser.wait_for(&format!("!({})", control("Retry")));
    click(&mut browser, "mail");
    wait_for_text(&mut browser, "Ready (40)");
    browser.evaluate(&format!(
        "void fetch('/dequeue?queue=empty&wait=300', {{ method: 'POST',
            headers: {{ Authorization: 'Basic ' + btoa('root:{PASSWORD}') }} }})"
    ));
    wait_for_text(&mut browser, "1 worker waits");
}

/// Runs Redis commands without spaces in their arguments.
pub(crate) fn run_redis(port: u16, commands: &[&str]) {
    let mut stream = TcpStream::connect(("127.0.0.1", port + 3378)).unwrap();
    stream.set_read_timeout(Some(TIMEOUT)).unwrap();
    for command in commands {
        stream.write_all(format!("{command}\r\n").as_bytes()).unwrap();
        let mut reply = [0; 512];
        let length = stream.read(&mut reply).unwrap();
        assert!(length > 0 && reply[0] != b'-', "{command}: {reply:?}");
    }
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn values_of_every_type_are_readable() {
    let cluster = start("store", &[]);
    let mut browser = Browser::start();
    browser.resize(1280, 900);
    open(&mut browser, &cluster);
    run_redis(
        cluster.up.port,
        &[
            "set user:1 <i>Ann</i> ex 5000",
            "rpush user:list first second",
            "hset user:hash name Ann city Berlin",
            "sadd user:set red",
            "zadd user:scores 1.5 Ann",
            "xadd user:stream 5-1 event login",
            "set other 1",
        ],
    );
    click(&mut browser, "Refresh");
    crate::browser::click(&mut browser, "[data-prefix='user:']");
    browser.wait_for(&format!("{PANEL}.querySelectorAll('.list .scroll tbody tr').length === 6"));
    let expected = [
        ("user:1", "<i>Ann</i>"),
        ("user:list", "second"),
        ("user:hash", "Berlin"),
        ("user:set", "red"),
        ("user:scores", "1.5"),
        ("user:stream", "login"),
    ];
    for (key, text) in expected {
        click(&mut browser, key);
        browser.wait_for(&format!("{PANEL}.querySelector('.detail').innerText.includes({text:?})"));
        browser.save_screenshot(&format!("panel-store-{key}").replace(':', "-"));
    }
    click_and_confirm(&mut browser, "Delete");
    browser.wait_for(&format!("{PANEL}.querySelectorAll('.list .scroll tbody tr').length === 5"));
    crate::browser::click(&mut browser, "[href='#metrics']");
    browser.wait_for("document.querySelector('#charts').innerText.includes('Redis commands')");
    // The recording shows the beginning of a long command, and its size.
    run_redis(cluster.up.port, &[&format!("rpush long{}", " é".repeat(500))]);
    crate::browser::click(&mut browser, "#what-happened");
    wait_for_entry(&mut browser, " bytes)");
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn a_reader_of_the_store_sees_the_keys_of_their_role() {
    let folder = Folder::new("users");
    let cluster = start("store", &["--users", &write_users_file(&folder)]);
    let mut browser = Browser::start();
    open(&mut browser, &cluster);
    for key in ["mail1", "secret"] {
        request_as(&mut browser, "root", "PUT", &format!("/key/{key}"), "1");
    }
    log_in(&mut browser, "ann");
    click(&mut browser, "Refresh");
    click(&mut browser, "mail1");
    browser.wait_for(&format!("{PANEL}.querySelectorAll('.detail .value').length === 1"));
    assert!(!has_control(&mut browser, "secret") && !has_control(&mut browser, "Delete"));
    assert_eq!(browser.evaluate(&format!("{PANEL}.innerText.includes('db0 (')")), false);
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn a_room_shows_who_is_there_and_what_they_say() {
    let cluster = start("chat", &[]);
    let mut browser = Browser::start();
    browser.resize(1280, 1400);
    open(&mut browser, &cluster);
    browser.evaluate(crate::browser::chat::keyboard_and_screen_reader::OTHER);
    browser.evaluate(
        "says({ type: 'login', user: 'bo' }, { type: 'join', room: 'general' }, \
         { type: 'message', room: 'general', content: '<u>hello</u>' })",
    );
    browser
        .wait_for("fetch('/rooms').then((it) => it.json()).then(({ rooms }) => rooms.length > 0)");
    click(&mut browser, "Refresh");
    click(&mut browser, "general");
    wait_for_text(&mut browser, "<u>hello</u>");
    wait_for_text(&mut browser, "Here now: bo");
    browser.evaluate("says({ type: 'message', room: 'general', content: 'and now' })");
    wait_for_text(&mut browser, "and now");
    browser.evaluate(r"says({ type: 'message', room: 'general', content: 'a\u2069\u202ebc' })");
    browser.evaluate(r"says({ type: 'message', room: 'general', content: 'שלום\nעולם' })");
    wait_for_text(&mut browser, "עולם");
    wait_for_text(&mut browser, "a⟨U+2069⟩⟨U+202E⟩bc");
    let is_in_order = "[...document.querySelectorAll('.messages li')].every((row) => row.querySelector('time')
        .getBoundingClientRect().left >= row.querySelector(':scope > bdi').getBoundingClientRect().right)";
    assert_eq!(browser.evaluate(is_in_order), true);
    browser.evaluate("says({ type: 'delete', room: 'general', sequence: 2 })");
    browser.wait_for(&format!("!{PANEL}.innerText.includes('and now')"));
    assert_eq!(browser.evaluate("location.hash"), "#data?room=general");
    browser.save_screenshot("panel-chat");
    crate::browser::click(&mut browser, "#what-happened");
    wait_for_entry(&mut browser, "say(general:and");
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn orders_and_accounts_are_listed() {
    let folder = Folder::new("panel-shop");
    let file = folder.join("root-password");
    std::fs::write(&file, PASSWORD).unwrap();
    let cluster = start("market", &[&format!("--root-password-file={}", file.display())]);
    let mut browser = Browser::start();
    browser.resize(1280, 900);
    open(&mut browser, &cluster);
    let customer = format!(r#"{{"name":"ann","password":"{PASSWORD}"}}"#);
    request(&mut browser, "POST", "/customers", &customer);
    let animal = r#"{"species":"cat","name":"<s>Tom</s>","price":12050}"#;
    request(&mut browser, "POST", "/animals", animal);
    let card = r#"{"cardNumber":"4242 4242 4242 4242","balance":50000}"#;
    request(&mut browser, "POST", "/cards", card);
    let animal = r#"{"species":"cat","name":"<b>Tim</b>","price":100}"#;
    request(&mut browser, "POST", "/animals", animal);
    let bank = format!(r#"{{"at":"127.0.0.1:{}","posts":true}}"#, cluster.up.port);
    request(&mut browser, "PUT", "/bank", &bank);
    request_as(&mut browser, "ann", "PUT", "/basket/1", "");
    let order = r#"{"cardNumber":"4242 4242 4242 4242","amount":12050}"#;
    request_as(&mut browser, "ann", "POST", "/orders/1", order);
    open(&mut browser, &cluster);
    // The panel shows the order and its payment, the animal that is still for sale, and the account.
    browser.wait_for(&format!("{PANEL}.innerText.split('120.50').length === 3"));
    wait_for_text(&mut browser, "<b>Tim</b>");
    wait_for_text(&mut browser, "… 4242");
    wait_for_text(&mut browser, "379.50");
    click(&mut browser, "1");
    browser.wait_for("location.hash === '#data?order=1'");
    browser.wait_for("document.querySelector('.detail').innerText.includes('120.50')");
    browser.save_screenshot("panel-shop");
    // Anybody may administer a shop that has no root user, but nobody gets its customers' data in a recording.
    expect_refusal(&mut browser, "has no user root yet");
    assert_eq!(browser.evaluate("fetch('/recording').then((it) => it.status)"), 403);
    let root = format!(r#"{{"name":"root","password":"{PASSWORD}"}}"#);
    request(&mut browser, "POST", "/customers", &root);
    crate::browser::click(&mut browser, "dialog button");
    log_in(&mut browser, "root");
    wait_for_entry(&mut browser, "join(root)");
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn siblings_are_shown_and_replaced_by_the_next_write() {
    let cluster = start("dynamo", &[]);
    let mut browser = Browser::start();
    browser.resize(1280, 900);
    open(&mut browser, &cluster);
    for value in ["tea", "coffee"] {
        let body = format!(r#"{{"value":"{value}"}}"#);
        request(&mut browser, "PUT", "/key/drink", &body);
    }
    fill(&mut browser, "[name=key]", "drink");
    click(&mut browser, "Read");
    wait_for_text(&mut browser, "2 clients have written");
    wait_for_text(&mut browser, "stores this key");
    browser.wait_for("/\\t256\\tmember/.test(document.querySelector('.ring table')?.innerText)");
    let partition = &request(&mut browser, "GET", "/ring?key=drink", "")["partition"];
    browser.wait_for(&format!(
        "document.querySelector('.ring text')?.textContent === 'partition {partition}'"
    ));
    browser.save_screenshot("panel-dynamo");
    click(&mut browser, "Edit");
    fill(&mut browser, "textarea", "water");
    click_and_confirm(&mut browser, "Write");
    browser.wait_for(&format!("!{PANEL}.innerText.includes('coffee')"));
    wait_for_text(&mut browser, "water");
    request(&mut browser, "POST", "/counter/drink", r#"{"add":9007199254740991}"#);
    request(&mut browser, "POST", "/counter/drink", r#"{"add":2}"#);
    fill(&mut browser, "[name=kind]", "counter");
    click(&mut browser, "Read");
    wait_for_text(&mut browser, "9007199254740993");
    expect_refusal(&mut browser, "There is no recording");
}

/// JSON that changes if JavaScript parses it and writes it again.
const EXACT_JSON: &str =
    r#"{"user":1234567890123456789,"price":10.00,"2":1e2,"1":[],"1":"\u0041"}"#;

/// Waits until a value is shown as [`EXACT_JSON`], except for white space.
fn wait_for_exact_json(browser: &mut Browser) {
    browser.wait_for(&format!(
        "{PANEL}.querySelector('pre.value').innerText.replace(/\\s/g, '') === {EXACT_JSON:?}"
    ));
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn an_edited_key_keeps_its_lease_and_its_line_ends() {
    let cluster = start("kv", &[]);
    let mut browser = Browser::start();
    browser.resize(1280, 1400);
    open(&mut browser, &cluster);
    request(&mut browser, "POST", "/v3/lease/grant", r#"{"ID":"7","TTL":"3600"}"#);
    for (key, value) in
        [("crlf", "a\r\nb\r\n"), ("mixed", "a\r\nb\nc\rd⟨CR⟩"), ("json", EXACT_JSON)]
    {
        let [encoded_key, encoded] = [key, value].map(|text| BASE64_STANDARD.encode(text));
        let put = json!({ "key": encoded_key, "value": encoded, "lease": "7" });
        request(&mut browser, "POST", "/v3/kv/put", &put.to_string());
        click(&mut browser, "Refresh");
        click(&mut browser, key);
        wait_for_text(&mut browser, "write 1");
        if key == "json" {
            wait_for_exact_json(&mut browser);
            browser.save_screenshot("panel-kv-json");
        }
        click(&mut browser, "Edit");
        browser.evaluate(&format!("{PANEL}.querySelector('textarea').value += 'more'"));
        browser.save_screenshot(&format!("panel-kv-edit-{key}"));
        click_and_confirm(&mut browser, "Write");
        wait_for_text(&mut browser, "write 2");
        let range = json!({ "key": encoded_key }).to_string();
        let stored = &request(&mut browser, "POST", "/v3/kv/range", &range)["kvs"][0];
        assert_eq!(stored["value"], BASE64_STANDARD.encode(format!("{value}more")), "{key}");
        assert_eq!(stored["lease"], "7", "{key}");
    }
    let missing = "fetch('/kv', { method: 'POST', body: '{\"key\":\"k\",\"value\":\"\",\"keepLease\":true}' })";
    assert_eq!(browser.evaluate(&format!("{missing}.then((it) => it.status)")), 409);
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn a_payload_is_put_and_shown_as_it_was_typed() {
    let cluster = start("queue", &[]);
    let mut browser = Browser::start();
    browser.resize(1280, 1400);
    open(&mut browser, &cluster);
    click(&mut browser, "Put a task");
    fill(&mut browser, "[name=type]", "bill");
    fill(&mut browser, "textarea", EXACT_JSON);
    click_and_confirm(&mut browser, "Put");
    wait_for_text(&mut browser, EXACT_JSON);
    crate::browser::click(&mut browser, "#panel [href*='task=']");
    wait_for_exact_json(&mut browser);
    browser.open(&format!("http://127.0.0.1:{}/cluster/#data?task=1", cluster.up.port));
    wait_for_exact_json(&mut browser);
    browser.save_screenshot("panel-queue-json");
}
