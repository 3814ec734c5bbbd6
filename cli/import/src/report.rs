//! [`Report`]: what an import has copied, and what it could not copy.

use std::{cell::RefCell, collections::BTreeSet, time::Instant};

use bytes::Bytes;
use command::{progress::Progress, table::escape_line};
use serde_json::{Value, json};

use crate::{
    connection::shown,
    libraries::{self, Libraries, first_line},
    value::SourceValue,
};

/// The maximum number of problems that are listed. Further problems are only counted.
const NAMES_MAX: usize = 1000;

/// The maximum number of problems in the human-readable output.
const PRINTED_MAX: usize = 20;

/// The number of keys that are checked between two updates of the progress line.
const CHECKS_PER_UPDATE: u64 = 1000;

pub(crate) const IDEMPOTENT_PRODUCERS: &str = "The source has streams with idempotent producers. Their entries are \
    copied, but the Redis-compatible store does not support XADD IDMP.";

/// A key or library that could not be copied, or that differs from the source.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Problem {
    pub(crate) database: u64,
    pub(crate) key: Bytes,
    pub(crate) reason: String,
}

/// A list of problems, of which only the first ones are kept.
#[derive(Debug, Default)]
pub(crate) struct Problems {
    first: BTreeSet<Problem>,
    pub(crate) count: u64,
}

/// The counters and findings of an import.
#[derive(Debug, Default)]
pub(crate) struct Numbers {
    /// The number of keys that can be copied.
    pub(crate) keys_total: u64,
    pub(crate) keys: u64,
    /// The keys of a file that have expired since it was written.
    pub(crate) expired: u64,
    /// The function libraries that are copied. This is a set because every shard sends the same libraries.
    pub(crate) libraries: Libraries,
    skipped_libraries: Libraries,
    /// True if the source is known to have hash fields that expire.
    pub(crate) has_expiring_fields: bool,
    /// Warnings about omitted data other than keys and libraries.
    notes: BTreeSet<String>,
    pub(crate) changes: u64,
    pub(crate) skipped: Problems,
    pub(crate) different: Problems,
    pub(crate) compared: Option<u64>,
    /// True if the source refused to return its functions.
    pub(crate) has_uncompared_functions: bool,
    /// The number of keys and libraries that differ from the source because clients wrote them on the store.
    pub(crate) written_by_clients: u64,
}

/// The state of an import, which several tasks update.
#[derive(Debug)]
pub(crate) struct Report {
    pub(crate) numbers: RefCell<Numbers>,
    progress: Progress,
    started: Instant,
    wants_json: bool,
}

impl Problems {
    pub(crate) fn add(&mut self, database: u64, key: &[u8], reason: impl Into<String>) {
        self.count += 1;
        if self.first.len() < NAMES_MAX {
            let key = Bytes::copy_from_slice(key);
            self.first.insert(Problem { database, key, reason: reason.into() });
        }
    }

    fn json(&self) -> Value {
        let problem = |problem: &Problem| {
            let key = shown(&problem.key);
            json!({ "database": problem.database, "key": key, "reason": problem.reason })
        };
        self.first.iter().map(problem).collect()
    }

    fn print(&self, title: &str) {
        if self.count == 0 {
            return;
        }
        println!("{title}");
        for Problem { database, key, reason } in self.first.iter().take(PRINTED_MAX) {
            println!(
                "  {} in database {database}: {}",
                escape_line(&shown(key)),
                escape_line(reason)
            );
        }
        if let Some(more) = self.count.checked_sub(PRINTED_MAX as u64).filter(|more| *more > 0) {
            println!("  and {more} more; --json lists up to {NAMES_MAX}");
        }
    }
}

impl Report {
    pub(crate) fn new(wants_json: bool) -> Self {
        Self {
            numbers: RefCell::default(),
            progress: Progress::new(wants_json),
            started: Instant::now(),
            wants_json,
        }
    }

    /// Prints a status message, unless the output is JSON.
    pub(crate) fn say(&self, sentence: &str) {
        self.progress.clear();
        if !self.wants_json {
            println!("{}", escape_line(sentence));
        }
    }

    /// Updates the progress line.
    pub(crate) fn show(&self, what: &str, waiting_bytes: u64) {
        let numbers = self.numbers.borrow();
        let Numbers { keys, keys_total, changes, .. } = *numbers;
        let waiting = match waiting_bytes >> 20 {
            0 => String::new(),
            mib => format!(", {mib} MiB buffered"),
        };
        let count = |number: u64| usize::try_from(number).unwrap_or(usize::MAX);
        let what = format!("{what}, {changes} changes{waiting}");
        self.progress.show_count(count(keys), count(keys_total.max(keys)), &what);
    }

    /// Shows a status text in place of the progress line.
    pub(crate) fn show_status(&self, text: &str) {
        self.progress.show(&escape_line(text));
    }

    /// Warns about omitted data other than a key. Each distinct warning is printed only once.
    pub(crate) fn note(&self, sentence: &str) {
        if self.numbers.borrow_mut().notes.insert(sentence.to_owned()) {
            self.warn(sentence);
        }
    }

    /// Records which newer features a value of the source uses.
    pub(crate) fn observe(&self, value: &SourceValue) {
        self.numbers.borrow_mut().has_expiring_fields |= value.has_expiring_fields();
        if matches!(&value.value, rdb::Value::Stream(stream) if stream.has_idempotent_producers) {
            self.note(IDEMPOTENT_PRODUCERS);
        }
    }

    /// Records that a key can be copied, or why not.
    pub(crate) fn record_check(&self, database: u64, key: &[u8], problem: Option<String>) {
        if let Some(reason) = problem {
            return self.skip(database, key, reason);
        }
        let total = &mut self.numbers.borrow_mut().keys_total;
        *total += 1;
        if total.is_multiple_of(CHECKS_PER_UPDATE) {
            self.show_status(&format!("{total} keys checked so far"));
        }
    }

    /// Records that a library of functions can be copied, or why not.
    pub(crate) fn check_library(&self, code: &Bytes) {
        match libraries::check(code) {
            Ok(()) => drop(self.numbers.borrow_mut().libraries.insert(code.clone())),
            Err(reason) => self.skip_library(code, reason),
        }
    }

    /// Records once that a library is not copied.
    pub(crate) fn skip_library(&self, code: &Bytes, reason: String) {
        self.numbers.borrow_mut().libraries.remove(code);
        if self.numbers.borrow_mut().skipped_libraries.insert(code.clone()) {
            self.skip(0, first_line(code), reason);
        }
    }

    /// Prints a warning to standard error, even with `--json`.
    pub(crate) fn warn(&self, sentence: &str) {
        self.progress.clear();
        eprintln!("archipel: {}", escape_line(sentence));
    }

    /// Records a key that cannot be copied. The first few are printed immediately, so that the user sees them before
    /// switching clients to the store.
    pub(crate) fn skip(&self, database: u64, key: &[u8], reason: impl Into<String>) {
        let skipped = &mut self.numbers.borrow_mut().skipped;
        let reason = reason.into();
        if skipped.count < PRINTED_MAX as u64 {
            self.warn(&format!("{} in database {database} is not copied: {reason}", shown(key)));
        }
        skipped.add(database, key, reason);
    }

    pub(crate) fn has_skipped(&self) -> bool {
        self.numbers.borrow().skipped.count > 0
    }

    /// Tells the user to switch the clients to the store.
    pub(crate) fn ask_for_switch(&self) {
        let copied = match self.numbers.borrow().skipped.count {
            0 => "All keys are copied".to_owned(),
            count => format!("All keys are copied except for {count} (see above)"),
        };
        self.say(&format!(
            "{copied}, and changes are copied as they happen. Switch your clients to the Redis-compatible store. Then \
             press Ctrl-C here. Key expiry in the store is paused until you do."
        ));
    }

    /// Prints the summary.
    pub(crate) fn print(&self, is_dry_run: bool, is_one_shard: bool) {
        self.progress.clear();
        let numbers = self.numbers.borrow();
        let Numbers { expired, changes, skipped, different, compared, .. } = &*numbers;
        let keys = if is_dry_run { numbers.keys_total } else { numbers.keys };
        let functions = numbers.libraries.len() as u64;
        let written = numbers.written_by_clients;
        let seconds = self.started.elapsed().as_secs_f64();

        if self.wants_json {
            command::table::print_json(&json!({
                "dryRun": is_dry_run, "keys": keys, "functions": functions, "changes": changes, "seconds": seconds,
                "skipped": skipped.count, "skippedKeys": skipped.json(), "compared": compared,
                "different": different.count, "differentKeys": different.json(), "writtenByClients": written,
                "functionsCompared": compared.is_some() && !numbers.has_uncompared_functions,
                "expired": expired, "notes": numbers.notes,
            }));
            return;
        }

        let keys = things(keys, "key", "keys");
        let changes = things(*changes, "change", "changes");
        let functions = things(functions, "library of functions", "libraries of functions");
        if is_dry_run {
            println!("Nothing was written. {keys} and {functions} can be copied.");
        } else {
            println!("Copied {keys}, {functions} and {changes} in {seconds:.1} seconds.");
        }
        if *expired > 0 {
            println!("Left out {} that had expired.", things(*expired, "key", "keys"));
        }
        skipped.print(&format!(
            "{} could not be copied:",
            things(skipped.count, "key or change", "keys or changes")
        ));

        let source = if is_one_shard { "this shard" } else { "the source" };
        let except = match written {
            0 => String::new(),
            _ => {
                format!(
                    ", except for {written} that clients have written on the Redis-compatible store"
                )
            }
        };
        match compared {
            Some(compared) if different.count == 0 => {
                let compared = things(*compared, "key", "keys");
                let result = if numbers.has_uncompared_functions {
                    "no key differs"
                } else {
                    "all are equal"
                };
                println!("Compared {compared} with {source}: {result}{except}.");
            }
            Some(compared) => different.print(&format!(
                "Compared {compared} keys with {source}, and {}:",
                things(different.count, "differs", "differ")
            )),
            None => {}
        }
        if numbers.has_uncompared_functions {
            println!("The functions were not compared, because the source did not return them.");
        }
    }

    /// True if something was not copied, or differs.
    pub(crate) fn has_problems(&self) -> bool {
        let numbers = self.numbers.borrow();
        numbers.skipped.count + numbers.different.count > 0
    }
}

fn things(count: u64, one: &str, many: &str) -> String {
    format!("{count} {}", if count == 1 { one } else { many })
}
