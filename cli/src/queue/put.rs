//! `archipel queue put`.

use std::{
    collections::VecDeque,
    fs::File,
    io::Read,
    time::{Duration, Instant, SystemTime},
};

use api::queue::Enqueued;
use clap::Args;
use client::{Cluster, Request};
use command::{
    cluster::ClusterOptions,
    duration::{self, MILLISECOND},
    exit::{CommandError, CommandResult, Exit},
    progress::Progress,
    table::{escape_line, print_json},
};
use framework::{parse_time, text_encoding};
use serde_json::{Map, Value};

use super::display;
use crate::line_reader::{LineReader, NextLine};

/// How long to collect lines before the first task is added.
const FIRST_LINES_TIMEOUT: Duration = Duration::from_secs(1);

/// Add a task, and print its id.
#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  archipel queue put '{\"to\": \"ada@example.org\"}' --type email
  archipel queue put report.pdf --queue print --priority high --max-attempts 5
  archipel queue put backup --delay 1h --key nightly
  archipel queue put greet --execute-at 2027-01-01T00:00:00Z
  archipel queue put --lines jobs.txt
  ls *.png | archipel queue put --lines - --queue thumbnails

A payload that is valid JSON is sent as JSON, everything else as a string. Workers receive exactly the same bytes. If \
there is already a task with the same --key, no task is added, and the exit code is 1.")]
pub(crate) struct PutOptions {
    /// The payload. With -, it is read from standard input.
    payload: String,
    /// Add a task for each line of a file. PAYLOAD is the file's name, or - for standard input.
    #[arg(long)]
    lines: bool,
    /// The queue.
    #[arg(long, value_name = "NAME", default_value = "default")]
    queue: String,
    /// The task's type. Workers can choose which types they take.
    #[arg(long = "type", value_name = "TYPE", default_value = "task")]
    kind: String,
    /// high, normal, low, or a number; the lowest number is served first.
    #[arg(long, value_name = "PRIORITY")]
    priority: Option<String>,
    /// Make the task ready only after this delay.
    #[arg(
        long,
        alias = "delay-ms",
        value_name = "DURATION",
        value_parser = duration::parser(MILLISECOND, 0..=u64::MAX),
        conflicts_with = "execute_at"
    )]
    delay: Option<Duration>,
    /// Make the task ready at this time: 2027-01-01T08:00:00+01:00, +1 day, +1h30m, or seconds or milliseconds since
    /// 1970.
    #[arg(long, value_name = "TIME", value_parser = parse_time)]
    execute_at: Option<u64>,
    /// How long a worker may take, unless it extends the lease. Then another worker gets the task.
    #[arg(
        long,
        alias = "lease-ms",
        value_name = "DURATION",
        value_parser = duration::parser(MILLISECOND, 0..=u64::MAX)
    )]
    lease: Option<Duration>,
    /// Drop the task if it is not completed after this time.
    #[arg(
        long,
        alias = "ttl-ms",
        value_name = "DURATION",
        value_parser = duration::parser(MILLISECOND, 0..=u64::MAX)
    )]
    ttl: Option<Duration>,
    /// How many times the task is tried before it is dead; 1 means no retry.
    #[arg(long, alias = "max-retries", value_name = "COUNT")]
    max_attempts: Option<u64>,
    /// A deduplication key: no second task with this key is added while the first one waits, runs or was completed
    /// recently. A dead task does not count.
    #[arg(long, value_name = "NAME")]
    key: Option<String>,
    #[command(flatten)]
    cluster: ClusterOptions,
}

pub(super) async fn run(options: &PutOptions) -> CommandResult {
    let cluster = options.cluster.cluster()?;
    if !options.lines {
        let payload = if options.payload == "-" { from_stdin()? } else { options.payload.clone() };
        let PutTask { body, id, is_new } = put(options, &cluster, &payload).await?;
        if options.cluster.json {
            print_json(&body);
        } else if is_new {
            println!("Task {id} is in the queue {}.", options.queue);
        } else {
            println!("Task {id} already has this key, so no new task was added.");
        }
        return Ok(exit_code(is_new));
    }
    put_lines(options, &cluster).await
}

/// The exit code is 0 only if every task is new.
const fn exit_code(all_are_new: bool) -> Exit {
    if all_are_new { Exit::Success } else { Exit::Missing }
}

/// Adds a task for each line. It first reads a whole file, or all lines that arrive within a second, so that nothing is
/// added if one of those lines is invalid. Standard input may never end.
async fn put_lines(options: &PutOptions, cluster: &Cluster) -> CommandResult {
    let is_stdin = options.payload == "-";
    let lines = if is_stdin {
        LineReader::new(std::io::stdin())
    } else {
        let name = &options.payload;
        let file = File::open(name)
            .map_err(|error| CommandError::usage(format!("{name} cannot be read: {error}.")))?;
        LineReader::new(file)
    };
    let deadline = Instant::now() + FIRST_LINES_TIMEOUT;
    let timeout = || is_stdin.then(|| deadline.saturating_duration_since(Instant::now()));
    let mut buffered = VecDeque::new();
    loop {
        match lines.next(timeout()) {
            NextLine::Line(number, text) => buffered.push_back((number, text)),
            NextLine::Invalid(error) => {
                return Err(CommandError::usage(format!("No task was added: {error}.")));
            }
            NextLine::Timeout | NextLine::End => break,
        }
    }
    let texts: Vec<&str> = buffered.iter().map(|(_, text)| text.as_str()).collect();
    if let Some(warning) = document_warning(&texts) {
        eprintln!("archipel: {warning}");
    }
    let mut added = AddedTasks::default();
    let progress = Progress::new(options.cluster.json);
    let with_progress = |count: u64, line: u64, error: CommandError| {
        let message = format!(
            "{} The error occurred at line {line}. Tasks added before it: {count}. To resume at that line, pipe the \
             input through `tail -n +{line}`.",
            error.message
        );
        CommandError { message, ..error }
    };
    loop {
        let next = match buffered.pop_front() {
            Some((number, text)) => NextLine::Line(number, text),
            None => lines.next(None),
        };
        match next {
            NextLine::Line(number, text) => {
                let put = put(options, cluster, &text).await.inspect_err(|_| progress.clear());
                let put = put.map_err(|error| with_progress(added.lines, number, error))?;
                added.count(&put);
                progress.show(&format!("tasks put: {}", added.lines));
                if options.cluster.json {
                    print_json(&put.body);
                }
            }
            NextLine::Invalid(error) => {
                let line = error.line;
                let error = CommandError::usage(format!("The input is invalid: {error}."));
                progress.clear();
                return Err(with_progress(added.lines, line, error));
            }
            NextLine::Timeout => {}
            NextLine::End => {
                progress.clear();
                if !options.cluster.json && added.lines > 0 {
                    println!("{}", added.summary(&options.queue));
                }
                return Ok(exit_code(added.duplicates == 0));
            }
        }
    }
}

/// A warning if the lines look like a single document rather than one task per line.
fn document_warning(lines: &[&str]) -> Option<&'static str> {
    if lines.iter().any(|line| line.trim_start().starts_with("```")) {
        return Some(
            "The input contains a Markdown fence (```), which becomes a task like every other line.",
        );
    }
    match serde_json::from_str(&lines.join("\n")) {
        Ok(Value::Array(_)) => Some(
            "The input is one JSON array, but each line becomes a task. To add one task per element, pipe it \
             through `jq -c '.[]'`.",
        ),
        Ok(Value::Object(_)) if lines.len() > 1 => Some(
            "The input is one JSON object, but each line becomes a task. To add it as a single task, use `archipel \
             queue put - < FILE`.",
        ),
        _ => None,
    }
}

/// A newly added task, or the existing task with the same key.
struct PutTask {
    body: Value,
    id: String,
    is_new: bool,
}

/// Puts a task.
async fn put(options: &PutOptions, cluster: &Cluster, payload: &str) -> CommandResult<PutTask> {
    let body = cluster
        .send(&Request::post("/task", &task(options, payload)))
        .await?
        .error_for_status()?
        .body;
    let Enqueued { task_id: id, duplicate, .. } = api::read(&body);
    Ok(PutTask { id, is_new: !duplicate, body })
}

/// The tasks of a file.
#[derive(Debug, Default)]
struct AddedTasks {
    /// How many lines were read.
    lines: u64,
    /// How many lines had the same key as an existing task.
    duplicates: u64,
    /// The ids of the first and the last new task.
    first: Option<String>,
    last: String,
}

impl AddedTasks {
    fn count(&mut self, task: &PutTask) {
        self.lines += 1;
        if task.is_new {
            self.first.get_or_insert_with(|| task.id.clone());
            self.last.clone_from(&task.id);
        } else {
            self.duplicates += 1;
        }
    }

    /// Tells in one line which tasks are new. Other producers may have put tasks in between.
    fn summary(&self, queue: &str) -> String {
        let count = self.lines - self.duplicates;
        let last = &self.last;
        let new = match &self.first {
            None => "No new task was added".to_owned(),
            Some(first) if count == 1 => format!("Task {first} is in the queue {queue}"),
            Some(first) => {
                format!("{count} tasks are in the queue {queue}, from {first} to {last}")
            }
        };
        match self.duplicates {
            0 => format!("{new}."),
            duplicates => {
                format!("{new}. Lines skipped because their key is already in use: {duplicates}.")
            }
        }
    }
}

/// The task in JSON with the given options. The payload is included byte for byte.
fn task(options: &PutOptions, payload: &str) -> String {
    let mut task = Map::new();
    let mut set = |name: &str, value: Option<Value>| {
        if let Some(value) = value {
            task.insert(name.to_owned(), value);
        }
    };
    set("queue", Some(options.queue.as_str().into()));
    set("type", Some(options.kind.as_str().into()));
    set("priority", options.priority.as_deref().map(priority));
    set("delayMs", options.delay.map(duration::to_ms).map(Value::from));
    set("executeAt", options.execute_at.map(Value::from));
    set("leaseMs", options.lease.map(duration::to_ms).map(Value::from));
    set("ttlMs", options.ttl.map(duration::to_ms).map(Value::from));
    set("maxRetries", options.max_attempts.map(Value::from));
    set("key", options.key.as_deref().map(Value::from));
    if is_reformatted_json(payload) {
        eprintln!(
            "archipel: This payload is sent as a string. To send it as JSON, use straight quotes (\") and normal \
             spaces: {}",
            escape_line(payload)
        );
    }
    let payload = display::as_json(payload);
    let json = Value::Object(task).to_string();
    let json = json.strip_suffix('}').expect("it is an object with a queue");
    format!("{json},\"payload\":{payload}}}")
}

/// True if a payload was a JSON object or list before a word processor, a chat or a web page replaced its quotes by
/// typographic ones, or its spaces by non-breaking ones.
fn is_reformatted_json(payload: &str) -> bool {
    let plain = payload.replace(['\u{201c}', '\u{201d}', '\u{201e}'], "\"");
    let plain = plain.replace(['\u{a0}', '\u{202f}'], " ");
    plain != payload
        && serde_json::from_str::<Value>(&plain)
            .is_ok_and(|json| json.is_object() || json.is_array())
        && serde_json::from_str::<Value>(payload).is_err()
}

fn priority(text: &str) -> Value {
    text.parse::<u64>().map_or_else(|_| text.into(), Value::from)
}

fn parse_time(text: &str) -> Result<u64, String> {
    let now = SystemTime::UNIX_EPOCH.elapsed().map_err(|error| error.to_string())?;
    parse_time::parse_time(text, u64::try_from(now.as_millis()).unwrap_or(u64::MAX))
}

fn from_stdin() -> CommandResult<String> {
    let read_error = |why: String| {
        CommandError::usage(format!("The payload cannot be read from standard input: {why}."))
    };
    let mut payload = Vec::new();
    let read = std::io::stdin().read_to_end(&mut payload);
    read.map_err(|error| read_error(error.to_string()))?;
    text_encoding::decode(payload).map_err(|error| read_error(error.to_string()))
}

#[cfg(test)]
mod tests {
    use serde_json::Value;

    use super::{AddedTasks, PutTask, document_warning, is_reformatted_json};

    #[test]
    fn a_json_or_markdown_document_given_as_task_lines_causes_a_warning() {
        let warning =
            |text: &str| document_warning(&text.lines().collect::<Vec<_>>()).unwrap_or_default();
        assert!(warning("[\n {\"a\": 1},\n {\"a\": 2}\n]").contains("JSON array"));
        assert!(warning("[1, 2]").contains("JSON array"));
        assert!(warning("{\n\"a\": 1\n}").contains("JSON object"));
        assert!(warning("```json\n{}\n```").contains("Markdown"));
        for fine in ["", "[1]\n[2]", "{\"a\": 1}", "a.png\nb.png"] {
            assert_eq!(warning(fine), "", "{fine}");
        }
    }

    #[test]
    fn json_with_typographic_quotes_or_spaces_is_detected() {
        assert!(is_reformatted_json("{\"to\":\u{a0}1}"));
        assert!(is_reformatted_json("{\u{201c}to\u{201d}: \u{201e}ada\u{201c}}"));
        for fine in ["{\"to\": \"\u{201c}ada\u{201d}\"}", "\u{201c}hello\u{201d}", "{\"to\": 1}"] {
            assert!(!is_reformatted_json(fine), "{fine}");
        }
    }

    #[test]
    fn the_tasks_of_a_file_are_summed_up_in_one_line() {
        let mut added = AddedTasks::default();
        let mut add = |id: &str, is_new| {
            added.count(&PutTask { body: Value::Null, id: id.to_owned(), is_new });
            added.summary("mail")
        };
        assert_eq!(add("7", true), "Task 7 is in the queue mail.");
        assert_eq!(add("9", true), "2 tasks are in the queue mail, from 7 to 9.");
        let duplicate = "Lines skipped because their key is already in use: 1.";
        let two = "2 tasks are in the queue mail, from 7 to 9.";
        assert_eq!(add("3", false), format!("{two} {duplicate}"));
        let mut known = AddedTasks::default();
        known.count(&PutTask { body: Value::Null, id: "3".to_owned(), is_new: false });
        assert_eq!(known.summary("mail"), format!("No new task was added. {duplicate}"));
    }
}
