//! Does what the pages of the course tell the reader to do, and checks the results that they promise. The steps are in
//! `instructions.txt`, and `instructions.js` performs them.

use std::collections::BTreeSet;

use serde_json::json;

use crate::browser::{book::lessons::Course, drivers::chromium::Browser};

/// How many seconds a quick and a slow reader take for each move.
const PACES: [u32; 2] = [1, 20];

/// The title and the steps of each case in a table.
pub(super) fn cases(table: &str) -> Vec<(&str, Vec<&str>)> {
    let mut cases: Vec<(&str, Vec<&str>)> = Vec::new();
    for line in table.lines().filter(|line| !line.is_empty() && !line.trim().starts_with('#')) {
        match line.strip_prefix("  ") {
            Some(steps) => cases.last_mut().unwrap().1.extend(steps.split("; ")),
            None => cases.push((line, Vec::new())),
        }
    }
    cases
}

/// All places in the course that need a test case.
fn places(course: &Course, browser: &mut Browser) -> BTreeSet<String> {
    // The figures move into this page, so it must be as wide as a lesson. The front page has two columns.
    course.open(browser, "en/troubleshooting.html");
    let files = book::site_files();
    let pages = files.iter().filter_map(|name| name.strip_prefix("en/")?.strip_suffix(".html"));
    // A session reuses the figures of its lessons. `session_steps.rs` tests them within the session.
    let pages: Vec<&str> =
        pages.filter(|name| *name != "print" && !name.starts_with("sessions/")).collect();
    let script = format!("Promise.all({}.map(listPlaces)).then((all) => all.flat())", json!(pages));
    serde_json::from_value(browser.evaluate(&script)).unwrap()
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn following_the_instructions_of_each_page_gives_the_promised_result() {
    let course = Course::start();
    let mut browser = Browser::start();
    browser.resize(1280, 900);
    browser.prefer(&[("prefers-reduced-motion", "reduce")]);
    browser.call("Page.enable", json!({}));
    let reader = json!({ "source": include_str!("instructions.js") });
    browser.call("Page.addScriptToEvaluateOnNewDocument", reader);

    let cases = cases(include_str!("instructions.txt"));
    let titles = cases.iter().map(|(title, _)| (*title).to_owned()).collect();
    let mut failures: Vec<String> = places(&course, &mut browser)
        .symmetric_difference(&titles)
        .map(|title| format!("{title} must be both in the book and in instructions.txt"))
        .collect();
    for (title, steps) in cases {
        if let Some((page, _)) = title.split_once(" exercise ") {
            course.open(&mut browser, &format!("en/{page}.html"));
        }
        let failure = browser.evaluate(&format!("follow(...{})", json!([title, steps, PACES])));
        failures.extend(failure.as_str().map(str::to_owned));
    }
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}
