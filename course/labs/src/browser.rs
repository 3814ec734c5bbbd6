//! The labs that run in the book's page, in JavaScript: those whose solution is also there as `solution.js`.
//!
//! That file and `node.js` are generated from the TypeScript by removing the types, and keep its marks. A test fails
//! if they are out of date.

use tester::language::Language;

use crate::{CodeLanguage, Lab, Version};

/// The library, which the page puts before the learner's program.
pub(crate) const LIBRARY: &str = include_str!("node.js");

impl Lab {
    /// Its starter or its solution in JavaScript, if it runs in the page.
    #[must_use]
    pub fn javascript(&self, version: Version, language: Language) -> Option<String> {
        let source = self.source.javascript.as_ref()?;
        Some(self.derive(source, CodeLanguage::TypeScript, version, language))
    }
}
