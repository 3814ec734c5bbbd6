//! Responds to the book's pages, in `archipel learn` or as WebAssembly. A request is a JSON object whose field `ask`
//! names it. The response has a field `error` if the request is not valid.
//!
//! ```text
//!   problem {kind, seed, language}                a problem; `course/book/page/problems.js` describes its fields
//!   exam {secret, sessions, variants, language}   `papers`, each with its `code` and its `problems`
//! ```

use node_tester::language::Language;
use serde_json::{Value, json};

use crate::{
    Answer, Figure, Kind, Problem, Question, SECRET_LENGTH_MIN, VARIANTS_MAX,
    exam::{self, Paper},
};

/// Handles a request and returns the response, both in JSON.
#[must_use]
pub fn respond(request: &str) -> String {
    let request: Value = serde_json::from_str(request).unwrap_or_default();
    let language = Language::from_tag(request["language"].as_str().unwrap_or_default());
    let response = match request["ask"].as_str().unwrap_or_default() {
        "problem" => one_problem(&request, language),
        "exam" => whole_exam(&request, language),
        other => Err(format!("unknown request `{other}`")),
    };
    response.unwrap_or_else(|error| json!({ "error": error })).to_string()
}

fn one_problem(request: &Value, language: Language) -> Result<Value, String> {
    let id = request["kind"].as_str().unwrap_or_default();
    let kind = Kind::named(id).ok_or_else(|| format!("there is no kind of problem `{id}`"))?;
    let seed = request["seed"].as_u64().ok_or("`seed` must be a whole number")?;
    Ok(problem_json(kind, &kind.problem(seed, language), language))
}

fn whole_exam(request: &Value, language: Language) -> Result<Value, String> {
    let secret = request["secret"].as_str().unwrap_or_default().trim();
    if secret.chars().count() < SECRET_LENGTH_MIN {
        return Err(format!("`secret` must have at least {SECRET_LENGTH_MIN} characters"));
    }
    let count = request["variants"].as_u64().filter(|count| (1..=VARIANTS_MAX).contains(count));
    let count =
        count.ok_or_else(|| format!("`variants` must be a number from 1 to {VARIANTS_MAX}"))?;
    let sessions: Vec<usize> = serde_json::from_value(request["sessions"].clone())
        .map_err(|_| "`sessions` must be a list of numbers")?;
    let paper_json = |Paper { problems, code }: Paper| {
        let problems = problems.iter().map(|(kind, problem)| problem_json(kind, problem, language));
        json!({ "code": code, "problems": problems.collect::<Value>() })
    };
    let papers = exam::papers(secret, &sessions, count, language);
    Ok(json!({ "papers": papers.into_iter().map(paper_json).collect::<Value>() }))
}

fn problem_json(kind: &Kind, problem: &Problem, language: Language) -> Value {
    let figure = match &problem.figure {
        Figure::Table(rows) => json!({ "rows": rows }),
        Figure::Diagram { kind, parts, lines, description } => {
            json!({ "kind": kind, "parts": parts, "lines": lines, "description": description })
        }
    };
    json!({
        "kind": kind.id,
        "title": kind.title(language),
        "statement": problem.statement,
        "figure": figure,
        "questions": problem.questions.iter().map(question_json).collect::<Value>(),
    })
}

fn question_json(Question { asks, answer, why }: &Question) -> Value {
    let input = match answer {
        Answer::One { .. } => "radio",
        Answer::Several { .. } => "checkbox",
        Answer::Numbers(_) => "text",
    };
    json!({ "asks": asks, "input": input, "choices": answer.choices(), "key": answer.key(), "why": why })
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    fn error_of(request: &Value) -> Value {
        serde_json::from_str::<Value>(&super::respond(&request.to_string())).unwrap()["error"]
            .take()
    }

    #[test]
    fn a_request_that_is_not_valid_gets_an_error_that_names_its_mistake() {
        let problem = json!({ "ask": "problem", "kind": "paxos", "seed": 7 });
        let exam =
            json!({ "ask": "exam", "secret": "twelve chars", "sessions": [3], "variants": 2 });
        for (valid, field, value, error) in [
            (&problem, "ask", json!("key"), "unknown request `key`"),
            (&problem, "kind", json!("zab"), "there is no kind of problem `zab`"),
            (&problem, "seed", json!(-1), "`seed` must be a whole number"),
            (&exam, "secret", json!("exam 2027     "), "`secret` must have at least 12 characters"),
            (&exam, "variants", json!(61), "`variants` must be a number from 1 to 60"),
            (&exam, "sessions", json!("all"), "`sessions` must be a list of numbers"),
        ] {
            let mut request = valid.clone();
            assert_eq!(error_of(&request), Value::Null);
            request[field] = value;
            assert_eq!(error_of(&request), error);
        }
    }
}
