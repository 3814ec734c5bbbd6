//! axe-core finds nothing serious or critical on any kind of page, in either theme.

use std::fs;

use harness::{Folder, Process, archipel, foreign, free_port};
use labs::CodeLanguage::Python;

use crate::{
    browser::{
        PlayServer,
        book::lessons::Course,
        class_board::lecture::last_word,
        click,
        drivers::chromium::Browser,
        editor::labs_on_disk::{address, open_lab, result},
        lab_serve::wait_for_text,
        open,
    },
    course::{learn::machine_access::Learn, up::controls::Up},
};

/// A browser that collects the findings of several pages, so that one run reports them all.
struct Audit {
    browser: Browser,
    axe: String,
    findings: Vec<String>,
}

impl Audit {
    fn start() -> Self {
        let python = fs::read_dir(foreign("axe/lib")).unwrap().next().unwrap().unwrap().path();
        let axe = fs::read_to_string(python.join("site-packages/axe_playwright_python/axe.min.js"));
        let mut browser = Browser::start();
        browser.resize(1366, 680);
        browser.prefer(&[("prefers-reduced-motion", "reduce")]);
        Self { browser, axe: axe.unwrap(), findings: Vec::new() }
    }

    fn check(&mut self, name: &str) {
        self.browser.evaluate(&format!("{};\nnull", self.axe));
        let found = self.browser.evaluate(include_str!("accessibility.js"));
        let found = found.as_array().unwrap().iter();
        self.findings.extend(found.map(|line| format!("{name}, {}", line.as_str().unwrap())));
    }

    /// Opens a page of the book with all of its figures, and checks it.
    fn check_page(&mut self, course: &Course, page: &str) {
        course.open(&mut self.browser, page);
        self.browser.evaluate("archipelPrepareFigures()");
        self.check(page);
    }

    fn finish(self) {
        assert!(self.findings.is_empty(), "{}", self.findings.join("\n"));
    }
}

#[test]
#[ignore = "needs Chromium and axe-core: `cargo xtask ci --only play` runs it"]
fn the_pages_of_the_book_are_accessible() {
    let course = Course::start();
    let mut audit = Audit::start();
    for page in [
        "en/index.html",
        "fr/sessions/index.html",
        "en/sessions/01.html",
        "fr/sessions/05.html#concept",
        "en/sessions/map.html",
        "fr/sessions/finish.html",
        "en/messages/rpc.html",
        "en/queue/worker-slow.html",
        "en/glossary.html",
    ] {
        audit.check_page(&course, page);
    }
    for page in [
        "en/practice.html#problem=election-1",
        "fr/practice.html#problem=vectors-1",
        "en/exam.html",
    ] {
        course.open(&mut audit.browser, page);
        audit.browser.wait_for("document.querySelector('.generated') !== null");
        audit.check(page);
    }
    click(&mut audit.browser, "#teach summary");
    audit.browser.evaluate("document.querySelector('#search').focus()");
    audit.browser.press("r");
    audit.browser.wait_for("document.querySelector('#results a') !== null");
    audit.check("the search and the teacher's menu");

    audit.browser.resize(360, 740);
    course.open(&mut audit.browser, "fr/sessions/02.html");
    click(&mut audit.browser, "#more");
    audit.check("a phone");
    audit.finish();
}

#[test]
#[ignore = "needs Chromium and axe-core: `cargo xtask ci --only play` runs it"]
fn the_pages_for_teachers_are_accessible() {
    let course = Course::start();
    let mut audit = Audit::start();
    for view in ["slides.html", "slides.html?slide=6", "notes.html", "plan.html"] {
        course.open(&mut audit.browser, &format!("en/sessions/01-{view}"));
        audit.check(view);
    }

    let folder = Folder::new("accessible-board");
    let mut class = archipel();
    class.args(["class", "--no-open", "--lang", "en", "--port", &free_port().to_string()]);
    let class =
        Process::watch(class.current_dir(folder.path()).env("XDG_STATE_HOME", folder.path()));
    let board = last_word(&class, "Your board is at");
    for page in [board.clone(), board.replace("/board", "/projector")] {
        audit.browser.open(&page);
        audit.browser.wait_for("document.querySelector('#address') !== null");
        audit.check(&page);
    }
    audit.browser.open(&board.replace("/board", "/welcome"));
    click(&mut audit.browser, "#language");
    wait_for_text(&mut audit.browser, "section:not([hidden])", "La classe est joignable");
    audit.check("the class's welcome page");
    audit.finish();
}

#[test]
#[ignore = "needs Chromium and axe-core: `cargo xtask ci --only play` runs it"]
fn a_lab_its_result_and_its_run_are_accessible() {
    let learn = Learn::start(|_| {});
    let mut audit = Audit::start();
    open_lab(&mut audit.browser, &address(&learn, "queue-labs/pay-once"), Python);
    audit.check("a lab");
    click(&mut audit.browser, ".lab .run");
    result(&mut audit.browser);
    audit.check("a failed check");
    click(&mut audit.browser, ".lab .watch");
    audit.browser.wait_for(
        "document.querySelector('.lab-player iframe').contentDocument.body.matches('.ready')",
    );
    audit.check("its run");
    audit.finish();
}

#[test]
#[ignore = "needs Chromium and axe-core: `cargo xtask ci --only play` runs it"]
fn the_player_is_accessible() {
    let server = PlayServer::native();
    let mut audit = Audit::start();
    for hash in ["#seed=7&no-faults&nodes=5&lang=en&at=1200", "#story=election.2&lang=fr"] {
        open(&server, &mut audit.browser, hash, &[]);
        audit.check(hash);
    }
    click(&mut audit.browser, "#help");
    audit.check("the legend");
    audit.finish();
}

#[test]
#[ignore = "needs Chromium and axe-core: `cargo xtask ci --only play` runs it"]
fn the_page_of_a_running_system_is_accessible() {
    let up = Up::start("failover");
    let mut audit = Audit::start();
    audit.browser.open(&up.controls.address);
    wait_for_text(&mut audit.browser, "#summary.healthy", "running");
    audit.check("a running system");
    audit.finish();
}
