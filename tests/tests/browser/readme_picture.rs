//! The picture of the README: a figure of the book beside the editor. CONTRIBUTING.md has the command that saves it.

use labs::CodeLanguage::Python;
use serde_json::json;

use crate::{
    browser::{
        click,
        drivers::chromium::Browser,
        editor::labs_on_disk::{address, open_lab, result},
    },
    course::learn::machine_access::Learn,
};

/// The book's window, in pixels. GitHub shrinks the picture to about 850 pixels, so only narrow halves stay legible.
const WINDOW_WIDTH: u32 = 620;
const WINDOW_HEIGHT: u32 = 1200;

/// The width of the saved picture, which has enough pixels for a screen of high density.
const PICTURE_WIDTH: u32 = 1800;

/// The moment of the figure, in microseconds: the first leader is down, and the second one copies a write.
const MOMENT: u32 = 1_283_000;

const STYLE: &str = "
    body { margin: 0 }
    main { display: grid; grid-template: auto auto / 1fr 1fr; grid-auto-flow: column; gap: 20px 32px; padding: 32px;
           background: #16305c }
    h2 { margin: 0; color: white; font: 600 36px system-ui, sans-serif; text-align: center }
    div { display: flex; align-items: center; padding: 16px; border-radius: 18px; background: white }
    img { width: 100% }";

/// Returns the part of the page from the top of one element to the bottom of another, as an `<img>`. Cropping by
/// elements keeps the picture whole when the layout of the pages changes.
fn capture(browser: &mut Browser, first: &str, last: &str) -> String {
    let clip = browser.evaluate(&format!(
        "(() => {{
            const first = document.querySelector({first:?});
            first.scrollIntoView({{ block: 'center', behavior: 'instant' }});
            const {{ left, top, width }} = first.getBoundingClientRect();
            const {{ bottom }} = document.querySelector({last:?}).getBoundingClientRect();
            return {{ x: left + scrollX, y: top + scrollY, width, height: bottom - top, scale: 2 }};
        }})()"
    ));
    let taken = browser.call("Page.captureScreenshot", json!({ "clip": clip }));
    format!("<img src='data:image/png;base64,{}'>", taken["data"].as_str().unwrap())
}

fn capture_figure(browser: &mut Browser, learn: &Learn) -> String {
    browser.open(&address(learn, "index"));
    // A figure is loaded when it comes into view.
    browser.wait_for("document.querySelector('.cluster').scrollIntoView(), true");
    let figure = "document.querySelector('.cluster iframe').contentDocument";
    // The figure starts by itself. It is paused, so that the picture always shows the same moment.
    let button = format!("{figure}.querySelector('.ready #play')");
    browser.wait_for(&format!("{button}.textContent === 'Pause' && ({button}.click(), true)"));
    browser.evaluate(&format!(
        "Object.assign({figure}.querySelector('#time'), {{ value: {MOMENT} }}).dispatchEvent(new Event('input'))"
    ));
    browser.wait_for(&format!(
        "['.node.down', '.node.leader', '.message'].every((part) => {figure}.querySelector('#stage ' + part))"
    ));
    capture(browser, ".cluster iframe", ".cluster iframe")
}

fn capture_editor(browser: &mut Browser, learn: &Learn) -> String {
    open_lab(browser, &address(learn, "queue-labs/pay-once"), Python);
    click(browser, ".lab .run");
    let verdict = result(browser);
    assert!(verdict.contains("charge-once"), "{verdict}");
    // The editor is resized as a learner can, so that it shows only the handler.
    browser.evaluate(
        "document.querySelector('.lab .editor').style.height = '190px';
         [...document.querySelector('.lab .rows').children]
             .find((row) => row.textContent.includes('@node.on'))
             .scrollIntoView()",
    );
    capture(browser, ".lab .bench", ".lab .panel")
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn the_book_runs_a_figure_and_checks_a_starter() {
    let learn = Learn::start(|_| {});
    let browser = &mut Browser::start();
    browser.call("Emulation.setScrollbarsHidden", json!({ "hidden": true }));
    browser.resize(WINDOW_WIDTH, WINDOW_HEIGHT);
    browser.prefer(&[("prefers-color-scheme", "light"), ("prefers-reduced-motion", "reduce")]);
    let figure = capture_figure(browser, &learn);
    let editor = capture_editor(browser, &learn);

    let page = json!(format!(
        "<style>{STYLE}</style><main><h2>Break a running cluster</h2><div>{figure}</div>\
         <h2>Write a node, and learn why it fails</h2><div>{editor}</div></main>"
    ));
    browser.open("about:blank");
    browser.resize(PICTURE_WIDTH, WINDOW_HEIGHT);
    browser.evaluate(&format!("document.body.innerHTML = {page}"));
    browser.evaluate("Promise.all([...document.images].map((image) => image.decode()))");
    let height = browser.evaluate("document.querySelector('main').offsetHeight");
    browser.resize(PICTURE_WIDTH, height.as_u64().unwrap().try_into().unwrap());
    browser.save_screenshot_as("book", "webp");
}
