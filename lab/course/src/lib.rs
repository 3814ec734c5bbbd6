//! The labs of the course, in which learners build each system themselves. `docs/course-labs.md` is the manual.
//!
//! ```text
//!   book/labs/*.py, *.ts ─▶ source ─▶ a starter, or a solution
//!   labs/ ─▶ Lab ─▶ scenes, then random runs        `maelstrom` plays and judges both
//! ```

mod lab;
mod labs;
mod source;

pub use lab::{Lab, Source, StarterFailure};
pub use labs::{PARTS, Part, labs};
pub use source::{CodeLanguage, Version};
