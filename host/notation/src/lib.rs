//! Notations that the servers, the simulator, the course and the command line share. This crate performs no I/O, and is
//! also built for browsers.

pub mod duration;
pub mod html;
pub mod percent;
