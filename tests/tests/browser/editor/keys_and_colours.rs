//! The editor itself: its colours, its keys, and navigation to the next TODO and the next session.

use labs::{
    CodeLanguage::{Python, TypeScript},
    Lab, Version,
};
use serde_json::json;

use crate::{
    browser::{
        click,
        drivers::{chromium::Browser, driver::Driver},
        editor::labs_on_disk::{address, check, code, open_lab, text_of, type_program},
    },
    course::learn::machine_access::Learn,
};

/// Modifiers of a key, as Chromium numbers them.
const ALT: u8 = 1;
const CTRL: u8 = 2;
const SHIFT: u8 = 8;

fn press_with(browser: &mut Browser, modifiers: u8, key: &str) {
    let code = match key {
        "Tab" => 9,
        "z" => b'Z',
        _ => 0,
    };
    let event = json!({ "type": "rawKeyDown", "key": key, "modifiers": modifiers, "windowsVirtualKeyCode": code });
    browser.call("Input.dispatchKeyEvent", event);
}

/// The rows, which the learner sees, must have the same text as the text area.
#[track_caller]
fn assert_text(browser: &mut Browser, expected: &str) {
    assert_eq!(browser.evaluate("[learner.read(), learner.drawn()]"), json!([expected, expected]));
}

fn wait_for_todo(browser: &mut Browser, step: &str) {
    browser.wait_for(&format!("learner.shownTodo().includes({step:?})"));
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn the_editor_has_keys_for_indenting_and_closing_brackets_and_commenting_and_leaving() {
    let learn = Learn::start(|_| {});
    let browser = &mut Browser::start();
    open_lab(browser, &address(&learn, "queue-labs/echo"), Python);
    type_program(browser, "");
    browser.evaluate("learner.area().focus()");
    browser.type_keys("if f(\"<b>#\"):\nreturn 1\nx");
    let typed = "if f(\"<b>#\"):\n    return 1\nx";
    assert_text(browser, typed);
    assert_eq!(text_of(browser, ".token-string"), "\"<b>#\"");
    let colours = "new Set([...document.querySelectorAll('.rows span')].map((it) => getComputedStyle(it).color)).size";
    assert_eq!(browser.evaluate(colours), 4);
    browser.evaluate("learner.area().select()");
    press_with(browser, 0, "Tab");
    press_with(browser, CTRL, "/");
    assert_text(browser, "    # if f(\"<b>#\"):\n    #     return 1\n    # x");
    press_with(browser, CTRL, "z");
    press_with(browser, SHIFT, "Tab");
    assert_text(browser, typed);

    browser.evaluate("learner.choose('TypeScript')");
    type_program(browser, "");
    browser.evaluate("learner.area().focus()");
    press_with(browser, CTRL | ALT, "{");
    browser.type_keys("\na(");
    for key in ["Backspace", "Escape", "Tab"] {
        press_with(browser, 0, key);
    }
    assert_text(browser, "{\n  a\n}");
    assert_eq!(browser.evaluate("document.activeElement.textContent"), "Result");
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn a_session_opens_at_its_first_todo_and_goes_through_its_steps() {
    let learn = Learn::start(|_| {});
    let browser = &mut Browser::start();
    browser.resize(1440, 800);
    open_lab(browser, &address(&learn, "sessions/09").replace("/en/", "/fr/"), TypeScript);
    browser.evaluate("location.hash = 'exercise'");
    wait_for_todo(browser, "Séance 9, étape 1");
    click(browser, ".lab .next-todo");
    for step in [2, 3, 4, 5, 1] {
        wait_for_todo(browser, &format!("Séance 9, étape {step}"));
        press_with(browser, 0, "F8");
    }
    browser.evaluate("learner.type(learner.read().replace('TODO: (Séance 9, étape 2)', ''))");
    press_with(browser, 0, "F8");
    wait_for_todo(browser, "étape 3");
    browser.save_screenshot("editor-in-session");
    press_with(browser, SHIFT, "F8");
    wait_for_todo(browser, "étape 1");
    for width in [1440, 1000, 375] {
        browser.resize(width, 800);
        assert_eq!(browser.evaluate("learner.wrapsAlike()"), true, "{width}");
        assert_eq!(browser.evaluate("document.documentElement.scrollWidth <= innerWidth"), true);
    }
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn session_10_continues_the_program_of_session_9_even_if_a_full_starter_exists() {
    let learn = Learn::start(|_| {});
    let browser = &mut Browser::start();
    harness::run(learn.terminal().args(["lab", "new", "raft-log", "--python"])).success();
    open_lab(browser, &address(&learn, "sessions/09"), Python);
    let own = "# TODO: (Session 9, step 1) is done.\n";
    let [vote, log] = ["raft-vote", "raft-log"].map(|name| Lab::named(name).unwrap());
    type_program(browser, &(code(vote, Python, Version::ShortSolution) + own));
    browser.wait_for("document.querySelector('.lab .place').textContent.startsWith('Saved')");
    learn.ask("solved", &json!({ "lab": "raft-vote" }));
    open_lab(browser, &address(&learn, "sessions/10"), Python);
    browser.evaluate("location.hash = 'exercise'");
    assert_text(browser, &(code(log, Python, Version::ShortStarter) + own));
    wait_for_todo(browser, "Session 10, step 1");
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn a_solved_short_starter_links_to_the_next_session() {
    let learn = Learn::start(|_| {});
    let browser = &mut Browser::start();
    browser.resize(1280, 720);
    open_lab(browser, &address(&learn, "sessions/02"), Python);
    browser.evaluate("location.hash = 'exercise'");
    wait_for_todo(browser, "TODO");
    click(browser, ".lab .next-todo");
    check(browser, &code(Lab::named("work-queue").unwrap(), Python, Version::ShortSolution));
    assert_eq!(text_of(browser, ".next-session a[href$='en/sessions/03.html']"), "session 3");
    browser.save_screenshot("editor-solved");
    browser.prefer(&[("prefers-color-scheme", "dark")]);
    open_lab(browser, &address(&learn, "queue-labs/work-queue"), Python);
    wait_for_todo(browser, "TODO");
    browser.save_screenshot("editor-docked");
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn a_session_shows_rules_code_and_story_together() {
    let learn = Learn::start(|_| {});
    let browser = &mut Browser::start();
    let is_seen = |selector: &str| format!("learner.sees({selector:?})");
    browser.resize(1366, 680);
    open_lab(browser, &address(&learn, "sessions/01"), Python);
    browser.wait_for(&is_seen("#contents"));
    browser.evaluate("location.hash = 'exercise'");
    browser.wait_for(&is_seen("[data-lab=echo] .frame"));
    browser.evaluate("location.hash = 'the-rules-for-your-lines'");
    check(browser, &format!("{}nothing(){}", "\n".repeat(57), "\n".repeat(99)));
    browser.evaluate("learner.area().closest('.frame').scrollTo(0, 0)");
    assert_eq!(browser.evaluate(&is_seen(".error-line")), false);
    click(browser, ".show-line");
    for selector in ["#the-rules-for-your-lines", ".error-line", ".conclusion"] {
        browser.wait_for(&is_seen(selector));
    }
    browser.save_screenshot("session-docked");
    browser.evaluate("document.querySelector('#second-program-pay-once').scrollIntoView()");
    browser.wait_for(&is_seen("[data-lab=pay-once] .frame"));
    click(browser, ".current .programs :first-child");
    browser.wait_for(&is_seen(".conclusion"));

    click(browser, ".current .dock");
    browser.evaluate("document.querySelector('.conclusion').scrollIntoView()");
    assert_eq!(browser.evaluate(&is_seen(".error-line")), false);
    click(browser, ".show-line");
    browser.wait_for(&is_seen(".error-line"));
}
