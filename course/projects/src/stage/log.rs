//! [`Log`]: finds the errors in what a node has printed, and the learner's lines in their stack traces.
//!
//! An error in one thread need not end the program, so it can be anywhere in the log. The stack traces of Python, Node,
//! Go, the JVM, .NET, Ruby and Rust are recognized. For other runtimes, a story shows the log's last lines.

use std::{
    collections::BTreeMap,
    fs,
    ops::Range,
    path::{MAIN_SEPARATOR, Path, PathBuf},
};

/// How many lines a story shows of a stack trace, and how many of ordinary output.
const ERROR_LINES_MAX: usize = 24;
const PLAIN_LINES_MAX: usize = 6;
/// How many lines of other text may separate two frames of the same stack trace.
const GAP_LINES_MAX: usize = 4;
/// How many entries of the learner's folder are searched for the source files of stack frames.
const FILES_MAX: usize = 2000;
const SOURCE_BYTES_MAX: u64 = 1 << 20;
pub(super) const GAP: &str = "      …";

const PYTHON_HEADING: &str = "Traceback (most recent";
const HEADINGS: [&str; 5] =
    [PYTHON_HEADING, "panic: ", "panic serving", "fatal error: ", " panicked at "];
const CONTINUATIONS: [&str; 5] = ["Caused by", "Suppressed", "Emitted '", "[cause]", "..."];
/// Path fragments that identify library code, whose files may have the same names as the learner's files.
const LIBRARIES: &str = "-packages node_modules node: /lib/python \\Lib\\ java.base/ jdk. net/http/ runtime/ \
                         /pkg/mod/ /gems/ /lib/ruby/ /rustc/ .cargo";
/// Errors that even correct programs print when the check kills a peer or cuts a link.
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
    /// The node's output. Each line begins with a timestamp.
    lines: Vec<String>,
    kinds: Vec<Kind>,
    /// The learner's files, by their names.
    files: BTreeMap<String, PathBuf>,
}

impl Log {
    /// Analyzes the output of the program whose source code is in `folder`.
    pub(super) fn new(mut lines: Vec<String>, folder: &Path) -> Self {
        lines.retain(|line| !line.contains("  [starts: "));
        remove_probe_errors(&mut lines);

        // Make the paths relative to the learner's folder, which keeps the lines short.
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

    /// Returns a line without its timestamp.
    fn text(&self, index: usize) -> &str {
        self.lines[index].trim_start().split_once("  ").unwrap_or_default().1
    }

    /// Determines for each line whether it belongs to a stack frame, and whose code that frame is in.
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

            // A frame can span several lines: Python prints the source below the location, and Go prints the function
            // above it.
            if !text.starts_with("    ") {
                python_frame = None;
            }
            if is_python || is_go || (is_indented && is_other) {
                let kind = if self.learner_location(index).is_some() {
                    Kind::OwnFrame
                } else {
                    Kind::LibraryFrame
                };
                let first_line = if is_go { index.saturating_sub(1) } else { index };
                kinds[first_line..=index].fill(kind);
                python_frame = is_python.then_some(kind);
            } else if let Some(kind) = python_frame {
                kinds[index] = kind;
            }
        }
        kinds
    }

    /// Returns the file and line number that a log line refers to, if the file is the learner's.
    fn learner_location(&self, index: usize) -> Option<(&Path, usize)> {
        // Convert the notations of Python and .NET to `file:line`.
        let text = self.text(index).replace("\", line ", ":").replace(":line ", ":");
        if LIBRARIES.split(' ').any(|sign| text.contains(sign)) {
            return None;
        }
        text.split([' ', '(', ')', '"', ',', '/', '\\']).find_map(|word| {
            let mut parts = word.split(':');
            let path = self.files.get(parts.next()?)?;
            let line_number = parts.next()?.parse().ok()?;
            Some((path.as_path(), line_number))
        })
    }

    fn begins_error(&self, index: usize) -> bool {
        let text = self.text(index).trim_start();
        let is_above_frame = self.kinds.get(index + 1).is_some_and(|kind| *kind != Kind::Text)
            && ["at ", "from "]
                .iter()
                .any(|prefix| self.text(index + 1).trim_start().starts_with(prefix));
        self.kinds[index] == Kind::Text
            && (HEADINGS.iter().any(|heading| text.contains(heading))
                || (is_above_frame && !CONTINUATIONS.iter().any(|prefix| text.starts_with(prefix))))
    }

    /// Returns one line range per error. Each range includes the line after the last stack frame, where Python prints
    /// the error message.
    fn errors(&self) -> impl DoubleEndedIterator<Item = Range<usize>> {
        let count = self.lines.len();
        (0..count).filter(|index| self.begins_error(*index)).map(move |first| {
            let mut last = first;
            let mut next = first + 1;
            while next < count && next - last <= GAP_LINES_MAX + 1 && !self.begins_error(next) {
                if self.kinds[next] != Kind::Text {
                    last = next;
                }
                next += 1;
            }
            first..next.min(last + 2)
        })
    }

    fn is_network_error(&self, error: &Range<usize>) -> bool {
        let mut messages = error.clone().filter(|index| self.kinds[*index] == Kind::Text);
        messages.any(|index| NETWORK_ERRORS.iter().any(|sign| self.text(index).contains(sign)))
    }

    /// True if a stack trace includes the learner's function with this lowercase name. Case in the log is ignored.
    pub(super) fn has_error_in(&self, function: &str) -> bool {
        // These are the notations of Python, Node and Go.
        let signs =
            [format!(", in {function}\n"), format!(".{function} ("), format!(").{function}(")];
        self.errors().filter(|error| !self.is_network_error(error)).flatten().any(|index| {
            let text = self.text(index).to_lowercase() + "\n";
            self.kinds[index] == Kind::OwnFrame && signs.iter().any(|sign| text.contains(sign))
        })
    }

    /// Returns the most relevant error, followed by the last lines of the log.
    pub(super) fn excerpt(&self, has_crashed: bool) -> Vec<String> {
        // Network errors are usually harmless, so prefer any other error unless the node has crashed.
        let latest = self.errors().next_back();
        let error =
            self.errors().rfind(|error| has_crashed || !self.is_network_error(error)).or(latest);
        let mut lines = Vec::new();
        let count = self.lines.len();
        let plain = if has_crashed { ERROR_LINES_MAX } else { PLAIN_LINES_MAX };
        let Some(error) = error else { return self.lines[count.saturating_sub(plain)..].to_vec() };

        // Include the preceding lines too: Node prints the source line above its error, and a message can span several
        // lines.
        let above = (0..error.start).rev().take(if has_crashed { PLAIN_LINES_MAX } else { 1 });
        let first = above.take_while(|index| self.kinds[*index] == Kind::Text).last();
        lines.extend(self.fold(first.unwrap_or(error.start)..error.end));
        if lines.len() > ERROR_LINES_MAX {
            let middle = 2 * ERROR_LINES_MAX / 3..lines.len() - ERROR_LINES_MAX / 3;
            lines.splice(middle, [GAP.to_owned()]);
        }

        let rest = error.end.max(count.saturating_sub(PLAIN_LINES_MAX));
        if rest > error.end {
            lines.push(GAP.to_owned());
        }
        lines.extend(self.fold(rest..count));
        lines.dedup();
        lines
    }

    /// Collapses library frames, and quotes the source line of the first frame in the learner's code.
    fn fold(&self, range: Range<usize>) -> Vec<String> {
        let source = range.clone().find_map(|index| Some((index, self.source(index)?)));
        let mut lines = Vec::new();
        for index in range.filter(|index| !self.text(*index).is_empty()) {
            let is_folded = self.kinds[index] == Kind::LibraryFrame;
            lines.push(if is_folded { GAP.to_owned() } else { self.lines[index].clone() });
            if let Some((frame_index, source_line)) = &source
                && *frame_index == index
            {
                lines.push(source_line.clone());
            }
        }
        lines.dedup();
        lines
    }

    /// Returns the source line that a log line refers to, unless the log already quotes it.
    fn source(&self, index: usize) -> Option<String> {
        let (path, number) = self.learner_location(index)?;
        let metadata = fs::metadata(path).ok()?;
        if !metadata.is_file() || metadata.len() > SOURCE_BYTES_MAX {
            return None;
        }

        let text = String::from_utf8_lossy(&fs::read(path).ok()?).into_owned();
        let line = text.lines().nth(number.checked_sub(1)?)?.trim();
        let is_printed = self.lines.get(index + 1).is_some_and(|next| next.contains(line));
        (!is_printed).then(|| format!("{number:>17} | {line}"))
    }
}

/// Indexes the files below `folder` by name, skipping installed packages and build output. If two files share a name,
/// the less deeply nested file wins.
fn list_files(folder: &Path) -> BTreeMap<String, PathBuf> {
    let mut files = BTreeMap::new();
    let mut folders = vec![folder.to_owned()];
    let mut next = 0;
    while next < folders.len() && files.len() + folders.len() < FILES_MAX {
        let entries = folder_listing::read_dir(&folders[next]).into_iter().flatten().flatten();
        for entry in entries.take(FILES_MAX) {
            let name = entry.file_name().to_string_lossy().into_owned();
            if entry.file_type().is_ok_and(|kind| !kind.is_dir()) {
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

/// Removes the long error that Python's `websockets` prints when the check probes whether the port is open.
fn remove_probe_errors(lines: &mut Vec<String>) {
    while let Some(last) =
        lines.iter().position(|line| line.ends_with(": did not receive a valid HTTP request"))
    {
        let first =
            lines[..last].iter().rposition(|line| line.ends_with("opening handshake failed"));
        lines.drain(first.unwrap_or(last)..=last);
    }
}
