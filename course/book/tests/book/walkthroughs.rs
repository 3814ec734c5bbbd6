//! Each starter is explained before the reader edits it, with its own lines.

use book::{Contents, Language, expand, file, sessions};
use labs::{CodeLanguage, Version, labs};

#[test]
fn each_editor_comes_after_the_walkthrough_of_its_starter() {
    for page in Contents::of(Language::English).pages() {
        let text = file(&format!("en/{}", page.path)).expect("the page exists");
        for (offset, insert) in text.match_indices("{{#lab ") {
            let arguments = text[offset + insert.len()..].split("}}").next().unwrap_or_default();
            let name = arguments.split(' ').next().unwrap_or_default();
            let starter = if arguments.ends_with(" short") { arguments } else { name };
            let wanted = format!("{{{{#walkthrough {starter}}}}}");
            assert!(text[..offset].contains(&wanted), "{} lacks {wanted}", page.path);
        }
    }
}

#[test]
fn a_walkthrough_shows_an_example_state_and_quotes_only_lines_of_the_readers_starter() {
    let long = labs().map(|lab| (lab, Version::Starter, ""));
    let short = labs().filter(|lab| lab.has_short_starter());
    for (lab, version, suffix) in
        long.chain(short.map(|lab| (lab, Version::ShortStarter, " short")))
    {
        let insert = format!("{{{{#walkthrough {}{suffix}}}}}", lab.name);
        for language in Language::ALL {
            let page = expand(&insert, language, "../").unwrap_or_else(|error| panic!("{error}"));
            assert!(page.contains("class=\"state\"") && !page.contains("{{"), "{page}");
            for code_language in CodeLanguage::IN_BOOK {
                let starter = lab.code(code_language, version, language).expect("it has a starter");
                let fence = format!("```{}\n", code_language.name().to_lowercase());
                assert!(page.contains(&fence), "{insert}");
                let blocks = page.split(&fence).skip(1);
                for line in blocks.flat_map(|block| block.lines().take_while(|line| *line != "```"))
                {
                    assert!(line.ends_with(" …") || starter.contains(line), "{insert}: {line}");
                }
            }
        }
    }
}

#[test]
fn sessions_show_some_rules_and_fold_the_others() {
    const FOLD: &str = "<details class=\"optional rules\">";
    for language in Language::ALL {
        let page = |path: &str| file(&format!("{}/{path}", language.tag())).unwrap_or_default();
        for session in sessions() {
            assert!(page(&session.path).contains(FOLD), "{} shows all rules", session.path);
        }
        let (shown, folded) = page("sessions/09.md").split_once(FOLD).expect("it has a fold");
        let has = |text: &str| ["- `grant`", "- `heartbeat`"].map(|rule| text.contains(rule));
        assert_eq!([shown, folded].map(has), [[true, false], [false, true]]);
    }
}

#[test]
fn the_solution_of_a_short_starter_has_its_ready_made_code() {
    let saves = |insert| expand(insert, Language::English, "../").unwrap().contains("disk.append");
    assert!(saves("{{#solution work-queue short}}") && !saves("{{#solution work-queue}}"));
}

#[test]
fn a_long_solution_begins_with_the_lines_of_the_learner() {
    let text = expand("{{#solution raft-vote short}}", Language::English, "../").unwrap();
    let listings: Vec<&str> = text.split("```").skip(1).step_by(2).collect();
    let [own, whole, ..] = listings[..] else { panic!("{text}") };
    assert!(own.lines().count() < 40 && whole.lines().count() > 200, "{own}");
    assert!(own.contains("class Raft") && own.contains("random.uniform") && !own.contains("TODO"));
}
