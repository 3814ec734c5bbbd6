//! The part of a scenario's page that shows the nodes' logs, merged in time around the violation and around each fault.

use std::{fmt::Write, time::Duration};

use ::chaos::{Effect, Fault, ScenarioReport, ScenarioVerdict, sentences};
use command::table::{escape_line, truncate};
use node_tester::language::Language;
use notation::html::escape;

use super::logs::MergedLogs;

/// How much of the logs is shown before the first event of a section, and after its last.
const MARGIN: Duration = Duration::from_secs(2);
/// These limits keep the page small enough to attach to a bug report.
const MAIN_LINES_MAX: usize = 150;
const FAULT_LINES_MAX: usize = 80;
const FAULTS_MAX: usize = 60;
const LINE_CHARACTERS_MAX: usize = 600;

/// Something that the tester did or saw, which is shown between the lines of the logs.
struct Event {
    time: Duration,
    text: String,
}

pub(super) fn draw(report: &ScenarioReport) -> String {
    let logs = MergedLogs::read(report);
    let mut html = String::from(
        "<h2>Logs</h2>\n<p>The logs of all nodes are merged in time. Where they are long, repeated lines are left out \
         first. The whole logs are in the folder of this page.</p>\n",
    );
    if let Some((title, events)) = main_events(report) {
        let table = draw_table(report, &logs, events, MAIN_LINES_MAX);
        let _ = writeln!(html, "<details open><summary>{title}</summary>\n{table}</details>");
    }

    // A fault whose nodes were repaired at different times has several records.
    let faults: Vec<&[Fault]> =
        report.faults.chunk_by(|one, other| one.began == other.began).collect();
    let hidden = faults.len().saturating_sub(FAULTS_MAX);
    if hidden > 0 {
        let _ = writeln!(html, "<p>The first {hidden} faults are left out.</p>");
    }
    for records in &faults[hidden..] {
        let table = draw_table(report, &logs, events_of_fault(report, records), FAULT_LINES_MAX);
        let time = records[0].began.as_secs_f64();
        let text = escape(&records[0].text.english);
        let _ =
            writeln!(html, "<details><summary>{time:.3} s: {text}</summary>\n{table}</details>");
    }
    html
}

/// The title and the events of the section that explains the verdict.
fn main_events(report: &ScenarioReport) -> Option<(&'static str, Vec<Event>)> {
    let violation = match &report.verdict {
        ScenarioVerdict::Violated(violation) => violation,
        ScenarioVerdict::Undecided(_) => {
            return Some((
                "At the end",
                vec![Event { time: report.time, text: "the scenario ends".to_owned() }],
            ));
        }
        ScenarioVerdict::Passed | ScenarioVerdict::Skipped(_) => return None,
    };

    let mut events = Vec::new();
    for line in report.story(violation, Language::English) {
        let place = line
            .operation
            .map(|index| format!("at {}, ", report.nodes[report.operations[index].node]));
        events.push(Event { time: line.time, text: place.unwrap_or_default() + &line.text });
    }
    events.extend(
        violation
            .crash
            .map(|(node, time)| Event { time, text: format!("{} has exited", report.nodes[node]) }),
    );
    Some(("Around the violation", events))
}

fn events_of_fault(report: &ScenarioReport, records: &[Fault]) -> Vec<Event> {
    let began = records[0].began;
    let mut events = vec![Event { time: began, text: records[0].text.english.clone() }];
    for fault in records {
        let losses = sentences::losses(&fault.losses, Language::English);
        events.extend(losses.into_iter().map(|text| Event { time: began, text }));
        events.push(match fault.ended {
            Some(time) if report.was_replaced(fault) => {
                Event { time, text: "another partition replaces this one".to_owned() }
            }
            Some(time) => {
                Event { time, text: sentences::repaired(fault.kind, &fault.nodes).english }
            }
            None => Event { time: report.time, text: "the scenario ends".to_owned() },
        });
    }

    let aimed = report.leader_faults.iter().find(|fault| fault.began == began);
    if let Some(Effect::Takeover { successor, after }) = aimed.map(|fault| fault.effect) {
        let name = successor.map_or("another node", |node| &report.nodes[node]);
        events.push(Event { time: began + after, text: format!("{name} accepts a write") });
    }
    events
}

fn draw_table(
    report: &ScenarioReport,
    logs: &MergedLogs,
    events: Vec<Event>,
    lines_max: usize,
) -> String {
    let times: Vec<Duration> = events.iter().map(|event| event.time).collect();
    let cell = |text: &str| escape(&truncate(&escape_line(text), LINE_CHARACTERS_MAX));

    let mut rows = Vec::new();
    for Event { time, text } in events {
        let seconds = time.as_secs_f64();
        rows.push((
            time,
            format!(
                "<tr class=\"fault\"><td>{seconds:.3}</td><td></td><td>{}</td></tr>\n",
                cell(&text)
            ),
        ));
    }
    for shown in logs.excerpt(&times, MARGIN, lines_max) {
        let time = shown.line.time;
        if shown.skipped > 0 {
            let plural = if shown.skipped == 1 { "" } else { "s" };
            rows.push((
                time,
                format!(
                    "<tr class=\"gap\"><td></td><td></td><td>… {} line{plural}</td></tr>\n",
                    shown.skipped
                ),
            ));
        }
        let seconds = time.as_secs_f64();
        let name = &report.nodes[shown.node];
        rows.push((
            time,
            format!(
                "<tr><td>{seconds:.3}</td><td>{name}</td><td>{}</td></tr>\n",
                cell(&shown.line.text)
            ),
        ));
    }

    // A log has whole milliseconds. Rounding the events down puts a cause before its effect.
    rows.sort_by_key(|(time, _)| time.as_millis());
    let rows: String = rows.into_iter().map(|(_, row)| row).collect();
    format!(
        "<div class=\"wide\"><table class=\"log\">\n<thead><tr><th>Time</th><th>Node</th><th>Line</th></tr></thead>\n\
         <tbody>\n{rows}</tbody>\n</table></div>\n"
    )
}
