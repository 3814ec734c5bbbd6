//! The printed exam: its papers, its key, and the teacher's secret.

use base64::{Engine, prelude::BASE64_STANDARD};
use serde_json::{Value, json};

use crate::browser::{
    book::lessons::Course, click, drivers::chromium::Browser, editor::labs_on_disk::text_of,
};

const SECRET: &str = "<b>winter-term-2027";

fn set(browser: &mut Browser, name: &str, value: &str) {
    browser.evaluate(&format!(
        "Object.assign(document.querySelector('.exam [name={name}]'), {{ value: {value:?} }})
            .dispatchEvent(new Event('change', {{ bubbles: true }}))"
    ));
}

/// The text of each element, once there is one.
fn texts(browser: &mut Browser, selector: &str) -> Vec<String> {
    browser.wait_for(&format!("document.querySelector({selector:?}) !== null"));
    let script =
        format!("[...document.querySelectorAll({selector:?})].map((found) => found.textContent)");
    serde_json::from_value(browser.evaluate(&script)).unwrap()
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn a_paper_reveals_no_secret_and_no_answer_and_its_key_can_be_printed_again() {
    let course = Course::start();
    let mut browser = Browser::start();
    course.open(&mut browser, "en/exam.html");
    set(&mut browser, "secret", SECRET);
    set(&mut browser, "variants", "3");
    click(&mut browser, "[name=written][value=three-silences]");
    let variants = texts(&mut browser, ".exam-sheet > h2 > :last-child");
    assert_eq!(variants.len(), 3);
    assert_eq!(texts(&mut browser, ".exam-sheet .generated").len(), 3 * problems::KINDS.len());

    let markup = browser.evaluate("document.querySelector('.sheets').innerHTML");
    for giveaway in ["data-right", "data-accepts", "data-digits", "\"why\"", "only silence"] {
        assert!(!markup.as_str().unwrap().contains(giveaway), "{giveaway}");
    }
    browser.call("Emulation.setEmulatedMedia", json!({ "media": "print" }));
    let printed =
        browser.evaluate("[document.title, location.href, document.body.innerText].join()");
    let printed = printed.as_str().unwrap();
    assert!(
        printed.contains("12. Three silences (6 points)") && !printed.contains("winter"),
        "{printed}"
    );
    assert_eq!(
        browser.evaluate("document.querySelector('[name=secret]').checkVisibility()"),
        false
    );

    // The teacher comes back with another browser, and needs only the first two variants.
    let mut browser = Browser::start();
    course.open(&mut browser, "en/exam.html");
    set(&mut browser, "secret", SECRET);
    set(&mut browser, "view", "key");
    assert_eq!(texts(&mut browser, ".answers h3"), variants[..2]);
    assert_eq!(text_of(&mut browser, ".exam-sheet code"), SECRET);

    let request = json!({ "ask": "exam", "secret": SECRET, "sessions": [1], "variants": 2 });
    let exam: Value = serde_json::from_str(&problems::respond(&request.to_string())).unwrap();
    let total = &exam["papers"][1]["problems"][0]["questions"][0]["key"][0];
    assert_eq!(texts(&mut browser, ".answers tr:first-child b")[1], total.to_string());

    course.open(&mut browser, "en/exam.html");
    assert_eq!(texts(&mut browser, ".exam-sheet > h2 > :last-child"), variants[..2]);
    set(&mut browser, "secret", "exam2027");
    assert!(text_of(&mut browser, ".exam [role=alert]").contains("at least 12 characters"));
    assert_eq!(browser.evaluate("document.querySelector('.exam-sheet')"), Value::Null);
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn a_paper_for_all_sessions_has_at_most_six_pages() {
    let course = Course::start();
    let mut browser = Browser::start();
    for language in ["en", "fr"] {
        course.open(&mut browser, &format!("{language}/exam.html"));
        set(&mut browser, "secret", SECRET);
        set(&mut browser, "variants", "1");
        assert_eq!(texts(&mut browser, ".exam-sheet").len(), 1);
        // As narrow as A4 and as short as Letter, in inches.
        let pdf = browser.call("Page.printToPDF", json!({ "paperWidth": 8.27, "paperHeight": 11 }));
        let pdf = BASE64_STANDARD.decode(pdf["data"].as_str().unwrap()).unwrap();
        let pages = String::from_utf8_lossy(&pdf).matches("/Type /Page\n").count();
        assert!((3..=6).contains(&pages), "{language}: {pages} pages");
    }
}
