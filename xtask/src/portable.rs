//! [`PortableTask`]: the tasks that run on every system. The others need Linux or macOS, so on Windows these are all.

use std::path::Path;

use crate::{check, tidy};

/// Development tasks of this project
#[derive(Debug, clap::Parser)]
#[command(bin_name = "cargo xtask")]
pub(crate) enum PortableTask {
    /// Check a change before you submit it: the formatter, tidy, and clippy and the tests for what you have changed
    Check(check::Plan),
    /// Check the house rules
    Tidy,
}

impl PortableTask {
    /// Runs the task in the workspace at `root`.
    ///
    /// # Errors
    /// What has failed.
    pub(crate) fn run(self, root: &Path) -> Result<(), String> {
        match self {
            Self::Check(plan) => check::run(root, &plan),
            Self::Tidy => tidy::check(root),
        }
    }
}
