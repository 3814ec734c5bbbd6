//! The course's commands in a terminal: `archipel lab`, `learn` and `class`.

mod class;
mod debugger;
mod go;
mod grading;
pub(crate) mod lab_test;
mod labs;
pub(crate) mod learn;
mod machine_limits;
mod maelstrom;
mod projects;
mod python_launcher;
mod readme;
mod scenes;
pub(crate) mod serve;
mod setup;
mod short_commands;
mod slips;
pub(crate) mod up;
mod workflow;
