//! The page for the running cluster, with nodes that fail while it is open.

use std::{
    env, fs,
    net::TcpStream,
    path::{Path, PathBuf},
    process::{Child, Command, Stdio},
    thread,
    time::Duration,
};

use crate::{browser::Browser, ports};

/// The size of the picture in the README; `xtask/src/picture.rs` has the same.
const PICTURE: (u32, u32) = (1000, 640);

/// The text of an element.
const SUMMARY: &str = "document.querySelector('#summary').textContent";
const FINDINGS: &str = "document.querySelector('#findings').textContent";

/// The page's style and its content as XHTML.
const STYLE: &str = "(() => { const style = document.createElement('style');
    style.textContent = [...document.styleSheets]
    .flatMap(({ cssRules }) => [...cssRules]).map(({ cssText }) => cssText).join('\\n');
    return new XMLSerializer().serializeToString(style); })()";
const CONTENT: &str = "(() => { const body = document.body.cloneNode(true);
    const isBelow = (one) => one.getBoundingClientRect().top > innerHeight;
    const below = [...document.querySelectorAll('figure')].map(isBelow);
    [...body.querySelectorAll('figure')].forEach((one, index) => { if (below[index]) one.remove(); });
    for (const one of body.querySelectorAll('script, noscript, dialog, #panel')) one.remove();
    return new XMLSerializer().serializeToString(body); })()";

/// A cluster that `archipel up` runs.
struct Nodes {
    up: Child,
    folder: PathBuf,
    port: u16,
}

impl Nodes {
    fn start(test: &str, options: &[&str]) -> Self {
        let folder =
            env::temp_dir().join(format!("archipel-cluster-{test}-{}", std::process::id()));
        let _ = fs::remove_dir_all(&folder);
        let port = ports::free_ports(10);
        let mut command = Command::new(env!("CARGO_BIN_EXE_archipel"));
        command.args(["up", "--port", &port.to_string(), "--dir"]).arg(&folder).args(options);
        let up = command.stdout(Stdio::null()).stderr(Stdio::null()).spawn().unwrap();
        Self { up, folder, port }
    }

    /// Opens the page of a node as somebody does who types its address.
    fn open(&self, browser: &mut Browser, index: u16) {
        let port = self.port + index;
        while TcpStream::connect(("127.0.0.1", port)).is_err() {
            thread::sleep(Duration::from_millis(50));
        }
        browser.open("about:blank");
        browser.open(&format!("http://127.0.0.1:{port}/"));
        browser.wait_for("!!document.querySelector('#stage .node')");
    }

    /// Sends a signal to a node. `archipel up` leaves paused nodes alone.
    fn signal(&self, signal: &str, index: u16) {
        let file = self.folder.join(format!("node{}.pid", index + 1));
        let process = fs::read_to_string(file).unwrap();
        assert!(Command::new("kill").args([signal, process.trim()]).status().unwrap().success());
    }
}

impl Drop for Nodes {
    fn drop(&mut self) {
        for index in 0..3 {
            if self.folder.join(format!("node{}.pid", index + 1)).exists() {
                self.signal("-CONT", index);
            }
        }
        let _ = Command::new("kill").arg(self.up.id().to_string()).status();
        let _ = self.up.wait();
        let _ = fs::remove_dir_all(&self.folder);
    }
}

/// The index of the leader, according to the page.
fn leader(browser: &mut Browser) -> u16 {
    browser.wait_for(&format!("/node. leads/.test({SUMMARY})"));
    let name = browser.evaluate(&format!("{SUMMARY}.match(/node(.) leads/)[1]"));
    name.as_str().unwrap().parse::<u16>().unwrap() - 1
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn the_page_tells_a_silent_node_from_its_own() {
    let nodes = Nodes::start("silence", &[]);
    let mut browser = Browser::start("silence");
    browser.resize(1280, 900);
    nodes.open(&mut browser, 0);
    assert_eq!(browser.evaluate("location.pathname"), "/cluster/");
    browser.wait_for(&format!("{SUMMARY}.includes('kv: 3 nodes, node')"));
    // The policy of the page allows its own styles.
    browser.wait_for("document.querySelector('.log .applied').getBoundingClientRect().width > 50");
    browser.wait_for("document.querySelectorAll('figure path[d^=M]').length > 12");

    let silent = if leader(&mut browser) == 1 { 2 } else { 1 };
    nodes.signal("-STOP", silent);
    browser.wait_for(&format!("{FINDINGS}.includes('node{} does not respond')", silent + 1));
    browser.wait_for("document.querySelector('#stage .down .role').textContent === 'no response'");
    for (theme, width) in [("light", 1280), ("dark", 1280), ("light", 390), ("dark", 390)] {
        browser.resize(width, 900);
        browser.prefer(&[("prefers-color-scheme", theme)]);
        browser.save_screenshot(&format!("cluster-{theme}-{width}"));
        let fits = "document.documentElement.scrollWidth <= innerWidth";
        assert_eq!(browser.evaluate(fits), true, "{theme} {width}");
    }
    nodes.signal("-CONT", silent);
    browser.wait_for(&format!("{SUMMARY}.includes('no problems found')"));

    nodes.signal("-STOP", 0);
    browser.wait_for(&format!("{FINDINGS}.includes('node1, which serves this page, does not')"));
    browser.save_screenshot("cluster-own-node");
    let links = "document.querySelectorAll('#findings a[href$=\"/cluster/\"]').length";
    assert_eq!(browser.evaluate(links), 2);
    nodes.signal("-CONT", 0);
    browser.wait_for(&format!("{SUMMARY}.includes('3 nodes, node')"));
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn the_page_shows_a_system_without_a_leader() {
    let nodes = Nodes::start("leaderless", &["--system", "dynamo"]);
    let mut browser = Browser::start("leaderless");
    nodes.open(&mut browser, 2);
    browser.wait_for(&format!("{SUMMARY} === 'dynamo: 3 nodes, no problems found'"));
    let replicas = "document.querySelectorAll('#stage .node.replica').length";
    assert_eq!(browser.evaluate(replicas), 3);
    browser.save_screenshot("cluster-leaderless");
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn the_page_shows_how_another_node_takes_over() {
    let nodes = Nodes::start("takeover", &[]);
    let mut browser = Browser::start("takeover");
    browser.resize(PICTURE.0, PICTURE.1);
    nodes.open(&mut browser, 0);
    let first = leader(&mut browser);
    let watched = if first == 0 { 1 } else { 0 };
    let cluster =
        (0..3).map(|index| (nodes.port + index).to_string()).collect::<Vec<_>>().join(",");
    let mut load = Command::new(env!("CARGO_BIN_EXE_archipel"))
        .args(["bench", "kv", "--clients", "4", "--operations", "put", "--seconds", "60"])
        .args(["--to", "any", "--cluster", &cluster])
        .stdout(Stdio::null())
        .spawn()
        .unwrap();
    let access = fs::read_to_string(nodes.folder.join("controls")).unwrap();
    browser.open("about:blank");
    let port = nodes.port + watched;
    browser.open(&format!("http://127.0.0.1:{port}/cluster/#up={}", access.trim()));
    browser.wait_for("!!document.querySelector('#stage [data-names]')");
    browser.wait_for(
        "+(document.querySelector('figure:not([hidden]) b')?.textContent ?? '').replace(/\\D/g, '') > 0",
    );
    let pause = if env::var_os("ARCHIPEL_PICTURES").is_some() { 20 } else { 0 };
    thread::sleep(Duration::from_secs(pause));
    let mut moments = vec![browser.evaluate(STYLE), browser.evaluate(CONTENT)];
    nodes.signal("-STOP", first);
    browser.wait_for(&format!("{FINDINGS}.includes('node{} does not respond')", first + 1));
    assert_ne!(leader(&mut browser), first);
    thread::sleep(Duration::from_secs(pause / 4));
    moments.push(browser.evaluate(CONTENT));
    nodes.signal("-CONT", first);
    browser.wait_for(&format!("{SUMMARY}.includes('no problems found')"));
    browser.wait_for("document.querySelectorAll('#stage .follower').length === 2");
    moments.push(browser.evaluate(CONTENT));
    let _ = load.kill();
    let _ = load.wait();
    if let Some(folder) = env::var_os("ARCHIPEL_PICTURES") {
        let moments: Vec<&str> = moments.iter().filter_map(|moment| moment.as_str()).collect();
        fs::write(Path::new(&folder).join("page.xhtml"), moments.join("\u{c}")).unwrap();
    }
}
