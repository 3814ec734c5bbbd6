//! The practice page: grading, explanations, links and the mix.

use book::Language;
use problems::{Answer, KINDS, Kind, Problem};
use serde_json::json;

use crate::browser::{
    book::{lessons::Course, progress::finish_sessions},
    click,
    drivers::chromium::Browser,
    editor::{labs_on_disk::text_of, static_site::Site},
};

/// Loads the practice page anew, although only the fragment may differ.
fn open_link(course: &Course, browser: &mut Browser, fragment: &str) {
    browser.open("about:blank");
    course.open(browser, &format!("en/practice.html#{fragment}"));
}

/// Waits for a problem, and returns the one that its address names.
fn shown_problem(browser: &mut Browser, language: Language) -> (&'static Kind, Problem) {
    let address = browser.wait_for_value(
        "document.querySelector('.onwards a').hash === location.hash && location.hash.split('problem=')[1]",
    );
    let (kind, seed) = address.as_str().unwrap().split_once('-').unwrap();
    let kind = Kind::named(kind).unwrap();
    (kind, kind.problem(seed.parse().unwrap(), language))
}

/// Answers a question with these positions of choices, or with these numbers. Returns the feedback.
fn answer(browser: &mut Browser, question: usize, numbers: &[usize]) -> String {
    let feedback = browser.evaluate(&format!(
        "((form, numbers) => {{
            const inputs = form.querySelectorAll('input');
            if (inputs[0].type === 'text') inputs[0].value = numbers.length > 1 ? `[${{numbers}}]` : numbers[0];
            else for (const position of numbers) inputs[position].click();
            form.querySelector('button').click();
            return form.querySelector('.feedback').innerText;
        }})(document.querySelectorAll('.generated form')[{question}], {numbers:?})"
    ));
    feedback.as_str().unwrap().replace('\u{a0}', " ")
}

/// An answer that differs from the right one in a single place.
fn near_miss(answer: &Answer) -> Vec<usize> {
    let mut key = answer.key();
    match answer {
        Answer::Several { .. } if key.len() > 1 => key.truncate(key.len() - 1),
        Answer::Numbers(_) => key[0] += 1,
        _ => key[0] = (key[0] + 1) % answer.choices().len(),
    }
    key
}

fn answer_all_correctly(browser: &mut Browser, problem: &Problem) {
    for (position, question) in problem.questions.iter().enumerate() {
        let feedback = answer(browser, position, &question.answer.key());
        assert!(feedback.starts_with("Correct."), "{feedback}");
    }
}

/// The page gives the problems that this program generates natively, and grades them.
fn practise_every_kind(browser: &mut Browser, site: &str) {
    browser.resize(360, 740);
    for kind in &KINDS {
        browser.open(&format!("{site}/en/practice.html#problem={}-1", kind.id));
        let (_, problem) = shown_problem(browser, Language::English);
        assert_eq!(browser.evaluate("document.querySelector('.why').checkVisibility()"), false);
        assert_eq!(
            browser.evaluate("document.querySelector('.generated :is(td, svg text)') !== null"),
            true
        );
        answer_all_correctly(browser, &problem);

        browser.open(&format!("{site}/fr/practice.html#problem={}-2", kind.id));
        let (_, problem) = shown_problem(browser, Language::French);
        for (position, question) in problem.questions.iter().enumerate() {
            let feedback = answer(browser, position, &near_miss(&question.answer));
            assert!(feedback.starts_with("Pas tout à fait. La réponse est : "), "{feedback}");
            assert!(question.why.iter().all(|step| feedback.contains(step)), "{feedback}");
        }
        assert_eq!(browser.evaluate("document.documentElement.scrollWidth"), 360, "{}", kind.id);
    }
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn each_kind_of_problem_is_graded_and_a_wrong_answer_gets_its_explanation() {
    let course = Course::start();
    let mut browser = Browser::start();
    course.open(&mut browser, "en/practice.html");
    let site = browser.evaluate("location.origin");
    practise_every_kind(&mut browser, site.as_str().unwrap());
}

#[test]
#[ignore = "needs Chromium and the modules for browsers: `cargo xtask ci --only play` runs it"]
fn the_static_site_generates_the_same_problems_as_the_program() {
    let site = Site::start();
    practise_every_kind(&mut Browser::start(), &site.address);
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` or `--only browser` runs it"]
fn a_summary_leads_to_its_problems_whose_links_repeat_them() {
    let course = Course::start();
    let mut browser = Browser::start();
    course.open(&mut browser, "en/sessions/10.html#summary");
    click(&mut browser, ".practise a");
    let (first_kind, _) = shown_problem(&mut browser, Language::English);
    let first = text_of(&mut browser, ".generated");
    let link = browser.evaluate("document.querySelector('.onwards a').href");

    click(&mut browser, ".onwards button");
    let (second_kind, _) = shown_problem(&mut browser, Language::English);
    let mut kinds = [first_kind.id, second_kind.id];
    kinds.sort_unstable();
    assert_eq!(kinds, ["append", "commit"]);

    browser.evaluate("history.back()");
    browser.wait_for(&format!("document.querySelector('.onwards a').href === {link}"));
    assert_eq!(text_of(&mut browser, ".generated"), first);
    browser.open(link.as_str().unwrap());
    shown_problem(&mut browser, Language::English);
    assert_eq!(text_of(&mut browser, ".generated"), first);

    for problem in ["zab-1", "paxos-x", "%3Cb%3E"] {
        open_link(&course, &mut browser, &format!("session=99&problem={problem}"));
        assert_eq!(
            text_of(&mut browser, ".practice [role=alert]"),
            "This link does not name a problem."
        );
    }
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn the_mix_has_what_is_covered_and_what_was_wrong_until_it_is_right() {
    let course = Course::start();
    let mut browser = Browser::start();
    course.open(&mut browser, "en/sessions/map.html");
    assert_eq!(browser.evaluate("document.querySelector('.mix')"), json!(null));
    finish_sessions(&mut browser, [2, 3]);
    open_link(&course, &mut browser, "problem=paxos-1");
    let (_, paxos) = shown_problem(&mut browser, Language::English);
    answer(&mut browser, 0, &near_miss(&paxos.questions[0].answer));
    answer(&mut browser, 1, &paxos.questions[1].answer.key());

    course.open(&mut browser, "en/sessions/map.html");
    assert!(text_of(&mut browser, ".mix").contains("You got these wrong: A round of Paxos."));
    click(&mut browser, ".mix a");
    shown_problem(&mut browser, Language::English);
    let mut kinds = Vec::new();
    for random in [0.9, 0.1, 0.6] {
        browser.evaluate(&format!("Math.random = () => {random}"));
        click(&mut browser, ".onwards button");
        kinds.push(shown_problem(&mut browser, Language::English).0.id);
    }
    assert!(["leases", "sharding"].contains(&kinds[0]), "{kinds:?}");
    assert_eq!(kinds[1..], ["paxos", "sharding"]);

    open_link(&course, &mut browser, "problem=paxos-2");
    let (_, paxos) = shown_problem(&mut browser, Language::English);
    answer_all_correctly(&mut browser, &paxos);
    course.open(&mut browser, "en/sessions/map.html");
    assert_eq!(text_of(&mut browser, ".mix .task"), "New problems on what you have covered.");
}
