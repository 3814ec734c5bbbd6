//! The page of a scenario: its story, and a timeline with a lane for each node. It is one file without scripts.

use std::{fmt::Write, time::Duration};

use ::chaos::{Operation, Outcome, ScenarioReport, Verdict, Violation};
use clusters::page::BASE_STYLE;

use super::{files::HISTORY_PAGE, text};
use crate::check::escape;

const STYLE: &str = include_str!("page.css");

const WIDTH_MIN_PX: f64 = 1100.0;
const SECOND_MIN_PX: f64 = 120.0;
const NAME_PX: f64 = 36.0;
const TOP_PX: usize = 22;
/// A lane has the names of its faults above a row for the writes and one for the reads.
const LANE_PX: usize = 72;
/// How much time is shown before and after a violation, and the most that is shown at all.
const MARGIN: Duration = Duration::from_secs(3);
const SHOWN_MAX: Duration = Duration::from_mins(1);

pub(super) fn draw(report: &ScenarioReport, has_history_page: bool) -> String {
    let title = format!("{}: {}", report.scenario.name(), text::verdict_name(&report.verdict));
    let (violation, summary) = match &report.verdict {
        Verdict::Violated(violation) => (Some(violation), violation.summary.as_str()),
        Verdict::Undecided(reason) | Verdict::Skipped(reason) => (None, reason.as_str()),
        Verdict::Passed => (None, "No violation was found."),
    };
    let mut page = format!(
        "<!doctype html>\n<html lang=\"en\">\n<head>\n<meta charset=\"utf-8\">\n\
         <meta name=\"viewport\" content=\"width=device-width, initial-scale=1\">\n<title>{title}</title>\n\
         <style>\n{BASE_STYLE}{STYLE}</style>\n</head>\n<body>\n<main>\n<h1>{title}</h1>\n<p>{}</p>\n",
        escape(summary)
    );
    page.extend(violation.map(|violation| story_table(report, violation)));
    let _ = writeln!(
        page,
        "<h2>Timeline</h2>\n<p>Each node has its writes above its reads. Point at a request for its details. In all, \
         {}.</p>\n<ul class=\"legend\"><li><i class=\"done\"></i>done</li><li><i class=\"not-done\"></i>not done</li>\
         <li><i class=\"unknown\"></i>outcome unknown</li><li><i class=\"fault\"></i>fault</li>\
         <li><i class=\"evidence\"></i>in the story</li></ul>\n<div class=\"wide\">{}</div>",
        text::counts(report),
        Timeline::new(report, violation).svg()
    );
    if has_history_page {
        let _ =
            writeln!(page, "<p><a href=\"{HISTORY_PAGE}\">Which consistency models hold</a></p>");
    }
    for (node, lines) in text::logs(report, 4) {
        let lines = escape(&lines.join("\n"));
        let _ = writeln!(
            page,
            "<h2><a href=\"{node}.log\">The log of {node}</a> until then</h2>\n<pre>{lines}</pre>"
        );
    }
    page + "</main>\n</body>\n</html>\n"
}

fn story_table(report: &ScenarioReport, violation: &Violation) -> String {
    let mut rows = String::new();
    for line in report.story(violation, tester::language::Language::English) {
        let (time, text) = (line.time.as_secs_f64(), escape(&line.text));
        let Some(index) = line.operation else {
            let _ = writeln!(
                rows,
                "<tr class=\"fault\"><td>{time:.3} s</td><td></td><td colspan=\"3\">{text}</td></tr>"
            );
            continue;
        };
        let (operation, number) =
            (&report.operations[index], violation.evidence.partition_point(|it| *it <= index));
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

struct Timeline<'a> {
    report: &'a ScenarioReport,
    evidence: &'a [usize],
    from: Duration,
    to: Duration,
    second_px: f64,
}

impl<'a> Timeline<'a> {
    fn new(report: &'a ScenarioReport, violation: Option<&'a Violation>) -> Self {
        let (first, last) = violation.map_or((Duration::ZERO, report.time), |it| report.span(it));
        let to = report.time.min(last + MARGIN);
        let from = first.saturating_sub(MARGIN).max(to.saturating_sub(SHOWN_MAX));
        let second_px = SECOND_MIN_PX.max(WIDTH_MIN_PX / (to - from).as_secs_f64().max(0.1));
        Self { report, evidence: violation.map_or(&[], |it| &it.evidence), from, to, second_px }
    }

    fn x(&self, time: Duration) -> f64 {
        NAME_PX + (time.clamp(self.from, self.to) - self.from).as_secs_f64() * self.second_px
    }

    fn svg(&self) -> String {
        let (width, height) = (self.x(self.to) + 12.0, TOP_PX + self.report.nodes.len() * LANE_PX);
        let mut svg = format!(
            "<svg role=\"img\" aria-label=\"Requests and faults over time\" width=\"{width:.0}\" height=\"{height}\">\n"
        );
        for fault in self
            .report
            .faults
            .iter()
            .filter(|it| it.began < self.to && it.ended.is_none_or(|end| end > self.from))
        {
            let x = self.x(fault.began);
            let (width, title, name) = (
                (self.x(fault.ended.unwrap_or(self.to)) - x).max(2.0),
                &fault.text.english,
                fault.kind.name(),
            );
            for y in fault.nodes.iter().map(|node| TOP_PX + node * LANE_PX + 2) {
                let _ = writeln!(
                    svg,
                    "<g><title>{title}</title><rect class=\"fault\" x=\"{x:.1}\" y=\"{y}\" width=\"{width:.1}\" \
                     height=\"{}\"/>\
                     <text class=\"fault-name\" x=\"{x:.1}\" y=\"{y}\" dx=\"4\" dy=\"13\">{name}</text></g>",
                    LANE_PX - 4
                );
            }
        }
        for second in self.from.as_secs_f64().ceil() as u64..=self.to.as_secs() {
            let x = self.x(Duration::from_secs(second));
            let _ = writeln!(
                svg,
                "<line x1=\"{x:.1}\" x2=\"{x:.1}\" y2=\"{height}\"/>\
                 <text x=\"{x:.1}\" dx=\"4\" y=\"14\">{second} s</text>"
            );
        }
        for (node, name) in self.report.nodes.iter().enumerate() {
            let y = TOP_PX + node * LANE_PX;
            let _ = writeln!(
                svg,
                "<line x2=\"{width:.0}\" y1=\"{y}\" y2=\"{y}\"/><text x=\"8\" y=\"{y}\" dy=\"44\">{name}</text>"
            );
        }
        let shown =
            self.report.operations.iter().filter(|it| (self.from..=self.to).contains(&it.began));
        svg.extend(shown.map(|operation| self.mark(operation, None)));
        svg.extend(
            (1..)
                .zip(self.evidence)
                .map(|(number, index)| self.mark(&self.report.operations[*index], Some(number))),
        );
        svg + "</svg>"
    }

    /// A tick where a request begins, or a numbered dot for one of the story.
    fn mark(&self, operation: &Operation, number: Option<usize>) -> String {
        let is_read = matches!(operation.kind(), "read" | "take");
        let (x, y) = (
            self.x(operation.began),
            TOP_PX + operation.node * LANE_PX + if is_read { 46 } else { 22 },
        );
        let title = escape(&format!(
            "{:.3} s, {} [{}]",
            operation.began.as_secs_f64(),
            operation.describe(),
            operation.response
        ));
        if let Some(number) = number {
            return format!(
                "<g class=\"evidence\" transform=\"translate({x:.1} {})\"><title>{title}</title><circle r=\"10\"/>\
                 <text dy=\"4\">{number}</text></g>\n",
                y + 10
            );
        }
        let class = match operation.outcome {
            Outcome::Done(_) => "done",
            Outcome::NotDone => "not-done",
            Outcome::Unknown => "unknown",
        };
        format!(
            "<rect class=\"{class}\" x=\"{x:.1}\" y=\"{y}\" width=\"2.5\" height=\"20\"><title>{title}</title></rect>\n"
        )
    }
}
