//! The page for the running cluster, with nodes that fail while it is open.

use std::{env, fs, path::Path, thread, time::Duration};

use harness::{Folder, Process, Signal, Up, archipel, free_ports, pause, signal, wait_until};

use crate::browser::drivers::chromium::Browser;

/// The size of the picture in `docs/servers/cluster-page.md`; `xtask/src/picture.rs` has the same.
const PICTURE: (u32, u32) = (1000, 640);

/// Scripts that return the text of these elements.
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
    for (const one of body.querySelectorAll('script, noscript, dialog, [hidden]')) one.remove();
    return new XMLSerializer().serializeToString(body); })()";

/// A cluster that `archipel up` runs.
pub(crate) struct Nodes {
    /// Declared before the folder, so that the cluster stops before its folder is removed.
    pub(crate) up: Up,
    folder: Folder,
}

impl Nodes {
    /// Starts `count` nodes with these options for `archipel up` and for its nodes.
    pub(crate) fn start(count: u16, options: &[&str], node_options: &[&str]) -> Self {
        let folder = Folder::new("page");
        let up = Up::start_with(options, &folder, free_ports(count), count, node_options);
        Self { up, folder }
    }

    /// The address of the page with the controls, as `archipel up` prints it.
    pub(crate) fn page(&self) -> String {
        let output = self.up.process.output();
        let page = output.lines().find_map(|line| line.strip_prefix("The page of the cluster is "));
        page.expect("it prints the address of the page").to_owned()
    }

    /// Opens a node's page as if the user had typed its address.
    fn open(&self, browser: &mut Browser, index: u16) {
        browser.open(&format!("http://127.0.0.1:{}/", self.up.port + index));
        browser.wait_for("!!document.querySelector('#stage .node')");
    }

    /// The process id of a node. `archipel up` does not restart a node that is paused.
    fn process_id(&self, index: u16) -> u32 {
        let file = self.folder.join(format!("node{}.pid", index + 1));
        fs::read_to_string(file).unwrap().trim().parse().unwrap()
    }
}

/// Lets the charts fill, if the pictures for `docs/servers/cluster-page.md` are taken.
fn fill_charts(seconds: u64) {
    if env::var_os("ARCHIPEL_PICTURES").is_some() {
        // Sleep: the charts plot real time, so the test has to let it pass.
        thread::sleep(Duration::from_secs(seconds));
    }
}

/// Waits until the page reports no problem other than slow disks, which any busy machine may have.
fn wait_until_healthy(browser: &mut Browser) {
    let slow_disks = format!("{FINDINGS}.split('one flush in a hundred').length - 1");
    let states = "['no problems found', 'one problem', '2 problems', '3 problems']";
    browser.wait_for(&format!("{SUMMARY}.endsWith({states}[{slow_disks}])"));
}

/// The index of the leader, according to the page.
fn leader(browser: &mut Browser) -> u16 {
    let name = browser.wait_for_value(&format!("{SUMMARY}.match(/node(.) leads/)?.[1]"));
    name.as_str().unwrap().parse::<u16>().unwrap() - 1
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn the_page_distinguishes_a_silent_peer_from_silence_of_the_node_that_serves_the_page() {
    let nodes = Nodes::start(3, &[], &[]);
    let mut browser = Browser::start();
    browser.resize(1280, 900);
    nodes.open(&mut browser, 0);
    assert_eq!(browser.evaluate("location.pathname"), "/cluster/");
    browser.wait_for(&format!("{SUMMARY}.includes('kv: 3 nodes, node')"));
    // The page's content security policy does not block its own styles.
    browser.wait_for("document.querySelector('.log .applied').getBoundingClientRect().width > 50");
    browser.wait_for("document.querySelectorAll('figure path[d^=M]').length >= 6");

    let silent = if leader(&mut browser) == 1 { 2 } else { 1 };
    pause(nodes.process_id(silent));
    browser.wait_for(&format!("{FINDINGS}.includes('node{} does not respond')", silent + 1));
    browser.wait_for("document.querySelector('#stage .down .role').textContent === 'no response'");
    for (theme, width) in [("light", 1280), ("dark", 1280), ("light", 390), ("dark", 390)] {
        browser.resize(width, 900);
        browser.prefer(&[("prefers-color-scheme", theme)]);
        browser.save_screenshot(&format!("cluster-{theme}-{width}"));
        let fits = "document.documentElement.scrollWidth <= innerWidth";
        assert_eq!(browser.evaluate(fits), true, "{theme} {width}");
    }
    signal(nodes.process_id(silent), Signal::CONT);
    wait_until_healthy(&mut browser);

    pause(nodes.process_id(0));
    browser.wait_for(&format!("{FINDINGS}.includes('node1, which serves this page, does not')"));
    browser.save_screenshot("cluster-own-node");
    let links = "document.querySelectorAll('#findings a[href$=\"/cluster/\"]').length";
    browser.wait_for(&format!("{links} === 2"));
    signal(nodes.process_id(0), Signal::CONT);
    browser.wait_for(&format!("{SUMMARY}.includes('3 nodes, node')"));
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn the_page_shows_a_leaderless_system() {
    let nodes = Nodes::start(3, &["--system", "dynamo"], &[]);
    let mut browser = Browser::start();
    nodes.open(&mut browser, 2);
    wait_until_healthy(&mut browser);
    browser.wait_for(&format!("/^dynamo: 3 nodes, [^,]*problem[^,]*$/.test({SUMMARY})"));
    let replicas = "document.querySelectorAll('#stage .node.replica').length";
    browser.wait_for(&format!("{replicas} === 3"));
    browser.save_screenshot("cluster-leaderless");
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn the_page_shows_how_another_node_takes_over() {
    let nodes = Nodes::start(3, &[], &[]);
    let mut browser = Browser::start();
    browser.resize(PICTURE.0, PICTURE.1);
    nodes.open(&mut browser, 0);
    let first = leader(&mut browser);
    let watched = if first == 0 { 1 } else { 0 };
    let mut load = archipel();
    load.args(["bench", "kv", "--clients", "4", "--operations", "put", "--seconds", "600"]);
    let load = Process::watch(load.args(["--to", "any", "--cluster", &nodes.up.cluster()]));
    let access = fs::read_to_string(nodes.folder.join("controls")).unwrap();
    let port = nodes.up.port + watched;
    browser.open(&format!("http://127.0.0.1:{port}/cluster/#up={}", access.trim()));
    browser.wait_for("!!document.querySelector('#stage [data-names]')");
    browser.wait_for(
        "+(document.querySelector('figure:not([hidden]) b')?.textContent ?? '').replace(/\\D/g, '') > 0",
    );
    // The load keeps running only if pictures are taken.
    let _load = env::var_os("ARCHIPEL_PICTURES").map(|_| load);
    fill_charts(20);
    let mut moments = vec![browser.evaluate(STYLE), browser.evaluate(CONTENT)];
    pause(nodes.process_id(first));
    browser.wait_for(&format!("{FINDINGS}.includes('node{} does not respond')", first + 1));
    wait_until("another node leads", || leader(&mut browser) != first);
    fill_charts(5);
    moments.push(browser.evaluate(CONTENT));
    signal(nodes.process_id(first), Signal::CONT);
    wait_until_healthy(&mut browser);
    browser.wait_for("document.querySelectorAll('#stage .follower').length === 2");
    moments.push(browser.evaluate(CONTENT));

    if let Some(folder) = env::var_os("ARCHIPEL_PICTURES") {
        let moments: Vec<&str> = moments.iter().filter_map(|moment| moment.as_str()).collect();
        fs::write(Path::new(&folder).join("page.xhtml"), moments.join("\u{c}")).unwrap();
    }
}
