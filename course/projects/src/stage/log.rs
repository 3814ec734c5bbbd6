//! [`Log`]: finds the errors in what a node has printed, and the learner's lines in their stack traces.
//!
//! The error of one thread does not end a program, so it can be anywhere in a log. The formats are those of Python,
//! Node, Go, the JVM, .NET, Ruby and Rust. Of any other, a story shows the last lines.

use std::{
    collections::BTreeMap,
    fs,
    ops::Range,
    path::{MAIN_SEPARATOR, Path, PathBuf},
};

/// How many lines are shown of an error, and of the end of a log.
const ERROR_LINES_MAX: usize = 24;
const PLAIN_LINES_MAX: usize = 6;
/// So many other lines may stand between two frames of one error.
const GAP_LINES_MAX: usize = 4;
/// How much of the learner's folder is searched for the files that frames name.
const FILES_MAX: usize = 2000;
const SOURCE_BYTES_MAX: u64 = 1 << 20;
pub(super) const GAP: &str = "      …";

const PYTHON_HEADING: &str = "Traceback (most recent";
const HEADINGS: [&str; 5] =
    [PYTHON_HEADING, "panic: ", "panic serving", "fatal error: ", " panicked at "];
const CONTINUATIONS: [&str; 5] = ["Caused by", "Suppressed", "Emitted '", "[cause]", "..."];
/// A library's file may have the same name as one of the learner's.
const LIBRARIES: &str = "-packages node_modules node: /lib/python \\Lib\\ java.base/ jdk. net/http/ runtime/ \
                         /pkg/mod/ /gems/ /lib/ruby/ /rustc/ .cargo";
/// Correct programs print such errors too, when the check kills a peer or cuts a link.
const NETWORK_ERRORS: [&str; 10] = [
    "BrokenPipe",
    "Broken pipe",
    "ConnectionRe",
    "ConnectionAborted",
    "ConnectionClosed",
    "Connection re",
    "ConnectException",
    "ClientDisconnect",
    "ECONN",
    "Error: aborted",
];

#[derive(Clone, Copy, PartialEq, Eq)]
enum Kind {
    Text,
    OwnFrame,
    LibraryFrame,
}

pub(super) struct Log {
    /// Each begins with its time.
    lines: Vec<String>,
    kinds: Vec<Kind>,
    /// The learner's files, by their names.
    files: BTreeMap<String, PathBuf>,
}

impl Log {
    /// `folder` has the program that has printed these lines.
    pub(super) fn new(mut lines: Vec<String>, folder: &Path) -> Self {
        lines.retain(|line| !line.contains("  [starts: "));
        remove_probe_errors(&mut lines);
        let full = std::path::absolute(folder).unwrap_or_else(|_| folder.to_owned());
        let own = format!("{}{MAIN_SEPARATOR}", full.components().as_path().display());
        for line in &mut lines {
            *line =
                line.replace(&format!("file://{own}"), "").replace(&own, "").replace('\t', "    ");
        }
        let mut log = Self { lines, kinds: Vec::new(), files: list_files(&full) };
        log.kinds = log.classify();
        log
    }

    /// A line without its time.
    fn text(&self, index: usize) -> &str {
        self.lines[index].trim_start().split_once("  ").unwrap_or_default().1
    }

    fn classify(&self) -> Vec<Kind> {
        let mut kinds = vec![Kind::Text; self.lines.len()];
        let mut python_frame = None;
        for index in 0..kinds.len() {
            let text = self.text(index);
            let trimmed = self.text(index).trim_start();
            let is_indented = text.starts_with(' ');
            let is_python = trimmed.starts_with("File \"");
            let is_go = is_indented && text.contains(".go:");
            let is_other = trimmed.starts_with("at ") || text.contains(":in ");
            // Python prints the source below a frame, and Go the function above it.
            python_frame = python_frame.filter(|_| text.starts_with("    "));
            if is_python || is_go || (is_indented && is_other) {
                let kind = self.own_place(index).map_or(Kind::LibraryFrame, |_| Kind::OwnFrame);
                kinds[index.saturating_sub(usize::from(is_go))..=index].fill(kind);
                python_frame = is_python.then_some(kind);
            } else if let Some(kind) = python_frame {
                kinds[index] = kind;
            }
        }
        kinds
    }

    /// The learner's file and the number of the line in it, if a line of the log names them.
    fn own_place(&self, index: usize) -> Option<(&Path, usize)> {
        let text = self.text(index).replace("\", line ", ":").replace(":line ", ":");
        if LIBRARIES.split(' ').any(|sign| text.contains(sign)) {
            return None;
        }
        text.split([' ', '(', ')', '"', ',', '/', '\\']).find_map(|word| {
            let mut parts = word.split(':');
            Some((self.files.get(parts.next()?)?.as_path(), parts.next()?.parse().ok()?))
        })
    }

    fn begins_error(&self, index: usize) -> bool {
        let text = self.text(index).trim_start();
        let is_above_frame = self.kinds.get(index + 1).is_some_and(|it| *it != Kind::Text)
            && ["at ", "from "].iter().any(|it| self.text(index + 1).trim_start().starts_with(it));
        self.kinds[index] == Kind::Text
            && (HEADINGS.iter().any(|it| text.contains(it))
                || (is_above_frame && !CONTINUATIONS.iter().any(|it| text.starts_with(it))))
    }

    /// The lines of each error, up to the one after its last frame, where Python has the message.
    fn errors(&self) -> impl DoubleEndedIterator<Item = Range<usize>> {
        let count = self.lines.len();
        (0..count).filter(|index| self.begins_error(*index)).map(move |first| {
            let mut last = first;
            let mut next = first + 1;
            while next < count && next - last <= GAP_LINES_MAX + 1 && !self.begins_error(next) {
                last = if self.kinds[next] == Kind::Text { last } else { next };
                next += 1;
            }
            first..next.min(last + 2)
        })
    }

    fn is_of_network(&self, error: &Range<usize>) -> bool {
        let mut messages = error.clone().filter(|index| self.kinds[*index] == Kind::Text);
        messages.any(|index| NETWORK_ERRORS.iter().any(|it| self.text(index).contains(it)))
    }

    /// True if an error has passed through a function of the learner with this name, in small or capital letters.
    pub(super) fn has_error_in(&self, function: &str) -> bool {
        let signs =
            [format!(", in {function}\n"), format!(".{function} ("), format!(").{function}(")];
        self.errors().filter(|it| !self.is_of_network(it)).flatten().any(|index| {
            let text = self.text(index).to_lowercase() + "\n";
            self.kinds[index] == Kind::OwnFrame && signs.iter().any(|sign| text.contains(sign))
        })
    }

    /// The error that most likely matters, and the last lines.
    pub(super) fn excerpt(&self, has_crashed: bool) -> Vec<String> {
        let latest = self.errors().next_back();
        let error = self.errors().rfind(|it| has_crashed || !self.is_of_network(it)).or(latest);
        let mut lines = Vec::new();
        let count = self.lines.len();
        let plain = if has_crashed { ERROR_LINES_MAX } else { PLAIN_LINES_MAX };
        let Some(error) = error else { return self.lines[count.saturating_sub(plain)..].to_vec() };
        // Node prints the source above its error, and a message can have several lines.
        let above = (0..error.start).rev().take(if has_crashed { PLAIN_LINES_MAX } else { 1 });
        let first = above.take_while(|it| self.kinds[*it] == Kind::Text).last();
        lines.extend(self.fold(first.unwrap_or(error.start)..error.end));
        if lines.len() > ERROR_LINES_MAX {
            let middle = 2 * ERROR_LINES_MAX / 3..lines.len() - ERROR_LINES_MAX / 3;
            lines.splice(middle, [GAP.to_owned()]);
        }
        let rest = error.end.max(count.saturating_sub(PLAIN_LINES_MAX));
        lines.extend((rest > error.end).then(|| GAP.to_owned()));
        lines.extend(self.fold(rest..count));
        lines.dedup();
        lines
    }

    /// Leaves out the frames of libraries, and adds the source to the learner's first frame.
    fn fold(&self, range: Range<usize>) -> Vec<String> {
        let source = range.clone().find_map(|index| Some((index, self.source(index)?)));
        let mut lines = Vec::new();
        for index in range.filter(|index| !self.text(*index).is_empty()) {
            let is_folded = self.kinds[index] == Kind::LibraryFrame;
            lines.push(if is_folded { GAP.to_owned() } else { self.lines[index].clone() });
            lines.extend(source.iter().filter(|it| it.0 == index).map(|it| it.1.clone()));
        }
        lines.dedup();
        lines
    }

    /// The line of the learner's program that a line of the log names, unless the log has it already.
    fn source(&self, index: usize) -> Option<String> {
        let (path, number) = self.own_place(index)?;
        fs::metadata(path).ok().filter(|it| it.is_file() && it.len() <= SOURCE_BYTES_MAX)?;
        let text = String::from_utf8_lossy(&fs::read(path).ok()?).into_owned();
        let line = text.lines().nth(number.checked_sub(1)?)?.trim();
        let is_printed = self.lines.get(index + 1).is_some_and(|next| next.contains(line));
        (!is_printed).then(|| format!("{number:>17} | {line}"))
    }
}

/// The files in and below a folder, the nearest first, without installed packages and the output of builds.
fn list_files(folder: &Path) -> BTreeMap<String, PathBuf> {
    let mut files = BTreeMap::new();
    let mut folders = vec![folder.to_owned()];
    let mut next = 0;
    while next < folders.len() && files.len() + folders.len() < FILES_MAX {
        let entries = folder_listing::read_dir(&folders[next]).into_iter().flatten().flatten();
        for entry in entries.take(FILES_MAX) {
            let name = entry.file_name().to_string_lossy().into_owned();
            if entry.file_type().is_ok_and(|it| !it.is_dir()) {
                files.entry(name).or_insert_with(|| entry.path());
            } else if !name.starts_with('.')
                && !["node_modules", "target", "venv"].contains(&&*name)
            {
                folders.push(entry.path());
            }
        }
        next += 1;
    }
    files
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
