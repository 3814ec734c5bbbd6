//! The machine's resource limits, and how to tell a machine failure from a program failure.

use std::process::ExitStatus;

use crate::os::{group::fatal_signal, pipes::raise_open_files_limit};

/// The lab keeps one end of each standard stream.
const FILES_PER_NODE: u64 = 3;
/// The files that a cluster opens briefly to start or measure a node.
const FILES_PER_CLUSTER: u64 = 8;
const OTHER_FILES: u64 = 32;

/// The signal numbers of `SIGKILL` and `SIGTERM`, with which systems end a process when memory runs out. A program's
/// own crash raises neither.
const OUTSIDE_SIGNALS: [i32; 2] = [9, 15];

/// Messages, in lower case, that interpreters print if the operating system denies them a resource, or if they or the
/// shim cannot start.
const SYMPTOMS: [&str; 12] = [
    "no space left on device",
    "disk quota exceeded",
    "too many open files in system",
    "cannot allocate memory",
    "can't start new thread",
    "pthread_create",
    "uv_thread_create",
    "failed to reserve virtual memory",
    "error while loading shared libraries",
    "setarch: failed to",
    "fatal python error: init_",
    "error in sitecustomize",
];

/// An error that contains one of these strings means that a file has reached the process's file size limit.
pub const FILE_TOO_LARGE: [&str; 2] = ["File too large", "EFBIG"];

/// How many clusters of this size can run side by side within the limit of open files. It is at least 1.
#[must_use]
pub fn clusters_max(node_count: usize) -> u64 {
    let files = raise_open_files_limit().saturating_sub(OTHER_FILES);
    (files / (FILES_PER_NODE * node_count as u64 + FILES_PER_CLUSTER)).max(1)
}

/// The signal that ended a process, if it is `SIGKILL` or `SIGTERM`. Those come from outside, never from a crash.
#[must_use]
pub fn outside_signal(status: ExitStatus) -> Option<i32> {
    fatal_signal(status).filter(|signal| OUTSIDE_SIGNALS.contains(signal))
}

/// True if this line in the log of a failed node shows that the machine has caused the failure.
#[must_use]
pub fn is_symptom(line: &str) -> bool {
    let line = line.to_ascii_lowercase();
    SYMPTOMS.iter().any(|symptom| line.contains(symptom))
}
