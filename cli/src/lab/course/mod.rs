//! The labs of the course. `docs/course-labs.md` is the manual.
//!
//! ```text
//!   list, hint                    the labs with the learner's progress; the next hint
//!   starter ─▶ carry_over, extras `new` and `solution`; the learner's earlier program; README and editor settings
//!   check ─▶ lab_folder, folder   finds the lab; finds the learner's programs, and their `modules`
//!         ─▶ grade ─▶ text        plays the scenes and runs the seeds; the result for people, and as JSON
//!         ─▶ grading, review      the same for a class's programs, and for those in a lab's own folder
//!         ─▶ show, watch          the trace and the player; again after each save, with keys
//!   page                          the same folders and checks for the book's page, through `archipel learn`
//!   debug                         replays the node that has failed in a debugger
//!   doctor                        what is installed for the labs and for Compose
//! ```

mod carry_over;
pub(super) mod check;
pub(super) mod debug;
pub(super) mod doctor;
mod extras;
mod folder;
mod grade;
mod grading;
pub(super) mod hint;
mod lab_folder;
pub(super) mod list;
mod modules;
pub(super) mod page;
mod review;
mod show;
pub(super) mod starter;
mod text;
mod watch;

use clap::Args;
use tester::language::Language;

use crate::learn;

/// The language of comments and explanations.
#[derive(Args, Clone, Debug)]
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
