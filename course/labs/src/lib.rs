//! The labs of the course, in which learners build each system themselves. `docs/course-labs.md` is the manual.
//!
//! ```text
//!   course/labs/solutions/*.py, *.ts ─▶ source ─▶ a starter, or a solution
//!   labs/ ─▶ Lab ─▶ scenes, then random runs        `tester` plays and judges both
//!   browser, session                               the first labs in the book's page
//! ```

mod browser;
mod lab;
mod labs;
mod session;
mod source;

pub use lab::{Lab, Source, StarterFailure};
pub use labs::{PARTS, Part, labs};
pub use session::CheckSession;
pub use source::{CodeLanguage, Version};
