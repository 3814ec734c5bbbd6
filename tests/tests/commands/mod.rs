//! The command line as a whole, and the commands that start clusters and break them.

mod clients;
mod fault_names;
pub(crate) mod faults;
mod names;
mod node;
mod shell;
mod up;
mod written_files;
