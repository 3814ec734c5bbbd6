//! Tests of the course: its pages, its sessions, its answers, its small programs and its tables.

mod answers;
mod go;
mod languages;
mod pages;
mod programs;
mod sessions;
mod tables;
mod walkthroughs;
mod windows;
