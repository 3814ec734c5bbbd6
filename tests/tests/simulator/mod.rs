//! The simulator with whole clusters, and the commands `archipel sim` and `archipel check`.
#![expect(clippy::unwrap_used, reason = "what a test cannot have fails it")]

mod bugs;
mod check_command;
mod images;
mod seeds;
mod sim_command;
