//! French starters and solutions have French comments, and the same code as the English ones.

use archipel_labs::{CodeLanguage, Comments, Lab, LabFolder, Version, fill_numbers, labs};
use node_tester::language::Language;

use crate::judge::folder;

const COLUMNS_MAX: usize = 120;

/// Each program that a learner can get from a lab.
fn programs(lab: &Lab) -> impl Iterator<Item = (CodeLanguage, Version)> {
    let short = lab.has_short_starter().then_some(Version::ShortStarter);
    let versions = [Version::Starter, Version::Solution].into_iter().chain(short);
    versions.flat_map(|version| lab.code_languages().map(move |language| (language, version)))
}

#[test]
fn each_comment_is_translated_and_each_translation_is_used() {
    let mut problems = Vec::new();
    let mut used = Vec::new();
    for lab @ Lab { name, .. } in labs() {
        for (code_language, version) in programs(lab) {
            let texts =
                Language::ALL.map(|language| lab.code(code_language, version, language).unwrap());
            let [english, french] =
                texts.each_ref().map(|text| Comments::find(text, code_language));
            // A line that only names some code is the same in both languages.
            let is_prose = |text: &str| text.split('`').step_by(2).any(|part| part.contains(' '));
            for text in french.iter().filter(|text| english.contains(text)) {
                if !text.starts_with('`') || is_prose(text) {
                    problems.push(format!("{name}: comments.toml lacks: {text}"));
                }
            }
            let translated = texts[1].lines().filter(|line| !line.contains("TODO"));
            for line in translated.filter(|line| line.chars().count() > COLUMNS_MAX) {
                problems.push(format!("{name}: this line is too long: {line}"));
            }
            let [in_english, in_french] = texts.each_ref().map(|text| text.matches("TODO").count());
            assert_eq!(in_english, in_french, "each task of {name} needs `en:` and `fr:`");
            used.extend(english.into_iter().map(str::to_owned));
        }
    }
    for Lab { name, .. } in labs() {
        for comment in Comments::read(&folder(name)).unwrap().0 {
            if !used.contains(&fill_numbers(&comment.english).into_owned()) {
                problems.push(format!("{name}: no program has: {}", comment.english));
            }
        }
    }
    problems.sort();
    problems.dedup();
    assert!(problems.is_empty(), "{}", problems.join("\n"));
}

#[test]
fn an_unchanged_starter_is_recognized_with_comments_in_either_language() {
    let lab = Lab::named("raft-vote").unwrap();
    for code_language in CodeLanguage::IN_BOOK {
        for starter in [Version::Starter, Version::ShortStarter] {
            let texts = lab.starter_texts(code_language, starter);
            assert!(texts[1].contains("Compte une voix."));
            assert!(texts[2].contains("Counts a vote.") && texts[2].contains("Complétez"));
            for text in texts {
                assert!(lab.has_code_of(&text.replace('\n', "\r\n"), code_language, starter));
                assert!(!lab.has_code_of(&text.replace("= 0", "= 1"), code_language, starter));
            }
        }
    }
}

fn read(text: &str) -> Result<Comments, String> {
    let files = vec![(Comments::FILE.to_owned(), text.into())];
    let folder = LabFolder { name: "mine".into(), path: "./mine".into(), files };
    Comments::read(&folder).map_err(|error| error.to_string())
}

#[test]
fn only_whole_lines_of_comments_are_translated() {
    let comments = read("[[comments]]\r\nen = 'A vote.'\r\nfr = 'Une voix.'").unwrap();
    let program = "/**\n * A vote.\n */\nf('\\' // x'); // A vote.\r\ng('A vote.'); // No. A vote.";
    let french = comments.translate(program, Language::French);
    assert_eq!(french, program.replacen("A vote.", "Une voix.", 2));
    assert_eq!(comments.translate(&french, Language::English), program);
    assert_eq!(comments.untranslated(program, CodeLanguage::TypeScript), ["No. A vote."]);
    let program = "\"\"\"A vote.\n\n    More.\n\"\"\"\nhalf = n // 2  # Half.";
    assert_eq!(comments.untranslated(program, CodeLanguage::Python), ["More.", "Half."]);
}

#[test]
fn a_translation_that_would_end_its_comment_is_refused() {
    let error = read("[[comments]]\nen = 'A vote.'\nfr = \"Une\\nvoix.\"").unwrap_err();
    assert!(
        error.starts_with("./mine/comments.toml, line 3: This comment is empty, or"),
        "{error}"
    );
}
