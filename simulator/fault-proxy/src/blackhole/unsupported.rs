//! The fallback for systems on which a socket cannot drop packets.

use std::{collections::BTreeSet, io, time::Duration};

use super::Endpoint;

pub(super) type Socket = dyn Send + Sync;

pub(super) fn set_dropping(_: &Socket, _: bool) -> io::Result<()> {
    Err(io::ErrorKind::Unsupported.into())
}

pub(super) fn drop_count(_: &Socket) -> io::Result<u32> {
    Err(io::ErrorKind::Unsupported.into())
}

pub(super) fn has_unacknowledged_data(_: &Socket) -> io::Result<bool> {
    Err(io::ErrorKind::Unsupported.into())
}

pub(super) fn set_probing(_: &Socket, _: bool) -> io::Result<()> {
    Err(io::ErrorKind::Unsupported.into())
}

pub(crate) fn time_until_retransmission(_: &BTreeSet<Endpoint>) -> Option<Duration> {
    None
}
