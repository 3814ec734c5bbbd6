//! The systems on which the flushes of a process cannot be observed.

use std::{io, path::Path, process::Command, time::Instant};

use runner::Process;

use super::PowerCut;

/// Why this system cannot simulate a power cut, if it cannot.
#[must_use]
pub fn power_cut_obstacle() -> Option<&'static str> {
    Some("it needs Linux on x86-64 or ARM64")
}

pub(crate) enum Disk {}

impl Disk {
    pub(crate) fn new(_: Instant) -> io::Result<Self> {
        Err(io::ErrorKind::Unsupported.into())
    }

    pub(crate) fn start(&self, _: Command) -> io::Result<Process> {
        match *self {}
    }

    pub(crate) fn stall_flushes(&self) {
        match *self {}
    }

    pub(crate) fn cut_power(&self, _: &Path) -> io::Result<PowerCut> {
        match *self {}
    }
}
