//! Writes the results of checks as a gradebook (`--csv`) and as a JUnit report (`--junit`).
//!
//! Both are made from the objects that `--json` prints, so the three cannot disagree.

use std::{
    fs::{self, File},
    io,
    path::{Path, PathBuf},
};

use clap::Args;
use command::{
    exit::{CommandError, CommandResult},
    invocation::adapt,
    table::{escape_line, escape_lines},
};
use labs::Plan;
use serde_json::Value;
use tester::language::Language;

/// The points for the scenes, with all generated ones as one. The rest of 100 is given if the whole check passes.
const SCENE_POINTS: u64 = 70;

/// The columns of the gradebook, and the fields of the JSON from which they come.
const COLUMNS: [(&str, &str); 13] = [
    ("name", "/name"),
    ("id", "/id"),
    ("score", "/score"),
    ("passed", "/passed"),
    ("scenes passed", "/scenes/passed"),
    ("scenes", "/scenes/total"),
    ("first failure", "/failure/rule"),
    ("command", "/failure/command"),
    ("note", "/note"),
    ("late", "/late"),
    ("submission", "/submission"),
    ("program", "/program"),
    ("story", "/failure/story"),
];
/// A cell of Excel holds 32,767 characters.
const CELL_CHARACTERS_MAX: usize = 8000;
/// How the names of months begin, in English and in French.
const MONTHS: [&str; 17] = [
    "jan", "feb", "mar", "apr", "may", "jun", "jul", "aug", "sep", "oct", "nov", "dec", "fév",
    "avr", "mai", "jui", "déc",
];

/// The files to which results are written.
#[derive(Args, Clone, Debug)]
pub(in crate::lab::course) struct ReportOptions {
    /// Write a gradebook for a spreadsheet to this file.
    #[arg(long, value_name = "FILE", conflicts_with = "watch", help_heading = super::HEADING)]
    csv: Option<PathBuf>,
    /// Write a JUnit report for CI and autograders to this file.
    #[arg(long, value_name = "FILE", conflicts_with = "watch", help_heading = super::HEADING)]
    junit: Option<PathBuf>,
}

impl ReportOptions {
    pub(in crate::lab::course) const fn is_any(&self) -> bool {
        self.csv.is_some() || self.junit.is_some()
    }

    /// Fails if a file cannot be written, as while Excel has it open. Nothing is changed.
    pub(in crate::lab::course) fn check_files(&self) -> CommandResult<()> {
        self.csv.iter().chain(&self.junit).try_for_each(|path| {
            let is_new = !path.exists();
            File::options().append(true).create(true).open(path).map_err(failure(path))?;
            if is_new { fs::remove_file(path).map_err(failure(path)) } else { Ok(()) }
        })
    }

    pub(in crate::lab::course) fn write(
        &self,
        results: &[Value],
        plan: &Plan,
    ) -> CommandResult<()> {
        if let Some(path) = &self.csv {
            fs::write(path, gradebook(results, plan.language)).map_err(failure(path))?;
        }
        if let Some(path) = &self.junit {
            fs::write(path, junit(results, plan)).map_err(failure(path))?;
        }
        Ok(())
    }
}

fn failure(path: &Path) -> impl Fn(io::Error) -> CommandError {
    move |error| {
        let message = format!("{} cannot be written: {error}.", path.display());
        CommandError::from_io_error(&error, escape_line(&message))
    }
}

/// From 0 to 100; `None` if a person must look at the submission.
pub(super) fn score(result: &Value) -> Option<u64> {
    if result["passed"] == true {
        return Some(100);
    }
    let count =
        |field: &str| result["scenes"][field].as_u64().filter(|_| result["failure"].is_object());
    Some((SCENE_POINTS * count("passed")?).checked_div(count("total")?).unwrap_or(0))
}

/// What a teacher should read: why there is no score, or what was doubtful.
pub(super) fn note(result: &Value) -> Option<&str> {
    ["error", "undecided", "note"].iter().find_map(|field| result[field].as_str())
}

/// Excel needs the byte order mark to recognize UTF-8, and expects semicolons where a comma is the decimal sign.
fn gradebook(results: &[Value], language: Language) -> String {
    let separator = language.choose([",", ";"]);
    let row = |result: &Value| {
        COLUMNS.map(|(_, field)| match result.pointer(field) {
            _ if field == "/note" => note(result).map(text_cell).unwrap_or_default(),
            Some(Value::String(id)) if field == "/id" && is_plain_number(id) => id.clone(),
            Some(Value::String(text)) => text_cell(text),
            Some(Value::Bool(flag)) => if *flag { "yes" } else { "no" }.to_owned(),
            Some(Value::Number(number)) => number.to_string(),
            _ => String::new(),
        })
    };
    let rows =
        [COLUMNS.map(|(title, _)| title.to_owned())].into_iter().chain(results.iter().map(row));
    rows.fold("\u{feff}".to_owned(), |text, row| text + &row.join(separator) + "\r\n")
}

/// True for a number that a spreadsheet keeps as it is: it has no leading zero, and at most 15 digits.
fn is_plain_number(text: &str) -> bool {
    text.parse::<u64>().is_ok_and(|number| number.to_string() == text && text.len() <= 15)
}

/// A quoted cell. It begins with an apostrophe if a spreadsheet would take it for a formula, a number or a date.
fn text_cell(text: &str) -> String {
    let lowercase = text.to_lowercase();
    let rest = lowercase.trim_start_matches(char::is_alphabetic);
    let is_date = MONTHS.iter().any(|month| lowercase.starts_with(month))
        && !rest.is_empty()
        && !rest.contains(char::is_alphabetic);
    let is_value = ["true", "false", "vrai", "faux"].contains(&lowercase.trim());
    let mark = if is_date || is_value || !text.starts_with(char::is_alphabetic) { "'" } else { "" };
    let text: String = escape_lines(text).chars().take(CELL_CHARACTERS_MAX).collect();
    format!("\"{mark}{}\"", text.replace('"', "\"\""))
}

/// How a test case has ended: the name of its element, its message and its text. `None` if it has passed.
type Ending<'a> = Option<(&'static str, &'a str, String)>;

/// A test case for each written scene, and one for all that follows them.
fn test_cases<'a>(result: &'a Value, plan: &Plan) -> Vec<(&'static str, Ending<'a>)> {
    let text = |field: &str| result.pointer(field).and_then(Value::as_str).unwrap_or_default();
    let Some(failed) = result["scenes"]["failed"].as_array() else {
        return vec![("submission", Some(("error", text("/error"), String::new())))];
    };
    let story = format!("{}\n\n{}", text("/failure/story"), text("/failure/command"));
    let first = Some(("failure", text("/failure/rule"), story));
    let skipped = Some(("skipped", "an earlier scene has failed", String::new()));
    let mut passed = result["scenes"]["passed"].as_u64().unwrap_or_default();
    let scene = |name: &'static str| match failed.iter().position(|failed| failed == name) {
        Some(0) => first.clone(),
        Some(_) => {
            Some(("failure", "failed", adapt(&format!("archipel lab check --scene {name}"))))
        }
        None if passed == 0 => skipped.clone(),
        None => {
            passed -= 1;
            None
        }
    };
    let names = plan.scenes.iter().filter(|scene| !scene.is_generated()).map(|scene| scene.name);
    let mut cases: Vec<_> = names.clone().zip(names.map(scene)).collect();
    let rest = match result["undecided"].as_str() {
        _ if result["passed"] == true => None,
        Some(reason) => Some(("error", reason, String::new())),
        None if cases.iter().any(|(_, ending)| ending.is_some()) => skipped,
        None => first,
    };
    cases.push(("random tests", rest));
    cases
}

fn junit(results: &[Value], plan: &Plan) -> String {
    let mut lines = vec![r#"<?xml version="1.0" encoding="UTF-8"?>"#.to_owned()];
    lines.push(format!(r#"<testsuites name="{}">"#, escape_xml(&plan.lab.name)));
    for result in results {
        let name = result["name"].as_str().unwrap_or(&plan.lab.name);
        let id = result["id"].as_str().map(|id| format!(" {id}")).unwrap_or_default();
        let (suite, cases) = (escape_xml(&format!("{name}{id}")), test_cases(result, plan));
        let endings = || cases.iter().filter_map(|(_, ending)| ending.as_ref());
        let [failures, errors, skipped] = ["failure", "error", "skipped"]
            .map(|kind| endings().filter(|(element, ..)| *element == kind).count());
        lines.push(format!(
            r#"  <testsuite name="{suite}" tests="{}" failures="{failures}" errors="{errors}" skipped="{skipped}">"#,
            cases.len()
        ));
        for (case, ending) in &cases {
            let ending = ending.as_ref().map(|(element, message, text)| {
                let (message, text) = (escape_xml(message), escape_xml(text));
                format!(r#"<{element} message="{message}">{text}</{element}>"#)
            });
            let ending = ending.unwrap_or_default();
            lines.push(format!(
                r#"    <testcase classname="{suite}" name="{case}">{ending}</testcase>"#
            ));
        }
        lines.push("  </testsuite>".to_owned());
    }
    lines.join("\n") + "\n</testsuites>\n"
}

/// XML has no way to write most control characters, U+FFFE or U+FFFF.
fn escape_xml(text: &str) -> String {
    let text = escape_lines(text).replace(['\u{fffe}', '\u{ffff}'], "\u{fffd}");
    text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;").replace('"', "&quot;")
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::{Language, Plan, score, test_cases, text_cell};

    #[test]
    fn a_failure_after_the_written_scenes_is_a_failed_test_case() {
        let plan = Plan::whole(labs::Lab::named("pay-once").unwrap(), Language::English);
        let scenes = json!({ "passed": plan.scenes.len() - 1, "failed": ["random-4:2"] });
        let result = json!({ "passed": false, "scenes": scenes, "failure": { "rule": "once" } });
        let cases = test_cases(&result, &plan);
        let ended = cases.iter().filter_map(|(name, ending)| Some((*name, ending.as_ref()?.0)));
        assert_eq!(ended.collect::<Vec<_>>(), [("random tests", "failure")]);
    }

    #[test]
    fn a_name_stays_text() {
        for name in
            ["=1+1", "+33", "-x", "@ann", "007", "1e5", "3/4", "jan-5", "Dec1", "TRUE", " =1"]
        {
            assert_eq!(text_cell(name), format!("\"'{name}\""));
        }
        for name in ["Zoé", "Jan", "Mary Lee", "lee, ann; 2"] {
            assert_eq!(text_cell(name), format!("\"{name}\""));
        }
        assert_eq!(text_cell("a \"b\""), "\"a \"\"b\"\"\"");
    }

    #[test]
    fn only_a_whole_check_gives_all_points_and_only_a_verdict_gives_any() {
        let failed = |passed, total| json!({ "failure": {}, "scenes": { "passed": passed, "total": total } });
        assert_eq!(
            [failed(4, 4), failed(2, 4), failed(0, 0)].map(|it| score(&it)),
            [70, 35, 0].map(Some)
        );
        assert_eq!(score(&json!({ "passed": true })), Some(100));
        assert_eq!(score(&json!({ "undecided": "", "scenes": { "passed": 4, "total": 4 } })), None);
    }
}
