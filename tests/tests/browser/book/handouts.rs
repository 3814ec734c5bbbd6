//! What a teacher prints: handouts and lesson plans.

use std::{fs, path::Path};

use base64::{Engine, prelude::BASE64_STANDARD};
use book::{CommonMistake, Language, common_mistakes, sessions};
use harness::{Folder, archipel, run, sweep};
use labs::{CodeLanguage, Lab, LabFolder, Version};
use serde_json::json;

use crate::{
    browser::{
        book::lessons::Course,
        click,
        drivers::chromium::Browser,
        editor::labs_on_disk::{address, code, open_lab, type_program},
    },
    course::learn::machine_access::Learn,
};

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn a_handout_shows_the_whole_starter_and_none_of_what_the_teacher_has_typed_or_answered() {
    let learn = Learn::start(|_| {});
    let mut browser = Browser::start();
    let lab = Lab::named("raft-log").unwrap();
    open_lab(&mut browser, &address(&learn, "sessions/10"), CodeLanguage::TypeScript);
    type_program(&mut browser, "// Rehearsed.");
    click(&mut browser, ".question [type=radio]");
    click(&mut browser, ".question:has(:checked) button");
    let verdict = browser.evaluate("document.querySelector('.question .verdict').textContent");
    let is_chosen = "document.querySelector('.question :checked') !== null";

    browser.evaluate("dispatchEvent(new Event('beforeprint'))");
    browser.call("Emulation.setEmulatedMedia", json!({ "media": "print" }));
    let page = browser.evaluate("document.body.innerText");
    let words = |text: &str| text.split_whitespace().collect::<Vec<_>>().join(" ");
    let page = words(page.as_str().unwrap());
    assert!(page.contains(&words(&code(lab, CodeLanguage::TypeScript, Version::ShortStarter))));
    assert!(!page.contains("Rehearsed") && !page.contains(&words(verdict.as_str().unwrap())));
    assert_eq!(browser.evaluate(is_chosen), false);
    let is_cut = "[...document.querySelectorAll('.lab, .lab *, pre, table')].some((it) => \
                  getComputedStyle(it).overflow !== 'visible' && it.scrollHeight > it.clientHeight)";
    assert_eq!(browser.evaluate(is_cut), false);

    browser.evaluate("dispatchEvent(new Event('afterprint'))");
    assert_eq!(browser.evaluate(is_chosen), true);
    assert_eq!(browser.evaluate("learner.read()"), "// Rehearsed.");
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn each_lesson_plan_fits_on_the_two_sides_of_one_sheet() {
    let course = Course::start();
    let mut browser = Browser::start();
    for (session, language) in
        sessions().iter().flat_map(|session| Language::ALL.map(|own| (session, own)))
    {
        let page = format!("{}/sessions/{:02}-plan.html", language.tag(), session.number);
        course.open(&mut browser, &page);
        // As narrow as A4 and as short as Letter, in inches.
        let pdf = browser.call("Page.printToPDF", json!({ "paperWidth": 8.27, "paperHeight": 11 }));
        let pdf = BASE64_STANDARD.decode(pdf["data"].as_str().unwrap()).unwrap();
        assert_eq!(String::from_utf8_lossy(&pdf).matches("/Type /Page\n").count(), 2, "{page}");
    }
}

#[test]
#[ignore = "takes long: `cargo xtask ci --only play` runs it"]
fn the_lesson_plans_quote_what_the_check_says() {
    let mut misquoted = Vec::new();
    for CommonMistake { lab, id, rule, says, .. } in sweep::sample("plans", common_mistakes()) {
        let labs = Path::new(env!("CARGO_MANIFEST_DIR")).join("../course/labs");
        let file = "mistakes.toml";
        let files = vec![(file.to_owned(), fs::read(labs.join(lab).join(file)).unwrap())];
        let source = LabFolder { name: lab.clone(), path: lab.clone(), files };
        let mistakes = Lab::named(lab).unwrap().mistakes(&source).unwrap();
        let mistake =
            mistakes.iter().find(|mistake| mistake.patch.name == *id && mistake.rule == *rule);
        let mistake = mistake.unwrap_or_else(|| panic!("{lab} has no \"{id}\" that breaks {rule}"));
        let folder = Folder::new("mistake");
        let command = |line: String| {
            run(archipel()
                .current_dir(folder.path())
                .env("XDG_STATE_HOME", folder.path())
                .args(line.split(' ')))
        };
        command(format!("lab new {lab} --python")).success();
        fs::write(folder.join(lab).join("main.py"), &mistake.patch.program).unwrap();
        for language in Language::ALL {
            let story = command(format!("lab check {lab} --lang {}", language.tag())).stdout;
            if !story.split_whitespace().collect::<Vec<_>>().join(" ").contains(says.get(language))
            {
                misquoted.push(format!("{lab}, {id}:\n{story}"));
            }
        }
    }
    assert!(
        misquoted.is_empty(),
        "correct course/book/plans/mistakes.toml:\n{}",
        misquoted.join("\n")
    );
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn a_handout_has_no_hint_even_if_the_teacher_has_opened_it() {
    let course = Course::start();
    let mut browser = Browser::start();
    for (language, label) in [("en", "Hint"), ("fr", "Indice")] {
        // Session 2 has hints in its lab, and in an exercise with a cluster to break.
        course.open(&mut browser, &format!("{language}/sessions/02.html"));
        browser.evaluate(&format!(
            "window.hints = [...document.querySelectorAll('details')]
                .filter((details) => details.textContent.startsWith('{label}'));
             hints[0].open = true;
             dispatchEvent(new Event('beforeprint'))"
        ));
        browser.call("Emulation.setEmulatedMedia", json!({ "media": "print" }));
        for place in [".lab", ".break"] {
            let is_printed =
                format!("hints.some((hint) => hint.closest('{place}')?.checkVisibility())");
            assert_eq!(browser.evaluate(&is_printed), true, "{place}");
        }
        assert_eq!(browser.evaluate("hints.filter((hint) => hint.checkVisibility()).length"), 0);
    }
}
