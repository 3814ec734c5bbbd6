//! The labs in the book's page through `archipel learn`, which keeps the program on disk and checks it.

use std::{fs, path::Path, time::Duration};

use harness::{TIMEOUT, wait_until};
use labs::{CodeLanguage, Lab, Version};
use node_tester::language::Language;
use serde_json::{Value, json};

use crate::{
    browser::{click, drivers::chromium::Browser},
    course::learn::{
        machine_access::{Learn, add_node},
        second_start::canonical,
    },
};

/// Functions that use a lab's page as a learner does.
pub(crate) const LEARNER: &str = include_str!("learner.js");

pub(crate) fn code(lab: &Lab, code_language: CodeLanguage, version: Version) -> String {
    lab.program(code_language, version, Language::English).unwrap()
}

/// Opens a page that has a lab, and chooses a language.
pub(crate) fn open_lab(browser: &mut Browser, address: &str, code_language: CodeLanguage) {
    browser.open(address);
    browser.evaluate(&format!("{LEARNER}; learner.choose({})", json!(code_language.name())));
}

pub(crate) fn type_program(browser: &mut Browser, program: &str) {
    browser.evaluate(&format!("learner.type({})", json!(program)));
}

/// Chooses a file after a click on "Load".
pub(crate) fn load(browser: &mut Browser, file: &Path) {
    let input = json!({ "expression": "document.querySelector('.lab input')" });
    let input = browser.call("Runtime.evaluate", input)["result"]["objectId"].take();
    browser.call("DOM.setFileInputFiles", json!({ "files": [file], "objectId": input }));
}

pub(crate) fn text_of(browser: &mut Browser, selector: &str) -> String {
    let text =
        browser.evaluate(&format!("document.querySelector({selector:?})?.textContent ?? ''"));
    text.as_str().unwrap().to_owned()
}

/// Waits for the end of a check, however long it takes while it makes progress. Returns what the page says.
pub(crate) fn result(browser: &mut Browser) -> String {
    result_of(browser, ".lab")
}

/// Like `result`, for the lab that matches a selector on a page with several labs.
pub(crate) fn result_of(browser: &mut Browser, lab: &str) -> String {
    result_within(TIMEOUT, browser, lab)
}

/// Like `result_of`, with a timeout for each step of the check.
fn result_within(timeout: Duration, browser: &mut Browser, lab: &str) -> String {
    let result = format!("{lab} .result");
    loop {
        let seen = json!(text_of(browser, &result));
        let has_changed = format!("document.querySelector({result:?}).textContent !== {seen}");
        let state =
            format!("document.querySelector('{lab} .run').disabled ? {has_changed} : 'ended'");
        if browser.wait_for_value_within(timeout, &state) == "ended" {
            return text_of(browser, &result);
        }
    }
}

pub(crate) fn check(browser: &mut Browser, program: &str) -> String {
    type_program(browser, program);
    click(browser, ".lab .run");
    result(browser)
}

/// Like `check`, for an endless loop. The loop gets five seconds of processor time, which can last for minutes on a
/// busy machine.
pub(crate) fn check_endless_loop(browser: &mut Browser, program: &str) -> String {
    type_program(browser, program);
    click(browser, ".lab .run");
    result_within(5 * TIMEOUT, browser, ".lab")
}

/// Opens the player from a result, and waits for its sequence diagram.
pub(crate) fn watch_run(browser: &mut Browser) {
    click(browser, ".lab .watch");
    let player = "document.querySelector('.lab-player iframe').contentDocument";
    browser.wait_for(&format!("{player}.body.classList.contains('ready')"));
    browser.wait_for(&format!("{player}.querySelector('#sequence svg') !== null"));
    browser.save_screenshot("lab-player");
    click(browser, ".lab-player button");
}

pub(crate) fn address(learn: &Learn, page: &str) -> String {
    format!("http://{}/en/{page}.html#token={}", learn.host, learn.secret)
}

fn has_tick(browser: &mut Browser, page: &str) -> Value {
    browser.evaluate(&format!(
        "document.querySelector('#contents a[href$=\"{page}.html\"]').matches('.finished')"
    ))
}

#[test]
#[ignore = "needs Chromium and Node: `cargo xtask ci --only play` or `--only browser` runs it"]
fn a_lab_is_solved_in_each_language_with_the_folder_on_disk() {
    let learn = Learn::start(add_node);
    let mut browser = Browser::start();
    let lab = Lab::named("echo").unwrap();
    browser.resize(1280, 720);
    for (code_language, file) in
        CodeLanguage::IN_BOOK.into_iter().zip(["echo/main.py", "echo-typescript/main.ts"])
    {
        open_lab(&mut browser, &address(&learn, "queue-labs/echo"), code_language);
        assert_eq!(browser.evaluate("location.hash"), "");
        assert!(!learn.path(file).exists(), "a link alone writes nothing");
        click(&mut browser, ".lab .run");
        let failed = result(&mut browser);
        let rule = &lab.starter_failure.as_ref().unwrap().rule;
        assert!(failed.contains(&format!("The rule {rule}")), "{failed}");
        assert_eq!(
            fs::read_to_string(learn.path(file)).unwrap(),
            code(lab, code_language, Version::Starter)
        );
        if code_language == CodeLanguage::Python {
            assert_eq!(has_tick(&mut browser, "queue-labs/echo"), false);
            watch_run(&mut browser);
        }
        let solution = code(lab, code_language, Version::Solution);
        let passed = check(&mut browser, &solution);
        assert!(passed.starts_with("You have solved"), "{passed}");
        assert_eq!(fs::read_to_string(learn.path(file)).unwrap(), solution);
        assert_eq!(has_tick(&mut browser, "queue-labs/echo"), true);
    }
    // The terminal shares the same progress, which is restored to a browser with empty storage.
    browser.evaluate("localStorage.clear()");
    // The front page would move on to the map while the test looks at it.
    browser.open(&address(&learn, "queue-labs/index"));
    wait_until("the tick", || has_tick(&mut browser, "queue-labs/echo") == true);
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn the_page_and_another_editor_share_one_file() {
    let learn = Learn::start(|_| {});
    let mut browser = Browser::start();
    harness::run(learn.terminal().args(["lab", "new", "pay-once", "--python"])).success();
    let page = address(&learn, "queue-labs/pay-once");
    let file = learn.path("pay-once/main.py");
    let wait_for_file =
        |text: &str| wait_until(text, || fs::read_to_string(&file).unwrap() == text);
    open_lab(&mut browser, &page, CodeLanguage::Python);
    type_program(&mut browser, "# typed");
    wait_for_file("# typed");
    browser.wait_for("!Object.keys(localStorage).some((key) => key.includes(' unsaved '))");
    fs::write(&file, "# outside").unwrap();
    browser.wait_for("learner.read() === '# outside'");

    // The page and the other editor both change the file while the page cannot reach the server.
    browser.evaluate("window.realFetch = fetch; window.fetch = () => Promise.reject()");
    browser.wait_for("document.querySelector('.lab .place').textContent.includes('has ended')");
    type_program(&mut browser, "# mine");
    fs::write(&file, "# theirs").unwrap();
    browser.evaluate("window.fetch = realFetch");
    browser.wait_for("document.querySelector('.lab .mine') !== null");
    open_lab(&mut browser, &page, CodeLanguage::Python);
    assert_eq!(browser.evaluate("learner.read()"), "# mine");
    assert_eq!(fs::read_to_string(&file).unwrap(), "# theirs");
    click(&mut browser, ".lab .mine");
    wait_for_file("# mine");

    let crashed = check(&mut browser, "import os\n\nos.nothing('<b>')\n");
    assert!(
        crashed.contains("In main.py, line 3:") && crashed.contains("os.nothing('<b>')"),
        "{crashed}"
    );
    assert_eq!(browser.evaluate("learner.markedLine()"), "os.nothing('<b>')");
    type_program(&mut browser, "while True: pass");
    click(&mut browser, ".lab .run");
    click(&mut browser, ".lab .stop:enabled");
    assert!(result(&mut browser).contains("You have stopped"));

    browser.open(&address(&learn, "messages/replies"));
    browser.wait_for("document.querySelector('.program [data-language=Python] .run') !== null");
    let printed = browser.evaluate(&format!("{LEARNER}; learner.runPrograms('Python')"));
    assert_eq!(printed["replies"], book::file("programs/replies.txt").unwrap());
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn after_a_start_in_another_folder_the_page_offers_to_use_the_earlier_labs_folder() {
    let mut learn = Learn::start(|_| {});
    let browser = &mut Browser::start();
    browser.resize(1366, 680);
    let solution = code(Lab::named("echo").unwrap(), CodeLanguage::Python, Version::Solution);
    open_lab(browser, &address(&learn, "queue-labs/echo"), CodeLanguage::Python);
    assert!(check(browser, &solution).starts_with("You have solved"));
    assert_eq!(text_of(browser, ".lab .notice"), "");
    browser.open("about:blank");

    learn.restart_in("a-week-later");
    open_lab(browser, &address(&learn, "queue-labs/echo"), CodeLanguage::Python);
    browser.wait_for("learner.sees('.use-earlier')");
    assert_eq!(text_of(browser, ".lab .notice code"), canonical(&learn, "labs"));
    browser.save_screenshot("earlier-folder");
    click(browser, ".use-earlier");
    browser.wait_for(&format!(
        "document.querySelector('.lab textarea').value === {}",
        json!(solution)
    ));
    browser.wait_for(
        "document.querySelector('.lab .place').textContent === 'Saved in labs/echo/main.py'",
    );
    assert_eq!(fs::read_dir(learn.folder.join("a-week-later")).unwrap().count(), 0);
}
