//! The fallback for systems on which the flushes of a process cannot be observed.

use std::{io, path::Path, time::Instant};

use super::{DiskFault, Moment, PowerCut};

pub(crate) enum Disk {}

impl Disk {
    pub(crate) fn new(_: &Path, _: &[DiskFault], _: Instant) -> io::Result<Self> {
        Err(io::ErrorKind::Unsupported.into())
    }

    pub(crate) fn stall_flushes(&self) {
        match *self {}
    }

    pub(crate) fn flush_all(&self) {
        match *self {}
    }

    pub(crate) fn stall_at(&self, _: Moment) {
        match *self {}
    }

    pub(crate) fn is_stalled(&self) -> bool {
        match *self {}
    }

    pub(crate) fn take_moments(&self) -> Vec<Moment> {
        match *self {}
    }

    pub(crate) fn cut_power(&self) -> io::Result<PowerCut> {
        match *self {}
    }
}
