//! `archipel lab play`: a learner watches a run of their own program, and adds a fault.

use std::{fs, path::Path};

use harness::{Folder, archipel, run};

use crate::browser::{PlayServer, click, drivers::chromium::Browser, open};

fn includes(selector: &str, text: &str) -> String {
    format!("(document.querySelector('{selector}')?.innerText ?? '').includes({text:?})")
}

/// Opens a run of a program. The server's address already names the seed.
fn watch(program: &Path, options: &str) -> (PlayServer, Browser) {
    let args: Vec<&str> = ["lab", "play", "--bin", program.to_str().unwrap()]
        .into_iter()
        .chain(options.split(' '))
        .collect();
    let server = PlayServer::run(&args, "The run is at ");
    let mut browser = Browser::start();
    browser.resize(1280, 900);
    open(&server, &mut browser, "&lang=en", &[]);
    (server, browser)
}

/// Steps forwards until the condition holds.
fn step_until(browser: &mut Browser, condition: &str) {
    while browser.evaluate(condition) != true {
        let step = browser.evaluate("document.body.dataset.step");
        click(browser, "#forward");
        browser.wait_for(&format!("document.body.dataset.step !== {step}"));
    }
}

fn examples() -> std::path::PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../course/examples")
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` or `--only browser` runs it"]
fn a_learner_sees_log_and_state_and_breaks_the_program_with_a_partition() {
    let folder = Folder::new("lab-play");
    let source = fs::read_to_string(examples().join("broadcast_without_retries.py")).unwrap();
    fs::write(folder.join("once.py"), source.replace("learned", "<b id=injected>learned")).unwrap();
    fs::copy(examples().join("../library/node.py"), folder.join("node.py")).unwrap();
    let (_server, mut browser) =
        watch(&folder.join("once.py"), "-w broadcast --node-count 3 --time-limit 3 --seed 1");
    browser.wait_for("document.querySelector('#stage').textContent.includes('n2')");
    click(&mut browser, "#show-details");
    step_until(&mut browser, &includes("#stderr", "<b id=injected>learned"));
    assert_eq!(browser.evaluate("document.querySelector('#injected')"), serde_json::Value::Null);
    browser.wait_for(&includes("#contents mark", "["));
    assert_eq!(browser.evaluate("document.querySelector('#verdict').innerText"), "");
    browser.save_screenshot("lab-step");
    browser.press("ArrowLeft");
    browser.wait_for("document.querySelector('#stderr') === null");

    browser.press("p");
    click(&mut browser, "#verdict summary");
    browser.wait_for(&includes("#verdict", "but the link is cut"));
    browser.wait_for("location.hash.includes('actions=')");
    browser.save_screenshot("lab-failure");
    click(&mut browser, "#full-run");
    browser.wait_for(&includes("#command", ":cut:n0-n1"));
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn a_program_that_shows_role_and_term_is_drawn_as_raft_and_can_be_crashed() {
    let folder = Folder::new("lab-play-raft");
    run(archipel().args(["lab", "solution", "raft-clients", "--write"]).arg(folder.path()))
        .success();
    let (server, mut browser) =
        watch(&folder.join("main.py"), "--node-count 3 --time-limit 3 --seed 1");
    open(&server, &mut browser, "&lang=en&at=2000", &[]);
    browser.wait_for("!!document.querySelector('#stage .node.leader') && !!document.querySelector('#logs .committed')");
    click(&mut browser, "#show-cluster");
    browser.wait_for(&includes("#logs", "n0"));
    browser.save_screenshot("lab-raft");
    browser.press("0");
    browser.wait_for(&includes("#dialog fieldset button", "Cut the power"));
    click(&mut browser, "#dialog fieldset button");
    browser.wait_for("location.hash.includes(':power-cut:n0')");
    step_until(&mut browser, "!!document.querySelector('#stage .node.down')");
}

/// Opens the player with the failure of a starter.
fn watch_failure(folder: &Folder, lab: &str, options: &[&str]) -> (PlayServer, Browser) {
    run(archipel().args(["lab", "new", lab, "--python", "--dir"]).arg(folder.path())).success();
    let args =
        [&["lab", "check", folder.path().to_str().unwrap(), "--play", "--lang", "en"], options]
            .concat();
    let server = PlayServer::run(&args, "The run is at ");
    let mut browser = Browser::start();
    browser.resize(1280, 800);
    open(&server, &mut browser, "&lang=en", &[]);
    (server, browser)
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn a_failed_run_opens_at_its_failure_and_the_page_down_key_stops_there() {
    let folder = Folder::new("lab-play-failure");
    let (_server, mut browser) = watch_failure(&folder, "pay-once", &["--seed", "1"]);
    let at_failure = includes("#sequence .failure[aria-current]", "is broken");
    browser.wait_for(&at_failure);
    browser.wait_for(&includes("#sequence", "pay_ok {"));
    browser.wait_for("document.querySelectorAll('#sequence .arrow.of-client').length > 2");
    let step = browser.evaluate("document.body.dataset.step");
    browser.press("PageUp");
    browser.wait_for(&format!("document.body.dataset.step !== {step}"));
    browser.press("PageDown");
    browser.wait_for(&format!("document.body.dataset.step === {step} && {at_failure}"));
    browser.resize(390, 800);
    browser.wait_for("document.documentElement.scrollWidth <= 390");
    browser.save_screenshot("lab-sequence-narrow");
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn a_failed_scene_is_a_sequence_diagram_in_both_languages() {
    let folder = Folder::new("lab-play-scene");
    let (_server, mut browser) =
        watch_failure(&folder, "raft-leaders", &["--scene", "shorter-log"]);
    browser
        .wait_for(&includes("#sequence .failure[aria-current]", "The rule up-to-date is broken."));
    browser.wait_for(&includes("#sequence", "request_vote {"));
    browser.wait_for(&includes("#sequence .change", "term:"));
    browser.save_screenshot("lab-sequence");
    click(&mut browser, "#language");
    browser
        .wait_for(&includes("#sequence .failure[aria-current]", "La règle up-to-date est violée."));
    browser.wait_for(&includes("#show-details", "Détails"));
    browser.wait_for("document.querySelector('#verdict').textContent.includes('Vous')");
    click(&mut browser, "#verdict summary");
    browser.wait_for(&includes("#verdict", "Vous avez accordé votre voix"));
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn the_failing_step_of_a_run_names_its_messages_without_repeating_their_bodies() {
    let folder = Folder::new("lab-play-bodies");
    let (_server, mut browser) = watch_failure(&folder, "agree", &["--seed", "1"]);
    browser.resize(1366, 680);
    browser.wait_for(&includes("#sequence .failure[aria-current]", "sends propose_ok to c"));
    browser.wait_for(&includes("#sequence", "propose_ok {"));
    browser.wait_for(&includes("#faults", "Partition"));
    browser.wait_for("document.documentElement.scrollHeight === 680");
}
