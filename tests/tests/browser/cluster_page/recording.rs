//! "What just happened?" on the page of a real cluster, after its leader was killed.

use harness::{Cluster, Folder, Node, Process, archipel, free_ports, wait_for, wait_until};
use serde_json::{Value, json};

use crate::browser::{
    PlayServer, click,
    cluster_page::panels::{log_in, request_as, write_users_file},
    drivers::chromium::Browser,
};

/// Opens the page of a node.
fn open(browser: &mut Browser, node: &Node) {
    browser.open(&format!("http://{}/cluster/", node.address()));
    browser.wait_for("document.querySelector('#what-happened') !== null");
}

/// Kills a node that all others follow at that moment, and returns its index.
fn kill_leader(cluster: &mut Cluster) -> usize {
    let leader = wait_for("a paused leader", || {
        let leader = &cluster.nodes[cluster.wait_for_leader()];
        leader.pause();
        let mut others = cluster.nodes.iter().filter(|node| node.name != leader.name);
        if !others
            .all(|node| node.status().is_some_and(|status| status["leader"]["name"] == leader.name))
        {
            leader.resume();
            return None;
        }
        cluster.nodes.iter().position(|node| node.name == leader.name)
    });
    cluster.nodes[leader].kill();
    leader
}

fn text_of(browser: &mut Browser, selector: &str) -> String {
    let text = browser.evaluate(&format!("document.querySelector({selector:?}).innerText"));
    text.as_str().unwrap_or_default().to_owned()
}

/// Steps back until the logs show an entry with this text. They show only their last entries, and even an idle node
/// adds some.
pub(crate) fn wait_for_entry(browser: &mut Browser, text: &str) {
    browser.wait_for("!!document.body?.classList.contains('ready')");
    browser.wait_for(&format!(
        "document.querySelector('#logs').textContent.includes({text:?}) || document.querySelector('#back').click()"
    ));
}

/// Clicks "What just happened?", which must be refused with this text.
pub(crate) fn expect_refusal(browser: &mut Browser, text: &str) {
    click(browser, "#what-happened");
    browser.wait_for(&format!(
        "!!document.querySelector('dialog[open]')?.innerText.includes({text:?})"
    ));
}

/// The recording must show that the leader fell silent, and then the election.
fn find_election(browser: &mut Browser, killed: &str, elected: &str) {
    browser.wait_for("!!document.body?.classList.contains('ready')");
    let [killed, elected] =
        [killed, elected].map(|name| name.trim_start_matches("node").to_owned());
    let panel = text_of(browser, "#recording");
    let elected_text = format!("A majority has voted for node {elected}. It becomes the leader");
    let silent_text = format!("No message from node {killed} arrives after this one");
    let elected_at = panel.find(&elected_text);
    let silent_at = panel.find(&silent_text);
    // The latest event comes first.
    assert!(elected_at.is_some() && elected_at < silent_at, "{panel}");
    browser.evaluate(&format!(
        "[...document.querySelectorAll('#recording button')]
            .find(it => it.innerText.includes('{elected_text}')).click()"
    ));
    browser
        .wait_for(&format!("document.querySelector('#now').innerText.includes('{elected_text}')"));
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn the_page_of_a_cluster_shows_why_it_has_a_new_leader() {
    // The page reports only long silences, so the election timeouts are raised.
    let timeouts = ["--election-min-ms", "1000", "--election-max-ms", "1500"];
    let mut cluster = Cluster::start("recording", 3, &timeouts);
    let mut browser = Browser::start();
    browser.resize(1280, 900);
    browser.prefer(&[("prefers-reduced-motion", "reduce")]);
    let write = |cluster: &Cluster, key: &str| {
        let options = ["--timeout", "80", "--cluster", &cluster.addresses()];
        harness::run(archipel().args(["kv", "put", key, "1"]).args(options)).success();
    };
    ["ann", "bob", "carl"].iter().for_each(|key| write(&cluster, key));
    let killed = kill_leader(&mut cluster);
    let survivor = &cluster.nodes[(killed + 1) % 3];
    let [killed, elected] =
        [killed, cluster.wait_for_leader()].map(|node| cluster.nodes[node].name.clone());
    write(&cluster, "dora");
    open(&mut browser, survivor);
    click(&mut browser, "#what-happened");
    browser.wait_for("location.pathname === '/cluster/replay/'");
    browser.wait_for("!!document.body?.classList.contains('ready')");
    browser.save_screenshot("recording-opened");
    let missing = text_of(&mut browser, "#recording .missing");
    assert!(missing.contains("It does not respond"), "{missing}");
    find_election(&mut browser, &killed, &elected);
    browser.save_screenshot("recording-election");
    // The written keys are in the logs, and the events before the election say why it began.
    assert!(text_of(&mut browser, "#logs").contains("carl"));
    let timeline = text_of(&mut browser, "#timeline");
    assert!(timeline.contains("has expired"), "{timeline}");

    let address = survivor.address();
    let server = PlayServer::run(&["play", "--cluster", &address], "The recording is at ");
    browser.open(&server.address);
    find_election(&mut browser, &killed, &elected);
    let saved = cluster.folder.join("saved");
    harness::run(archipel().args(["play", "--cluster", &address, "--save"]).arg(&saved)).success();
    let saved = saved.to_str().unwrap();
    let server = PlayServer::run(&["play", "--recording", saved], "The recording is at ");
    browser.open(&server.address);
    find_election(&mut browser, &killed, &elected);
}

/// One replay at a time: the page that was opened first says that it has ended.
#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn a_second_viewer_ends_the_replay_of_the_first() {
    let cluster = Cluster::start("viewers", 3, &[]);
    let mut browser = Browser::start();
    open(&mut browser, &cluster.nodes[0]);
    let mut ask = |viewer: &str, request: &str| -> Value {
        browser.evaluate(&format!(
            "fetch('replay/run/{viewer}', {{ method: 'POST', body: '{request}' }}).then(it => it.json())"
        ))
    };
    let opening = r#"{"ask":"recording"}"#;
    let step = r#"{"ask":"moment","step":0}"#;
    assert!(ask("a", opening)["about"]["recording"]["members"][2]["reach"]["inputs"].is_u64());
    assert_eq!(ask("a", step)["step"], 0);
    assert_eq!(ask("b", opening)["about"]["nodes"], 3);
    assert!(ask("a", step)["error"].as_str().unwrap().contains("one viewer at a time"));
    assert_eq!(ask("b", step)["step"], 0);
    ask("b/close", "");
    assert!(ask("b", step)["error"].is_string());
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn with_tls_and_users_only_root_opens_the_recordings_of_all_nodes() {
    let folder = Folder::new("tls");
    let port = free_ports(3);
    let mut command = archipel();
    command.args(["up", "--system=queue", "--tls", "--port", &port.to_string(), "--dir"]);
    command.arg(folder.join("data")).args(["--", "--users", &write_users_file(&folder)]);
    let _up = Process::watch(&mut command);
    // Read the nodes' logs, because on a busy machine `archipel up` omits nodes whose TLS handshake and status are
    // slow.
    for log in [1, 2, 3].map(|number| folder.join(format!("data/node{number}.log"))) {
        wait_until("the node has a leader", || {
            std::fs::read_to_string(&log).is_ok_and(|lines| lines.contains("is now the leader"))
        });
    }
    let mut browser = Browser::start();
    browser.call("Security.setIgnoreCertificateErrors", json!({ "ignore": true }));
    browser.open(&format!("https://127.0.0.1:{port}/cluster/#data"));
    log_in(&mut browser, "ann");
    let task = json!({ "type": "mail", "queue": "mail", "payload": "x".repeat(5000) });
    request_as(&mut browser, "root", "POST", "/task", &task.to_string());
    expect_refusal(&mut browser, "Only root may");
    click(&mut browser, "dialog button");
    log_in(&mut browser, "root");
    wait_for_entry(&mut browser, "put(mail:");
    assert_eq!(browser.evaluate("document.querySelector('#recording .missing')"), Value::Null);
    click(&mut browser, "#back-to-cluster");
    browser.wait_for("document.querySelector('#log-out')?.innerText === 'Sign out root'");
}
