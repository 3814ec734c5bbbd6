//! A learner works with release 0.5.0, closes the browser, and opens the same profile with this version.

use std::{env, process::Command};

use labs::CodeLanguage::Python;
use serde_json::json;

use crate::{
    browser::{
        book::session_steps::read_program,
        click,
        drivers::chromium::Browser,
        editor::labs_on_disk::{LEARNER, address, check, text_of, type_program},
    },
    course::learn::machine_access::Learn,
};

/// The number of finished parts of each session, and the pages and parts that have a tick.
const TICKS: &str = "[learner.texts('#contents .session .progress'),
    [...document.querySelectorAll('#contents a.finished')].map((link) => link.pathname + link.hash)]";

/// Replaces the command's program with that in `ARCHIPEL_OLD`.
fn use_old_program(command: &mut Command) {
    let program = env::var_os("ARCHIPEL_OLD").expect("ARCHIPEL_OLD names the program of 0.5.0");
    let mut old = harness::command(program);
    old.args(command.get_args().skip_while(|argument| *argument != "learn"));
    old.current_dir(command.get_current_dir().unwrap());
    old.envs(command.get_envs().filter_map(|(name, value)| Some((name, value?))));
    *command = old;
}

/// A page at another origin and without the secret, where the book works as on a static site.
fn static_address(learn: &Learn, page: &str) -> String {
    format!("http://localhost:{}/en/{page}.html", learn.port())
}

/// Opens a page, and waits for an editor in it.
fn open(browser: &mut Browser, address: &str, editor: &str) {
    browser.open(address);
    browser.evaluate(LEARNER);
    browser.wait_for(&format!("document.querySelector('{editor}') !== null"));
}

fn open_lab(browser: &mut Browser, address: &str) {
    open(browser, address, ".lab textarea");
}

fn type_and_save(browser: &mut Browser, program: &str) {
    type_program(browser, program);
    browser.wait_for("!Object.keys(localStorage).some((key) => key.includes(' unsaved '))");
}

#[test]
#[ignore = "needs Chromium and the program of 0.5.0: `cargo xtask soak --upgrade` runs it"]
fn soak_the_drafts_and_the_progress_in_a_browser_profile_of_0_5_0_open_unchanged() {
    let mut learn = Learn::start(use_old_program);
    let mut browser = Browser::start();
    let solution = read_program("echo", Python);
    open_lab(&mut browser, &address(&learn, "queue-labs/echo"));
    assert_eq!(text_of(&mut browser, ".show-versions"), "Versions", "this is not the old editor");
    assert!(check(&mut browser, &solution).contains("You have solved"));

    open(&mut browser, &address(&learn, "messages/replies"), ".program .edit");
    click(&mut browser, ".program [data-language=Python] .edit");
    browser.wait_for("document.querySelector('.program textarea') !== null");
    browser.evaluate(
        "Object.assign(document.querySelector('.program textarea'), { value: '# a lesson' })
            .dispatchEvent(new Event('input'))",
    );
    browser.wait_for("Object.values(localStorage).includes('# a lesson')");

    open_lab(&mut browser, &static_address(&learn, "queue-labs/pay-once"));
    click(&mut browser, ".lab .languages button:nth-child(2)");
    browser.wait_for("learner.read().includes('./node.ts')");
    type_and_save(&mut browser, "// only in the browser: é");

    open_lab(&mut browser, &address(&learn, "sessions/02"));
    browser.evaluate(
        "for (const form of document.querySelector('.step').querySelectorAll('form.question')) {
            form.elements.answer.value = form.dataset.right ?? form.dataset.accepts.split('|')[0];
            form.requestSubmit();
        }
        document.querySelector('.step > .next').scrollIntoView()",
    );
    browser.wait_for("learner.texts('#contents .session .progress')[1] === '1/7'");
    browser.evaluate("location.hash = '#exercise'");
    type_and_save(&mut browser, "# given up");
    browser.evaluate("learner.press('.lab .reset')");
    type_and_save(&mut browser, "# saved");
    learn.process.kill();
    type_program(&mut browser, "# typed after the server had ended");
    let old_ticks = browser.evaluate(TICKS);

    learn.restart();
    let browser = &mut browser.restart();
    open(browser, &address(&learn, "index"), ".course-map .primary");
    assert_eq!(text_of(browser, ".course-map .primary"), "Continue with the exercise");
    browser.evaluate(LEARNER);
    assert_eq!(browser.evaluate(TICKS), old_ticks);

    open_lab(browser, &address(&learn, "sessions/02"));
    assert_eq!(browser.evaluate("learner.read()"), "# typed after the server had ended");
    assert_eq!(browser.evaluate("learner.versions('.reset')"), json!(["# given up"]));
    open_lab(browser, &address(&learn, "queue-labs/echo"));
    assert_eq!(browser.evaluate("learner.read()"), solution);
    assert!(text_of(browser, ".lab .result").starts_with("✓ This program has passed"));
    open(browser, &address(&learn, "messages/replies"), ".program textarea");
    assert_eq!(browser.evaluate("document.querySelector('.program textarea').value"), "# a lesson");
    open_lab(browser, &static_address(&learn, "queue-labs/pay-once"));
    assert_eq!(browser.evaluate("learner.read()"), "// only in the browser: é");
}
