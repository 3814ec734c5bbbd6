//! The commands that run, use and operate the servers. On Windows they only say how to get them.

#[cfg(any(not(unix), test))]
mod absent;
#[cfg(unix)]
mod present;
#[cfg(unix)]
mod recording;

#[cfg(not(unix))]
pub(crate) use absent::{ServerCommand, check_unit, load_recording, run, with_config_file};
#[cfg(unix)]
pub(crate) use {
    node::check_unit,
    present::{ServerCommand, run, with_config_file},
    recording::load_recording,
};
