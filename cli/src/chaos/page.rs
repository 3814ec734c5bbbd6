//! The page of a scenario, with all that a bug report needs: the story, a timeline, the logs and the configuration. It
//! is one file without scripts or links.

use std::{
    env::consts::{ARCH, OS},
    fmt::Write,
};

use ::chaos::{NodeOutcomes, ScenarioReport, ScenarioVerdict, Violation};
use clusters::page::BASE_STYLE;
use notation::html::escape;

use super::{files::HISTORY_PAGE, log_sections, origin::Origin, text, timeline::Timeline};

const STYLE: &str = include_str!("page.css");
const SECRETS_WARNING: &str = "This page contains the configuration file, responses and parts of the nodes' logs. They \
    may contain passwords or other secrets, so read it before you share it.";

pub(super) fn draw(report: &ScenarioReport, origin: &Origin<'_>, has_history_page: bool) -> String {
    let title = format!("{}: {}", report.scenario.name(), text::verdict_name(&report.verdict));
    let title = escape(&title);
    let (violation, summary) = match &report.verdict {
        ScenarioVerdict::Violated(violation) => (Some(violation), violation.summary.as_str()),
        ScenarioVerdict::Undecided(reason) | ScenarioVerdict::Skipped(reason) => {
            (None, reason.as_str())
        }
        ScenarioVerdict::Passed => (None, "No violation was found."),
    };
    let mut page = format!(
        "<!doctype html>\n<html lang=\"en\">\n<head>\n<meta charset=\"utf-8\">\n\
         <meta name=\"viewport\" content=\"width=device-width, initial-scale=1\">\n<title>{title}</title>\n\
         <style>\n{BASE_STYLE}{STYLE}</style>\n</head>\n<body>\n<main>\n<h1>{title}</h1>\n\
         <p class=\"secrets\">{SECRETS_WARNING}</p>\n<p>{}</p>\n",
        escape(summary)
    );
    page.extend(report.tested().map(|tested| format!("<p>Tested: {}.</p>\n", escape(&tested))));
    let remarks = report.notes.iter().map(String::as_str).chain(report.caveat);
    page.extend(remarks.map(|remark| format!("<p>{}</p>\n", escape(remark))));
    page.extend(violation.map(|violation| story_table(report, violation)));
    let _ = writeln!(
        page,
        "<h2>Timeline</h2>\n<p>A node's writes are drawn above its reads. A bar runs from a request to its response; \
         hover over a bar for details. In all, {}.</p>\n\
         <ul class=\"legend\"><li><i class=\"done\"></i>done</li><li><i class=\"not-done\"></i>not done</li>\
         <li><i class=\"unknown\"></i>outcome unknown</li><li><i class=\"fault\"></i>fault</li>\
         <li><i class=\"evidence\"></i>in the story</li></ul>\n<div class=\"wide\">{}</div>",
        text::counts(report),
        Timeline::new(report, violation).svg()
    );
    page += &outcomes_table(report);
    if has_history_page {
        let _ = writeln!(
            page,
            "<p>The file {HISTORY_PAGE} beside this page shows the violation with each consistency model.</p>"
        );
    }
    page + &log_sections::draw(report)
        + &origin_section(report, origin)
        + "</main>\n</body>\n</html>\n"
}

fn origin_section(report: &ScenarioReport, origin: &Origin<'_>) -> String {
    let mut facts = String::new();
    for (name, value) in [
        ("Version", format!("archipel {} on {OS} {ARCH}", env!("CARGO_PKG_VERSION"))),
        ("Command", Origin::command()),
        ("Seed", origin.seed.to_string()),
        ("To rerun", origin.rerun_command(&report.scenario)),
    ] {
        let _ = writeln!(facts, "<dt>{name}</dt><dd><code>{}</code></dd>", escape(&value));
    }
    format!(
        "<h2>How to repeat this run</h2>\n<dl>\n{facts}</dl>\n<p>The seed repeats the choices of requests and faults, \
         but not the timing of the nodes. This is {}:</p>\n<pre>{}</pre>\n",
        escape(&origin.file.to_string_lossy()),
        escape(origin.configuration.trim())
    )
}

fn outcomes_table(report: &ScenarioReport) -> String {
    let mut rows = String::new();
    for (node, name) in report.nodes.iter().enumerate() {
        let NodeOutcomes { done, not_done, unknown, redirected } = report.outcomes_at(node);
        let _ = writeln!(
            rows,
            "<tr><td>{name}</td><td>{done}</td><td>{not_done}</td><td>{unknown}</td><td>{redirected}</td></tr>"
        );
    }
    format!(
        "<h2>Requests at each node</h2>\n<div class=\"wide\"><table>\n<thead><tr><th>Node</th><th>Done</th>\
         <th>Not done</th><th>Outcome unknown</th><th>Redirected</th></tr></thead>\n\
         <tbody>\n{rows}</tbody>\n</table></div>\n"
    )
}

fn story_table(report: &ScenarioReport, violation: &Violation) -> String {
    let mut rows = String::new();
    for line in report.story(violation, node_tester::language::Language::English) {
        let time = line.time.as_secs_f64();
        let text = escape(&line.text);
        let Some(index) = line.operation else {
            let _ = writeln!(
                rows,
                "<tr class=\"fault\"><td>{time:.3} s</td><td></td><td colspan=\"3\">{text}</td></tr>"
            );
            continue;
        };
        let operation = &report.operations[index];
        let number = violation.evidence.partition_point(|cited| *cited <= index);
        let ended =
            operation.ended.map(|end| format!(" to {:.3}", end.as_secs_f64())).unwrap_or_default();
        let _ = writeln!(
            rows,
            "<tr><td>{time:.3}{ended} s</td><td><b class=\"evidence\">{number}</b></td><td>{}</td><td>{text}</td>\
             <td><code>{}</code></td></tr>",
            report.nodes[operation.node],
            escape(&operation.response)
        );
    }
    format!(
        "<div class=\"wide\"><table>\n<thead><tr><th>Time</th><th></th><th>Node</th><th>Event</th>\
         <th>Response</th></tr></thead>\n<tbody>\n{rows}</tbody>\n</table></div>\n"
    )
}
