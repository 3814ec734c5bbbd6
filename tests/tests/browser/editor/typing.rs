//! Typing with real keys in Chromium and in Firefox: undo, brackets and indentation.

use std::fs;

use harness::wait_until;
use serde_json::json;

use crate::{
    browser::{
        drivers::{chromium::Browser, driver::Driver, firefox::Firefox},
        editor::labs_on_disk::{LEARNER, address},
    },
    course::learn::machine_access::Learn,
};

/// A program with its cursor at `|`, the keys, and the result. `‹` and `›` move the cursor.
const TYPED: [(&str, &str, &str); 17] = [
    ("f(|x)", "len(›)", "f(len(x))"),
    ("f(x|)", ")‹‹len(", "f(len(x))"),
    ("|", "f(x‹len(›))", "f(len(x))"),
    ("|", "f(a[\"(\"], {})", "f(a[\"(\"], {})"),
    ("|", "\"\"\"a\"\"\"", "\"\"\"a\"\"\""),
    ("if x:  # why|", "\ny", "if x:  # why\n    y"),
    ("x = 1  # note:|", "\ny", "x = 1  # note:\ny"),
    ("if x == '#':|", "\ny", "if x == '#':\n    y"),
    ("    return f(a,|", "\nb", "    return f(a,\n    b"),
    ("if a:\n    b|", "\nelse:\nc", "if a:\n    b\nelse:\n    c"),
    ("if a:\n    if b:\n        return|", "\nelse:", "if a:\n    if b:\n        return\n    else:"),
    ("if a:\n    if b:\n        c\n|", "else:", "if a:\n    if b:\n        c\nelse:"),
    ("if a:\n  if b: c\n  else:\n    d|", "\nelse:", "if a:\n  if b: c\n  else:\n    d\nelse:"),
    ("if (\n    a\n):\n    b|", "\nelif c[1:]:", "if (\n    a\n):\n    b\nelif c[1:]:"),
    ("try:\n    if a:\n        b|", "\nexcept E:", "try:\n    if a:\n        b\nexcept E:"),
    ("if a:\n    '''|", "\nelse:", "if a:\n    '''\n    else:"),
    ("if a:\n    b|", "\nelsewhere:", "if a:\n    b\n    elsewhere:"),
];

fn open(browser: &mut impl Driver, learn: &Learn, page: &str) {
    browser.open(&address(learn, page));
    browser.evaluate(&format!("{LEARNER}; location.hash = 'exercise'; learner.choose('Python')"));
    browser.evaluate(
        "learner.until(() => learner.area().checkVisibility({ visibilityProperty: true }))",
    );
}

#[track_caller]
fn assert_text(browser: &mut impl Driver, expected: &str) {
    assert_eq!(browser.evaluate("[learner.read(), learner.drawn()]"), json!([expected, expected]));
}

fn assert_keys_help(browser: &mut impl Driver) {
    for (before, keys, after) in TYPED {
        let text = json!(before.replace('|', ""));
        let cursor = before.find('|').unwrap();
        browser.evaluate(&format!("learner.type({text}); learner.putCursor({cursor})"));
        for piece in keys.split_inclusive(['‹', '›']) {
            browser.type_keys(piece.trim_end_matches(['‹', '›']));
            let distance = i32::from(piece.ends_with('›')) - i32::from(piece.ends_with('‹'));
            browser.evaluate(&format!(
                "learner.putCursor(learner.area().selectionStart + {distance})"
            ));
        }
        assert_text(browser, after);
    }
    let pasted = "if\u{a0}a == '\u{200b}':  # Attention\u{a0}!";
    browser.evaluate(&format!("learner.type({})", json!(pasted)));
    assert_text(browser, pasted);
    assert_eq!(browser.evaluate("document.querySelectorAll('.token-invisible').length"), 2);
}

fn assert_undo_goes_by_words_and_through_replacements(browser: &mut impl Driver) {
    browser.evaluate("learner.type(''); learner.putCursor(0)");
    browser.type_keys("if len(votes):\nwin");
    browser.evaluate("learner.press('.lab .reset')");
    let starter = browser.evaluate("learner.read()");
    browser.evaluate("learner.load('main.py', 'loaded')");
    browser.evaluate("learner.press('.show-attempts'); learner.press('.attempts .reset .restore')");
    let typed = "if len(votes):\n    win";
    let starter = starter.as_str().unwrap();
    let texts = [
        "",
        "if ",
        "if len()",
        "if len(votes):",
        "if len(votes):\n    ",
        typed,
        starter,
        "loaded",
        typed,
    ];
    for text in texts.iter().rev().skip(1) {
        browser.press_control('z');
        assert_text(browser, text);
    }
    browser.evaluate("learner.choose('TypeScript').then(() => learner.choose('Python'))");
    browser.evaluate("learner.area().focus(); document.querySelector('.lab .run').focus()");
    for (text, key) in texts.iter().skip(1).zip("yZ".chars().cycle()) {
        browser.press_control(key);
        assert_text(browser, text);
    }
    browser.press_control('z');
    browser.type_keys("x");
    browser.press_control('y');
    assert_eq!(browser.evaluate("learner.read().replace('x', '')"), "loaded");
    let newest = browser.evaluate("learner.read()");
    browser.press_control('z');
    assert_eq!(browser.evaluate("learner.versions('.undo')[0]"), newest);
}

fn assert_undo_stays_in_its_program(browser: &mut impl Driver, learn: &Learn) {
    browser.evaluate("learner.type(''); learner.putCursor(0)");
    browser.type_keys("my answer");
    let other = "document.querySelector('[data-lab=pay-once] textarea')";
    let starter = browser.evaluate(&format!("learner.until(() => {other}?.value)"));
    browser.evaluate("learner.press('.current .programs :last-child')");
    browser.type_keys(" two words");
    assert_ne!(browser.evaluate(&format!("{other}.value")), starter);
    for focus in ["", "document.activeElement.blur()", "document.querySelector('#search').focus()"]
    {
        browser.evaluate(focus);
        (0..12).for_each(|_| browser.press_control('z'));
        assert_eq!(browser.evaluate(&format!("{other}.value")), starter);
        assert_text(browser, "my answer");
    }
    let saved = || fs::read_to_string(learn.path("echo/main.py"));
    wait_until("the saved answer", || saved().is_ok_and(|text| text == "my answer"));
    browser.evaluate("learner.press('.current .programs :first-child')");
}

fn assert_typing_works(browser: &mut impl Driver) {
    let learn = Learn::start(|_| {});
    open(browser, &learn, "sessions/01");
    assert_undo_stays_in_its_program(browser, &learn);
    assert_undo_goes_by_words_and_through_replacements(browser);
    assert_keys_help(browser);
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn typing_and_undoing_work_in_chromium() {
    let mut browser = Browser::start();
    browser.resize(1366, 680);
    assert_typing_works(&mut browser);
}

#[test]
#[ignore = "needs Firefox: `cargo xtask ci --only play` runs it"]
fn typing_and_undoing_work_in_firefox() {
    assert_typing_works(&mut Firefox::start());
}
