//! The page of `archipel lab up`, and the button that opens it.
//! `browser/book/session_steps.rs` follows the demos on that page.

use std::fs;

use harness::{Folder, archipel, run};
use labs::{CodeLanguage, Lab, Version};
use serde_json::json;

use crate::{
    browser::{
        book::lessons::Course,
        click,
        drivers::chromium::Browser,
        editor::labs_on_disk::{address, code, open_lab, text_of, type_program},
        lab_serve::wait_for_text,
    },
    course::{
        learn::machine_access::add_node,
        up::controls::{Up, start_course},
    },
};

fn open(page: &mut Browser, address: &str) {
    page.open(address);
    wait_for_text(page, "#summary.healthy", "processes running");
}

/// Sends a form as the page has filled it in, and fails unless the program answers without an error.
///
/// A Raft node may refuse a request because it is not the leader, and a node may not be connected to its peers yet.
/// Like a learner, this then retries, on the next node unless the request is meant for a specific node.
fn send_form(page: &mut Browser, form: &str, is_for_any_node: bool) {
    let script = format!(
        "(async () => {{
            const exchanges = document.querySelector('#exchanges');
            const control = document.querySelector('{form}');
            if (control.matches('form')) control.requestSubmit();
            else control.click();
            await new Promise((resolve) => new MutationObserver(() => exchanges.querySelector('.pending') || resolve())
                .observe(exchanges, {{ childList: true }}));
            if (exchanges.firstChild.querySelector('.good')) return true;
            const chosen = document.querySelector('#chooser [aria-pressed=true]');
            const next = chosen.nextElementSibling ?? document.querySelector('#choose-n0');
            if ({is_for_any_node}) next.click();
            throw new Error(exchanges.firstChild.textContent);
        }})()"
    );
    page.wait_for(&script);
}

fn solutions_answer_what_their_page_proposes(code_language: CodeLanguage) {
    let mut page = Browser::start();
    for lab in labs::labs() {
        println!("{}", lab.name);
        let folder = Folder::new("proposals");
        let flag = format!("--{}", code_language.tag());
        run(archipel().args(["lab", "solution", &lab.name, &flag, "--write"]).arg(folder.path()))
            .success();
        let up = Up::start_with(folder, 0, add_node);
        open(&mut page, &up.controls.address);
        let requests = lab.system.requests.as_ref().unwrap();
        if requests.is_empty() {
            assert!(text_of(&mut page, "#no-clients").contains("talk only to each other"));
            assert_eq!(page.evaluate("document.querySelector('form, .tabs a')"), json!(null));
            continue;
        }
        // The forms of the store's and the shop's clients are prefilled too, and must be accepted.
        for form in ["#write", "#read", "#order"] {
            if page.evaluate(&format!("document.querySelector('{form}') !== null")) == true {
                send_form(&mut page, form, form != "#order");
            }
        }
        click(&mut page, ".tabs a[href='#requests']");
        page.wait_for(&format!(
            "document.querySelector('#request')[0].value === '{}'",
            requests[0].kind
        ));
        for (number, request) in (1..).zip(requests) {
            click(&mut page, &format!("#proposals button:nth-of-type({number})"));
            send_form(&mut page, "#request", request.node.is_none());
            let exchange = text_of(&mut page, "#exchanges li");
            assert!(exchange.contains(&format!("\"{}_ok\"", request.kind)), "{exchange}");
        }
        page.save_screenshot(&format!("up-requests-{}", lab.name));
    }
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn each_python_solution_answers_the_requests_that_its_page_suggests() {
    solutions_answer_what_their_page_proposes(CodeLanguage::Python);
}

#[test]
#[ignore = "needs Chromium and Node: `cargo xtask ci --only play` runs it"]
fn each_typescript_solution_answers_the_requests_that_its_page_suggests() {
    solutions_answer_what_their_page_proposes(CodeLanguage::TypeScript);
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn the_page_of_a_system_fits_on_a_phone() {
    let up = Up::start("failover");
    let mut page = Browser::start();
    page.resize(390, 800);
    open(&mut page, &up.controls.address);
    for client in ["store", "requests"] {
        click(&mut page, &format!(".tabs a[href='#{client}']"));
        page.wait_for(&format!(
            "document.querySelector('.tabs [aria-current]').hash === '#{client}'"
        ));
        page.save_screenshot(&format!("up-phone-{client}"));
        assert_eq!(page.evaluate("document.documentElement.scrollWidth <= 390"), true);
    }
}

/// Presses "Run my system", and returns the address of the system's page.
fn run_system(page: &mut Browser, place: &str) -> String {
    page.evaluate("document.querySelector('.system-page')?.remove()");
    click(page, &format!("{place} .run-system:enabled"));
    let address = page.wait_for_value("document.querySelector('.system-page')?.href ?? false");
    address.as_str().unwrap().to_owned()
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn after_a_syntax_error_is_fixed_the_button_runs_the_saved_program() {
    let learn = start_course();
    let mut page = Browser::start();
    page.resize(1280, 800);
    let book = page.open_tab();
    open_lab(&mut page, &address(&learn, "store-labs/one-node"), CodeLanguage::Python);
    type_program(&mut page, "def broken(:\n");
    let first_address = run_system(&mut page, ".lab");
    page.open_tab();
    page.open(&first_address);
    wait_for_text(&mut page, "#errors [data-process=n0]", "SyntaxError");
    wait_for_text(&mut page, "#unsolved", "has not passed its check");

    page.switch_to(&book);
    let solution = code(Lab::named("one-node").unwrap(), CodeLanguage::Python, Version::Solution);
    type_program(&mut page, &solution);
    page.evaluate("archipelProgress.add(['one-node'])");
    let second_address = run_system(&mut page, ".lab");
    page.open_tab();
    open(&mut page, &second_address);
    assert_eq!(text_of(&mut page, "#unsolved"), "");
    send_form(&mut page, "#write", false);
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn a_lesson_without_an_editor_runs_the_saved_program_or_says_what_is_missing() {
    let learn = start_course();
    let mut page = Browser::start();
    page.open(&address(&learn, "chat-labs/run"));
    click(&mut page, ".launcher .run-system");
    wait_for_text(&mut page, ".launcher .bad", "You have not saved a program");
    assert_eq!(fs::read_dir(learn.path("")).unwrap().count(), 0);

    run(learn.terminal().args(["lab", "new", "room", "--python"])).success();
    let system = run_system(&mut page, ".launcher");
    assert!(text_of(&mut page, ".launcher").contains("room/main.py"));
    open(&mut page, &system);

    // Without the secret, the page behaves like a static site and cannot run anything.
    let course = Course::start();
    course.open(&mut page, "en/sessions/07.html#demo");
    wait_for_text(&mut page, ".launcher:has(.run-system:disabled)", "download your program");
}
