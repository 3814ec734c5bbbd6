//! Follows the text of the ten sessions in both languages, on the screen of a small laptop. Each control that the text
//! names must be visible at that step, and do what the step says.
//!
//! The steps are in `session_steps.txt`. `session_steps.js` performs them, except for those that need the browser's
//! tabs or files.

use std::{collections::BTreeMap, fs, path::Path};

use book::Language;
use harness::{Folder, wait_for, wait_until};
use labs::{CodeLanguage, Lab, LabFolder, Version};
use serde_json::{Value, json};

use crate::{
    browser::{book::instructions::cases, drivers::chromium::Browser, editor::labs_on_disk::code},
    course::{
        learn::machine_access::{Learn, add_node},
        up::controls::start_course_with,
    },
};

const STEPS: &str = "session_steps.txt";
const FIGURE_READER: &str = "instructions.js";
const PAGE_READER: &str = "session_steps.js";
/// The viewport of a browser on a screen of 1366 by 768 pixels.
const WIDTH: u32 = 1366;
const HEIGHT: u32 = 680;

/// Somebody who follows one session in one language.
struct Learner {
    browser: Browser,
    _learn: Learn,
    downloads: Folder,
    language: Language,
    code_language: CodeLanguage,
    /// The tabs by their names in the steps.
    tabs: BTreeMap<String, String>,
    failures: Vec<String>,
}

impl Learner {
    fn open(session: &str, language: Language, code_language: CodeLanguage) -> Self {
        let learn = start_course_with(add_node);
        let downloads = Folder::new("downloads");
        let mut browser = Browser::start();
        let tabs = BTreeMap::from([("book".to_owned(), browser.open_tab())]);
        browser.resize(WIDTH, HEIGHT);
        browser.prefer(&[("prefers-reduced-motion", "reduce")]);
        browser.call("Page.enable", json!({}));
        let choice = format!(
            "if (top === self) localStorage.setItem('archipel-code-language', '{}')",
            code_language.name()
        );
        for source in [read(FIGURE_READER), choice] {
            browser.call("Page.addScriptToEvaluateOnNewDocument", json!({ "source": source }));
        }
        let behavior = json!({ "behavior": "allow", "downloadPath": downloads.path() });
        browser.call("Page.setDownloadBehavior", behavior);
        let page = format!("{}/sessions/{session}.html", language.tag());
        browser.open(&format!("http://{}/{page}#token={}", learn.host, learn.secret));
        // The editor's script changes the layout.
        browser.wait_for("document.querySelector('.lab.docked textarea') !== null");
        browser.evaluate(&read(PAGE_READER));
        Self {
            browser,
            _learn: learn,
            downloads,
            language,
            code_language,
            tabs,
            failures: Vec::new(),
        }
    }

    /// Goes to a part, performs its steps, and compares the controls that they use with those that the text names.
    fn follow_part(&mut self, title: &str, steps: &[&str]) {
        let (_, part) = title.split_once(' ').unwrap();
        let title = format!("{} {title}", self.language.tag());
        self.switch_to("book");
        self.perform(&title, &format!("part {part}"));
        let named = self.browser.evaluate("reader.listNamedControls()");
        let mut named: Vec<String> = serde_json::from_value(named).unwrap();
        let mut used = Vec::new();
        for step in steps {
            let step = in_language(step, self.language)
                .replace("main.py", &format!("main.{}", self.code_language.extension()));
            used.extend(step.split('*').skip(1).step_by(2).map(str::to_owned));
            self.perform(&title, &step);
        }
        named.sort();
        used.sort();
        if named != used {
            self.failures.push(format!("{title}: the text names {named:?}, the steps {used:?}"));
        }
    }

    fn perform(&mut self, title: &str, step: &str) {
        println!("{title}: {step}");
        match step.split_once(' ').unwrap_or((step, "")) {
            ("tab", name) => self.switch_to(name),
            ("download", name) => wait_until(step, || self.downloads.join(name).exists()),
            ("picture", name) => {
                // The script that reads the figures hides the book to save painting time.
                self.browser.evaluate("document.body.style.opacity = ''");
                let languages =
                    format!("{}-{}", self.language.tag(), self.code_language.extension());
                self.browser.save_screenshot(&format!("session-{name}-{languages}"));
            }
            ("reloaded", _) => {
                self.browser.wait_for(
                    "!window.reader && document.querySelector('#summary.healthy') !== null",
                );
                self.browser.evaluate(&read(PAGE_READER));
            }
            ("type", program) => {
                let script =
                    format!("reader.type({})", json!(read_program(program, self.code_language)));
                self.browser.wait_for(&script);
            }
            _ => {
                let script = format!("reader.perform({})", json!(step));
                // A check may take any time, as long as it makes progress.
                let mut outcome = Value::from("progress");
                while outcome == "progress" {
                    outcome = self.browser.wait_for_value(&script);
                }
                let complaints: Vec<String> = serde_json::from_value(outcome).unwrap();
                for complaint in complaints {
                    println!("  {complaint}");
                    self.failures.push(format!("{title}, \"{step}\": {complaint}"));
                }
            }
        }
    }

    /// An unknown name refers to the tab that a page has just opened.
    fn switch_to(&mut self, name: &str) {
        if let Some(tab) = self.tabs.get(name) {
            self.browser.switch_to(tab);
            return;
        }
        let target = wait_for("a new tab with the page of the system", || {
            let mut targets = self.browser.call("Target.getTargets", json!({}));
            let targets: Vec<Value> = serde_json::from_value(targets["targetInfos"].take()).ok()?;
            targets.into_iter().find(|target| {
                let is_of_system = target["url"].as_str().is_some_and(|url| url.contains("/page/"));
                is_of_system && target["attached"] == false
            })
        });
        let tab = self.browser.attach_to(&target["targetId"]);
        self.browser.switch_to(&tab);
        self.tabs.insert(name.to_owned(), tab);
        self.browser.resize(WIDTH, HEIGHT);
        self.browser.wait_for("document.querySelector('#summary.healthy') !== null");
        self.browser.evaluate(&read(PAGE_READER));
    }
}

/// Reads a file beside this one when the test runs, so that a change to the steps needs no build.
fn read(name: &str) -> String {
    fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/browser/book").join(name))
        .unwrap()
}

/// Chooses one half of each `{English|French}`.
fn in_language(step: &str, language: Language) -> String {
    let mut pieces = step.split('{');
    let mut chosen = pieces.next().unwrap().to_owned();
    for piece in pieces {
        let (pair, rest) = piece.split_once('}').unwrap();
        let (english, french) = pair.split_once('|').unwrap();
        chosen.extend([if language == Language::French { french } else { english }, rest]);
    }
    chosen
}

/// The solution of `LAB` or `LAB short`, or the wrong solution `LAB > NAME` from the lab's `mistakes.toml`.
pub(crate) fn read_program(description: &str, code_language: CodeLanguage) -> String {
    let lab = Lab::named(description.split(' ').next().unwrap()).unwrap();
    let Some((_, mistake_name)) = description.split_once(" > ") else {
        let is_short = description.ends_with(" short");
        let version = if is_short { Version::ShortSolution } else { Version::Solution };
        return code(lab, code_language, version);
    };
    let file = "mistakes.toml";
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../course/labs").join(&lab.name);
    let files = vec![(file.to_owned(), fs::read(path.join(file)).unwrap())];
    let folder = LabFolder { name: lab.name.clone(), path: lab.name.clone(), files };
    let mut mistakes = lab.mistakes(&folder).unwrap().into_iter();
    mistakes.find(|mistake| mistake.patch.name == mistake_name).unwrap().patch.program
}

fn follow(number: usize) {
    let session = format!("{number:02}");
    let table = read(STEPS);
    let cases = cases(&table);
    let mut failures = Vec::new();
    for language in Language::ALL {
        let mut learner = Learner::open(&session, language, CodeLanguage::Python);
        for (part, _) in book::sessions()[number - 1].parts(language) {
            let title = format!("{session} {}", part.id);
            let case = cases.iter().find(|(known, _)| *known == title);
            learner.follow_part(&title, case.map_or(&[][..], |(_, steps)| steps));
        }
        failures.append(&mut learner.failures);
    }
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}

/// Skips to the session's demo, and plays it with the TypeScript solution. `edits` put the solution into the editor.
fn play_demo_in_typescript(number: usize, edits: &[&str]) {
    let session = format!("{number:02}");
    let title = format!("{session} demo");
    let mut learner = Learner::open(&session, Language::English, CodeLanguage::TypeScript);
    let parts = book::sessions()[number - 1].parts(Language::English);
    for (part, _) in parts.iter().take_while(|(part, _)| part.id != "demo") {
        learner.perform(&title, &format!("part {}", part.id));
    }
    for step in ["within editor", "see main.ts"].iter().chain(edits) {
        learner.perform(&title, step);
    }
    let table = read(STEPS);
    let (_, steps) = cases(&table).into_iter().find(|(known, _)| *known == title).unwrap();
    learner.follow_part(&title, &steps);
    assert!(learner.failures.is_empty(), "{}", learner.failures.join("\n"));
}

#[test]
fn each_case_belongs_to_a_part_of_a_session() {
    for (title, _) in cases(&read(STEPS)) {
        let (number, id) = title.split_once(' ').unwrap();
        let session = &book::sessions()[number.parse::<usize>().unwrap() - 1];
        assert!(session.parts(Language::English).iter().any(|(part, _)| part.id == id), "{title}");
    }
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn session_01_can_be_followed_word_for_word() {
    follow(1);
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn session_02_can_be_followed_word_for_word() {
    follow(2);
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn session_03_can_be_followed_word_for_word() {
    follow(3);
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn session_04_can_be_followed_word_for_word() {
    follow(4);
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn session_05_can_be_followed_word_for_word() {
    follow(5);
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn session_06_can_be_followed_word_for_word() {
    follow(6);
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn session_07_can_be_followed_word_for_word() {
    follow(7);
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn session_08_can_be_followed_word_for_word() {
    follow(8);
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn session_09_can_be_followed_word_for_word() {
    follow(9);
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn session_10_can_be_followed_word_for_word() {
    follow(10);
}

#[test]
#[ignore = "needs Chromium and Node: `cargo xtask ci --only play` runs it"]
fn the_demo_of_session_02_works_in_typescript() {
    play_demo_in_typescript(2, &["type work-queue short"]);
}

#[test]
#[ignore = "needs Chromium and Node: `cargo xtask ci --only play` runs it"]
fn the_demo_of_session_05_works_in_typescript() {
    play_demo_in_typescript(
        5,
        &["type failover short", "replace TIMEOUT_S = 2.0 > TIMEOUT_S = 5.0"],
    );
}

#[test]
#[ignore = "needs Chromium and Node: `cargo xtask ci --only play` runs it"]
fn the_demo_of_session_07_works_in_typescript() {
    play_demo_in_typescript(7, &["type room short"]);
}

#[test]
#[ignore = "needs Chromium and Node: `cargo xtask ci --only play` runs it"]
fn the_demo_of_session_10_works_in_typescript() {
    play_demo_in_typescript(
        10,
        &["type raft-log short", "replace min: 0.15, max: 0.3 > min: 2, max: 4"],
    );
}
