//! The course of `archipel learn`: a book in English and French whose figures run the simulated cluster.
//!
//! ```text
//!   en/ fr/ ../labs/ ─▶ pages ─▶ inserts ─▶ markdown ─▶ site     a page of `archipel learn`
//!                                 │ └───▶ mdBook                 its preprocessor is bin/mdbook-archipel.rs
//!   questions/ ─▶ questions ──────┘
//!   sessions ─▶ load, navigation                  the ten sessions, whose pages take `excerpts` of the others
//!   sessions ─▶ slides                            their slides, speaker's notes and lesson plans
//!   questions ─▶ run                          reads the right answers from runs of the cluster
//! ```
//! `course/book/README.md` describes the files of the book.

mod choices;
mod code;
mod contents;
mod demos;
mod diagrams;
mod editor_files;
mod excerpts;
mod exercises;
mod figures;
mod glossary;
mod inserts;
mod lab_inserts;
mod load;
mod markdown;
mod navigation;
mod other_languages;
mod pages;
mod project_inserts;
mod questions;
mod run;
#[cfg(test)]
mod script_item;
mod search;
mod sessions;
mod site;
mod slides;
mod starter_lines;
mod walkthroughs;
mod windows;

/// The files of the book and the code that it cites, by the build script.
mod files {
    include!(concat!(env!("OUT_DIR"), "/files.rs"));

    /// The text of a file, by its path from `course/book/`.
    pub(crate) fn find(name: &str) -> Option<&'static str> {
        let index = FILES.binary_search_by(|(known, _)| (*known).cmp(name)).ok()?;
        Some(FILES[index].1)
    }
}

pub use code::example_programs;
pub use contents::{Chapter, Contents, Part};
pub use demos::{Experiment, experiments};
pub use editor_files::editor_files;
pub use exercises::{Exercise, Grade, Task, exercises};
pub use glossary::{Term, terms};
pub use inserts::expand;
pub use node_tester::language::{Language, Translated};
pub use other_languages::project_for_command;
pub use pages::labs_of_chapter;
pub use project_inserts::{project_as_markdown, project_page, projects_of_chapter, stage_tick};
pub use questions::{Answers, Choice, Question, questions};
pub use run::{Leader, RunReading, SimulatedRun};
pub use sessions::{CourseSession, SessionPart, sessions};
pub use site::{SiteFile, site_file, site_files};
pub use slides::{CommonMistake, Slide, common_mistakes};
pub use windows::NATIVE as WINDOWS_COMMANDS;

/// The text of a file in the folder `course/book/`, or of a page at its address, such as `en/queue-labs/echo.md`.
#[must_use]
pub fn file(name: &str) -> Option<&'static str> {
    if name.ends_with(".md") {
        pages::PAGES.get(name).map(String::as_str)
    } else {
        files::find(name)
    }
}
