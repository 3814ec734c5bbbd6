//! The fallback for systems on which system calls cannot be intercepted.

use std::{io, process::Command, sync::Arc};

use fault_proxy::Network;
use process_runner::Process;

use crate::disk::Disk;

/// Returns the reason why this system cannot simulate power cuts.
#[must_use]
pub fn power_cut_obstacle() -> Option<&'static str> {
    Some("it needs Linux on x86-64 or ARM64")
}

pub(crate) fn redirect_obstacle() -> Option<&'static str> {
    power_cut_obstacle()
}

pub(crate) enum Router {}

impl Router {
    pub(crate) fn new(_: &Network) -> io::Result<Self> {
        Err(io::ErrorKind::Unsupported.into())
    }

    pub(crate) fn has_uncut_udp(&self) -> bool {
        match *self {}
    }

    pub(crate) fn bypass(&self) -> Option<&str> {
        match *self {}
    }
}

pub(crate) enum Supervisor {}

impl Supervisor {
    pub(crate) fn new(_: usize, _: Option<Arc<Router>>, _: Option<Arc<Disk>>) -> io::Result<Self> {
        Err(io::ErrorKind::Unsupported.into())
    }

    pub(crate) fn start(&self, _: Command) -> io::Result<Process> {
        match *self {}
    }
}
