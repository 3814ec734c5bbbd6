//! What the page makes of a check: the story, the output, the attempts, and our solution as a diff.

use labs::{CodeLanguage::Python, Lab};
use serde_json::{Value, json};

use crate::{
    browser::{
        book::session_steps::read_program,
        click,
        drivers::chromium::Browser,
        editor::{
            labs_on_disk::{address, check, open_lab, text_of, type_program},
            static_site::Site,
        },
    },
    course::learn::machine_access::Learn,
};

/// It answers a copy with the current balance, in line 13. Line 17 answers a new payment.
const WRONG_BANK: &str = r#"from node import Node

node = Node()
balance = 1000
seen = set()

@node.on("pay")
def pay(message):
    global balance
    payment = message["body"]["payment"]
    if payment in seen:
        print("<b>a copy of", payment)
        node.reply(message, {"type": "pay_ok", "balance": balance})  # again
        return
    seen.add(payment)
    balance -= message["body"]["amount"]
    node.reply(message, {"type": "pay_ok", "balance": balance})  # first

node.run()
"#;

fn open_on_laptop(page: &str) -> Browser {
    let mut browser = Browser::start();
    browser.resize(1366, 680);
    open_lab(&mut browser, page, Python);
    browser
}

fn texts_of(browser: &mut Browser, selector: &str) -> Value {
    browser.evaluate(&format!("learner.texts({selector:?})"))
}

#[track_caller]
fn expect_on_screen(browser: &mut Browser, selectors: &[&str]) {
    for selector in selectors {
        browser.wait_for(&format!("learner.sees({selector:?})"));
    }
}

fn read_the_story_and_the_output(page: &str) {
    let browser = &mut open_on_laptop(page);
    check(browser, WRONG_BANK);
    let parts = [".conclusion", ".expected", ".marked .arrow-badge", ".rule-hint", ".watch"];
    expect_on_screen(browser, &parts);
    expect_on_screen(browser, &[".error-line"]);
    browser.save_screenshot("result-story");
    assert_eq!(texts_of(browser, ".values b"), json!(["970", "950"]));
    assert_eq!(texts_of(browser, ".arrow-badge"), json!(["line 17", "line 17", "line 13"]));
    assert!(!text_of(browser, ".lab .result").contains('`'));
    let marked = [r#"pay payment "p1", amount 30 · again"#, "pay_ok balance 950"];
    assert_eq!(texts_of(browser, ".marked .label"), json!(marked));
    assert_eq!(browser.evaluate("learner.row(13).dataset.note"), "✗ sent 950, expected 970");
    assert_eq!(texts_of(browser, ".broken-rule > code:first-child"), json!(["same-answer"]));

    // The marks and the arrows follow their lines, and a changed line loses its mark.
    type_program(browser, &format!("\n\n{WRONG_BANK}"));
    expect_on_screen(browser, &[".edited"]);
    assert_eq!(browser.evaluate("learner.row(15).className"), "error-line");
    assert_eq!(texts_of(browser, ".arrow-badge"), json!(["line 19", "line 19", "line 15"]));
    click(browser, ".sequence-row:has(.arrow-badge) .event");
    assert_eq!(browser.evaluate("learner.cursorLine()"), 19);
    type_program(browser, &WRONG_BANK.replace("# again", "# mended"));
    assert_eq!(browser.evaluate("learner.markedLine() ?? null"), Value::Null);
    click(browser, ".marked .arrow-badge");
    assert_eq!(browser.evaluate("learner.cursorLine()"), 13);

    click(browser, ".show-output");
    expect_on_screen(browser, &[".printed .lines"]);
    assert_eq!(texts_of(browser, ".printed .lines"), json!(["<b>a copy of p1"]));
    assert!(text_of(browser, ".printed .cause").starts_with(r#"pay {"payment":"p1""#));
    assert!(text_of(browser, ".printed option:checked").contains("late-copy"));

    let printing = read_program("pay-once", Python).replace(
        "    node.reply(",
        "    if payment == 'p1': print('left:', balance)\n    node.reply(",
    );
    assert!(check(browser, &printing).starts_with("You have solved"));
    assert_eq!(texts_of(browser, ".broken-rule"), json!([]));
    click(browser, ".show-output");
    assert_eq!(text_of(browser, ".printed .lines"), "left: 970");
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn a_story_is_drawn_beside_its_line_and_the_output_beside_its_events() {
    let learn = Learn::start(|_| {});
    read_the_story_and_the_output(&address(&learn, "queue-labs/pay-once"));
}

#[test]
#[ignore = "needs Chromium and the modules for browsers: `cargo xtask ci --only play` runs it"]
fn on_the_site_a_story_and_the_output_are_drawn_alike() {
    let site = Site::start();
    read_the_story_and_the_output(&site.page(Lab::named("pay-once").unwrap()));
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn a_crash_and_a_timeout_and_a_story_of_five_nodes_fit_a_laptop() {
    let learn = Learn::start(|_| {});
    let browser = &mut open_on_laptop(&address(&learn, "queue-labs/pay-once"));
    check(browser, &WRONG_BANK.replace("seen.add(", "print('last words'); seen.ad("));
    expect_on_screen(browser, &[".conclusion", ".details pre", ".error-line"]);
    let note = browser.evaluate("learner.row(15).dataset.note");
    assert!(note.as_str().unwrap().starts_with("✗ AttributeError"), "{note}");
    assert_eq!(texts_of(browser, ".printed .lines"), json!(["last words"]));

    check(
        browser,
        &WRONG_BANK.replace("if payment in seen:", "if payment in seen: return\n    if False:"),
    );
    expect_on_screen(browser, &[".conclusion", ".marked .note", ".error-line", ".watch"]);
    assert_eq!(texts_of(browser, ".values"), json!([]));
    // No line has sent anything wrong, so none is blamed.
    let note = browser.evaluate("document.querySelector('.error-line').dataset.note");
    assert!(note.as_str().unwrap().starts_with("Look around here: this line "), "{note}");
    let long_note_ends_in_its_row = "((row) => { row.dataset.note = 'long '.repeat(100); \
        return parseFloat(getComputedStyle(row, '::after').right) > -1; })(document.querySelector('.error-line'))";
    assert_eq!(browser.evaluate(long_note_ends_in_its_row), true);

    open_lab(browser, &address(&learn, "consensus-labs/raft-vote"), Python);
    check(browser, &read_program("raft-vote > counts a copied vote", Python));
    expect_on_screen(browser, &[".conclusion", ".marked .label", ".error-line", ".watch"]);
    browser.save_screenshot("result-five-nodes");
    let nodes =
        "learner.texts('.story-diagram .lanes b').filter((name) => /^n\\d/.test(name)).length";
    assert_eq!(browser.evaluate(nodes), 5);
    let scroller = "document.querySelector('.story-diagram .scroller')";
    assert_eq!(browser.evaluate(&format!("{scroller}.scrollWidth - {scroller}.clientWidth")), 0);
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn every_check_is_an_attempt_that_can_be_compared_and_restored() {
    let learn = Learn::start(|_| {});
    let page = address(&learn, "queue-labs/pay-once");
    let browser = &mut open_on_laptop(&page);
    // More than the five that are kept of any other kind of version.
    let attempts: Vec<String> = (1..=6).map(|number| format!("attempt({number})\nend()")).collect();
    for attempt in &attempts {
        check(browser, attempt);
    }
    open_lab(browser, &page, Python);
    assert_eq!(text_of(browser, ".show-attempts .tally"), "6");
    assert_eq!(browser.evaluate("learner.versions('.checked').reverse()"), json!(attempts));
    assert!(text_of(browser, ".checked summary").contains("has crashed"));

    click(browser, ".checked:last-child summary");
    browser.wait_for(
        "learner.texts('.attempt :is(del, ins) > span').join() === 'attempt(1),attempt(6)'",
    );
    click(browser, ".checked:last-child .restore");
    browser.wait_for(&format!("learner.read() === {}", json!(attempts[0])));

    // In a full storage, the oldest attempt makes room for other work.
    browser.wait_for("!Object.keys(localStorage).some((key) => key.includes(' unsaved '))");
    let write = "import('/play/editor/stored.js').then(({ durable }) => {
        learner.fillStorage();
        return durable.write('work', 'x'.repeat(100));
    })";
    assert_eq!(browser.evaluate(write), true);
    assert_eq!(browser.evaluate("learner.versions('.checked').reverse()"), json!(attempts[1..]));
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn our_solution_is_a_diff_that_follows_the_editor() {
    let learn = Learn::start(|_| {});
    let browser = &mut open_on_laptop(&address(&learn, "queue-labs/pay-once"));
    let ours = read_program("pay-once", Python);
    type_program(browser, &ours.replace("balance = 1000", "balance = 0"));
    click(browser, ".solution > summary");
    browser.wait_for("document.querySelector('.solution .comparison') !== null");
    assert_eq!(texts_of(browser, ".solution del > span"), json!(["balance = 0"]));
    assert_eq!(texts_of(browser, ".solution ins > span"), json!(["balance = 1000"]));
    type_program(browser, &ours);
    assert_eq!(text_of(browser, ".solution .comparison"), "The two programs are identical.");
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn the_editor_calls_only_the_text_solved_that_has_passed() {
    let learn = Learn::start(|_| {});
    let session = format!("http://{}/en/sessions/02.html#exercise", learn.host);
    let browser = &mut open_on_laptop(&address(&learn, "queue-labs/work-queue"));
    let status = |browser: &mut Browser| text_of(browser, ".lab .result");
    open_lab(browser, &session, Python);
    let short = read_program("work-queue short", Python);
    assert!(check(browser, &short).starts_with("You have solved the short version"));
    open_lab(browser, &session, Python);
    assert!(status(browser).starts_with("✓ This program has passed"));
    type_program(browser, "fails()");
    assert!(status(browser).starts_with("Check tests your program"));
    check(browser, "fails()");
    open_lab(browser, &session, Python);
    assert!(status(browser).starts_with("✗ This program has failed"));
    browser.evaluate("learner.choose('TypeScript')");
    browser.wait_for("learner.texts('.lab .result')[0].startsWith('Check tests your program')");

    open_lab(browser, &address(&learn, "queue-labs/work-queue"), Python);
    assert!(status(browser).starts_with("Check tests your program"));
}
