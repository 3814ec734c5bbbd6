//! The picture of the README: a figure of the book beside its editor. CONTRIBUTING.md has the command that saves it.

use labs::CodeLanguage::Python;
use serde_json::json;

use crate::play::{
    browser::Browser,
    click,
    learn_labs::{address, open_lab, result},
    learn_machine::Learn,
};

/// The size of each half, and the space around it, in pixels.
const WIDTH: u32 = 740;
const HEIGHT: u32 = 712;
const MARGIN: u32 = 20;

/// The window in which a lab's editor, which stands beside the text, is as wide as a half.
const LAB_WIDTH: u32 = 1324;
const HEADER_HEIGHT: u32 = 49;

/// The moment of the figure, in microseconds: the first leader is down, and the second one copies a write.
const MOMENT: u32 = 1_283_000;

/// Returns a part of the page, from a corner on, as an `<img>`.
fn capture(browser: &mut Browser, x: u32, y: u32) -> String {
    let clip = json!({ "x": x, "y": y, "width": WIDTH, "height": HEIGHT, "scale": 1 });
    let taken = browser.call("Page.captureScreenshot", json!({ "clip": clip }));
    format!("<img src='data:image/png;base64,{}'>", taken["data"].as_str().unwrap())
}

fn capture_figure(browser: &mut Browser, learn: &Learn) -> String {
    browser.resize(WIDTH, HEIGHT);
    browser.prefer(&[("prefers-color-scheme", "light"), ("prefers-reduced-motion", "reduce")]);
    browser.open(&address(learn, "index"));
    let figure = "document.querySelector('.cluster iframe').contentDocument";
    // The figure starts by itself. It is paused, so that the picture always shows the same moment.
    let button = format!("{figure}.querySelector('.ready #play')");
    browser.wait_for(&format!("{button}.textContent === 'Pause' && ({button}.click(), true)"));
    browser.evaluate(&format!(
        "Object.assign({figure}.querySelector('#time'), {{ value: {MOMENT} }}).dispatchEvent(new Event('input'))"
    ));
    browser.wait_for(&format!(
        "['.node.down', '.node.leader', '.message'].every((it) => {figure}.querySelector('#stage ' + it))"
    ));
    capture(browser, 0, 0)
}

fn capture_editor(browser: &mut Browser, learn: &Learn) -> String {
    browser.resize(LAB_WIDTH, HEADER_HEIGHT + HEIGHT);
    browser.prefer(&[("prefers-color-scheme", "dark")]);
    open_lab(browser, &address(learn, "queue-labs/pay-once"), Python);
    click(browser, ".lab .run");
    let verdict = result(browser);
    assert!(verdict.contains("charge-once"), "{verdict}");
    browser.evaluate("document.querySelector('.lab .rows').children[5].scrollIntoView()");
    capture(browser, LAB_WIDTH - WIDTH, HEADER_HEIGHT)
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn the_book_runs_a_figure_and_checks_a_starter() {
    let (learn, browser) = (Learn::start(|_| {}), &mut Browser::start());
    browser.call("Emulation.setScrollbarsHidden", json!({ "hidden": true }));
    let (figure, editor) = (capture_figure(browser, &learn), capture_editor(browser, &learn));
    let page = json!(format!(
        "<style>body {{ display: flex; align-items: start; gap: {MARGIN}px; margin: {MARGIN}px; background: #c9dcf8 }} \
         img {{ border-radius: 12px }}</style>{figure}{editor}"
    ));
    browser.open("about:blank");
    browser.resize(2 * WIDTH + 3 * MARGIN, HEIGHT + 2 * MARGIN);
    browser.evaluate(&format!("document.body.innerHTML = {page}"));
    browser.evaluate("Promise.all([...document.images].map((it) => it.decode()))");
    browser.save_screenshot_as("book", "webp");
}
