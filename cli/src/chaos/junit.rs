//! A run as a JUnit report, with a test case for each scenario.

use ::chaos::{ScenarioReport, ScenarioVerdict};
use command::table::escape_lines;

use super::text;

pub(super) struct TestCase {
    name: String,
    seconds: f64,
    /// The XML element that says why the test case did not pass, and its message.
    ending: Option<(&'static str, String)>,
    text: String,
}

impl TestCase {
    /// An undecided scenario is an error, so that CI does not show it as a pass.
    pub(super) fn of_scenario(report: &ScenarioReport) -> Self {
        let ending = match &report.verdict {
            ScenarioVerdict::Passed => None,
            ScenarioVerdict::Violated(violation) => Some(("failure", violation.summary.clone())),
            ScenarioVerdict::Undecided(reason) => Some(("error", reason.clone())),
            ScenarioVerdict::Skipped(reason) => Some(("skipped", reason.clone())),
        };
        Self {
            name: report.scenario.name().to_owned(),
            seconds: report.time.as_secs_f64(),
            ending,
            text: text::details(report).unwrap_or_else(|| text::row(report)),
        }
    }

    /// An error that belongs to no scenario, such as a mistake in the file.
    pub(super) fn of_run(error: &str) -> Self {
        Self {
            name: "run".to_owned(),
            seconds: 0.0,
            ending: Some(("error", error.to_owned())),
            text: error.to_owned(),
        }
    }

    fn to_xml(&self, suite: &str) -> String {
        let Self { name, seconds, .. } = self;
        let text = escape(&self.text);
        let body = match &self.ending {
            Some((element, message)) => {
                let message = escape(text::first_sentence(message));
                format!(r#"<{element} message="{message}">{text}</{element}>"#)
            }
            None => format!("<system-out>{text}</system-out>"),
        };
        format!(
            r#"    <testcase classname="{suite}" name="{name}" time="{seconds:.3}">{body}</testcase>"#
        )
    }
}

pub(super) fn report(suite: &str, cases: &[TestCase]) -> String {
    let suite = escape(suite);
    let endings = || cases.iter().filter_map(|case| case.ending.as_ref());
    let [failures, errors, skipped] = ["failure", "error", "skipped"]
        .map(|kind| endings().filter(|(element, _)| *element == kind).count());
    let tests = cases.len();
    let cases = cases.iter().map(|case| case.to_xml(&suite)).collect::<Vec<_>>().join("\n");
    format!(
        r#"<?xml version="1.0" encoding="UTF-8"?>
<testsuites name="archipel chaos">
  <testsuite name="{suite}" tests="{tests}" failures="{failures}" errors="{errors}" skipped="{skipped}">
{cases}
  </testsuite>
</testsuites>
"#
    )
}

/// XML has no way to write most control characters, U+FFFE or U+FFFF.
fn escape(text: &str) -> String {
    notation::html::escape(&escape_lines(text).replace(['\u{fffe}', '\u{ffff}'], "\u{fffd}"))
}
