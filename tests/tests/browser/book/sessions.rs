//! The sessions in a real browser: following and printing one, the contents on a phone, and short answers.

use book::{Answers, Language, questions};
use serde_json::json;

use crate::browser::{book::lessons::Course, drivers::chromium::Browser};

/// The ids of the parts that can be seen, joined by commas.
const SHOWN: &str = "[...document.querySelectorAll('h2.part')] \
                     .filter((it) => it.checkVisibility({ visibilityProperty: true })).map((it) => it.id).join()";

pub(super) fn press(browser: &mut Browser, label: &str) {
    browser.evaluate(&format!(
        "[...document.querySelectorAll('a, button')].find((it) => it.textContent.startsWith({label:?})).click()"
    ));
}

fn wait_for_parts(browser: &mut Browser, ids: &str) {
    browser.wait_for(&format!("{SHOWN} === {ids:?}"));
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn a_session_is_read_part_by_part_and_the_table_of_contents_shows_the_progress() {
    let course = Course::start();
    let mut browser = Browser::start();
    course.open(&mut browser, "en/sessions/06.html#exercise");
    wait_for_parts(&mut browser, "exercise");
    press(&mut browser, "Next: Test");
    wait_for_parts(&mut browser, "exercise,test");
    press(&mut browser, "Next: Summary");
    wait_for_parts(&mut browser, "summary");
    browser.evaluate("document.querySelector('.turn').scrollIntoView()");
    let progress = "document.querySelector('.session > [open] .progress').textContent";
    browser.wait_for(&format!("{progress} === '1/7'"));
    // The exercise and the test count only once the check has passed.
    browser.evaluate(
        "document.dispatchEvent(new CustomEvent('archipel-solved', { detail: 'broadcast' }))",
    );
    course.open(&mut browser, "fr/chat-labs/broadcast.html");
    assert_eq!(browser.evaluate(progress), "3/7");
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn a_finished_review_stays_ticked_after_its_questions_have_changed() {
    let course = Course::start();
    let mut browser = Browser::start();
    course.open(&mut browser, "en/glossary.html");
    let mut has_tick_after = |solved: &[&str]| {
        let stored = json!(json!(solved).to_string());
        browser.evaluate(&format!("localStorage.setItem('archipel-solved', {stored})"));
        course.open(&mut browser, "en/sessions/02.html");
        browser.evaluate("document.querySelector('.steps a').matches('.finished')") == true
    };
    let read = "sessions/02.md#review";
    let former = [read, "review-wait-a-minute", "review-payment-failed", "review-stub-retries"];
    assert!(has_tick_after(&former));
    assert!(!has_tick_after(&former[..3]));
    assert!(has_tick_after(&[read, "hotel-fresh-keys", "safe-to-repeat", "spare-sends-invoices"]));
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn a_finished_part_stays_ticked_after_it_has_gained_a_question() {
    let course = Course::start();
    let mut browser = Browser::start();
    course.open(&mut browser, "en/glossary.html");
    let mut has_tick_after = |solved: &[&str]| {
        let stored = json!(json!(solved).to_string());
        browser.evaluate(&format!("localStorage.setItem('archipel-solved', {stored})"));
        course.open(&mut browser, "en/sessions/09.html");
        browser.evaluate("document.querySelector('.steps [href$=demo]').matches('.finished')")
            == true
    };
    let read = "sessions/09.md#demo";
    assert!(has_tick_after(&[read, "second-vote", "equal-timeouts"]));
    assert!(!has_tick_after(&[read, "second-vote"]));
    assert!(has_tick_after(&[read, "longest-log"]));
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn a_session_is_printed_whole() {
    let course = Course::start();
    let mut browser = Browser::start();
    course.open(&mut browser, "en/sessions/08.html");
    browser.call("Emulation.setEmulatedMedia", json!({ "media": "print" }));
    wait_for_parts(&mut browser, "review,exercise,test,concept,diagram,demo,summary");
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn on_a_phone_the_contents_the_search_and_the_syllabus_are_on_the_screen() {
    let course = Course::start();
    let mut browser = Browser::start();
    browser.resize(360, 740);
    course.open(&mut browser, "fr/sessions/index.html");
    let is_cut =
        "[...document.querySelectorAll('table')].some((it) => it.scrollWidth > it.clientWidth)";
    assert_eq!(browser.evaluate(is_cut), false);
    let search = "(() => { const input = document.querySelector('#search'); input.type = 'text'; \
                  input.value = input.placeholder; return input.scrollWidth <= input.clientWidth; })()";
    assert_eq!(browser.evaluate(search), true);
    browser.evaluate("document.querySelector('.turn').scrollIntoView()");
    press(&mut browser, "Sommaire");
    assert_eq!(
        browser.evaluate("document.elementFromPoint(180, 400).closest('#contents') !== null"),
        true
    );
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn a_short_answer_may_be_a_whole_sentence_if_nothing_in_it_is_wrong() {
    let course = Course::start();
    let mut browser = Browser::start();
    course.open(&mut browser, "en/glossary.html");
    for line in include_str!("session_answers.txt").lines().skip(1) {
        let [id, verdict, answer] = line.splitn(3, ' ').collect::<Vec<_>>()[..] else {
            panic!("{line}")
        };
        let question = questions().iter().find(|question| question.id == id).unwrap();
        let Answers::Short(accepts) = &question.answers else { panic!("{id} has choices") };
        for language in Language::ALL {
            let arguments = json!([answer, accepts, question.asks.get(language), question.rivals]);
            let is_right = browser.evaluate(&format!("archipelAccepts(...{arguments})"));
            assert_eq!(is_right, verdict == "right", "{line}");
        }
    }
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn the_text_and_the_walkthrough_follow_the_chosen_language() {
    let course = Course::start();
    let mut browser = Browser::start();
    let shown = "['save_vote', 'saveVote'].filter((name) => \
                 [...document.querySelectorAll('.walk')].some((it) => it.innerText.includes(name))).join()";
    course.open(&mut browser, "en/sessions/09.html#exercise");
    wait_for_parts(&mut browser, "exercise");
    assert_eq!(browser.evaluate(shown), "save_vote");
    press(&mut browser, "TypeScript");
    assert_eq!(browser.evaluate(shown), "saveVote");
    course.open(&mut browser, "fr/consensus-labs/raft-vote.html");
    browser.wait_for(&format!("{shown} === 'saveVote'"));
}
