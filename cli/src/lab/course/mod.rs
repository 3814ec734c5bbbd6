//! The labs of the course. `docs/course-labs.md` is the manual.
//!
//! ```text
//!   starter                     `new`, `hint` and `solution`
//!   check ─▶ folder ─▶ grade    finds the lab and the programs; plays the scenes and runs the seeds
//!                      └▶ text  the result for people, and as JSON
//! ```

pub(super) mod check;
mod folder;
mod grade;
pub(super) mod starter;
mod text;

use clap::Args;
use command::{
    exit::{CommandError, CommandResult},
    table::escape_line,
};
use labs::Lab;
use tester::{language::Language, translate};

use crate::learn;

/// The language of comments and explanations.
#[derive(Args, Debug)]
struct LanguageOption {
    /// The language: en or fr. Without it, that of this terminal.
    #[arg(long, value_parser = ["en", "fr"], value_name = "LANGUAGE")]
    lang: Option<String>,
}

impl LanguageOption {
    fn get(&self) -> Language {
        learn::language(self.lang.as_deref())
    }
}

/// The lab with this name or number.
fn find_lab(name: &str, language: Language) -> CommandResult<&'static Lab> {
    let by_number = || labs::labs().nth(name.parse::<usize>().ok()?.checked_sub(1)?);
    Lab::named(name).or_else(by_number).ok_or_else(|| {
        let names = labs::labs().map(|lab| lab.name).collect::<Vec<_>>().join(", ");
        let name = escape_line(name);
        CommandError::usage(translate!(
            language,
            "No lab is called `{name}`. The labs are {names}.",
            "Aucun TP ne s'appelle `{name}`. Les TP sont {names}."
        ))
    })
}
