//! Writes `results.json`, as <https://gradescope-autograders.readthedocs.io/en/latest/specs/> defines it.

use node_tester::language::Language;
use serde_json::{Value, json};

use crate::{
    Row, Rubric, TextRules,
    reports::{Ending, TestCase, test_cases},
};

/// Formats the result of one submission, scored out of 100. Gradescope shows all of this text to the student.
#[must_use]
pub fn gradescope_results(row: &Row, rubric: &Rubric, rules: TextRules) -> String {
    let tests =
        test_cases(row, rubric, rules).into_iter().map(|TestCase { name, ending }| match ending {
            None => json!({ "name": name, "status": "passed" }),
            Some(Ending { message, text, .. }) => {
                let output = (rules.escape)(format!("{message}\n\n{text}").trim());
                json!({ "name": name, "status": "failed", "output": output })
            }
        });

    // Gradescope refuses results without a score.
    let placeholder = row.score.is_none().then(|| {
        rubric.language().choose([
            "This submission could not be graded, so the 0 is only a placeholder. The reason follows. If it is not in \
             your program, tell your teacher.",
            "Ce rendu n'a pas pu être noté : le 0 est provisoire. En voici la raison. Si elle ne vient pas de votre \
             programme, prévenez votre enseignant.",
        ])
    });
    let remarks = row.remarks();
    let output: Vec<&str> = placeholder.into_iter().chain(remarks.as_deref()).collect();

    let results = json!({
        "score": row.score.unwrap_or(0),
        "output": (rules.escape)(&output.join("\n")),
        // The default format would render what the program has printed as HTML.
        "output_format": "text",
        "test_output_format": "text",
        "test_name_format": "text",
        "extra_data": { "needs_review": row.score.is_none() },
        "tests": tests.collect::<Value>(),
    });
    format!("{results:#}\n")
}

/// True for results that this module has written, even if a teacher has changed the score.
#[must_use]
pub fn is_gradescope_results(text: &str) -> bool {
    serde_json::from_str::<Value>(text).is_ok_and(|results| {
        results["score"].is_number() && results["extra_data"]["needs_review"].is_boolean()
    })
}

/// The results of an autograder that could not run at all, in one line.
pub(crate) fn failure_results(language: Language) -> String {
    let output = language.choose([
        "The autograder has failed, so the 0 is only a placeholder. Tell your teacher, who can read its log.",
        "Le correcteur a échoué : le 0 est provisoire. Prévenez votre enseignant, qui peut lire son journal.",
    ]);
    json!({ "score": 0, "output": output, "extra_data": { "needs_review": true } }).to_string()
}
