//! The ten sessions fit into their time, come in a sound order, and reach every page.

use std::collections::BTreeSet;

use book::{
    Contents, CourseSession, Language, SessionPart, exercises, file, questions, sessions, site_file,
};
use labs::{CodeLanguage, Lab, Version};

fn page(session: &CourseSession) -> &'static str {
    file(&format!("en/{}", session.path)).expect("a session has a page")
}

fn position(session: &CourseSession, id: &str) -> Option<usize> {
    session.parts(Language::English).iter().position(|(part, _)| part.id == id)
}

/// The number of the session that has this page in its core.
fn taught_in(address: &str) -> usize {
    let session = sessions().iter().find(|it| it.core.contains(&format!("{address}.md")));
    session.unwrap_or_else(|| panic!("{address} is in the core of no session")).number
}

#[test]
fn each_part_of_each_session_fits_into_its_minutes() {
    assert_eq!(SessionPart::ALL.iter().map(|part| part.minutes).sum::<usize>(), 90);
    let mut too_long = Vec::new();
    for language in Language::ALL {
        for session in sessions() {
            let name = format!("{}/{}", language.tag(), session.path);
            let loads = session.loads(language);
            assert_eq!(loads.iter().map(|(part, _)| part.minutes).sum::<usize>(), 90, "{name}");
            for (part, load) in &loads {
                let line = format!(
                    "{name} {}: {} s of {}, {load:?}",
                    part.id,
                    load.seconds(),
                    part.minutes * 60
                );
                println!("{line}");
                too_long.extend((load.seconds() > part.minutes * 60).then_some(line));
            }
        }
    }
    assert!(too_long.is_empty(), "move something to \"Going further\":\n{}", too_long.join("\n"));
}

#[test]
fn ten_sessions_have_seven_parts_with_three_questions_a_figure_and_code_to_write() {
    assert_eq!(sessions().len(), 10);
    for session in sessions() {
        let name = &session.path;
        let loads = session.loads(Language::English);
        assert_eq!(loads.len(), SessionPart::ALL.len(), "{name}");
        let load =
            |id| loads[position(session, id).unwrap_or_else(|| panic!("{name} lacks {id}"))].1;
        assert!(SessionPart::ALL.iter().all(|part| load(part.id).words > 0), "{name}");
        assert!(load("diagram").figures > 0, "{name}");
        assert!(load("exercise").lines_written > 0, "{name}");
        let (first, review) = &session.parts(Language::English)[0];
        let asked = review.matches("{{#question ").count();
        assert_eq!((first.id, asked), ("review", 3), "{name}");
    }
}

#[test]
fn each_session_begins_with_its_learning_objectives_which_its_first_slide_shows_too() {
    for language in Language::ALL {
        for session in sessions() {
            let name = format!("{}/{}", language.tag(), session.path);
            let (opening, _) = file(&name).unwrap().split_once("{{#part ").unwrap();
            let lead = language.choose(["you can:\n\n- ", "vous saurez :\n\n- "]);
            assert!(opening.contains(lead), "{name}");
            assert!(session.slides(language)[0].body.contains("{{#list}}"), "{name}");
        }
    }
}

/// The share of their longer words that two texts have in common, in percent of those of the shorter text.
fn similarity(one: &str, other: &str) -> usize {
    let [one, other] = [one, other].map(|text| {
        let words = text.split(|letter: char| !letter.is_alphabetic());
        let long_words = words.filter(|word| word.chars().count() > 3);
        long_words.map(str::to_lowercase).collect::<BTreeSet<_>>()
    });
    100 * one.intersection(&other).count() / one.len().min(other.len()).max(1)
}

#[test]
fn no_review_repeats_or_rewords_another_question() {
    const SIMILARITY_MAX: usize = 60;
    let contents = Contents::of(Language::English);
    let pages = contents.pages().filter_map(|page| file(&format!("en/{}", page.path)));
    let whole_book: String = pages.collect();
    let of_questions = questions().iter().map(|question| (&question.id, &question.asks));
    let of_exercises = exercises().iter().map(|exercise| (&exercise.id, &exercise.asks));
    let asked: Vec<_> = of_questions.chain(of_exercises).collect();
    let mut reworded = Vec::new();
    for session in sessions() {
        let (_, review) = &session.parts(Language::English)[0];
        for insert in review.lines().filter(|line| line.starts_with("{{#question ")) {
            assert_eq!(whole_book.matches(insert).count(), 1, "{insert} is asked elsewhere too");
            let id = insert.trim_start_matches("{{#question ").trim_end_matches("}}");
            let (_, own) = asked.iter().find(|(known, _)| *known == id).unwrap();
            for (other_id, other) in asked.iter().filter(|(known, _)| *known != id) {
                for language in Language::ALL {
                    let percent = similarity(own.get(language), other.get(language));
                    if percent > SIMILARITY_MAX {
                        reworded.push(format!("{id} has {percent}% of the words of {other_id}"));
                    }
                }
            }
        }
    }
    assert!(reworded.is_empty(), "{}", reworded.join("\n"));
}

#[test]
fn ideas_come_before_their_labs_except_that_consensus_is_invented_first() {
    for (lesson, lab) in [
        ("replication/confirmed-and-gone", "store-labs/failover"),
        ("partition/last-television", "store-labs/failover"),
        ("connections/server-speaks", "chat-labs/room"),
        ("raft-in-pictures/who-leads", "consensus-labs/raft-vote"),
        ("log/two-logs", "consensus-labs/raft-log"),
    ] {
        assert!(taught_in(lesson) <= taught_in(lab), "{lesson}");
    }
    let consensus = taught_in("consensus-labs/agree");
    assert_eq!(taught_in("agreement/toy-consensus"), consensus);
    for session in sessions() {
        let is_invented_first = position(session, "test") < position(session, "concept");
        assert_eq!(is_invented_first, session.number == consensus, "{}", session.path);
    }
    let before_paxos = page(&sessions()[consensus - 1]).split("{{#part concept").next();
    assert!(!before_paxos.unwrap_or_default().contains("Paxos"));
}

#[test]
fn each_of_the_four_parts_ends_under_compose_with_the_program_of_its_last_session() {
    for (chapter, number) in [("queue", 2), ("store", 5), ("chat", 7), ("consensus", 10)] {
        assert_eq!(taught_in(&format!("{chapter}-labs/deploy")), number);
        let session = &sessions()[number - 1];
        assert!(position(session, "test") < position(session, "demo"), "{}", session.path);
        for command in ["archipel lab compose", "docker compose up", "docker compose down"] {
            assert!(page(session).contains(command), "{} lacks {command}", session.path);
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
fn a_session_does_not_refer_to_the_neighbours_of_its_lessons() {
    for session in sessions() {
        for (tag, phrases) in
            [("en", ["previous page", "next page"]), ("fr", ["page précédente", "page suivante"])]
        {
            let text =
                file(&format!("{tag}/{}", session.path)).unwrap_or_default().replace('\n', " ");
            assert!(!phrases.iter().any(|it| text.contains(it)), "{tag}/{}", session.path);
        }
    }
}

#[test]
fn the_contents_lead_to_each_page_once_and_a_lab_is_ticked_only_by_its_check() {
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
    assert!(contents.contains("data-tasks=\"sessions/01.md#test echo pay-once\""));
    assert!(!contents.contains("<details open"));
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
