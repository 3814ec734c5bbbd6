//! The exercises, from `questions/*.toml`. The page and `archipel exercise` grade them in the same way.

use std::sync::LazyLock;

use serde_json::json;

use crate::{
    Answers, Contents, Language, Translated, file,
    questions::{TomlError, answers, tables, text, translated},
    run::SimulatedRun,
};

/// An exercise.
#[derive(Clone, Debug)]
pub struct Exercise {
    /// Its name in the book.
    pub id: String,
    /// The chapter: the name of its file.
    pub chapter: String,
    /// The title.
    pub title: Translated,
    /// What to do.
    pub asks: Translated,
    /// What the exercise shows, for readers who have solved it.
    pub why: Translated,
    /// The kind of the exercise.
    pub task: Task,
    /// What its figure draws, such as `logs`.
    pub view: Option<String>,
}

/// What the reader does in an exercise.
#[derive(Clone, Debug)]
pub enum Task {
    /// Predicts what a run will do.
    Predict(Answers),
    /// Causes faults until a mutant breaks a guarantee.
    Break {
        /// The scenario with the mutant, and what has happened before the reader begins.
        scenario: String,
        /// The moment at which the reader begins, in milliseconds.
        from_ms: i64,
        /// A hint for readers who are stuck.
        hint: Translated,
        /// Actions that break the guarantee.
        solution: String,
    },
}

/// The result of an attempt to break a mutant.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Grade {
    /// The broken guarantee; `None` if the mutant kept all guarantees. The attempt succeeds only if `difference` is
    /// also set. Otherwise the bug was exposed by the simulator's own requests after the run, not by the reader's
    /// actions.
    pub broken: Option<String>,
    /// The first event at which the mutant deviates from the correct code, if any: what was expected and, on the next
    /// line, what happened instead.
    pub difference: Option<String>,
}

impl Task {
    /// Runs a mutant with these actions, and the correct code with the same ones. Describes the difference in
    /// `language`.
    ///
    /// # Errors
    /// If the scenario is not valid.
    pub fn grade(scenario: &str, actions: &str, language: Language) -> Result<Grade, String> {
        let scenario = with_actions(scenario, &player::normalize_actions(actions.trim()));
        let request = json!({ "ask": "whole", "language": language.tag() });
        let run = SimulatedRun::open(&scenario)?.ask(&request)?;
        let text = |name: &str| run[name].as_str().map(str::to_owned);
        let difference = text("differs");
        let broken = if difference.is_some() { text("found") } else { None };
        Ok(Grade { broken, difference })
    }
}

/// Adds actions to a scenario that may already have some. Actions taken from the page's URL start with the scenario's
/// own actions, which are not duplicated.
fn with_actions(scenario: &str, actions: &str) -> String {
    const OPTION: &str = " --actions ";
    let (settings, given) = scenario.split_once(OPTION).unwrap_or((scenario, ""));
    let given = player::normalize_actions(given);
    let actions = match actions.strip_prefix(&given) {
        _ if actions.is_empty() => given,
        Some(_) => actions.to_owned(),
        None => format!("{given},{actions}"),
    };
    if actions.is_empty() { settings.to_owned() } else { format!("{settings}{OPTION}{actions}") }
}

/// All exercises, in the order of the book.
#[must_use]
pub fn exercises() -> &'static [Exercise] {
    static EXERCISES: LazyLock<Vec<Exercise>> = LazyLock::new(|| {
        let mut exercises = tables("questions/", "exercise", |chapter, table| {
            Ok(Exercise {
                id: text(table, "id")?,
                chapter: chapter.to_owned(),
                title: translated(table, "title")?,
                asks: translated(table, "asks")?,
                why: translated(table, "why")?,
                task: task(table)?,
                view: text(table, "view").ok(),
            })
        });
        let contents = Contents::of(Language::English);
        let lessons = contents.pages().filter(|page| !page.path.starts_with("sessions/"));
        let pages = lessons.filter_map(|page| file(&format!("en/{}", page.path)));
        let book: String = pages.collect();
        exercises.sort_by_cached_key(|exercise: &Exercise| {
            book.find(&format!("{{{{#exercise {}}}}}", exercise.id))
        });
        exercises
    });
    &EXERCISES
}

fn task(table: &toml::Table) -> Result<Task, TomlError> {
    let Some(breaks) = table.get("breaks").and_then(toml::Value::as_table) else {
        return answers(table).map(Task::Predict);
    };
    let scenario = format!("--mutant {} {}", text(breaks, "mutant")?, text(breaks, "scenario")?);
    let from_ms = breaks.get("from").and_then(toml::Value::as_integer).unwrap_or_default();
    Ok(Task::Break {
        scenario,
        from_ms,
        hint: translated(table, "hint")?,
        solution: text(breaks, "solution")?,
    })
}
