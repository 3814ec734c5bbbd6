//! The mistakes that a lesson plan lists, from `plans/mistakes.toml`.

use std::sync::LazyLock;

use crate::{
    Translated,
    questions::{tables, text, translated},
};

/// A wrong solution from a lab's `mistakes.toml` that a learner could write in a session's exercise.
#[derive(Clone, Debug)]
pub struct CommonMistake {
    /// The name of the lab.
    pub lab: String,
    /// Its name in that lab's `mistakes.toml`.
    pub id: String,
    /// The rule that the check names.
    pub rule: String,
    /// What the learner has done.
    pub does: Translated,
    /// A passage of the check's story. A test runs the wrong solution, and looks for it.
    pub says: Translated,
}

/// The common mistakes of all sessions.
#[must_use]
pub fn common_mistakes() -> &'static [CommonMistake] {
    static MISTAKES: LazyLock<Vec<CommonMistake>> = LazyLock::new(|| {
        tables("plans/", "mistake", |_, table| {
            Ok(CommonMistake {
                lab: text(table, "lab")?,
                id: text(table, "id")?,
                rule: text(table, "rule")?,
                does: translated(table, "does")?,
                says: translated(table, "says")?,
            })
        })
    });
    &MISTAKES
}
