//! The page of `archipel lab serve`, with our solutions behind it.

use std::{
    io::{BufRead, BufReader, Write},
    net::TcpStream,
};

use harness::{Folder, Process, archipel, command, free_ports, run};

use crate::browser::{click, drivers::chromium::Browser};

/// The nodes of one lab's solution.
struct Served {
    nodes: Vec<Process>,
    first_port: u16,
    folder: Folder,
}

impl Served {
    /// Starts a node for each of these labs.
    fn start(labs: &[&str]) -> Self {
        let folder = Folder::new("served-page");
        let first_port = free_ports(3);
        let peers =
            (0..).zip(labs).map(|(node, _)| format!("n{node}=127.0.0.1:{}", first_port + node));
        let peers = peers.collect::<Vec<_>>().join(",");
        let start = |(node, lab): (usize, &&str)| {
            let own = folder.join(format!("n{node}"));
            run(archipel().args(["lab", "solution", lab, "--python", "--write"]).arg(&own))
                .success();
            let options = ["lab", "serve", "--node", &format!("n{node}"), "--peers", &peers];
            let options = [&options[..], &["--request-timeout", "60s", "main.py"]].concat();
            let process = Process::watch(archipel().current_dir(own).args(options));
            process.wait_for_line("is ready at");
            process
        };
        Self { nodes: labs.iter().enumerate().map(start).collect(), first_port, folder }
    }

    /// Opens a node's page, and waits until that node reaches all other nodes.
    fn open(&self, node: u16) -> Browser {
        let mut browser = Browser::start();
        browser.resize(1280, 720);
        browser.open(&format!("http://127.0.0.1:{}/", self.first_port + node));
        wait_for_text(&mut browser, "#summary", &format!("{0} of {0} nodes", self.nodes.len()));
        browser
    }
}

/// Types into the fields of a form, and sends it.
pub(super) fn submit(browser: &mut Browser, form: &str, values: &[&str]) {
    let form = format!("document.querySelector('#{form}')");
    browser.evaluate(&format!(
        "{values:?}.forEach((value, at) => {form}[at].value = value); {form}.requestSubmit()"
    ));
}

/// Joins as Bob through a WebSocket that stays open, but is never read.
fn join_and_freeze(port: u16) -> TcpStream {
    let mut stream = TcpStream::connect(("127.0.0.1", port)).unwrap();
    let upgrade = "GET / HTTP/1.1\r\nhost: localhost\r\nconnection: upgrade\r\nupgrade: websocket\r\n\
                   sec-websocket-version: 13\r\nsec-websocket-key: AAAAAAAAAAAAAAAAAAAAAA==\r\n\r\n";
    stream.write_all(upgrade.as_bytes()).unwrap();
    BufReader::new(&stream).read_line(&mut String::new()).unwrap();
    let join = br#"{"type": "join", "user": "Bob", "after": 0}"#;
    // The header of a text frame with an all-zero mask.
    stream.write_all(&[0x81, 0x80 | join.len() as u8, 0, 0, 0, 0]).unwrap();
    stream.write_all(join).unwrap();
    stream
}

pub(super) fn wait_for_text(browser: &mut Browser, selector: &str, text: &str) {
    browser.wait_for(&format!(
        "!!document.querySelector({selector:?})?.textContent.includes({text:?})"
    ));
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn two_windows_chat_through_a_served_program() {
    let mut served = Served::start(&["room"; 3]);
    let mut ada = served.open(1);
    let mut bob = served.open(2);
    submit(&mut ada, "join", &["Ada"]);
    submit(&mut ada, "post", &["<b>Hello</b>"]);
    submit(&mut bob, "join", &["Bob"]);
    wait_for_text(&mut bob, "#messages", "#1Ada<b>Hello</b>");
    submit(&mut bob, "post", &["Hi"]);
    wait_for_text(&mut ada, "#messages", "#2BobHi");
    wait_for_text(&mut ada, "#people", "AdaBob");
    served.nodes[2].kill();
    submit(&mut ada, "post", &["Still there?"]);
    wait_for_text(&mut ada, "#events", "n2 no longer responds");
    wait_for_text(&mut bob, "#messages", "#3AdaStill there?");
    submit(&mut bob, "post", &["Yes"]);
    wait_for_text(&mut bob, "#messages", "#4BobYes");
    wait_for_text(&mut bob, "#messages", "Reconnected");
    assert_eq!(bob.evaluate("document.querySelectorAll('.bubble').length"), 4);
    bob.save_screenshot("served-chat");
    drop(bob);
    ada.wait_for("document.querySelector('#people').textContent === 'In the room:Ada'");
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn a_client_that_answers_no_pings_leaves_the_room_and_a_quiet_browser_stays() {
    let served = Served::start(&["room"]);
    let mut ada = served.open(0);
    submit(&mut ada, "join", &["Ada"]);
    wait_for_text(&mut ada, "#people", "Ada");
    let _frozen = join_and_freeze(served.first_port);
    wait_for_text(&mut ada, "#people", "AdaBob");
    ada.wait_for("document.querySelector('#people').textContent === 'In the room:Ada'");
    assert_eq!(ada.evaluate("document.querySelectorAll('.notice').length"), 0);
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn a_worker_finishes_the_task_that_another_has_abandoned() {
    let queue = Served::start(&["work-queue"]);
    let own = queue.folder.join("n0");
    run(archipel()
        .args(["lab", "compose", "--workers=1", "--archipel-image", "archipel"])
        .arg(&own))
    .success();
    let mut page = queue.open(0);
    submit(&mut page, "put", &["<i>regina"]);
    wait_for_text(&mut page, "#waiting", "<i>regina");
    click(&mut page, "#take");
    wait_for_text(&mut page, "#waiting s", "you");
    let mut worker = command("python3");
    worker.arg(own.join("clients/worker.py")).env("NAME", "worker-2");
    let _worker = Process::watch(worker.env("QUEUE", format!("127.0.0.1:{}", queue.first_port)));
    wait_for_text(&mut page, "#rescued", "<i>reginayou → worker-2");
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn the_queue_the_store_and_the_shop_have_a_client() {
    let queue = Served::start(&["work-queue"]);
    let mut page = queue.open(0);
    submit(&mut page, "put", &["send the mail"]);
    wait_for_text(&mut page, "#exchanges", "put_ok");
    click(&mut page, "#take");
    wait_for_text(&mut page, "#taken", "send the mail");
    page.save_screenshot("served-queue");
    click(&mut page, "#taken button");
    wait_for_text(&mut page, "#exchanges", "complete_ok");

    let store = Served::start(&["one-node"]);
    page = store.open(0);
    submit(&mut page, "write", &["colour", "blue"]);
    wait_for_text(&mut page, "#exchanges", "colour = blue confirmed");
    submit(&mut page, "cas", &["red", "green"]);
    wait_for_text(&mut page, "#exchanges .bad", "not the expected one");

    let raft = Served::start(&["raft-clients"; 3]);
    page = raft.open(0);
    page.wait_for("document.querySelectorAll('.node.leader').length === 1");
    page.save_screenshot("served-raft");
    page.resize(390, 800);
    page.save_screenshot("served-phone");
    assert_eq!(page.evaluate("document.documentElement.scrollWidth <= 390"), true);

    let market = Served::start(&["shop", "bank"]);
    page = market.open(0);
    submit(&mut page, "order", &["cat", "ada"]);
    wait_for_text(&mut page, "#purchases", "paid");
    page.save_screenshot("served-shop");
    wait_for_text(&mut market.open(1), "#cards", "ada490");
}
