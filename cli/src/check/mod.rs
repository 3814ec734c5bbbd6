//! `archipel check`: checks which consistency models a history satisfies.

mod describe;
pub(crate) mod history_file;
mod json;
mod page;
mod report;

use std::{
    collections::BTreeSet,
    fs,
    io::{self, Read},
    path::{Path, PathBuf},
};

use ::history_checker::{Consistency, ConsistencyReport, EventKind, History, Limits, ModelResult};
use clap::Args;
use command::exit::{CommandError, CommandResult, Exit};

use history_file::RecordedHistory;

/// Check how consistent a recorded history of client operations is.
///
/// Reports whether the history is linearizable and, if not, which operation cannot be explained. Then it checks weaker
/// models: sequential, causal, read-your-writes, monotonic-reads and eventual. For each violated model it names
/// operations that violate it on their own. A page next to the history, with the extension .html, shows these
/// operations on a timeline, with the longest linearizable prefix and the operation that cannot follow it.
#[derive(Args, Debug)]
#[command(after_help = HELP)]
pub(crate) struct CheckOptions {
    /// The history, one JSON object per line; `-` reads standard input.
    file: PathBuf,
    /// The consistency model that decides the exit code.
    #[arg(long, default_value = "linearizable", value_parser = parse_model)]
    model: Consistency,
    /// Print the results as JSON.
    #[arg(long)]
    json: bool,
    /// If a model is violated, write the page with the timeline to this file instead of next to the history.
    #[arg(long, value_name = "OUT")]
    html: Option<PathBuf>,
    /// Do not write the HTML page.
    #[arg(long, conflicts_with = "html")]
    no_html: bool,
    /// The memory limit in MiB. It applies separately to the history and to the search.
    #[arg(
        long = "max-memory-mib",
        alias = "memory-mib-max",
        default_value_t = 1024,
        value_name = "MIB",
        value_parser = command::number::mib_parser(0..=u64::MAX)
    )]
    memory_mib_max: u64,
    /// The maximum number of steps in a search. If the limit is reached, the result is unknown.
    #[arg(
        long = "max-steps",
        alias = "steps-max",
        default_value_t = 50_000_000,
        value_name = "STEPS"
    )]
    steps_max: u64,
}

const HELP: &str = "\
The history contains one event per line, in the order in which the events happened:
  process  the number of a client; a process runs one operation at a time
  type     invoke: the process sends a request; ok: it receives the response;
           fail: the operation had no effect and will have none; info: the
           outcome is unknown, and the process ends
  f        read, write, cas or delete; optional in responses
  key      a string or a number; optional if there is only one key
  value    invoke:   write: the value; cas: [expected, new], null for no value
           ok:       read: the value that was found, or null; delete: true if
                     there was a value; cas: false if the value did not match
  time     nanoseconds of any clock that does not go backwards; optional
Keys and values are strings, numbers (1 and \"1\" are the same), or bytes that are not text, as in \
{\"hex\":\"00ff\"}. Other fields are ignored. `archipel docs histories` describes the models and \
their limits, and has more examples.

Examples:
  archipel check history.jsonl --html history.html
  archipel check history.jsonl --model sequential --json

  {\"process\":1,\"type\":\"invoke\",\"f\":\"write\",\"key\":\"x\",\"value\":\"5\",\"time\":100}
  {\"process\":1,\"type\":\"ok\",\"time\":200}
  {\"process\":2,\"type\":\"invoke\",\"f\":\"cas\",\"key\":\"x\",\"value\":[\"5\",\"6\"],\"time\":300}
  {\"process\":2,\"type\":\"ok\",\"value\":false,\"time\":400}

Exit codes:
  0  the history satisfies the model
  1  the history violates the model
  2  the file cannot be read or is not valid; the message names the line
  4  unknown: the check could not decide; the output says why";

/// Checks the history and prints the results.
pub(crate) fn run(options: &CheckOptions) -> CommandResult {
    let memory_bytes_max = options.memory_mib_max.saturating_mul(1 << 20);
    let recorded = history_file::read(&options.file, memory_bytes_max)?;
    let limits = Limits { steps_max: options.steps_max, memory_bytes_max };
    let results = ConsistencyReport::check(&recorded.history, limits);
    if options.json {
        println!("{}", json::results_to_json(&recorded, &results));
    } else {
        report::print(&recorded, &results, options.model);
    }
    if let Some(sentence) = write_page(options, &recorded, &results)?
        && !options.json
    {
        println!("\n{sentence}");
    }
    Ok(match results.result(options.model) {
        ModelResult::Holds => Exit::Success,
        // Exit code 1: something is not as expected.
        ModelResult::Violated(_) => Exit::Missing,
        ModelResult::Unknown(_) => Exit::Unknown,
    })
}

/// The page for a history that was written to the file `name`, with the evidence against this model.
pub(crate) fn page_of_model(name: &str, history: History, model: Consistency) -> Option<String> {
    let lines = (1..=history.events().len()).collect();
    let results = ConsistencyReport::check(&history, ::chaos::CHECKER_LIMITS);
    page::draw_for_model(
        &RecordedHistory { name: name.to_owned(), history, lines },
        &results,
        model,
    )
}

/// The page for one key of a history, if that key's operations violate a model.
pub(crate) fn page_of_key(name: &str, whole: &History, key: &str) -> Option<String> {
    let mut history = History::default();
    let mut lines = Vec::new();
    let mut open = BTreeSet::new();
    for (line, event) in (1..).zip(whole.events()) {
        let is_of_key = match &event.kind {
            EventKind::Invoke { key: own, .. } => {
                own == key.as_bytes() && open.insert(event.process)
            }
            _ => open.remove(&event.process),
        };
        if is_of_key {
            history.push(event.clone()).expect("whole operations of a history are a history");
            lines.push(line);
        }
    }
    let results = ConsistencyReport::check(&history, ::chaos::CHECKER_LIMITS);
    page::draw(&RecordedHistory { name: format!("Key {key} of {name}"), history, lines }, &results)
}

/// Writes the page if a model is violated, and returns a sentence about it. With `--json` the page is written only if
/// `--html` asks for it.
fn write_page(
    options: &CheckOptions,
    recorded: &RecordedHistory,
    results: &ConsistencyReport,
) -> CommandResult<Option<String>> {
    let is_quiet = options.no_html || options.json && options.html.is_none();
    if is_quiet {
        return Ok(None);
    }
    let Some(page) = page::draw(recorded, results) else {
        return Ok(None);
    };
    let default_path = options.file.with_extension("html");
    let path = match &options.html {
        Some(path) => path,
        None if options.file.as_os_str() == "-" || !may_replace(&default_path) => {
            return Ok(Some(String::from(
                "Add --html OUT to write a page that shows the violation on a timeline.",
            )));
        }
        None => &default_path,
    };
    match fs::write(path, page) {
        Ok(()) => Ok(Some(format!("{} shows the violation on a timeline.", path.display()))),
        Err(error) => {
            let sentence = format!("The page cannot be written to {}: {error}.", path.display());
            // A page that cannot be written is an error only if the user requested it with `--html`.
            if options.html.is_some() {
                Err(CommandError::usage(sentence))
            } else {
                Ok(Some(sentence))
            }
        }
    }
}

/// True if there is no file at `path`, or only a page of an earlier run.
fn may_replace(path: &Path) -> bool {
    let mut start = Vec::new();
    match fs::File::open(path) {
        Err(error) => error.kind() == io::ErrorKind::NotFound,
        Ok(file) => {
            let is_readable = file.take(page::START.len() as u64).read_to_end(&mut start).is_ok();
            is_readable && start == page::START.as_bytes()
        }
    }
}

/// Parses the name of a consistency model.
fn parse_model(name: &str) -> Result<Consistency, String> {
    let found = Consistency::ALL.into_iter().find(|model| model.name() == name);
    found.ok_or_else(|| {
        let names = Consistency::ALL.map(Consistency::name).join(", ");
        format!("the models are: {names}")
    })
}
