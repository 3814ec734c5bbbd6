//! The labs that run in the book's page, in a real browser.

use labs::{Version, labs};
use tester::language::Language;

use crate::play::{browser::Browser, learn::Course};

const EDITOR: &str = "document.querySelector('.lab textarea')";

fn begin_check(browser: &mut Browser, program: &str) {
    browser.evaluate(&format!(
        "{EDITOR}.value = {}; {EDITOR}.dispatchEvent(new Event('input')); document.querySelector('.lab .run').click()",
        serde_json::Value::from(program)
    ));
}

fn verdict(browser: &mut Browser) -> String {
    browser.wait_for("!document.querySelector('.lab .run').disabled");
    browser
        .evaluate("document.querySelector('.lab .verdict').innerText")
        .as_str()
        .unwrap()
        .to_owned()
}

fn check(browser: &mut Browser, program: &str) -> String {
    begin_check(browser, program);
    verdict(browser)
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn in_the_page_each_starter_fails_by_its_rule_and_each_solution_passes() {
    let (course, mut browser) = (Course::start(), Browser::start());
    let in_page =
        labs().filter_map(|lab| Some((lab, lab.javascript(Version::Solution, Language::English)?)));
    let in_page: Vec<_> = in_page.collect();
    assert_eq!(in_page.len(), 4);
    for (lab, solution) in in_page {
        course.open(&mut browser, &format!("en/{}.html", lab.page(Language::English).location()));
        let starter = browser.evaluate(&format!("{EDITOR}.value"));
        let story = check(&mut browser, starter.as_str().unwrap());
        assert!(
            story.contains(&format!("`{}`", lab.starter_failure.as_ref().unwrap().rule)),
            "{}: {story}",
            lab.name
        );
        let story = check(&mut browser, &solution);
        assert!(story.starts_with("You have solved"), "{}: {story}", lab.name);
        course.open(&mut browser, &format!("en/{}.html", lab.page(Language::English).location()));
        assert_eq!(browser.evaluate(&format!("{EDITOR}.value")), solution);
        assert_eq!(
            browser.evaluate("document.querySelector('.lab').classList.contains('solved')"),
            true
        );
    }
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn a_program_in_the_page_can_be_stopped_and_reaches_nothing() {
    let (course, mut browser) = (Course::start(), Browser::start());
    course.open(&mut browser, "en/queue-labs/echo.html");
    assert!(check(&mut browser, "for (;;) {}").contains("endless loop"));
    begin_check(&mut browser, "for (;;) {}");
    browser.evaluate("document.querySelector('.lab .stop').click()");
    assert!(verdict(&mut browser).contains("You have stopped"));

    let story = check(&mut browser, "\n\nthrow new Error('<b>no</b>');");
    assert!(story.contains("<b>no</b> (program.js:3)"), "{story}");
    let page = browser.evaluate("location.href");
    let request = format!(
        "const request = new XMLHttpRequest(); request.open('GET', {page}, false); request.send();"
    );
    assert!(check(&mut browser, &request).contains("NetworkError"));
    assert!(check(&mut browser, "throw self.origin").contains("error: null"));
}
