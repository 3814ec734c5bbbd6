//! The slides in a real browser: their size on a projector, the keys, the links, and the speaker's notes.

use book::{Language, sessions};
use serde_json::json;

use crate::browser::{
    book::{lessons::Course, sessions::press},
    click,
    drivers::chromium::Browser,
};

const SLIDE: &str = "document.querySelector('.slide.shown')";

fn wait_for_text(browser: &mut Browser, text: &str) {
    browser.wait_for(&format!(
        "document.querySelector('.projecting article').innerText.includes({text:?})"
    ));
}

/// Presses N, and continues in the window with the notes. Returns its tab.
pub(crate) fn open_notes(browser: &mut Browser) -> String {
    browser.press("n");
    let window = harness::wait_for("the window with the notes", || {
        let all = browser.call("Target.getTargets", json!({}));
        let mut targets = all["targetInfos"].as_array()?.iter();
        let notes = targets.find(|target| target["url"].to_string().contains("-notes"))?;
        Some(notes["targetId"].clone())
    });
    browser.attach_to(&window)
}

fn press_keys(browser: &mut Browser, keys: &str) {
    keys.split(' ').for_each(|key| browser.press(key));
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
    let course = Course::start();
    let mut browser = Browser::start();
    let mut faults = Vec::new();
    browser.prefer(&[("prefers-reduced-motion", "reduce")]);
    for session in sessions() {
        let tag = language.tag();
        let number = session.number;
        course.open(&mut browser, &format!("{tag}/sessions/{number:02}-slides.html"));
        browser.evaluate(include_str!("slides.js"));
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
    let course = Course::start();
    let mut browser = Browser::start();
    for (link, slide) in [("3", 3), ("6#exercise", 6), ("12#exercise", 5), ("45", 23)] {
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
fn the_notes_show_the_answer_first_and_either_window_advances_the_slides() {
    let course = Course::start();
    let mut browser = Browser::start();
    let slides = browser.open_tab();
    course.open(&mut browser, "en/sessions/08-slides.html?slide=4");
    let is_answered = format!("{SLIDE}.querySelector('.answer').innerText !== ''");
    click(&mut browser, ".shown [data-right=false]");
    assert_eq!(browser.evaluate(&is_answered), false);
    let notes = open_notes(&mut browser);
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
    let course = Course::start();
    let mut browser = Browser::start();
    course.open(&mut browser, "en/sessions/09-slides.html?slide=8");
    browser.evaluate(include_str!("slides.js"));
    browser.wait_for("backRow.isReady()");
    browser.evaluate(&format!(
        "{SLIDE}.querySelector('iframe').contentDocument.querySelector('#play').focus()"
    ));
    assert_eq!(browser.evaluate("document.activeElement.tagName"), "IFRAME");
    browser.press("PageDown");
    assert_eq!(browser.evaluate("location.search"), "?slide=9");
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn the_question_and_its_figure_stay_visible_during_the_vote_and_the_answer() {
    let course = Course::start();
    let mut browser = Browser::start();
    let visible = format!(
        "['.asks', 'iframe', '.choices', '.answer'].filter((part) =>
            {SLIDE}.querySelector(part).checkVisibility({{ visibilityProperty: true }})).join(' ')"
    );
    let time = format!("{SLIDE}.querySelector('iframe').contentDocument.querySelector('#time')");
    for language in Language::ALL {
        course.open(&mut browser, &format!("{}/sessions/05-slides.html?slide=5", language.tag()));
        assert_eq!(browser.evaluate(&visible), ".asks iframe .choices");
        browser.press("PageDown");
        browser.wait_for(&format!("{time}.valueAsNumber > {time}.min"));
        browser.press("PageDown");
        assert_eq!(browser.evaluate(&visible), ".asks iframe .answer");
        // Back at the vote, the figure must not show how its run ends.
        press_keys(&mut browser, "PageUp PageUp");
        browser.wait_for(&format!("{time}.value === {time}.min"));
    }
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn slides_have_keys_to_blank_the_screen_and_open_the_overview_and_jump_to_a_slide() {
    let course = Course::start();
    let mut browser = Browser::start();
    course.open(&mut browser, "fr/sessions/08-slides.html");
    let place = format!("location.search + {SLIDE}.dataset.dots");
    // A French keyboard needs Shift for each digit.
    for (keys, expected) in [
        ("9 9 Enter", "?slide=23"),
        ("0 Enter", "?slide=1"),
        ("7 Escape Enter", "?slide=1"),
        ("Shift 1 Shift 9 Backspace 5 Enter", "?slide=15●○"),
        ("o ArrowUp ArrowLeft Enter", "?slide=9"),
        ("4 Enter PageDown o End Escape", "?slide=4●●"),
    ] {
        press_keys(&mut browser, keys);
        assert_eq!(browser.evaluate(&place), expected, "{keys}");
    }

    let cover = "document.elementFromPoint(innerWidth / 2, innerHeight / 2) === document.body
        && getComputedStyle(document.body, '::after').backgroundColor";
    for (key, colour) in [("b", "rgb(0, 0, 0)"), (".", "rgb(0, 0, 0)"), ("w", "rgb(255, 255, 255)")]
    {
        browser.press(key);
        assert_eq!(browser.evaluate(cover), colour);
        browser.press("PageDown");
        assert_eq!(browser.evaluate(cover), false);
        assert_eq!(browser.evaluate(&place), "?slide=4●●");
    }

    browser.press("o");
    let answers =
        "[...document.querySelectorAll('.answer')].filter((answer) => answer.innerText).length";
    assert_eq!(browser.evaluate(answers), 1, "only slide 4 has been answered");
    browser.evaluate(
        "const { x, y, width, height } = document.querySelectorAll('.slide')[11].getBoundingClientRect();
         document.elementFromPoint(x + width / 2, y + height / 2).click()",
    );
    assert_eq!(browser.evaluate(&place), "?slide=12");
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn the_speaker_sees_the_current_and_the_next_slide() {
    let course = Course::start();
    let mut browser = Browser::start();
    let slides = browser.open_tab();
    course.open(&mut browser, "en/sessions/05-slides.html?slide=4");
    open_notes(&mut browser);
    let [current, next] = ["current", "next"]
        .map(|name| format!("document.querySelector('#{name}-slide iframe').contentDocument"));
    let shows = |preview: &str, text: &str| {
        format!("{preview}.querySelector('.slide.shown').innerText.includes({text:?})")
    };
    browser.wait_for(&shows(&current, "Two replicas without a leader"));
    browser.wait_for(&shows(&next, "Two towns, one television"));
    let figure = format!("{next}.querySelector('iframe').contentDocument");
    browser.wait_for(&format!("{figure}.body.textContent.includes('Small town')"));
    browser.press("PageDown");
    browser.wait_for(&format!("{current}.querySelector('.shown .answer').innerText !== ''"));
    browser.save_screenshot("speaker");

    press_keys(&mut browser, "Escape 8 Enter");
    browser.wait_for(&shows(&current, "The CAP theorem"));
    browser.wait_for(&shows(&next, "Which letter is given up?"));
    browser.wait_for(&format!("{figure}.URL === 'about:blank'"));
    press_keys(&mut browser, "End b");
    browser.wait_for("document.body.innerText.includes('This is the last slide.')");
    browser.switch_to(&slides);
    browser.wait_for("document.body.dataset.blank === 'black' && location.search === '?slide=27'");
}
