//! The transcript of a stage, and the story of its failure.

use std::{path::MAIN_SEPARATOR, time::Duration};

use chaos::{log_excerpt, node_name};
use tester::{
    blame::shorten,
    language::{Language, Translated},
    translate,
};

use super::{Run, State};

/// A story has so many of the latest messages, and as many of the other events.
const MESSAGES_MAX: usize = 20;
const LINE_CHARACTERS_MAX: usize = 220;
/// How much of a log is searched for an error, how much is shown with one, and how much without.
const LOG_LINES_MAX: usize = 300;
const ERROR_LINES_MAX: usize = 24;
const PLAIN_LINES_MAX: usize = 6;

/// An event in the transcript.
pub(super) struct Line {
    pub(super) time: Duration,
    pub(super) text: String,
    /// False for a fault, or for what the stage says.
    pub(super) is_message: bool,
}

impl Run<'_> {
    /// Adds a line to the transcript.
    pub fn say(&self, text: Translated) {
        self.state().add(text.get(self.check.language).to_owned(), false);
    }

    /// Leaves the messages that are exchanged meanwhile out of the transcript.
    pub fn quietly<T>(&self, act: impl FnOnce() -> T) -> T {
        let first = self.state().transcript.len();
        let result = act();
        self.state().forget_messages_from(first);
        result
    }

    /// Records what a client does with its connection.
    pub(super) fn note(&self, text: &Translated) {
        self.state().add(text.get(self.check.language).to_owned(), true);
    }

    /// Records a message. The arrow is → if the client has sent it, and ← if the node has.
    pub(super) fn record(&self, client: &str, arrow: char, node: usize, message: &[u8]) {
        let (name, message) = (node_name(node), shorten(message, LINE_CHARACTERS_MAX));
        self.state().add(format!("{client} {arrow} {name}  {message}"), true);
    }
}

impl State {
    fn add(&mut self, text: String, is_message: bool) {
        self.transcript.push(Line { time: self.began.elapsed(), text, is_message });
    }

    pub(super) fn forget_messages_from(&mut self, first: usize) {
        let later = self.transcript.split_off(first.min(self.transcript.len()));
        self.transcript.extend(later.into_iter().filter(|line| !line.is_message));
    }

    pub(super) fn story(&self, reason: &Translated, language: Language) -> String {
        let mut lines = vec![reason.get(language).to_owned()];
        let mut add_section = |title: String, body: Vec<String>| {
            if !body.is_empty() {
                lines.extend([String::new(), title]);
                lines.extend(body);
            }
        };
        let title = translate!(
            language,
            "What happened (times in seconds):",
            "Ce qui s'est passé (temps en secondes) :"
        );
        add_section(title, self.transcript_end());
        for node in
            (0..self.members.len()).filter(|node| self.crash.is_none_or(|it| it.node == *node))
        {
            let name = node_name(node);
            add_section(
                translate!(language, "What {name} printed:", "Ce que {name} a affiché :"),
                self.log(node),
            );
        }
        lines.iter().map(|line| escape(line)).collect::<Vec<_>>().join("\n")
    }

    fn transcript_end(&self) -> Vec<String> {
        let (mut lines, mut counts, gap) = (Vec::new(), [0, 0], format!("{:>7}", "…"));
        for Line { time, text, is_message } in self.transcript.iter().rev() {
            let count = &mut counts[usize::from(*is_message)];
            *count += 1;
            if *count <= MESSAGES_MAX {
                lines.push(format!("{:7.3}  {text}", time.as_secs_f64()));
            } else if lines.last() != Some(&gap) {
                lines.push(gap.clone());
            }
        }
        lines.reverse();
        lines
    }

    /// The end of a node's log, or its latest traceback: the error of one thread does not end a program.
    pub(super) fn log(&self, node: usize) -> Vec<String> {
        let (folder, until) = &self.logs;
        let mut lines = log_excerpt(folder, &node_name(node), *until, LOG_LINES_MAX);
        let is_noise = |line: &str| {
            line.contains("  [starts: ") || (line.contains("   at ") && line.contains("node:"))
        };
        lines.retain(|line| !is_noise(line));
        remove_probe_errors(&mut lines);
        let traceback = lines.iter().rposition(|line| line.contains("Traceback (most recent"));
        let has_crashed = self.crash.is_some_and(|crash| crash.node == node);
        if let Some(first) = traceback.filter(|_| !has_crashed) {
            // The error follows the last frame. Other threads may print between the frames.
            let frames = lines[first..]
                .iter()
                .rposition(|line| line.contains("  File \""))
                .map_or(0, |last| last + 2);
            lines.truncate(first + frames + PLAIN_LINES_MAX);
        }
        let has_error = has_crashed || traceback.is_some();
        let first =
            lines.len().saturating_sub(if has_error { ERROR_LINES_MAX } else { PLAIN_LINES_MAX });
        let own = format!("{}{MAIN_SEPARATOR}", self.members[node].server.folder.display());
        let show = |line: &String| {
            let line = line.replace(&format!("file://{own}"), "").replace(&own, "");
            escape(&shorten(line.replace('\t', "    ").as_bytes(), LINE_CHARACTERS_MAX))
        };
        lines[first..].iter().map(show).collect()
    }
}

/// The package `websockets` prints a long error for the connection that only tests whether the port is open.
fn remove_probe_errors(lines: &mut Vec<String>) {
    while let Some(last) =
        lines.iter().position(|it| it.ends_with(": did not receive a valid HTTP request"))
    {
        let first = lines[..last].iter().rposition(|it| it.ends_with("opening handshake failed"));
        lines.drain(first.unwrap_or(last)..=last);
    }
}

/// Shows a line end as `\n`, and lets nothing control the terminal or the direction of the text.
fn escape(line: &str) -> String {
    let mut escaped = String::new();
    for character in line.chars() {
        if character.is_control()
            || matches!(character, '\u{2028}'..='\u{202e}' | '\u{2066}'..='\u{2069}')
        {
            escaped.extend(character.escape_default());
        } else {
            escaped.push(character);
        }
    }
    escaped
}
