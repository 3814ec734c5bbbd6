//! Runs example programs in Python and TypeScript.

use std::{path::Path, process::Command};

use harness::{command, foreign, require_program};

/// Returns the command that runs this `.py` or `.ts` file.
#[track_caller]
pub(crate) fn script(path: &Path) -> Command {
    let mut command = if path.extension().is_some_and(|extension| extension == "py") {
        require_program("python3");
        command("python3")
    } else {
        command(foreign("node/bin/node"))
    };
    command.arg(path).env("PYTHONDONTWRITEBYTECODE", "1");
    command
}
