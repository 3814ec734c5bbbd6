//! The learner's progress: its record in `archipel learn`, the course map, and the closing page.

use std::fs;

use book::Language;
use harness::{run, wait_until};
use labs::{CodeLanguage::Python, Lab, Version};
use serde_json::{Value, json};

use crate::{
    browser::{
        click,
        drivers::chromium::Browser,
        editor::{
            labs_on_disk::{address, check, code, open_lab, result, text_of, type_program},
            static_site::Site,
        },
    },
    course::learn::machine_access::{Learn, program},
};

/// Opens a page, and waits until its scripts have run.
fn open(browser: &mut Browser, address: &str) {
    browser.open(address);
    browser.wait_for("document.readyState === 'complete'");
}

#[track_caller]
fn expect_text(browser: &mut Browser, selector: &str, text: &str) {
    browser.wait_for(&format!("document.querySelector({selector:?}).textContent === {text:?}"));
}

/// Waits until the map's row of a session has this state, and these labs are marked as solved.
#[track_caller]
fn expect_session(browser: &mut Browser, number: usize, state: &str, solved_labs: &str) {
    browser.wait_for(&format!(
        "((row) => [row.querySelector('.state')?.textContent ?? '', \
           [...row.querySelectorAll('.mark.done')].map((lab) => lab.firstChild.data)].join('|')) \
         (document.querySelectorAll('.course-map li')[{number} - 1]) === '{state}|{solved_labs}'"
    ));
}

/// Gives the browser all ticks of these sessions, as their links in the contents list them.
pub(super) fn finish_sessions(browser: &mut Browser, numbers: impl IntoIterator<Item = usize>) {
    for number in numbers {
        browser.evaluate(&format!(
            "archipelProgress.add([...document.querySelectorAll('#contents [href*=\"sessions/{number:02}.html#\"]')] \
             .flatMap((part) => part.dataset.tasks.split(' ')))"
        ));
    }
}

fn wait_for_record(learn: &Learn, tick: &str) {
    wait_until(&format!("the record to have {tick}"), || {
        learn.ask("progress", &json!({}))["ticks"].as_array().unwrap().contains(&json!(tick))
    });
}

#[test]
fn the_record_takes_a_browsers_ticks_and_shares_labs_and_challenges_with_the_terminal() {
    let mut learn = Learn::start(|_| {});
    let place = json!({ "address": "sessions/02.html#demo", "time": 2 });
    let sent = json!(["echo", "frozen-leader", "sessions/01.md#review", 7, "x".repeat(1000)]);
    learn.ask("progress", &json!({ "ticks": sent, "place": place }));
    let earlier = json!({ "address": "sessions/01.html", "time": 1 });
    learn.ask("progress", &json!({ "ticks": "no list", "place": earlier }));

    learn.restart_in("elsewhere");
    let ticks = ["echo", "frozen-leader", "sessions/01.md#review"];
    let expected = json!({ "solved": ["echo"], "ticks": ticks, "place": place });
    assert_eq!(learn.ask("progress", &json!({})), expected);
    let listed = run(learn.terminal().args(["exercise", "--json"])).success();
    let listed: Vec<Value> = serde_json::from_str(&listed).unwrap();
    let solved = listed.iter().filter(|entry| entry["solved"] == true);
    assert_eq!(solved.map(|entry| &entry["name"]).collect::<Vec<_>>(), ["frozen-leader", "echo"]);
}

#[test]
fn in_a_clone_new_labs_go_into_one_folder_and_the_earlier_ones_are_still_used() {
    let mut learn = Learn::start(|_| {});
    let lab = |name: &str, text: &str| program(name, text, &Value::Null);
    learn.ask("write", &lab("echo", "# of 0.5.0"));
    fs::create_dir_all(learn.path("course/book")).unwrap();
    for file in ["Cargo.toml", "course/book/book.toml"] {
        fs::write(learn.path(file), "").unwrap();
    }

    learn.restart();
    assert!(learn.process.wait_for_line("Your labs are saved in").ends_with("my-labs."));
    assert_eq!(learn.ask("read", &lab("echo", ""))["text"], "# of 0.5.0");
    assert_eq!(learn.ask("find-earlier", &lab("echo", "")), json!({ "isMissing": false }));
    assert_eq!(learn.ask("write", &lab("pay-once", "# new"))["place"], "my-labs/pay-once/main.py");
    assert!(!learn.path("pay-once").exists() && !learn.path("my-labs/echo").exists());

    learn.restart_in("labs/my-labs");
    for (name, text) in [("echo", "# of 0.5.0"), ("pay-once", "# new")] {
        assert_eq!(learn.ask("read", &lab(name, ""))["text"], text);
    }
}

#[test]
fn a_command_of_the_book_works_as_printed_if_archipel_is_not_installed() {
    let learn = Learn::start(|command| {
        command.env_remove("ARCHIPEL_COMMAND").env("PATH", "/usr/bin:/bin");
    });
    let headers = format!("Host: {}", learn.host);
    let (_, page) = learn.send("GET /en/queue-labs/echo.html", &headers, "");
    let printed = page.split(['>', '\n']).find(|line| line.ends_with(" lab new echo --python"));
    let mut shell = harness::command("/bin/sh");
    shell.args(["-c", printed.unwrap()]).env("PATH", "/usr/bin:/bin").current_dir(learn.path(""));
    run(shell.env("XDG_STATE_HOME", learn.folder.join("state"))).success();
    assert!(learn.path("echo/main.py").exists());
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn the_editor_names_the_command_with_which_archipel_was_started() {
    let mut learn = Learn::start(|command| {
        command.env("ARCHIPEL_COMMAND", "\"/my <clone>/$&/archipel\"");
    });
    let browser = &mut Browser::start();
    open_lab(browser, &address(&learn, "queue-labs/echo"), Python);
    learn.process.kill();
    let command = json!("\"/my <clone>/$&/archipel\" learn");
    browser.wait_for(&format!("learner.texts('.lab .place code')[0] === {command}"));
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn a_second_browser_shows_what_the_first_has_stored_under_version_0_5_0() {
    let mut learn = Learn::start(|_| {});
    let mut first = Browser::start();
    open(&mut first, &format!("http://{}/play/base.css", learn.host));
    let ticks = json!(["work-queue", "sessions/02.md#exercise", "unnoticed-crash", "glossary.md"]);
    let place = json!({ "address": "sessions/02.html#demo", "title": "Demo", "language": "en" });
    first.evaluate(&format!(
        "localStorage['archipel-solved'] = JSON.stringify({ticks}); \
         localStorage['archipel-last-place'] = JSON.stringify({place})"
    ));
    open(&mut first, &address(&learn, "glossary"));
    wait_for_record(&learn, "unnoticed-crash");

    // What is done while the server is away reaches it later.
    learn.process.kill();
    finish_sessions(&mut first, [1]);
    learn.restart();
    open(&mut first, &address(&learn, "troubleshooting"));
    wait_for_record(&learn, "sessions/01.md#summary");
    drop(first);

    let second = &mut Browser::start();
    second.open(&address(&learn, "index"));
    expect_text(second, ".course-map .primary", "Continue with the demo");
    expect_session(second, 1, "Done", "Echo,Pay once");
    // That version did not store which starter was solved.
    expect_session(second, 2, "Now", "Lab");
    expect_text(second, "#contents .session + .session .progress", "2/7");
    second.wait_for("!!document.querySelector('.finished[href$=\"work-queue.html\"]')");
    open(second, &address(&learn, "distributed-systems/one-of-many"));
    second.wait_for("document.querySelector('#unnoticed-crash').matches('.solved')");
}

/// Solves the short lab of session 2 and passes its harder check, leaves without reading on, and finds each counted.
fn solve_a_lab_and_look_at_the_map(address_of: impl Fn(&str) -> String) {
    let browser = &mut Browser::start();
    browser.resize(1366, 680);
    open(browser, &address_of("index"));
    expect_text(browser, ".start a", "Start the course");

    let folder =
        address_of("sessions/02").replace("02.html", "\n").lines().next().unwrap().to_owned();
    open_lab(browser, &format!("{folder}02.html#exercise"), Python);
    let solution = code(Lab::named("work-queue").unwrap(), Python, Version::ShortSolution);
    let verdict = check(browser, &solution);
    assert!(verdict.contains("You have solved"), "{verdict}");
    browser.open(&address_of("index"));
    expect_text(browser, ".course-map .primary", "Continue with the test");
    expect_text(browser, "#contents .session + .session .progress", "1/7");

    open_lab(browser, &format!("{folder}02.html#test"), Python);
    click(browser, ".harder-check button");
    let verdict = result(browser);
    assert!(verdict.contains("passed the harder check"), "{verdict}");
    browser.wait_for("archipelProgress.list().includes('durable-queue:harder')");
    assert_eq!(browser.evaluate("archipelProgress.has('durable-queue')"), false);
    browser.open(&address_of("index"));
    expect_text(browser, ".course-map .primary", "Continue with the demo");
    expect_text(browser, "#contents .session + .session .progress", "2/7");
    expect_session(browser, 2, "Now", "Short lab");
    assert_eq!(
        browser.evaluate("document.querySelector('.finished[href$=\"work-queue.html\"]')"),
        Value::Null
    );
    browser.save_screenshot("map");

    finish_sessions(browser, [2]);
    expect_text(browser, ".course-map .primary", "Start session 3");
    assert_eq!(text_of(browser, ".more-labs .card .name"), "A durable queue");
    click(browser, ".more-labs button");
    assert_eq!(browser.evaluate("document.querySelectorAll('.more-labs .card').length"), 14);
    click(browser, ".course-map + p [href$=introduction]");
    expect_text(browser, ".start a", "Continue where you left off");
    open(browser, &format!("{folder}map.html"));
    click(browser, ".course-map .primary");
    browser.wait_for("location.href.endsWith('/sessions/03.html#review')");

    // The full lab's solution keeps its tasks in memory, which only the harder check finds out.
    open_lab(browser, &format!("{folder}02.html#test"), Python);
    type_program(browser, &code(Lab::named("work-queue").unwrap(), Python, Version::Solution));
    click(browser, ".harder-check button");
    let verdict = result(browser);
    assert!(verdict.contains("power"), "{verdict}");
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn a_solved_lab_counts_in_its_session_and_the_home_page_becomes_the_map() {
    let learn = Learn::start(|_| {});
    solve_a_lab_and_look_at_the_map(|page| address(&learn, page));
    wait_for_record(&learn, "work-queue:short");
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn the_static_site_draws_the_map_from_what_the_browser_has_stored() {
    let site = Site::start();
    solve_a_lab_and_look_at_the_map(|page| format!("{}/en/{page}.html", site.address));
}

#[test]
#[ignore = "needs Chromium: `cargo xtask ci --only play` runs it"]
fn the_closing_page_claims_only_what_was_built_and_runs_the_learners_program() {
    let learn = Learn::start(|_| {});
    let mut fields = program(
        "room",
        &code(Lab::named("room").unwrap(), Python, Version::ShortSolution),
        &Value::Null,
    );
    fields["short"] = true.into();
    learn.ask("write", &fields);
    let browser = &mut Browser::start();
    browser.resize(1366, 680);
    open(browser, &address(&learn, "sessions/10"));
    finish_sessions(browser, (1..=10).filter(|number| *number != 5));
    click(browser, ".turn [rel=next]");
    expect_text(browser, ".map-top h2", "You have built three of four distributed systems.");
    expect_text(browser, ".finish .primary", "Finish session 5");
    expect_text(browser, ".unbuilt", "Build it in session 5");

    finish_sessions(browser, [5]);
    expect_text(browser, ".map-top h2", "You have built four distributed systems.");
    expect_text(browser, ".finish .primary", "Open the project");
    browser.evaluate("archipelProgress.add(['work-queue:full', 'raft-log:short'])");
    expect_text(browser, ".ways > :nth-child(2) .note", "1 of 6 solved in full");
    browser.wait_for(
        "document.querySelector('.ways > :nth-child(2) a').href.endsWith('primary-backup.html')",
    );
    browser.wait_for("document.querySelectorAll('.built .run-system').length === 4");
    browser.save_screenshot("finish");
    click(browser, ".built > :nth-child(3) .run-system");
    browser.wait_for("document.querySelector('.built > :nth-child(3) .outcome').textContent.includes('room/main.py')");
}

#[test]
fn every_link_of_the_map_leads_to_a_page() {
    for tag in Language::ALL.map(Language::tag) {
        let html = book::site_file(&format!("{tag}/sessions/map.html")).unwrap().text;
        let links = html.split("&quot;link&quot;:&quot;../").skip(1);
        let pages: Vec<&str> = links.filter_map(|rest| rest.split('&').next()).collect();
        // Ten sessions and four projects.
        assert_eq!(pages.len(), 14 + labs::labs().count());
        for page in pages {
            assert!(
                book::file(&format!("{tag}/{}", page.replace(".html", ".md"))).is_some(),
                "{page}"
            );
        }
    }
}
