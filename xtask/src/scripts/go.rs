//! Checks Go with gofmt and `go vet`.
//!
//! Each file is a separate program, but Go treats a folder as one program. So `go vet` gets a temporary module with a
//! folder for each file, and checks them all in one run.

use std::{fs, path::Path};

use harness::Folder;

use super::{Checks, passes};
use crate::{conda, files::write_if_changed, output_of, python};

/// The Go version matches a learner's `go.mod`, so `go vet` also reports uses of features from later versions.
const MODULE: &str = "module checked\n\ngo 1.22\n";
const LIBRARY: &str = "course/library/node.go";

/// Installs Go, if it is missing.
///
/// # Errors
/// If it cannot be installed.
pub(crate) fn install(root: &Path) -> Result<(), String> {
    conda::install(root, "go", &["go-nocgo=1.26.3"])
}

/// Prints the files that gofmt would change, and returns whether there are none.
pub(super) fn is_formatted(checks: &Checks<'_>, paths: &[&str]) -> bool {
    if paths.is_empty() {
        return true;
    }
    let (Ok(findings) | Err(findings)) =
        output_of(checks.command("go", "gofmt").arg("-l").args(paths));
    for line in findings.lines() {
        println!("gofmt: {line}");
    }
    findings.is_empty()
}

/// Prints the findings of `go vet`, and returns whether there are none.
///
/// # Errors
/// If a file cannot be copied.
pub(super) fn vet(checks: &Checks<'_>, paths: &[&str]) -> Result<bool, String> {
    if paths.is_empty() {
        return Ok(true);
    }
    let module = Folder::new("go-vet");
    write_if_changed(&module.join("go.mod"), MODULE.as_bytes())?;
    for path in paths.iter().copied().filter(|path| *path != LIBRARY) {
        let package = module.join(path.trim_end_matches(".go"));
        for source in [path].into_iter().chain(companion(path)) {
            let text = fs::read_to_string(checks.folder.join(source))
                .map_err(|error| format!("{source}: {error}"))?;
            let name = source.rsplit('/').next().unwrap_or(source);
            let text = text.replace("//go:build ignore", "");
            write_if_changed(&package.join(name), text.as_bytes())?;
        }
    }
    let mut go = checks.command("go", "go");
    // Compiling the standard library takes nearly all the time, so the tests share this cache.
    go.env("GOCACHE", python::folder(checks.root, "go").join("cache"));
    Ok(passes(go.env("GOTOOLCHAIN", "local").args(["vet", "./..."]).current_dir(module.path())))
}

/// The file that a learner compiles together with the file at `path`, if there is one.
fn companion(path: &str) -> Option<&'static str> {
    if path == "course/projects/raft-database/probe.go" {
        return Some("course/projects/raft-database/starter.go");
    }
    if path.starts_with("course/projects/raft-database/") {
        return Some("course/labs/raft-vote/solution.go");
    }
    (path.starts_with("course/labs/") || path.starts_with("course/library/")).then_some(LIBRARY)
}
