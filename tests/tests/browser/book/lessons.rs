//! The course in a real browser: every page on a phone, the search, questions and exercises.

use book::{Task, exercises, site_files};

use crate::browser::{
    PlayServer, click,
    drivers::{chromium::Browser, driver::Driver},
};

/// A running `archipel learn`.
pub(crate) struct Course(PlayServer);

impl Course {
    pub(crate) fn start() -> Self {
        let mut server = PlayServer::run(&["learn", "--lang", "en"], "The course is at ");
        // The book can be read without the secret.
        server.address.truncate(server.address.find('#').unwrap());
        Self(server)
    }

    pub(crate) fn open(&self, browser: &mut Browser, page: &str) {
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
    let pages =
        site_files().into_iter().filter(|name| name.contains('/') && name.ends_with(".html"));
    for page in &harness::sweep::sample("phone", pages) {
        course.open(&mut browser, page);
        let width = browser.evaluate("document.documentElement.scrollWidth").as_u64().unwrap();
        assert!(width <= 360, "{page} is {width} pixels wide");
        let unfinished = "[...document.querySelectorAll('.widget')].filter((it) => it.children.length === 0).length";
        assert_eq!(browser.evaluate(unfinished), 0, "{page} has an empty figure");
        let too_wide = "[...document.querySelectorAll('pre:has(.line)')].some((it) => it.scrollWidth > it.clientWidth)";
        assert_eq!(browser.evaluate(too_wide), false, "{page} has code that scrolls sideways");
    }
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` or `--only browser` runs it"]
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
    let verdict = browser.evaluate(&answer(false));
    let misconception = format!("{form}.querySelector(':checked ~ template').content.textContent");
    let misconception = browser.evaluate(&misconception);
    let verdict = verdict.as_str().unwrap();
    let misconception = misconception.as_str().unwrap();
    assert!(
        misconception.len() > 20 && verdict.starts_with(&format!("Not quite. {misconception}"))
    );
    assert_eq!(browser.evaluate(&answer(true)), "Correct.");
    let short = "(() => { const form = document.querySelector('#one-part-down'); \
                 form.elements.answer.value = 'A partial  FAILURE.'; form.requestSubmit(); \
                 return form.querySelector('.verdict').textContent; })()";
    assert_eq!(browser.evaluate(short), "Correct.");
    for (answer, key, is_right) in [
        ("?", "A", false),
        ("?", "un", false),
        ("the", "A", false),
        ("a", "A", true),
        ("un nœud", "1", true),
        ("3 nodes", "three", true),
        ("three servers", "3", true),
        ("4 nodes", "3", false),
        ("3 or 4", "3", false),
        ("not 3", "3", false),
        ("3 hours", "3", false),
        ("-3", "3", false),
        ("partial failures", "partial failure", true),
        ("failure", "partial failure", false),
        ("des pannes partielles", "panne partielle", true),
    ] {
        let script =
            format!("archipelAccepts({answer:?}, [{key:?}], 'How many servers must not fail?')");
        assert_eq!(browser.evaluate(&script), is_right, "{answer} for {key}");
    }
    browser.save_screenshot("answers");
    course.open(&mut browser, page);
    assert_eq!(browser.evaluate(&format!("{form}.classList.contains('solved')")), true);
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn the_search_finds_stems_and_synonyms_and_says_when_it_finds_nothing() {
    let course = Course::start();
    let mut browser = Browser::start();
    for (language, query, expected) in [
        ("fr", "acquittement", "li:not(.nothing)"),
        ("fr", "l'election", "[href^='election/']"),
        ("fr", "noeud", "li:not(.nothing)"),
        ("fr", "sharding", ".term [href^='sharding/']"),
        ("en", "linearisability", ".term [href^='consistency/']"),
        ("en", "websockets", ".term [href^='connections/']"),
        ("en", "partitioning", "[href^='sharding/']"),
        ("en", "<b>zeppelin", ".nothing"),
    ] {
        course.open(&mut browser, &format!("{language}/glossary.html"));
        browser.evaluate(&format!(
            "(() => {{ const input = document.querySelector('#search'); input.value = {query:?}; \
             input.dispatchEvent(new Event('input')); }})()"
        ));
        browser.wait_for(&format!(
            "document.querySelector(\"#results:not([hidden]) {expected}\") !== null"
        ));
    }
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn the_search_opens_with_a_key_and_leads_to_the_marked_words_of_a_section() {
    let course = Course::start();
    let mut browser = Browser::start();
    course.open(&mut browser, "en/glossary.html");
    // The second search runs on the page that contains the result.
    for shortcut in ["/", "s"] {
        browser.type_keys(&format!("{shortcut}second purchases retry"));
        assert_eq!(browser.evaluate("document.activeElement.value"), "second purchases retry");
        let link = "document.querySelector('#results [href*=\"/01.html\"][href$=\"+retry#retry-with-a-key\"]')";
        browser.wait_for(&format!("{link}.querySelector('mark').textContent === 'Retry'"));
        browser.press("ArrowDown");
        assert_eq!(
            browser.evaluate("document.activeElement.matches('#results :first-child > a')"),
            true
        );
        browser.save_screenshot("search");
        browser.evaluate(&format!("{link}.click()"));
        browser.wait_for(
            "[...document.querySelectorAll('#retry-with-a-key + p mark')].some((it) => {
                const { x, y } = it.getBoundingClientRect();
                return it.textContent === 'purchase' && document.elementFromPoint(x + 5, y + 5) === it;
            })",
        );
    }
    browser.press("Escape");
    assert_eq!(
        browser.evaluate("!document.querySelector('article mark') && !location.search"),
        true
    );
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn the_book_remembers_the_programming_language_and_the_finished_pages() {
    let course = Course::start();
    let mut browser = Browser::start();
    let shown = "document.querySelector('[data-language]:not([hidden])')";
    let scroll_to_end = "document.querySelector('.turn').scrollIntoView()";
    course.open(&mut browser, "en/queue-labs/echo.html");
    assert_eq!(browser.evaluate(&format!("{shown}.dataset.language")), "Python");
    browser.evaluate("document.querySelectorAll('#code-language button')[1].click()");
    browser.evaluate(scroll_to_end);
    // Reading to the end finishes the glossary, but not a lab.
    browser.wait_for("localStorage.getItem('archipel-solved')?.includes('echo.md') === true");
    course.open(&mut browser, "en/glossary.html");
    browser.evaluate(scroll_to_end);
    browser.wait_for("document.querySelector('.finished[aria-current]') !== null");
    course.open(&mut browser, "fr/queue/worker-slow.html");
    assert_eq!(browser.evaluate(&format!("{shown}.dataset.language")), "TypeScript");
    // This page has an exercise, so reading it does not mark it as finished.
    browser.evaluate(scroll_to_end);
    browser.wait_for("localStorage.getItem('archipel-solved').includes('worker-slow.md')");
    assert_eq!(browser.evaluate("document.querySelectorAll('.finished').length"), 1);
    let copied = browser.evaluate(
        "(() => { let copied; navigator.clipboard.writeText = async (text) => { copied = text; }; \
         const code = document.querySelector('.language-console'); \
         code.textContent = '$ one \\\\\\n  two\\noutput\\n$ three\\n'; \
         code.previousSibling.click(); return copied; })()",
    );
    assert_eq!(copied, "one \\\n  two\nthree\n");
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` or `--only browser` runs it"]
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
    // Replace the figure with one whose URL already contains the reader's actions.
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
