//! The frame of the pages: the header that they share, the table of contents, and the front page's layout.

use serde_json::json;

use crate::browser::{PlayServer, book::lessons::Course, click, drivers::chromium::Browser};

const CONTENTS_WIDTH: &str = "document.querySelector('#contents').offsetWidth";
const THEME: &str = "document.documentElement.dataset.theme";

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn the_contents_can_be_closed_and_take_no_room_from_a_zoomed_page() {
    let course = Course::start();
    let mut browser = Browser::start();
    browser.resize(1366, 680);
    course.open(&mut browser, "en/messages/rpc.html");
    assert_ne!(browser.evaluate(CONTENTS_WIDTH), 0);
    click(&mut browser, "#contents-button");
    course.open(&mut browser, "en/glossary.html");
    assert_eq!(browser.evaluate(CONTENTS_WIDTH), 0, "they stay closed");
    click(&mut browser, "#contents-button");
    browser.wait_for("document.querySelector('#contents-button').ariaExpanded === 'true'");

    // The same window at 150 %.
    browser.resize(911, 453);
    browser.wait_for(&format!("{CONTENTS_WIDTH} === 0"));
    click(&mut browser, "#contents-button");
    assert_ne!(browser.evaluate(CONTENTS_WIDTH), 0);
    browser.press("Escape");
    assert_eq!(browser.evaluate(CONTENTS_WIDTH), 0);
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn the_header_fits_in_french_and_in_the_wide_font_of_linux() {
    let course = Course::start();
    let mut browser = Browser::start();
    let cut_off = "[...document.querySelectorAll('header.site :is(a, button, summary, input)')]
        .filter((it) => it.checkVisibility() && it.getBoundingClientRect().right > innerWidth)
        .map((it) => it.outerHTML)";
    for width in [1366, 911, 881, 601, 360] {
        browser.resize(width, 680);
        course.open(&mut browser, "fr/sessions/06.html");
        browser.evaluate("document.documentElement.style.setProperty('--sans', 'DejaVu Sans')");
        click(&mut browser, "#more");
        assert_eq!(browser.evaluate(cut_off), json!([]), "{width}");
        let is_too_wide = format!("document.documentElement.scrollWidth > {width}");
        assert_eq!(browser.evaluate(&is_too_wide), false, "{width}");
    }
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn a_session_has_one_switch_of_programming_language_and_a_menu_for_its_teacher() {
    let course = Course::start();
    let mut browser = Browser::start();
    browser.resize(1366, 680);
    course.open(&mut browser, "en/sessions/01.html#exercise");
    let named = |name: &str| {
        format!(
            "[...document.querySelectorAll('button')].filter((it) => it.textContent === {name:?})"
        )
    };
    assert_eq!(browser.evaluate(&format!("{}.length", named("TypeScript"))), 1);
    let is_visible = format!("{}[0].checkVisibility()", named("Lesson plan"));
    assert_eq!(browser.evaluate(&is_visible), false);
    click(&mut browser, "#teach summary");
    assert_eq!(browser.evaluate(&is_visible), true);
    browser.press("Escape");
    assert_eq!(browser.evaluate(&is_visible), false);

    click(&mut browser, "#language");
    browser.wait_for("location.href.endsWith('/fr/sessions/01.html#exercise')");
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn a_link_to_another_port_carries_the_theme_the_language_and_the_way_back() {
    let course = Course::start();
    let player = PlayServer::native();
    let mut browser = Browser::start();
    browser.resize(1366, 680);
    browser.prefer(&[("prefers-color-scheme", "light")]);
    course.open(&mut browser, "fr/sessions/02.html#demo");
    click(&mut browser, "#theme");
    let link = browser.evaluate(&format!("archipelHeader.withChoices({:?})", player.address));
    browser.open(link.as_str().unwrap());
    browser.wait_for("document.querySelector('.trail a')?.textContent.startsWith('Séance')");
    assert_eq!(browser.evaluate(THEME), "dark");
    assert_eq!(browser.evaluate("location.search"), "?lang=fr");

    click(&mut browser, "#theme");
    click(&mut browser, ".trail a");
    browser.wait_for("location.href.endsWith('/fr/sessions/02.html#demo')");
    browser.wait_for(&format!("{THEME} === 'light'"));

    // The header links only to a book on this machine.
    for from in ["http://example.invalid/en/index.html", "javascript:/en/index.html"] {
        browser.open(&format!("{}?from={from}", player.address));
        browser.wait_for("document.querySelector('.trail') !== null");
        assert_eq!(browser.evaluate("document.querySelectorAll('header a').length"), 0, "{from}");
    }
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn the_front_figure_fits_on_a_laptop_with_a_short_legend() {
    let course = Course::start();
    let mut browser = Browser::start();
    browser.resize(1366, 680);
    course.open(&mut browser, "fr/index.html");
    browser.evaluate("archipelPrepareFigures()");
    let figure = "document.querySelector('.showcase iframe')";
    let legend = format!("{figure}.contentDocument.querySelector('#key')");
    let symbols = format!("{legend}.querySelectorAll('li:not([hidden]) svg').length");
    // The third symbol appears with the first crash.
    browser.wait_for(&format!("{symbols} === 3"));
    browser.wait_for(&format!(
        "{legend}.getBoundingClientRect().bottom <= {figure}.clientHeight \
         && {figure}.getBoundingClientRect().bottom <= innerHeight"
    ));
    browser.evaluate(&format!("{legend}.querySelector('button').click()"));
    assert!(browser.evaluate(&symbols).as_u64().unwrap() > 3);
}
