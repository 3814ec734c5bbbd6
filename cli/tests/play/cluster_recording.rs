//! "What just happened?" on the page of a real cluster, after its leader was killed.

use std::{
    env, fs,
    net::TcpStream,
    path::PathBuf,
    process::{Child, Command, Stdio},
    thread::sleep,
    time::{Duration, Instant},
};

use serde_json::{Value, json};

use crate::{
    PlayServer,
    browser::Browser,
    click, cluster_controls,
    cluster_panels::{log_in, request_as, with_users_file},
    ports,
};

/// A cluster of three nodes of the key/value store: `node1` to `node3`.
struct Cluster {
    nodes: Vec<Child>,
    folder: PathBuf,
    port: u16,
}

impl Cluster {
    fn start(test: &str) -> Self {
        let folder = env::temp_dir().join(format!("archipel-{test}-{}", std::process::id()));
        let _ = fs::remove_dir_all(&folder);
        let port = ports::free_ports(3);
        let start = |own: u16| {
            let others = (0..3).filter(|other| *other != own);
            let peers: Vec<String> =
                others.map(|it| format!("node{}=127.0.0.1:{}", it + 1, port + it)).collect();
            let name = format!("node{}", own + 1);
            let mut command = Command::new(env!("CARGO_BIN_EXE_archipel"));
            command.args(["node", "--name", &name, "--port", &(port + own).to_string()]);
            command.args(["--peers", &peers.join(","), "--dir"]).arg(folder.join(&name));
            command.stdout(Stdio::null()).stderr(Stdio::null()).spawn().unwrap()
        };
        Self { nodes: (0..3).map(start).collect(), folder, port }
    }

    fn page(&self, node: usize) -> String {
        format!("http://127.0.0.1:{}/cluster/", usize::from(self.port) + node)
    }

    fn kill(&mut self, node: usize) {
        let _ = self.nodes[node].kill();
        let _ = self.nodes[node].wait();
    }
}

impl Drop for Cluster {
    fn drop(&mut self) {
        (0..self.nodes.len()).for_each(|node| self.kill(node));
        let _ = fs::remove_dir_all(&self.folder);
    }
}

/// Opens a page of a node that may not listen yet.
fn open(browser: &mut Browser, address: &str) {
    let started_at = Instant::now();
    let authority = address.split('/').nth(2).unwrap();
    while TcpStream::connect(authority).is_err() {
        assert!(started_at.elapsed() < Duration::from_secs(60), "{address} does not respond");
        sleep(Duration::from_millis(50));
    }
    browser.open("about:blank");
    browser.open(address);
    browser.wait_for("document.querySelector('#what-happened') !== null");
}

/// Waits until the node that serves the page follows a leader other than `former`, and returns its name.
fn leader(browser: &mut Browser, former: &str) -> String {
    browser.wait_for(&format!(
        "fetch('/status').then(it => it.json()).then(it => Boolean(it.leader) && it.leader.name !== '{former}')"
    ));
    let name =
        browser.evaluate("fetch('/status').then(it => it.json()).then(it => it.leader.name)");
    name.as_str().unwrap().to_owned()
}

fn text_of(browser: &mut Browser, selector: &str) -> String {
    let text = browser.evaluate(&format!("document.querySelector({selector:?}).innerText"));
    text.as_str().unwrap_or_default().to_owned()
}

/// Waits for the replay, whose logs must contain `text`.
pub(crate) fn wait_for_entry(browser: &mut Browser, text: &str) {
    browser.wait_for("!!document.body?.classList.contains('ready')");
    let logs = browser.evaluate("document.querySelector('#logs').textContent");
    assert!(logs.as_str().unwrap().contains(text), "{logs}");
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
    let (elected_at, silent_at) = (panel.find(&elected_text), panel.find(&silent_text));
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
    let mut cluster = Cluster::start("recording");
    let mut browser = Browser::start("recording");
    browser.resize(1280, 900);
    browser.prefer(&[("prefers-reduced-motion", "reduce")]);
    open(&mut browser, &cluster.page(0));
    let killed = leader(&mut browser, "");
    let position = |name: &str| name.trim_start_matches("node").parse::<usize>().unwrap() - 1;
    let survivor = (position(&killed) + 1) % 3;
    open(&mut browser, &cluster.page(survivor));
    let write = |key: &str| {
        format!(
            "fetch('/kv', {{ method: 'POST', body: '{{\"key\":\"{key}\",\"value\":\"1\"}}' }}).then(it => it.status)"
        )
    };
    for key in ["ann", "bob", "carl"] {
        assert_eq!(browser.evaluate(&write(key)), 200);
    }
    cluster.kill(position(&killed));
    let elected = leader(&mut browser, &killed);
    assert_eq!(browser.evaluate(&write("dora")), 200);
    sleep(Duration::from_secs(1));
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

    let address = format!("127.0.0.1:{}", usize::from(cluster.port) + survivor);
    let server = PlayServer::run(&["play", "--cluster", &address], "The recording is at ");
    browser.open(&server.address);
    find_election(&mut browser, &killed, &elected);
    let saved = cluster.folder.join("saved");
    let save = Command::new(env!("CARGO_BIN_EXE_archipel"))
        .args(["play", "--cluster", &address, "--save"])
        .arg(&saved)
        .output()
        .unwrap();
    assert!(save.status.success(), "{save:?}");
    let saved = saved.to_str().unwrap();
    let server = PlayServer::run(&["play", "--recording", saved], "The recording is at ");
    browser.open("about:blank");
    browser.open(&server.address);
    find_election(&mut browser, &killed, &elected);
}

/// One replay at a time: the page that was opened first says that it has ended.
#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn a_second_viewer_ends_the_replay_of_the_first() {
    let cluster = Cluster::start("viewers");
    let mut browser = Browser::start("viewers");
    open(&mut browser, &cluster.page(0));
    leader(&mut browser, "");
    let mut ask = |viewer: &str, request: &str| -> Value {
        browser.evaluate(&format!(
            "fetch('replay/run/{viewer}', {{ method: 'POST', body: '{request}' }}).then(it => it.json())"
        ))
    };
    let (opening, step) = (r#"{"ask":"recording"}"#, r#"{"ask":"moment","step":0}"#);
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
    let cluster = cluster_controls::Cluster::start("tls", |folder| {
        let options = ["--system=queue", "--tls", "--"].map(str::to_owned);
        [options.to_vec(), with_users_file(folder)].concat()
    });
    let mut browser = Browser::start("recording-tls");
    browser.call("Security.setIgnoreCertificateErrors", json!({ "ignore": true }));
    browser.open(&cluster.page);
    log_in(&mut browser, "ann");
    let task = json!({ "type": "mail", "queue": "mail", "payload": "x".repeat(5000) });
    request_as(&mut browser, "root", "POST", "/task", &task.to_string());
    expect_refusal(&mut browser, "Only root may");
    click(&mut browser, "dialog button");
    log_in(&mut browser, "root");
    wait_for_entry(&mut browser, "put(mail:");
    assert_eq!(browser.evaluate("document.querySelector('#recording .missing')"), Value::Null);
    click(&mut browser, "#back-to-cluster");
    browser.wait_for("document.querySelector('#log-out')?.innerText === 'Log out root'");
}
