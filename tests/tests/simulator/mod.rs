//! The simulator with whole clusters, and the commands `archipel sim` and `archipel check`.

mod bugs;
mod check_command;
mod images;
mod seeds;
mod sim_command;
