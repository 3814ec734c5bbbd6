//! Takes thread dumps of a server without stopping it.
//!
//! A reporter from `shims/stacks/` runs in a thread of the server. When the file `PATH.request` appears, it writes the
//! stacks into that file and renames it to `PATH`. Unlike signals, files also work on Windows.
//!
//! A dump has Go's format: a paragraph for each thread, whose first line may have a `[state]`. Its frames follow as
//! `FILE:LINE`, the innermost first.

use std::{
    env,
    fs::{self, File},
    io::{self, Read},
    path::{Path, PathBuf},
    thread,
    time::{Duration, Instant},
};

use node_tester::language::CodeLanguage;
use serde_json::json;

use crate::Program;

/// A reporter does not respond while its process is paused.
const TIMEOUT: Duration = Duration::from_secs(5);
const POLL_INTERVAL: Duration = Duration::from_millis(20);
const DUMP_BYTES_MAX: u64 = 1 << 20;
/// The name under which the compiler sees the reporter for Go.
pub(crate) const GO_FILE: &str = "./archipel_stack_reporter.go";

/// The startup settings that a server needs in order to respond to [`request_dump`].
#[derive(Debug, Default)]
pub struct Reporter {
    /// Options for its interpreter.
    pub options: Vec<String>,
    /// Environment variables.
    pub env: Vec<(String, String)>,
}

impl Reporter {
    /// The reporter for a program that writes its dumps to `path`.
    #[must_use]
    pub fn new(program: &Program, path: &str) -> Self {
        let folder = program.workspace().shims().join("stacks");
        let mut reporter = Self::default();
        reporter.env.push(("ARCHIPEL_STACKS".to_owned(), path.to_owned()));
        match program.toolchain().map(|toolchain| toolchain.language) {
            Some(CodeLanguage::Go) => {}
            Some(CodeLanguage::TypeScript) => {
                reporter
                    .options
                    .push(format!("--require={}", folder.join("reporter.cjs").display()));
            }
            // A command of unknown language, such as `uv run`, may start Python, so it gets the Python reporter too.
            Some(CodeLanguage::Python) | None => {
                let inherited = env::var_os("PYTHONPATH").filter(|value| !value.is_empty());
                let folders =
                    [folder].into_iter().chain(inherited.iter().flat_map(env::split_paths));
                if let Ok(value) = env::join_paths(folders) {
                    reporter.env.push(("PYTHONPATH".to_owned(), value.display().to_string()));
                }
            }
        }
        reporter
    }
}

/// Asks the reporter with this path for a dump. Returns `None` if it does not respond within five seconds.
#[must_use]
pub fn request_dump(path: &Path) -> Option<String> {
    let _ = fs::remove_file(path);
    File::create(path.with_added_extension("request")).ok()?;
    let deadline = Instant::now() + TIMEOUT;
    while !path.exists() && Instant::now() < deadline {
        thread::sleep(POLL_INTERVAL);
    }
    let mut dump = Vec::new();
    File::open(path).ok()?.take(DUMP_BYTES_MAX).read_to_end(&mut dump).ok()?;
    Some(String::from_utf8_lossy(&dump).into_owned())
}

/// Writes a file for `go build -overlay`, which adds the reporter to a program without changing the program's folder.
pub(crate) fn write_go_overlay(scratch: &Path) -> io::Result<PathBuf> {
    let source = scratch.join("reporter.go");
    fs::write(&source, include_str!("../shims/stacks/reporter.go"))?;
    let overlay = scratch.join("overlay.json");
    fs::write(&overlay, json!({ "Replace": { GO_FILE: source.to_string_lossy() } }).to_string())?;
    Ok(overlay)
}
