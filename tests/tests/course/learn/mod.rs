//! The server of `archipel learn`. Its pages are tested in `browser/book` and `browser/editor`.

pub(crate) mod machine_access;
pub(crate) mod second_start;
mod troubleshooting;
