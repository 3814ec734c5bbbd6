//! The projects of the course: ordinary servers with real sockets, which learners build in stages. Each project is a
//! folder beside `src/`, which `README.md` describes.
//!
//! ```text
//!   NAME/manifest.toml ─▶ manifest ─▶ Project            catalog lists the built-in projects
//!   Project, Server ─▶ check ─▶ StageResult              one stage with one program
//!   NAME/stages.rs ─▶ StageRun ─▶ chaos                  what a stage can do, and the story of its failure
//!   NAME/solution.*, mistakes.toml ─▶ Case ─▶ verify     tests a project itself
//! ```

/// Formats a text in English and in French: `text!("{n} tasks", "{n} tâches")`.
macro_rules! text {
    ($english:literal, $french:literal $(,)?) => {
        ::node_tester::language::Translated { english: format!($english), french: format!($french) }
    };
}

mod cases;
mod catalog;
mod check;
mod key_value;
mod manifest;
mod partner;
mod project;
mod server;
mod stacks;
pub mod stage;

pub use cases::{Case, Expectation};
pub use catalog::projects;
pub use check::{Check, StageResult, StageVerdict};
pub use partner::Partner;
pub use project::{Hint, Project, ProjectStage};
pub use server::Server;
pub use stacks::Stacks;
