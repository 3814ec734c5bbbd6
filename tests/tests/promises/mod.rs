//! Compatibility tests: existing data stays readable, and existing programs continue to work.
//!
//! ```text
//! stored     folders that earlier builds wrote, opened     packed   a folder in a small file
//! commands   the command line       ┐                      made     what a new format's folder holds
//! http       routes and fields      ├─ held to list        requests each written as one line
//! library    the Rust client        ┘
//! backups    backups that earlier builds wrote, restored
//! recorded   requests and commands, with the outcomes that each release gave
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
