//! The HTML document around the data.

use notation::html::escape;

use super::{data, recorder::PageRecorder};

/// The style sheet that all pages share.
pub const BASE_STYLE: &str = include_str!("../../../../servers/framework/base.css");

const STYLE: &str = include_str!("page.css");
const SCRIPT: &str = include_str!("page.js");

/// How many lines of the trace are in the table that is shown without scripts and in print.
const TABLE_LINES: usize = 200;

/// Renders the whole page.
pub(super) fn render(
    recorder: &PageRecorder,
    title: &str,
    found: Option<&str>,
    command: &str,
) -> String {
    // In a script element, only `<` could begin the end tag.
    let run = data::to_json(recorder, found).to_string().replace('<', "\\u003c");
    let title = escape(title);
    let verdict = found.map_or_else(
        || "<p class=\"verdict good\">Nothing was found.</p>".to_owned(),
        finding_html,
    );
    let command = escape(command);
    let omission_note = omission_note(recorder);
    let trace_table = trace_table(recorder);
    format!(
        "<!doctype html>\n<html lang=\"en\">\n<head>\n<meta charset=\"utf-8\">\n\
         <meta name=\"viewport\" content=\"width=device-width, initial-scale=1\">\n\
         <meta name=\"color-scheme\" content=\"light dark\">\n\
         <title>{title}</title>\n<style>\n{BASE_STYLE}{STYLE}</style>\n</head>\n<body>\n\
         <header>\n<h1>{title}</h1>\n{verdict}\n\
         <p class=\"again\">Run it again: <code>{command}</code></p>\n{omission_note}</header>\n\
         <main id=\"run-view\" hidden></main>\n\
         <section id=\"listed\">\n<h2>The last lines of the trace</h2>\n{trace_table}</section>\n\
         <script type=\"application/json\" id=\"run\">{run}</script>\n\
         <script>\n{SCRIPT}</script>\n</body>\n</html>\n"
    )
}

/// The first line of a finding, and the others as details.
fn finding_html(text: &str) -> String {
    let (first, rest) = text.split_once('\n').unwrap_or((text, ""));
    let heading = format!("<p class=\"verdict bad\">{}</p>", escape(first.trim_end_matches(':')));
    if rest.is_empty() {
        return heading;
    }
    let rest = escape(rest);
    format!("{heading}\n<details><summary>Details</summary><pre>{rest}</pre></details>")
}

/// Says which part of a long run the page shows.
fn omission_note(recorder: &PageRecorder) -> String {
    let end_ns = recorder.until_ns.unwrap_or(recorder.end_ns).min(recorder.end_ns);
    if recorder.dropped_events == 0 && end_ns == recorder.end_ns {
        return String::new();
    }
    let seconds = |ns: u64| format!("{}.{:02} s", ns / 1_000_000_000, ns / 10_000_000 % 100);
    format!(
        "<p class=\"since\">This run is long: messages and lines of the trace are shown from {} to {} of \
         {}; `--page-at MS` chooses another moment. Roles, faults and operations are shown for all of it.</p>\n",
        seconds(recorder.since_ns()),
        seconds(end_ns),
        seconds(recorder.end_ns),
    )
}

/// The last lines of the trace as a table, for readers without scripts and for print.
fn trace_table(recorder: &PageRecorder) -> String {
    let mut rows = Vec::new();
    'events: for event in recorder.visible_events().iter().rev() {
        for (index, line) in event.text.lines().enumerate().collect::<Vec<_>>().into_iter().rev() {
            let (time, class) = match index {
                0 => (milliseconds(event.at_ns), ""),
                _ => (String::new(), " class=\"under\""),
            };
            rows.push(format!("<tr><td>{time}</td><td{class}>{}</td></tr>\n", escape(line)));
            if rows.len() == TABLE_LINES {
                break 'events;
            }
        }
    }
    rows.reverse();
    format!(
        "<table>\n<thead><tr><th>ms</th><th>What happens</th></tr></thead>\n<tbody>\n{}</tbody>\n</table>\n",
        rows.concat()
    )
}

fn milliseconds(ns: u64) -> String {
    format!("{}.{:03}", ns / 1_000_000, ns / 1_000 % 1_000)
}
