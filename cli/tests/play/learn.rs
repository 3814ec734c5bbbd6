//! The course in a real browser: every page on a phone, the search, questions and exercises.

use book::{Task, exercises, site_files};

use crate::play::{PlayServer, browser::Browser, click};

/// A running `archipel learn`.
pub(super) struct Course(PlayServer);

impl Course {
    pub(super) fn start() -> Self {
        Self(PlayServer::run(&["learn", "--lang", "en"], "The course is at "))
    }

    pub(super) fn open(&self, browser: &mut Browser, page: &str) {
        browser.open(&format!("{}../{page}", self.0.address));
        browser.wait_for(
            "document.readyState === 'complete' && document.querySelector('article') !== null",
        );
    }
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn every_page_of_the_course_fits_on_a_phone() {
    let course = Course::start();
    let mut browser = Browser::start();
    browser.resize(360, 740);
    for page in site_files().iter().filter(|name| name.contains('/') && name.ends_with(".html")) {
        course.open(&mut browser, page);
        let width = browser.evaluate("document.documentElement.scrollWidth").as_u64().unwrap();
        assert!(width <= 360, "{page} is {width} pixels wide");
        let unfinished = "[...document.querySelectorAll('.widget')].filter((it) => it.children.length === 0).length";
        assert_eq!(browser.evaluate(unfinished), 0, "{page} has an empty figure");
    }
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn answers_are_graded_and_stay_in_the_browser() {
    let course = Course::start();
    let mut browser = Browser::start();
    let page = "en/distributed-systems/one-of-many.html";
    course.open(&mut browser, page);
    let started = browser.evaluate("performance.now()").as_f64().unwrap();
    println!("the page took {started:.0} ms");
    let form = "document.querySelector('#unnoticed-crash')";
    let answer = |is_right: bool| {
        let comparison = if is_right { "===" } else { "!==" };
        format!(
            "(() => {{ const form = {form}; \
             [...form.elements.answer].find((it) => it.value {comparison} form.dataset.right).checked = true; \
             form.requestSubmit(); return form.querySelector('.verdict').textContent; }})()"
        )
    };
    assert!(browser.evaluate(&answer(false)).as_str().unwrap().starts_with("Not quite"));
    assert_eq!(browser.evaluate(&answer(true)), "Correct.");
    let short = "(() => { const form = document.querySelector('#one-part-down'); \
                 form.elements.answer.value = 'A partial  FAILURE.'; form.requestSubmit(); \
                 return form.querySelector('.verdict').textContent; })()";
    assert_eq!(browser.evaluate(short), "Correct.");
    browser.save_screenshot("answers");
    course.open(&mut browser, page);
    assert_eq!(browser.evaluate(&format!("{form}.classList.contains('solved')")), true);
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn the_search_ignores_accents_and_apostrophes() {
    let course = Course::start();
    let mut browser = Browser::start();
    course.open(&mut browser, "fr/index.html");
    for word in ["acquittement", "l'election", "noeud"] {
        browser.evaluate(&format!(
            "(() => {{ const input = document.querySelector('#search'); input.value = {word:?}; \
             input.dispatchEvent(new Event('input')); }})()"
        ));
        browser.wait_for("document.querySelectorAll('#results:not([hidden]) a').length > 0");
    }
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn a_reader_breaks_a_cluster_with_a_bug() {
    let course = Course::start();
    let mut browser = Browser::start();
    course.open(&mut browser, "en/queue/worker-slow.html");
    let exercise = exercises().iter().find(|exercise| exercise.id == "someone-elses-task").unwrap();
    let Task::Break { solution, .. } = &exercise.task else { panic!("it has no bug") };
    let section = "document.querySelector('[data-exercise=\"someone-elses-task\"]')";
    let frame = format!("{section}.querySelector('iframe')");
    let is_ready = format!("{frame}.contentDocument?.body?.classList.contains('ready')");
    browser.evaluate(&format!("{section}.scrollIntoView()"));
    browser.wait_for(&is_ready);
    // Without a fault, the guarantee holds.
    let check = format!("{section}.querySelector('.check').click()");
    browser.evaluate(&check);
    browser.wait_for(&format!("{section}.querySelector('.feedback').className === 'feedback bad'"));
    // A figure with the reader's actions in its address.
    browser.evaluate(&format!(
        "(() => {{ const figure = {frame}.cloneNode(); \
         figure.src = `${{figure.dataset.src}}&actions={solution}&lang=en`; \
         {frame}.replaceWith(figure); }})()"
    ));
    browser.wait_for(&is_ready);
    browser.evaluate(&check);
    browser.wait_for(&format!("{section}.classList.contains('solved')"));
    let text = browser.evaluate(&format!("{section}.querySelector('.feedback').innerText"));
    assert!(text.as_str().unwrap().contains("first differs"), "{text}");
    click(&mut browser, "#theme");
    browser.save_screenshot("exercise");
}
