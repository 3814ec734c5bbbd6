//! Starts the host's threads.

use std::{
    io,
    thread::{Builder, JoinHandle},
};

/// Starts a named thread. The body is boxed, because the compiler would otherwise repeat the standard library's code
/// for each thread of each system.
pub(crate) fn spawn(name: &str, body: Box<dyn FnOnce() + Send>) -> io::Result<JoinHandle<()>> {
    Builder::new().name(String::from(name)).spawn(body)
}
