//! Compatibility tests: existing data stays readable, and existing programs continue to work.
//!
//! ```text
//! stored        opens the folders that earlier builds wrote
//! packed        packs such a folder into a small file
//! sample_data   the data in the folder of a new format
//! requests      sends requests, each written as one line
//! commands      checks the command line against a `list` of promises
//! http          checks routes and fields against a `list` of promises
//! library       a program that uses the Rust client, and must keep compiling
//! backups       restores the backups that earlier builds wrote
//! recorded      requests and commands, with the outcomes that each release gave
//! ```
//! `ARCHIPEL_PROMISE=1` adds everything new to the promises; `tests/promises/README.md` explains when to do that.

mod backups;
mod commands;
mod http;
mod library;
mod list;
mod packed;
mod recorded;
mod requests;
mod sample_data;
mod stored;

/// Whether to add everything new to the promises.
fn is_promising() -> bool {
    std::env::var_os("ARCHIPEL_PROMISE").is_some()
}
