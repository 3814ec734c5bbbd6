//! The labs of the course. `docs/course-labs.md` is the manual.
//!
//! ```text
//!   starter                       `new`, `hint` and `solution`
//!   check ─▶ lab_folder, folder   finds the lab; finds the learner's programs
//!         ─▶ grade ─▶ text        plays the scenes and runs the seeds; the result for people, and as JSON
//!         ─▶ submissions, review  the same for a class's programs, and for those in a lab's own folder
//!   debug                         replays the node that has failed in a debugger
//! ```

pub(super) mod check;
pub(super) mod debug;
mod folder;
mod grade;
mod lab_folder;
mod review;
pub(super) mod starter;
mod submissions;
mod text;

use clap::Args;
use tester::language::Language;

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
