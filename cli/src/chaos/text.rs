//! A scenario as text: its row in the table, and the story of what went wrong.

use std::{fmt::Write, time::Duration};

use ::chaos::{ScenarioReport, ScenarioVerdict, Violation, read_log};
use command::table::{escape_line, truncate};

use super::{files::TIMELINE, logs::last_distinct};

/// How many lines of each node's log a story shows. After a crash, they must be enough for a stack trace.
const LOG_LINES: usize = 8;
const CRASH_LOG_LINES: usize = 20;
const LINE_CHARACTERS_MAX: usize = 160;

pub(super) const fn verdict_name(verdict: &ScenarioVerdict) -> &'static str {
    match verdict {
        ScenarioVerdict::Passed => "passed",
        ScenarioVerdict::Violated(_) => "violated",
        ScenarioVerdict::Undecided(_) => "undecided",
        ScenarioVerdict::Skipped(_) => "skipped",
    }
}

pub(super) fn row(report: &ScenarioReport) -> String {
    let name = report.scenario.name();
    let (mark, verdict) = match &report.verdict {
        ScenarioVerdict::Passed => ('✓', "passed"),
        ScenarioVerdict::Violated(violation) => ('✗', violation.rule.name()),
        ScenarioVerdict::Undecided(_) => ('?', "undecided"),
        ScenarioVerdict::Skipped(reason) => return format!("– {name:<15} skipped, {reason}"),
    };
    let mut row = format!(
        "{mark} {name:<15} {verdict:<11} {:4.1} s   {}",
        report.time.as_secs_f64(),
        counts(report)
    );
    for note in report.tested().iter().chain(&report.notes).flat_map(|text| text.lines()) {
        let _ = write!(row, "\n  {:<15} {note}", "");
    }
    row
}

/// A reason without the advice and the evidence that follow it.
pub(super) fn first_sentence(text: &str) -> &str {
    let line = text.lines().next().unwrap_or_default();
    line.find(". ").map_or(line, |end| &line[..=end])
}

pub(super) fn counts(report: &ScenarioReport) -> String {
    let [done, not_done, unknown] = report.outcomes();
    format!("requests: {done} done, {not_done} not done, {unknown} unknown")
}

/// The details of a scenario that did not pass.
pub(super) fn details(report: &ScenarioReport) -> Option<String> {
    let name = report.scenario.name();
    let mut text = match &report.verdict {
        ScenarioVerdict::Passed | ScenarioVerdict::Skipped(_) => return None,
        ScenarioVerdict::Undecided(reason) => format!("{name}: {reason}\n"),
        ScenarioVerdict::Violated(violation) => {
            format!("{name}: {}\n\n{}", violation.summary, story(report, violation))
        }
    };
    for (node, lines) in last_lines(report) {
        let _ = writeln!(text, "\n  The log of {node} until then:");
        for line in lines {
            let _ = writeln!(text, "  {}", truncate(&escape_line(&line), LINE_CHARACTERS_MAX));
        }
    }
    let _ = write!(
        text,
        "\n  Timeline, logs and configuration for a bug report: {}",
        report.folder.join(TIMELINE).display()
    );
    Some(text)
}

/// The last log lines of the relevant nodes.
fn last_lines(report: &ScenarioReport) -> Vec<(&str, Vec<String>)> {
    let (nodes, until, is_crash) = match &report.verdict {
        ScenarioVerdict::Violated(violation) => {
            (report.involved_nodes(violation), report.span(violation).1, violation.crash.is_some())
        }
        _ => ((0..report.nodes.len()).collect(), Duration::MAX, false),
    };
    let excerpt = |name: &str| -> Vec<String> {
        let log = read_log(&report.folder, name);
        // A stack trace is shown whole, even if its lines resemble each other.
        let lines = if is_crash {
            log[log.len().saturating_sub(CRASH_LOG_LINES)..].iter().collect()
        } else {
            last_distinct(&log, until, LOG_LINES)
        };
        lines.iter().map(|line| format!("{:7.3}  {}", line.time.as_secs_f64(), line.text)).collect()
    };
    let names = nodes.into_iter().map(|node| report.nodes[node].as_str());
    names.map(|name| (name, excerpt(name))).collect()
}

fn story(report: &ScenarioReport, violation: &Violation) -> String {
    let mut text = String::new();
    for line in report.story(violation, node_tester::language::Language::English) {
        let time = format!("{:7.3}", line.time.as_secs_f64());
        let Some(operation) = line.operation.map(|index| &report.operations[index]) else {
            let _ = writeln!(text, "  {time}  {}", line.text);
            continue;
        };
        let took =
            operation.ended.map(|end| format!(" after {} ms", (end - operation.began).as_millis()));
        let node = &report.nodes[operation.node];
        let response = truncate(&escape_line(&operation.response), 60);
        let what = truncate(&escape_line(&line.text), LINE_CHARACTERS_MAX);
        let _ = writeln!(
            text,
            "  {time}    at {node}, {what}  [{response}{}]",
            took.unwrap_or_default()
        );
    }
    text
}
