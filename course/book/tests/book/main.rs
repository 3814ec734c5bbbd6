//! Tests of the course: its pages, its sessions, its answers, its small programs and its tables.

mod answers;
// It needs a free port, which the harness finds only on Unix.
#[cfg(unix)]
mod go;
mod languages;
mod pages;
mod programs;
mod sessions;
mod slides;
mod tables;
mod walkthroughs;
mod windows;
