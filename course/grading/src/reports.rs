//! Writes the results of checks as a gradebook (`--csv`) and as a JUnit report (`--junit`).

use std::collections::BTreeSet;

use lab_check::CheckResult;
use projects::{Project, StageVerdict};

use crate::{Row, Rubric, TextRules, csv, row::Outcome, term};

/// A column of the gradebook: its title, and the function that computes its cell from a row.
type Column = (&'static str, fn(&Row) -> Option<Cell>);

const COLUMNS: [Column; 14] = [
    ("name", |row| text(&row.author.name)),
    ("id", |row| {
        row.author
            .id
            .clone()
            .map(|id| if is_plain_number(&id) { Cell::Plain(id) } else { Cell::Text(id) })
    }),
    ("score", |row| number(row.score?)),
    ("passed", |row| flag(row.has_passed())),
    ("scenes passed", |row| number(row.result()?.counts().passed)),
    ("scenes", |row| number(row.result()?.counts().total)),
    ("first failure", |row| text(&row.failure()?.rule)),
    ("command", |row| text(&row.failure()?.command)),
    ("note", |row| text(&row.remarks()?)),
    ("late", |row| flag(row.late?)),
    ("submission", |row| text(&row.submission)),
    ("program", |row| text(row.program.as_ref()?)),
    ("story", |row| text(&row.failure()?.story)),
    ("handed in", |row| row.handed_in().map(Cell::Plain)),
];
/// Longer cells are truncated, to stay well within Excel's limit of 32,767 characters.
const CELL_CHARACTERS_MAX: usize = 8000;
/// The header of a gradebook is among its first lines: a teacher may have added a title above it.
const HEADER_LINES_MAX: usize = 10;
/// Prefixes of English and French month names, which a spreadsheet may read as dates.
const MONTHS: [&str; 17] = [
    "jan", "feb", "mar", "apr", "may", "jun", "jul", "aug", "sep", "oct", "nov", "dec", "fév",
    "avr", "mai", "jui", "déc",
];

enum Cell {
    Plain(String),
    Text(String),
}

fn text(text: &str) -> Option<Cell> {
    (!text.is_empty()).then(|| Cell::Text(text.to_owned()))
}

fn number(number: usize) -> Option<Cell> {
    Some(Cell::Plain(number.to_string()))
}

fn flag(is_set: bool) -> Option<Cell> {
    Some(Cell::Plain(if is_set { "yes" } else { "no" }.to_owned()))
}

/// Formats the rows as CSV. Excel needs the byte order mark to recognize UTF-8, and expects semicolons in locales that
/// use a decimal comma.
#[must_use]
pub fn gradebook(rows: &[Row], rubric: &Rubric, rules: TextRules) -> String {
    let counted = if matches!(rubric, Rubric::Project(..)) { "stages" } else { "scenes" };
    let separator = rubric.language().choose([",", ";"]);
    let cells = |row: &Row| {
        COLUMNS.map(|(_, cell)| match cell(row) {
            Some(Cell::Text(text)) => text_cell(&(rules.escape)(&text)),
            Some(Cell::Plain(text)) => text,
            None => String::new(),
        })
    };
    let header = COLUMNS.map(|(title, _)| title.replace("scenes", counted));
    let lines = [header].into_iter().chain(rows.iter().map(cells));
    lines.fold("\u{feff}".to_owned(), |text, line| text + &line.join(separator) + "\r\n")
}

/// True for the gradebook of one assignment or of a term, even if a teacher has edited it in a spreadsheet.
#[must_use]
pub fn is_gradebook(text: &str) -> bool {
    text.trim_start().lines().take(HEADER_LINES_MAX).any(|line| {
        let titles: BTreeSet<&str> = line
            .split([',', ';', '\t'])
            .map(|cell| cell.trim_matches(['"', '\'', '\u{feff}']))
            .collect();
        is_header(&titles) || term::is_header(&titles)
    })
}

/// True if the titles include most of [`COLUMNS`]. A teacher may have deleted some columns, and a student's own table
/// may share a few.
fn is_header(titles: &BTreeSet<&str>) -> bool {
    COLUMNS.iter().filter(|(title, _)| titles.contains(title)).count() > COLUMNS.len() / 2
}

/// True for a number that a spreadsheet keeps as it is: it has no leading zero, and at most 15 digits.
pub(crate) fn is_plain_number(text: &str) -> bool {
    text.parse::<u64>().is_ok_and(|number| number.to_string() == text && text.len() <= 15)
}

/// A quoted cell. It begins with an apostrophe if a spreadsheet would take it for a formula, a number or a date.
pub(crate) fn text_cell(text: &str) -> String {
    let lowercase = text.to_lowercase();
    let rest = lowercase.trim_start_matches(char::is_alphabetic);
    let is_date = MONTHS.iter().any(|month| lowercase.starts_with(month))
        && !rest.is_empty()
        && !rest.contains(char::is_alphabetic);
    let is_value = ["true", "false", "vrai", "faux"].contains(&lowercase.trim());
    let mark = if is_date || is_value || !text.starts_with(char::is_alphabetic) { "'" } else { "" };
    let text: String = text.chars().take(CELL_CHARACTERS_MAX).collect();
    csv::quote(&format!("{mark}{text}"))
}

/// A test case in a JUnit or Gradescope report.
pub(crate) struct TestCase<'a> {
    pub(crate) name: &'static str,
    /// `None` if the test case has passed.
    pub(crate) ending: Option<Ending<'a>>,
}

/// How a test case ended, if it did not pass.
#[derive(Clone)]
pub(crate) struct Ending<'a> {
    /// The name of the JUnit element.
    element: &'static str,
    pub(crate) message: &'a str,
    pub(crate) text: String,
}

impl<'a> Ending<'a> {
    const fn failure(message: &'a str, text: String) -> Self {
        Self { element: "failure", message, text }
    }

    const fn error(message: &'a str) -> Self {
        Self { element: "error", message, text: String::new() }
    }

    const fn skipped(message: &'a str) -> Self {
        Self { element: "skipped", message, text: String::new() }
    }
}

/// Builds a test case for each scripted scene, and one more for all the random tests together, if there are any.
pub(crate) fn test_cases<'a>(row: &'a Row, rubric: &Rubric, rules: TextRules) -> Vec<TestCase<'a>> {
    let result = match &row.outcome {
        Outcome::Checked(result) => result,
        Outcome::Unchecked { error, .. } => {
            return vec![TestCase { name: "submission", ending: Some(Ending::error(error)) }];
        }
    };
    let first = row.failure().map(|failure| {
        Ending::failure(&failure.rule, format!("{}\n\n{}", failure.story, failure.command))
    });
    let plan = match rubric {
        Rubric::Lab(plan) => plan,
        Rubric::Project(project, _) => return stage_cases(project, result, rules),
    };

    // The result lists the failed scenes, but only counts the passed scenes. Any scenes beyond that count were skipped.
    let skipped = Some(Ending::skipped("an earlier scene has failed"));
    let mut passed = result.scenes.passed;
    let failed = &result.scenes.failed;
    let mut ending_of = |name: &'static str| match failed.iter().position(|failed| failed == name) {
        Some(0) => first.clone(),
        Some(_) => Some(Ending::failure(
            "failed",
            (rules.adapt)(&format!("archipel lab check --scene {name}")),
        )),
        None if passed == 0 => skipped.clone(),
        None => {
            passed -= 1;
            None
        }
    };
    let names = plan.scenes.iter().filter(|scene| !scene.is_generated()).map(|scene| scene.name);
    let mut cases: Vec<_> = names.map(|name| TestCase { name, ending: ending_of(name) }).collect();

    let has_random_tests =
        plan.seed_count() > 0 || plan.scenes.iter().any(|scene| scene.is_generated());
    let has_failed_case = cases.iter().any(|case| case.ending.is_some());
    let rest = match result.undecided.as_deref() {
        None if !has_random_tests && (result.passed || has_failed_case) => return cases,
        _ if result.passed => None,
        Some(reason) => Some(Ending::error(reason)),
        None if has_failed_case => skipped,
        None => first,
    };
    cases.push(TestCase { name: "random tests", ending: rest });
    cases
}

/// A test case for each stage of a project.
fn stage_cases<'a>(
    project: &'static Project,
    result: &'a CheckResult,
    rules: TextRules,
) -> Vec<TestCase<'a>> {
    let ending = |name: &'static str| {
        let Some(played) = result.stage_results.iter().find(|played| played.stage == name) else {
            return Some(Ending::skipped("this stage was not checked"));
        };
        let first = result.failure.as_ref().filter(|first| first.rule == name);
        let command = first.map_or_else(
            || (rules.adapt)(&format!("archipel lab check --lab {} --stage {name}", project.name)),
            |first| first.command.clone(),
        );
        match played.verdict {
            StageVerdict::Passed => None,
            StageVerdict::Failed => {
                Some(Ending::failure(name, format!("{}\n\n{command}", played.story)))
            }
            StageVerdict::Undecided => Some(Ending::error(&played.summary)),
        }
    };
    project
        .required_stages()
        .iter()
        .map(|stage| TestCase { name: &stage.name, ending: ending(&stage.name) })
        .collect()
}

/// Formats the rows as a JUnit report, with one test suite per row.
#[must_use]
pub fn junit(rows: &[Row], rubric: &Rubric, rules: TextRules) -> String {
    let title = rubric.assignment().name();
    let escape_xml = |text: &str| escape_xml(&(rules.escape)(text));
    let mut lines = vec![r#"<?xml version="1.0" encoding="UTF-8"?>"#.to_owned()];
    lines.push(format!(r#"<testsuites name="{}">"#, escape_xml(title)));

    for row in rows {
        let name = if row.author.name.is_empty() { title } else { &row.author.name };
        let id = row.author.id.as_ref().map(|id| format!(" {id}")).unwrap_or_default();
        let suite = escape_xml(&format!("{name}{id}"));
        let cases = test_cases(row, rubric, rules);
        let endings = || cases.iter().filter_map(|case| case.ending.as_ref());
        let [failures, errors, skipped] = ["failure", "error", "skipped"]
            .map(|kind| endings().filter(|ending| ending.element == kind).count());
        lines.push(format!(
            r#"  <testsuite name="{suite}" tests="{}" failures="{failures}" errors="{errors}" skipped="{skipped}">"#,
            cases.len()
        ));

        for TestCase { name: case, ending } in &cases {
            let ending = ending.as_ref().map(|Ending { element, message, text }| {
                let message = escape_xml(message);
                let text = escape_xml(text);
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

/// True for a JUnit report from any tool: an XML file whose root element is `testsuite` or `testsuites`.
#[must_use]
pub fn is_junit(text: &str) -> bool {
    let mut rest = text.trim_start();
    while let Some(after) = skip_prolog_item(rest) {
        rest = after.trim_start();
    }
    rest.starts_with("<testsuite")
}

/// Returns the XML that follows a leading comment, declaration or document type.
fn skip_prolog_item(xml: &str) -> Option<&str> {
    [("<!--", "-->"), ("<?", "?>"), ("<!DOCTYPE", ">")]
        .into_iter()
        .find_map(|(start, end)| Some(xml.strip_prefix(start)?.split_once(end)?.1))
}

/// True if `earlier` begins like `report`, which [`junit`] has written, and so is a report on the same assignment.
#[must_use]
pub fn have_same_junit_head(earlier: &str, report: &str) -> bool {
    earlier.lines().take(2).eq(report.lines().take(2))
}

/// Escapes text for XML. U+FFFE and U+FFFF are replaced, because XML cannot represent them.
pub(crate) fn escape_xml(text: &str) -> String {
    notation::html::escape(&text.replace(['\u{fffe}', '\u{ffff}'], "\u{fffd}"))
}

#[cfg(test)]
mod tests {
    use lab_check::{CheckResult, FirstFailure, SceneCounts};
    use labs::Plan;
    use node_tester::language::Language;

    use super::{Row, TextRules, test_cases, text_cell};

    fn failed(passed: usize, total: usize) -> CheckResult {
        let scenes = SceneCounts { passed, total, failed: vec!["random-4:2".to_owned()] };
        CheckResult { scenes, failure: Some(FirstFailure::default()), ..CheckResult::default() }
    }

    #[test]
    fn a_failure_in_the_random_tests_is_reported_as_a_failed_test_case() {
        let plan = Plan::whole(labs::Lab::named("pay-once").unwrap(), Language::English);
        let row = Row::checked(failed(plan.scenes.len() - 1, plan.scenes.len()));
        let cases = test_cases(
            &row,
            &plan.into(),
            TextRules { escape: str::to_owned, adapt: str::to_owned, quote: str::to_owned },
        );
        let ended =
            cases.iter().filter_map(|case| Some((case.name, case.ending.as_ref()?.element)));
        assert_eq!(ended.collect::<Vec<_>>(), [("random tests", "failure")]);
    }

    #[test]
    fn names_that_look_like_formulas_numbers_or_dates_are_escaped() {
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
    fn only_the_root_element_makes_a_file_a_junit_report() {
        let prolog = "<?xml version=\"1.0\"?>\n<!DOCTYPE testsuites>\n<!-- by <tool> -->\n";
        assert!(super::is_junit(&format!("{prolog}<testsuites/>")));
        assert!(!super::is_junit("<!-- <testsuite> -->\n<notes/>"));
        assert!(!super::is_junit("<notes><testsuite/></notes>"));
    }
}
