//! Checks that the Rust code is formatted.

use std::{path::Path, process::Command};

use crate::succeed::succeed;

/// Runs rustfmt on the workspace, without changing a file.
///
/// # Errors
/// If it would change one.
pub(crate) fn check(root: &Path) -> Result<(), String> {
    succeed(crate::cargo().args(["fmt", "--all", "--check"]).current_dir(root))
        .map_err(|error| format!("{error}\nRun `cargo fmt --all`."))?;
    // Build scripts declare the modules of the labs and the projects, so `cargo fmt` does not find them.
    for (parent, name) in [("course/labs", "rulebook.rs"), ("course/projects", "stages.rs")] {
        let folders = folder_listing::read_dir(root.join(parent))
            .map_err(|error| format!("{parent}: {error}"))?;
        let modules = folders.flatten().map(|folder| folder.path().join(name));
        succeed(Command::new("rustfmt").arg("--check").args(modules.filter(|file| file.exists())))
            .map_err(|error| format!("{error}\nRun `rustfmt {parent}/*/{name}`."))?;
    }
    Ok(())
}
