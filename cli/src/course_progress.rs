//! [`CourseProgress`]: the labs and exercises that this user has solved in a terminal, and the hints that were shown.
//!
//! It is the file `archipel/course.json` below `XDG_STATE_HOME`, or else below `~/.local/state`, which on Windows is
//! `%LOCALAPPDATA%`. Losing it loses no work.

use std::{fs, io, path::PathBuf, process};

use command::{desktop, table::escape_line};
use serde_json::{Map, Value, json};

/// For the name of each lab and exercise: `solved`, the broken `rule`, and the number of `hints` and `hints:RULE`.
#[derive(Debug, Default)]
pub(crate) struct CourseProgress(Map<String, Value>);

impl CourseProgress {
    /// A missing or damaged file counts as empty.
    pub(crate) fn load() -> Self {
        let bytes = path().and_then(|path| fs::read(path).ok()).unwrap_or_default();
        Self(serde_json::from_slice(&bytes).unwrap_or_default())
    }

    /// Changes the file. A failure is only mentioned, because the command has done its work.
    pub(crate) fn update(change: impl FnOnce(&mut Self)) {
        let Some(path) = path() else { return };
        let mut progress = Self::load();
        let before = progress.0.clone();
        change(&mut progress);
        if progress.0 == before {
            return;
        }
        let store = || -> io::Result<()> {
            let new = path.with_extension(format!("{}.new", process::id()));
            fs::create_dir_all(path.with_file_name(""))?;
            fs::write(&new, Value::from(progress.0).to_string())?;
            fs::rename(new, &path)
        };
        if let Err(error) = store() {
            eprintln!(
                "{}",
                escape_line(&format!(
                    "Your progress was not stored in {}: {error}.",
                    path.display()
                ))
            );
        }
    }

    pub(crate) fn is_solved(&self, name: &str) -> bool {
        self.0.get(name).is_some_and(|entry| entry["solved"] == true)
    }

    /// The rule that the last check of a lab has found broken.
    pub(crate) fn broken_rule(&self, name: &str) -> Option<&str> {
        self.0.get(name)?["rule"].as_str()
    }

    /// The number of hints that were shown for a rule, or for the task.
    pub(crate) fn hints_seen(&self, name: &str, rule: Option<&str>) -> usize {
        let count = self.0.get(name).and_then(|entry| entry[hints_field(rule)].as_u64());
        count.and_then(|count| u8::try_from(count).ok()).map_or(0, usize::from)
    }

    pub(crate) fn set_solved(&mut self, name: &str) {
        self.set(name, "solved", true.into());
    }

    pub(crate) fn set_broken_rule(&mut self, name: &str, rule: Option<&str>) {
        if self.broken_rule(name) != rule {
            self.set(name, "rule", rule.into());
        }
    }

    pub(crate) fn set_hints_seen(&mut self, name: &str, rule: Option<&str>, count: usize) {
        self.set(name, &hints_field(rule), count.into());
    }

    fn set(&mut self, name: &str, field: &str, value: Value) {
        let entry = self.0.entry(name).or_insert(Value::Null);
        if !entry.is_object() {
            *entry = json!({ "solved": false, "hints": 0 });
        }
        entry[field] = value;
    }
}

fn hints_field(rule: Option<&str>) -> String {
    rule.map_or_else(|| "hints".to_owned(), |rule| format!("hints:{rule}"))
}

fn path() -> Option<PathBuf> {
    Some(desktop::state_folder()?.join("archipel").join("course.json"))
}
