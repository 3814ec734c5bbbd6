//! The check of session 9's short starter judges the comparison of logs, which the full starter does not ask for.

use archipel_labs::{CodeLanguage, Lab, Place, Plan, Version};
use node_tester::language::Language;

use crate::judge::{grade_text, solution};

const COMPARISON: &str =
    r#"(body["last_term"], body["last_index"]) >= (self.log[-1]["term"], self.last_index)"#;

/// The rule that a program breaks in the short starter's own scene.
fn broken_rule(code_language: CodeLanguage, program: &str) -> Option<&'static str> {
    let lab = Lab::named("raft-vote").unwrap();
    let plan = Plan::whole(lab, Language::English).only(Place::Scene(lab.short_scene.unwrap()));
    let failure = grade_text(plan, code_language, program).first_failure()?;
    println!("{}\n", failure.story);
    Some(failure.rule)
}

fn short_solution(lab: &str, code_language: CodeLanguage) -> String {
    let lab = Lab::named(lab).unwrap();
    lab.program(code_language, Version::ShortSolution, Language::English).unwrap()
}

#[test]
fn the_solution_of_the_full_starter_passes_the_election_restriction() {
    assert_eq!(
        broken_rule(CodeLanguage::Python, &solution("raft-vote", CodeLanguage::Python)),
        None
    );
}

#[test]
fn a_program_cannot_evade_the_election_restriction_by_withholding_its_log() {
    let solution = short_solution("raft-vote", CodeLanguage::Python);
    let program = solution.replace(COMPARISON, "True").replace(
        r#"**previous, "entries": entries"#,
        r#""prev_index": 0, "prev_term": 0, "entries": []"#,
    );
    assert_eq!(broken_rule(CodeLanguage::Python, &program), Some("replicate"));
}

#[test]
fn only_a_solution_of_the_full_starter_lacks_the_ready_made_code() {
    let lab = Lab::named("raft-vote").unwrap();
    for code_language in CodeLanguage::IN_BOOK {
        let short = short_solution("raft-vote", code_language);
        for program in [short.replace("peer", "other"), short.replace("    ", "\t"), short] {
            assert!(!lab.lacks_ready_made_code(&program, code_language));
        }
        assert!(lab.lacks_ready_made_code(&solution("raft-vote", code_language), code_language));
    }
}

#[test]
#[ignore = "needs Node: `cargo xtask ci --only real` runs it"]
fn only_a_correct_comparison_of_logs_passes_the_election_restriction() {
    for code_language in CodeLanguage::IN_BOOK {
        for lab in ["raft-vote", "raft-log"] {
            assert_eq!(broken_rule(code_language, &short_solution(lab, code_language)), None);
        }
    }
    let solution = short_solution("raft-vote", CodeLanguage::Python);
    let terms = r#"body["last_term"] >= self.log[-1]["term"]"#;
    let indexes = r#"body["last_index"] >= self.last_index"#;
    for (comparison, rule) in [
        ("True", "up-to-date"),
        (terms, "up-to-date"),
        (indexes, "up-to-date"),
        (&format!("{terms} or {indexes}"), "up-to-date"),
        (&format!("{terms} and {indexes}"), "grant"),
        (&COMPARISON.replace(">=", ">"), "grant"),
    ] {
        let program = solution.replace(COMPARISON, comparison);
        assert_eq!(broken_rule(CodeLanguage::Python, &program), Some(rule), "{comparison}");
    }
}
