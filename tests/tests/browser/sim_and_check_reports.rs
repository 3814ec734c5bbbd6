//! The pages that `archipel sim` and `archipel check` write to files, in a real browser.

use std::{fs, path::Path};

use harness::{Folder, archipel, run};

use crate::browser::drivers::chromium::Browser;

/// A read that begins after a write has ended, and misses it.
const STALE_READ: &str = r#"{"process":1,"type":"invoke","f":"write","key":"x","value":5}
{"process":1,"type":"ok","f":"write","key":"x","value":5}
{"process":2,"type":"invoke","f":"read","key":"x"}
{"process":2,"type":"ok","f":"read","key":"x","value":null}
"#;

fn open_file(page: &Path) -> Browser {
    let mut browser = Browser::start();
    browser.resize(1280, 900);
    browser.open(&format!("file://{}", page.display()));
    browser
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` or `--only browser` runs it"]
fn the_page_of_a_simulated_run_steps_through_its_events() {
    let folder = Folder::new("run-page");
    let page = folder.join("run.html");
    run(archipel().args(["sim", "--seed", "17", "--time-limit", "2s", "--page"]).arg(&page))
        .success();
    let mut browser = open_file(&page);
    browser.wait_for("document.querySelector('#run-view canvas.lanes').offsetHeight > 0");
    let faults = "JSON.parse(document.querySelector('#run').textContent).faults";
    assert_ne!(browser.evaluate(&format!("{faults}.length")), 0);
    let without_group = format!("{faults}.filter((it) => !it[6]).map((it) => it[2]).join()");
    assert_eq!(browser.evaluate(&without_group), "");
    let heading = "document.querySelector('#run-view h2[aria-live]').innerText";
    let mut shown = browser.evaluate(heading);
    for _ in 0..2 {
        browser.press("ArrowRight");
        browser.wait_for(&format!("{heading} !== {shown}"));
        shown = browser.evaluate(heading);
    }
    browser.wait_for("document.querySelectorAll('.events li').length > 0");
    browser.save_screenshot("run-page");
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` or `--only browser` runs it"]
fn the_page_of_a_history_shows_the_operation_that_no_order_explains() {
    let folder = Folder::new("history-page");
    let history = folder.join("history.jsonl");
    let page = folder.join("history.html");
    fs::write(&history, STALE_READ).unwrap();
    assert_eq!(run(archipel().arg("check").arg(&history)).code, Some(1));
    let mut browser = open_file(&page);
    let operation = browser.evaluate("document.querySelector('.stuck-line').innerText");
    assert_eq!(operation, "process 2: read x found nothing (lines 3 and 4)");
    browser.wait_for("document.querySelector('svg').getBoundingClientRect().height > 0");
    browser.save_screenshot("history-page");
}
