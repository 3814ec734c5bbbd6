//! WebAssembly modules for WASI preview 1. Node runs them with `shims/wasi/run.cjs`, which gives them virtual time.

use std::path::Path;

/// From this version on, Node passes 64-bit integers to and from a module.
pub(crate) const NODE_VERSION_MIN: (u32, u32) = (16, 0);
/// The script that runs a module, in the folder of the shims.
pub(crate) const RUNNER: &str = "wasi/run.cjs";
/// The commands that compile a program to a module.
pub(crate) const HOW_TO_BUILD: &str = "`GOOS=wasip1 GOARCH=wasm go build -o node.wasm` for Go, or `cargo build \
                                       --target wasm32-wasip1` for Rust without threads";

const MAGIC: &[u8] = b"\0asm";
const MODULE_VERSION: &[u8] = &[1, 0, 0, 0];

/// True if the file that begins with `head` is a module.
///
/// # Errors
/// If the file is meant to be a module, but the lab cannot run it.
pub(crate) fn is_module(file: &Path, head: &[u8]) -> Result<bool, String> {
    let what = match head.strip_prefix(MAGIC) {
        Some(rest) if rest.starts_with(MODULE_VERSION) => return Ok(true),
        Some(_) => "is a WebAssembly component, but the lab runs modules for WASI preview 1",
        None if file.extension().is_some_and(|extension| extension == "wasm") => {
            "is not WebAssembly"
        }
        None => return Ok(false),
    };
    Err(format!("{} {what}. Build it with {HOW_TO_BUILD}.", file.display()))
}
