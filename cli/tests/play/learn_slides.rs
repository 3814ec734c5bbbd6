//! The slides in a real browser: their size on a projector, the keys, the links, and the speaker's notes.

use book::{Language, sessions};
use serde_json::json;

use crate::play::{browser::Browser, click, learn::Course, learn_sessions::press};

const SLIDE: &str = "document.querySelector('.slide.shown')";

fn wait_for_text(browser: &mut Browser, text: &str) {
    browser.wait_for(&format!(
        "document.querySelector('.projecting article').innerText.includes({text:?})"
    ));
}

/// Measures each phase of the slide that is shown, and turns to the next slide.
fn measure_slide(browser: &mut Browser, name: &str) -> Vec<String> {
    let mut found = Vec::new();
    for phase in 1.. {
        browser.wait_for("backRow.isReady()");
        browser.evaluate("backRow.finishRun()");
        let mut measure = |browser: &mut Browser, script| {
            let faults: Vec<String> = serde_json::from_value(browser.evaluate(script)).unwrap();
            found.extend(faults.iter().map(|fault| format!("{name}, phase {phase}: {fault}")));
        };
        for (width, height) in [(1920, 1080), (1280, 720)] {
            browser.resize(width, height);
            browser.wait_for(&format!("backRow.fills({height})"));
            measure(browser, "backRow.faults()");
        }
        browser.save_screenshot_as(&format!("{name}-{phase}"), "jpeg");
        measure(browser, "backRow.widgetFaults()");
        let is_last = browser.evaluate(&format!("{SLIDE}.dataset.dots.endsWith('○')")) == false;
        browser.press("PageDown");
        if is_last {
            break;
        }
    }
    found
}

fn assert_slides_are_legible(language: Language) {
    let (course, mut browser, mut faults) = (Course::start(), Browser::start(), Vec::new());
    browser.prefer(&[("prefers-reduced-motion", "reduce")]);
    for session in sessions() {
        let (tag, number) = (language.tag(), session.number);
        course.open(&mut browser, &format!("{tag}/sessions/{number:02}-slides.html"));
        browser.evaluate(include_str!("learn_slides.js"));
        for slide in 1..=session.slides(language).len() {
            assert_eq!(browser.evaluate("location.search"), format!("?slide={slide}"));
            faults.extend(measure_slide(&mut browser, &format!("{tag}-{number:02}-{slide:02}")));
        }
    }
    assert!(faults.is_empty(), "{}", faults.join("\n"));
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn the_back_row_can_read_all_of_each_english_slide() {
    assert_slides_are_legible(Language::English);
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn the_back_row_can_read_all_of_each_french_slide() {
    assert_slides_are_legible(Language::French);
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn buttons_and_links_open_the_slides_and_escape_returns_to_their_part() {
    let (course, mut browser) = (Course::start(), Browser::start());
    for (link, slide) in [("3", 3), ("6#exercise", 6), ("12#exercise", 5), ("45", 20)] {
        course.open(&mut browser, &format!("en/sessions/08.html?slide={link}"));
        browser.wait_for(&format!("{SLIDE}.innerText.includes('· {slide} /')"));
    }
    course.open(&mut browser, "en/sessions/08.html#test");
    press(&mut browser, "Slides");
    wait_for_text(&mut browser, "Why does the vote fail?");
    browser.press("ArrowRight");
    browser.press("ArrowRight");
    browser
        .evaluate("document.body.dispatchEvent(new KeyboardEvent('keydown', { key: 'Escape' }))");
    browser.wait_for(
        "location.href.endsWith('/08.html#concept') && document.readyState === 'complete'",
    );
    press(&mut browser, "Slides");
    wait_for_text(&mut browser, "One red, one blue");
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn the_notes_have_the_answer_first_and_either_window_turns_the_slides() {
    let (course, mut browser) = (Course::start(), Browser::start());
    let slides = browser.open_tab();
    course.open(&mut browser, "en/sessions/08-slides.html?slide=4");
    let is_answered = format!("{SLIDE}.querySelector('.answer').innerText !== ''");
    click(&mut browser, ".shown [data-right=false]");
    assert_eq!(browser.evaluate(&is_answered), false);
    browser.press("n");
    let window = harness::wait_for("the window with the notes", || {
        let all = browser.call("Target.getTargets", json!({}));
        let mut addresses =
            all["targetInfos"].as_array()?.iter().filter_map(|it| it["url"].as_str());
        addresses.find(|address| address.contains("-notes")).map(str::to_owned)
    });

    let notes = browser.open_tab();
    browser.open(&window);
    let shown = "document.querySelector('.slide-notes:not(.off)')";
    browser.wait_for(&format!("{shown}.innerText.startsWith('4 /')"));
    let answer = browser.evaluate(&format!("{shown}.querySelector('.good').innerText"));
    browser.press("PageDown");
    browser.switch_to(&slides);
    wait_for_text(&mut browser, answer.as_str().unwrap());

    browser.evaluate("window.isOld = true; location.reload()");
    browser.wait_for("!window.isOld && document.readyState === 'complete'");
    assert_eq!(browser.evaluate(&is_answered), false);
    browser.press("ArrowDown");
    browser.switch_to(&notes);
    wait_for_text(&mut browser, "Ada wants pizza, Ben wants sushi");
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn a_remote_control_still_turns_the_slides_after_a_click_in_a_figure() {
    let (course, mut browser) = (Course::start(), Browser::start());
    course.open(&mut browser, "en/sessions/09-slides.html?slide=8");
    browser.evaluate(include_str!("learn_slides.js"));
    browser.wait_for("backRow.isReady()");
    browser.evaluate(&format!(
        "{SLIDE}.querySelector('iframe').contentDocument.querySelector('#play').focus()"
    ));
    assert_eq!(browser.evaluate("document.activeElement.tagName"), "IFRAME");
    browser.press("PageDown");
    assert_eq!(browser.evaluate("location.search"), "?slide=9");
}
