//! The sessions agree with their timetable, their labs and the table of contents.

use book::{Contents, Language, sessions, site_file};
use labs::{CodeLanguage, Lab, Version};

#[test]
fn the_parts_of_each_session_add_up_to_90_minutes() {
    for language in Language::ALL {
        for session in sessions() {
            let minutes: usize = session.parts(language).iter().map(|(part, _)| part.minutes).sum();
            assert_eq!(minutes, 90, "{}/{}", language.tag(), session.path);
        }
    }
}

#[test]
fn a_solved_short_starter_is_the_program_that_its_part_deploys() {
    for (short, deployed) in [
        ("work-queue", "durable-queue"),
        ("failover", "failover"),
        ("quorums", "quorums"),
        ("room", "room"),
        ("raft-log", "raft-clients"),
    ] {
        for code_language in CodeLanguage::IN_BOOK {
            let code = |name, version| {
                let code = Lab::named(name)
                    .and_then(|lab| lab.code(code_language, version, Language::English));
                code.expect("the course has this lab")
            };
            assert_eq!(code(short, Version::ShortSolution), code(deployed, Version::Solution));
        }
    }
}

#[test]
fn the_table_of_contents_links_to_each_page_once_and_only_a_passed_check_ticks_a_lab() {
    let html = site_file("en/index.html").expect("the book has a first page").text;
    let contents =
        html.split("<nav id=\"contents\"").nth(1).and_then(|rest| rest.split("</nav>").next());
    let contents = contents.expect("a page has the contents");
    for page in Contents::of(Language::English).pages() {
        let is_session = sessions().iter().any(|session| session.path == page.path);
        let link =
            format!("href=\"{}{}\"", page.html_path(), if is_session { "#review" } else { "" });
        assert_eq!(contents.matches(&link).count(), 1, "{link}");
    }
    assert!(contents.contains("href=\"queue-labs/echo.html\" data-tasks=\"echo\""));
    assert!(contents.contains("#test\" data-tasks=\"echo pay-once\""));
    assert!(contents.contains("store-labs/failover.html\" data-tasks=\"failover:full\""));
    assert!(!contents.contains("<details open"));
}

#[test]
fn a_test_with_a_harder_check_needs_that_check_for_its_tick() {
    let html = site_file("en/index.html").expect("the book has a first page").text;
    for (lab, later) in [("work-queue", "durable-queue"), ("raft-log", "raft-clients")] {
        let link =
            format!("#test\" data-tasks=\"{lab} {later}:harder\" data-former-tasks=\"{lab}:full\"");
        assert!(html.contains(&link), "{link}");
    }
}

#[test]
fn the_rust_on_the_page_of_a_lab_is_folded() {
    for lab in labs::labs() {
        let name = format!("en/{}.html", lab.page(Language::English).location());
        let html = site_file(&name).expect("a lab has a page").text;
        let folds = html.split("<details class=\"optional\">").skip(1);
        let folded = folds.filter(|fold| {
            fold.split("</details>").next().is_some_and(|content| content.contains("language-rust"))
        });
        assert_eq!(folded.count(), html.matches("language-rust").count(), "{name}");
    }
}
