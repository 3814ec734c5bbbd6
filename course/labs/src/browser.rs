//! The labs that run in the book's page, in JavaScript.
//!
//! `course/labs/javascript/` is generated from the TypeScript by removing the types, and keeps its marks. A test fails
//! if it is out of date.

use tester::language::Language;

use crate::{CodeLanguage, Lab, Version};

/// The library, which the page puts before the learner's program.
pub(crate) const LIBRARY: &str = include_str!("../javascript/node.js");

const SOURCES: &[(&str, &str)] = &[
    ("echo", include_str!("../javascript/echo.js")),
    ("pay-once", include_str!("../javascript/pay-once.js")),
    ("work-queue", include_str!("../javascript/work-queue.js")),
    ("durable-queue", include_str!("../javascript/durable-queue.js")),
];

impl Lab {
    /// Its starter or its solution in JavaScript, if it runs in the page.
    #[must_use]
    pub fn javascript(&self, version: Version, language: Language) -> Option<String> {
        let (_, source) = SOURCES.iter().find(|(name, _)| *name == self.name)?;
        Some(self.derive(source, CodeLanguage::TypeScript, version, language))
    }
}
