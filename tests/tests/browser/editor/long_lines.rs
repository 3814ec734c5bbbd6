//! Long lines in the editor: every starter fits a laptop, and a longer line never hides the indentation.

use book::Language;
use labs::CodeLanguage;
use serde_json::json;

use crate::{
    browser::{
        drivers::{chromium::Browser, driver::Driver},
        editor::labs_on_disk::{LEARNER, address, open_lab, type_program},
    },
    course::learn::machine_access::Learn,
};

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn every_starter_fits_a_laptop_in_every_language() {
    let learn = Learn::start(|_| {});
    let browser = &mut Browser::start();
    browser.resize(1366, 680);
    browser.prefer(&[("prefers-reduced-motion", "reduce")]);
    let lab_pages = labs::labs().map(|lab| lab.page(Language::English).location().to_owned());
    let session_pages = book::sessions().iter().map(|session| session.path.replace(".md", ""));
    let pages: Vec<String> = lab_pages.chain(session_pages).collect();
    let mut too_wide = Vec::new();
    for language in Language::ALL {
        for page in &pages {
            browser.open(&format!("http://{}/{}/{page}.html#exercise", learn.host, language.tag()));
            browser.evaluate(LEARNER);
            for code_language in CodeLanguage::IN_BOOK.map(CodeLanguage::name) {
                let labs =
                    browser.evaluate(&format!("learner.listWideStarters('{code_language}')"));
                if labs != json!([]) {
                    too_wide.push(format!("{}/{page}: {labs}", language.tag()));
                }
            }
        }
    }
    assert!(too_wide.is_empty(), "{}", too_wide.join("\n"));
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn a_long_line_stays_in_its_row_and_the_editor_follows_the_cursor() {
    let learn = Learn::start(|_| {});
    let browser = &mut Browser::start();
    open_lab(browser, &address(&learn, "queue-labs/echo"), CodeLanguage::Python);
    let program = format!("if first:\n    second = {}", "votes + ".repeat(25));
    for width in [1366, 375] {
        browser.resize(width, 680);
        type_program(browser, &program);
        browser.evaluate(&format!("learner.putCursor({})", program.len()));
        browser.type_keys("last");
        browser.wait_for("learner.seesWord(2, 'last') && learner.area().scrollLeft === 0");
        assert_eq!(browser.evaluate("learner.row(2).offsetHeight"), 18, "{width}");
        assert_eq!(browser.evaluate("document.documentElement.scrollWidth <= innerWidth"), true);

        // The visible letters and the text area are two layers, which must have the word in the same place.
        let word = browser.evaluate("learner.findWord(2, 'last')");
        for kind in ["mousePressed", "mouseReleased"] {
            let event = json!({ "type": kind, "x": word["x"], "y": word["y"], "button": "left", "clickCount": 1 });
            browser.call("Input.dispatchMouseEvent", event);
        }
        assert_eq!(browser.evaluate("learner.area().selectionStart"), program.len(), "{width}");

        browser.evaluate("learner.putCursor(learner.read().length)");
        browser.press("Enter");
        browser.wait_for("learner.frame().scrollLeft === 0");
    }
}
