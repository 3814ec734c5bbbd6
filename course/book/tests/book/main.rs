//! Tests of the course: its pages, its answers, its small programs and its tables.

mod answers;
mod pages;
mod programs;
mod tables;
