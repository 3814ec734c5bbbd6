//! A newcomer's way from the front page to a solved lab, on a laptop. Each screen has one primary action.

use labs::{CodeLanguage::Python, Lab, Version};
use serde_json::json;

use crate::{
    browser::{
        click,
        drivers::chromium::Browser,
        editor::labs_on_disk::{
            LEARNER, address, check, code, open_lab, result, result_of, text_of,
        },
    },
    course::learn::machine_access::Learn,
};

/// The links and buttons on the screen that are filled with the accent colour.
const PRIMARY_ACTIONS: &str = "(() => {
    const sample = document.body.appendChild(document.createElement('i'));
    sample.style.color = 'var(--accent)';
    const accent = getComputedStyle(sample).color;
    sample.remove();
    return [...document.querySelectorAll('a, button')].filter((control) => {
        const { x, y, width, height } = control.getBoundingClientRect();
        const isOnScreen = control.contains(document.elementFromPoint(x + width / 2, y + height / 2));
        return isOnScreen && getComputedStyle(control).backgroundColor === accent;
    });
})()";

fn start_laptop() -> Browser {
    let mut browser = Browser::start();
    browser.resize(1366, 680);
    browser.prefer(&[("prefers-reduced-motion", "reduce")]);
    browser
}

/// Waits until the screen has exactly one primary action, whose label begins with this text.
#[track_caller]
fn expect_primary(browser: &mut Browser, label: &str) {
    browser.wait_for(&format!(
        "((actions) => actions.length === 1 && actions[0].textContent.startsWith({}))({PRIMARY_ACTIONS})",
        json!(label)
    ));
}

#[track_caller]
fn press_primary(browser: &mut Browser, label: &str) {
    expect_primary(browser, label);
    browser.evaluate(&format!("{PRIMARY_ACTIONS}[0].click()"));
}

/// A reader who has pressed a link sees the next page only when it has loaded.
fn wait_for_page(browser: &mut Browser, ending: &str) {
    browser.wait_for(&format!(
        "location.href.endsWith({ending:?}) && document.readyState === 'complete'"
    ));
}

fn solution(name: &str) -> String {
    code(Lab::named(name).unwrap(), Python, Version::Solution)
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn the_front_page_names_the_subject_and_starts_or_continues_the_course() {
    let learn = Learn::start(|_| {});
    let browser = &mut start_laptop();
    for (language, subject, start) in
        [("en", "distributed systems", "Start"), ("fr", "systèmes distribués", "Commencer")]
    {
        browser.open(&format!("http://{}/{language}/", learn.host));
        assert!(text_of(browser, "h1").contains(subject));
        expect_primary(browser, start);
        browser.evaluate(LEARNER);
        for selector in ["h1", ".pitch li:last-child", ".cluster iframe"] {
            assert_eq!(
                browser.evaluate(&format!("learner.sees({selector:?})")),
                true,
                "{selector}"
            );
        }
    }

    // Neither a reference page nor the secret is saved as the place to resume.
    for page in ["sessions/02.html#demo", "troubleshooting.html", "sessions/03-plan.html"] {
        browser.open(&format!("http://{}/en/{page}", learn.host));
        wait_for_page(browser, page);
    }
    browser.open(&address(&learn, "sessions/index"));
    expect_primary(browser, "Continue where you left off");
    assert!(text_of(browser, ".start small").ends_with("a work queue · Demo"));
    browser.open(&format!("http://{}/fr/", learn.host));
    press_primary(browser, "Continuer avec la démo");
    wait_for_page(browser, "/fr/sessions/02.html#demo");
    browser.open(&address(&learn, "queue-labs/echo"));
    wait_for_page(browser, "echo.html");
    browser.open(&address(&learn, "index"));
    wait_for_page(browser, "sessions/map.html");
    click(browser, ".last-page a");
    wait_for_page(browser, "/en/queue-labs/echo.html");
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn the_primary_actions_lead_from_the_front_page_through_the_labs_of_session_1() {
    let learn = Learn::start(|_| {});
    let browser = &mut start_laptop();
    browser.open(&address(&learn, "index"));
    press_primary(browser, "Start the course");
    wait_for_page(browser, "sessions/01.html");
    for part in ["Concept", "Diagram", "Demo", "Exercise"] {
        // Figures change the page's height while they load, so the reader keeps scrolling.
        browser.wait_for(&format!(
            "scrollTo(0, document.body.scrollHeight), \
             {PRIMARY_ACTIONS}.some((action) => action.textContent.startsWith('Next: {part}') && !action.click())"
        ));
    }
    browser.evaluate(&format!("{LEARNER}; learner.choose('Python')"));
    press_primary(browser, "Check");
    assert!(result(browser).starts_with("The check has failed"));
    expect_primary(browser, "Check");
    assert_eq!(
        browser.evaluate("learner.sees('.panel .help[href$=\"troubleshooting.html\"]')"),
        true
    );

    check(browser, &solution("echo"));
    press_primary(browser, "Next program: pay-once");
    browser.wait_for("learner.sees('[data-lab=pay-once] .frame')");
    browser.evaluate(&format!(
        "Object.assign(document.querySelector('.current textarea'), {{ value: {} }}).dispatchEvent(new Event('input'))",
        json!(solution("pay-once"))
    ));
    press_primary(browser, "Check");
    let verdict = result_of(browser, "[data-lab=pay-once]");
    assert!(verdict.starts_with("You have solved"), "{verdict}");
    press_primary(browser, "Next: Test");
    press_primary(browser, "Next: Summary");
    wait_for_page(browser, "#summary");
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn a_solved_lab_offers_the_next_lab_above_its_cost_summary() {
    let learn = Learn::start(|_| {});
    let browser = &mut start_laptop();
    open_lab(browser, &address(&learn, "queue-labs/echo"), Python);
    check(browser, &solution("echo"));
    let gap = "document.querySelector('.cost').getBoundingClientRect().top \
               - document.querySelector('.success').getBoundingClientRect().bottom";
    assert!(browser.evaluate(gap).as_f64().unwrap() >= 0.0);
    // The end of the text has a link to the next page, which must not compete with the result.
    browser.evaluate("scrollTo(0, document.body.scrollHeight)");
    press_primary(browser, "Next lab");
    wait_for_page(browser, "queue-labs/pay-once.html");
    browser.evaluate(&format!("{LEARNER}; learner.choose('Python')"));
    click(browser, ".lab .run");
    result(browser);
    expect_primary(browser, "Check");
}
