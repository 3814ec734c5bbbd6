//! The course of `archipel learn`: a book in English and French whose figures run the simulated cluster.
//!
//! ```text
//!   en/ fr/  ─ Markdown ─▶ inserts ─▶ markdown ─▶ site     a page of `archipel learn`
//!                             │ └───▶ mdBook               its preprocessor is bin/mdbook-archipel.rs
//!   questions/ ─▶ questions ──┘
//!                    └─ run      reads the right answers from runs of the cluster
//! ```
//! `course/book/README.md` describes the files of the book.

mod code;
mod contents;
mod exercises;
mod glossary;
mod inserts;
mod labs;
mod markdown;
mod questions;
mod run;
#[cfg(test)]
mod script_item;
mod search;
mod site;

/// The files of the book and the code that it cites, by the build script.
mod files {
    include!(concat!(env!("OUT_DIR"), "/files.rs"));
}

pub use code::example_programs;
pub use contents::{Chapter, Contents, Part};
pub use exercises::{Exercise, Grade, Task, exercises};
pub use glossary::{Term, terms};
pub use inserts::expand;
pub use questions::{Answers, Choice, Question, questions};
pub use run::{Leader, RunReading, SimulatedRun};
pub use site::{SiteFile, site_file, site_files};
pub use tester::language::{Language, Translated};

/// The text of a file in the folder `course/book/`.
#[must_use]
pub fn file(name: &str) -> Option<&'static str> {
    let index = files::FILES.binary_search_by(|(known, _)| (*known).cmp(name)).ok()?;
    Some(files::FILES[index].1)
}
