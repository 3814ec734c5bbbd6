//! The transcript of a stage, and the story of its failure.

use std::{
    fs, io,
    path::Path,
    thread::{self, ThreadId},
    time::Duration,
};

use chaos::{log_excerpt, node_name};
use node_tester::{
    blame::{self, shorten},
    language::{Language, Translated},
    translate,
};

use super::{
    StageRun, State, Step, Stop,
    exchange::{self, MESSAGE_BYTES_MAX},
    log::{GAP, Log},
    race::DataRace,
};
use crate::cases::copy_folder;

/// How many of the latest messages a story shows. The same limit applies separately to all other events.
const MESSAGES_MAX: usize = 20;
const LINE_CHARACTERS_MAX: usize = 220;
/// How much of a log is searched for an error.
const LOG_LINES_MAX: usize = 50_000;

/// An event in the transcript.
pub(super) struct Line {
    /// The line's sequence number, which does not change when earlier lines are removed.
    number: usize,
    thread: ThreadId,
    time: Duration,
    text: String,
    /// True for client traffic, and false for faults and the stage's narration.
    is_message: bool,
}

impl StageRun<'_> {
    /// Adds a line to the transcript, unless it repeats the last one.
    pub fn say(&self, text: Translated) {
        let mut state = self.state();
        let text = text.get(self.check.language);
        if state.transcript.last().is_none_or(|last| last.text != text) {
            state.add(text.to_owned(), false);
        }
    }

    /// Runs `act`, and omits the messages that it exchanges on this thread from the transcript.
    pub fn quietly<T>(&self, act: impl FnOnce() -> T) -> T {
        let first = self.state().line_count;
        let result = act();
        self.state().forget_messages_from(first);
        result
    }

    /// Like [`Self::quietly`], but keeps the messages if `act` fails.
    pub fn briefly<T>(&self, act: impl FnOnce() -> Step<T>) -> Step<T> {
        let first = self.state().line_count;
        act().inspect(|_| self.state().forget_messages_from(first))
    }

    /// True if a node has printed a stack trace that includes the learner's function with this name.
    pub fn has_logged_error_in(&self, node: usize, function: &str) -> bool {
        self.state().read_log(node).has_error_in(function)
    }

    /// Records what a client does with its connection.
    pub(super) fn note(&self, text: &Translated) {
        self.state().add(text.get(self.check.language).to_owned(), true);
    }

    /// Records a message. The arrow is → if the client has sent it, and ← if the node has.
    pub(super) fn record(&self, client: &str, arrow: char, node: usize, message: &[u8]) {
        let name = node_name(node);
        let message = double_backslashes(&shorten(message, LINE_CHARACTERS_MAX));
        self.state().add(format!("{client} {arrow} {name}  {message}"), true);
    }
}

impl State {
    pub(super) fn add(&mut self, text: String, is_message: bool) {
        self.add_at(self.began.elapsed(), text, is_message);
    }

    pub(super) fn add_at(&mut self, time: Duration, text: String, is_message: bool) {
        let number = self.line_count;
        let thread = thread::current().id();
        self.transcript.push(Line { number, thread, time, text, is_message });
        self.line_count += 1;
    }

    /// Removes the current thread's messages whose sequence number is at least `first`.
    pub(super) fn forget_messages_from(&mut self, first: usize) {
        let own = thread::current().id();
        self.transcript
            .retain(|line| line.number < first || line.thread != own || !line.is_message);
    }

    /// Saves the nodes' output and all recorded messages in `folder`, replacing its contents.
    pub(super) fn save_logs(&self, folder: &Path, language: Language) -> io::Result<()> {
        let _ = fs::remove_dir_all(folder);
        copy_folder(&self.log_folder, folder)?;

        let write = |name: &str, lines: Vec<String>| {
            fs::write(
                folder.join(name),
                lines.iter().map(|line| escape(line) + "\n").collect::<String>(),
            )
        };
        let exchanges = self.traffic.exchanges(|_| true);
        let traffic =
            exchanges.iter().flat_map(|exchange| exchange.describe(MESSAGE_BYTES_MAX, language));
        write("traffic.log", traffic.collect())?;
        write("clients.log", self.transcript_end(usize::MAX))
    }

    /// Writes the story of a failure: its reason, followed by the evidence. `ended` is the time of the failure.
    pub(super) fn story(&self, stop: &Stop, ended: Duration, language: Language) -> String {
        let mut lines = vec![stop.reason.get(language).to_owned()];
        let mut add_section = |title: String, body: Vec<String>| {
            if !body.is_empty() {
                lines.extend([String::new(), title]);
                lines.extend(body);
            }
        };
        let indent = |lines: Vec<String>| lines.iter().map(|line| format!("  {line}")).collect();

        if let Some(hang) = &stop.hang {
            let name = node_name(hang.node);
            add_section(
                translate!(
                    language,
                    "Where {name} is in its code:",
                    "Où en est {name} dans son code :"
                ),
                indent(hang.stacks.lines(language)),
            );
        }

        let race = self.data_race();
        if let Some(race) = &race {
            add_section(
                translate!(language, "The two accesses:", "Les deux accès :"),
                indent(race.lines(language)),
            );
        }

        if self.crash.is_none() {
            let title = translate!(
                language,
                "Who claimed to be the leader in /status (first and last seen, in seconds):",
                "Qui s'est déclaré leader dans /status (première et dernière observation, en secondes) :"
            );
            add_section(title, self.leadership.lines(language));
        }

        let title = translate!(
            language,
            "What happened (times in seconds):",
            "Ce qui s'est passé (temps en secondes) :"
        );
        let mut transcript = self.transcript_end(MESSAGES_MAX);
        if transcript.iter().any(|line| line.contains(r"\\")) {
            transcript.push(translate!(
                language,
                "  (Above, \\\\ stands for one backslash, and \\n for a newline.)",
                "  (Ci-dessus, \\\\ représente une seule barre oblique inverse, et \\n un saut de ligne.)"
            ));
        }
        add_section(title, transcript);

        add_section(
            translate!(language, "Between the servers:", "Entre les serveurs :"),
            exchange::summarize(
                &self.traffic.exchanges(|recording| recording.time <= ended),
                language,
            ),
        );

        // After a data race, the log would only repeat the two accesses. After a crash, only the crashed node's log
        // matters.
        let shows_log =
            |node: &usize| race.is_none() && self.crash.is_none_or(|crash| crash.node == *node);
        for node in (0..self.members.len()).filter(shows_log) {
            let name = node_name(node);
            add_section(
                translate!(language, "What {name} printed:", "Ce que {name} a affiché :"),
                self.log(node),
            );
        }
        lines.iter().map(|line| escape(line)).collect::<Vec<_>>().join("\n")
    }

    /// Formats the last `count_max` messages and the last `count_max` other events, and marks the omissions.
    fn transcript_end(&self, count_max: usize) -> Vec<String> {
        let mut lines = Vec::new();
        let mut message_count = 0;
        let mut event_count = 0;
        let gap = GAP.to_owned();
        for Line { time, text, is_message, .. } in self.transcript.iter().rev() {
            let count = if *is_message { &mut message_count } else { &mut event_count };
            *count += 1;
            if *count <= count_max {
                lines.push(format!("{:7.3}  {text}", time.as_secs_f64()));
            } else if lines.last() != Some(&gap) {
                lines.push(gap.clone());
            }
        }
        lines.reverse();
        lines
    }

    /// Returns the data race that terminated a node, if any.
    pub(super) fn data_race(&self) -> Option<DataRace> {
        let node = self.crash?.node;
        let lines = log_excerpt(&self.log_folder, &node_name(node), Duration::MAX, LOG_LINES_MAX);
        DataRace::find(&lines, &self.members[node].server.folder)
    }

    fn read_log(&self, node: usize) -> Log {
        let lines = log_excerpt(&self.log_folder, &node_name(node), self.log_cutoff, LOG_LINES_MAX);
        Log::new(lines, &self.members[node].server.folder)
    }

    /// Returns the excerpt of a node's log that a story shows.
    pub(super) fn log(&self, node: usize) -> Vec<String> {
        let lines = self.read_log(node).excerpt(self.crash.is_some_and(|crash| crash.node == node));
        lines.iter().map(|line| escape(&shorten(line.as_bytes(), LINE_CHARACTERS_MAX))).collect()
    }
}

/// Shortens a message or a value, and escapes its backslashes as the transcript does.
pub(crate) fn quote(message: &[u8]) -> String {
    double_backslashes(&blame::quote(message))
}

/// Doubles a message's backslashes, to distinguish them from the escape sequences that [`escape`] adds.
fn double_backslashes(message: &str) -> String {
    message.replace('\\', r"\\")
}

/// Escapes control characters, so that a program's output cannot control the terminal or the direction of the text.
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
