//! The raised alarms: kind u8 | member u64, big-endian ─▶ nothing.

use alloc::vec::Vec;

use kernel::{DecodeError, FatalError, TableId, Tables};

use super::{ReadTables, corrupt};
use crate::alarm::{Alarm, AlarmKind};

/// The alarms.
pub(crate) const ALARMS: TableId = TableId(26);

/// All alarms, grouped by kind.
pub(crate) fn all(view: &impl ReadTables) -> Result<Vec<Alarm>, FatalError> {
    let rows = view.scan(ALARMS, &[], None, usize::MAX)?;
    rows.iter().map(|(key, _)| decode(key)).collect()
}

pub(crate) fn is_raised(view: &impl ReadTables, alarm: Alarm) -> Result<bool, FatalError> {
    Ok(view.get(ALARMS, &key(alarm))?.is_some())
}

pub(crate) fn raise(tables: &mut Tables, alarm: Alarm) -> Result<(), FatalError> {
    tables.put(ALARMS, &key(alarm), &[])
}

/// Disarms an alarm. Returns false if it was not raised.
pub(crate) fn disarm(tables: &mut Tables, alarm: Alarm) -> Result<bool, FatalError> {
    tables.delete(ALARMS, &key(alarm))
}

fn key(alarm: Alarm) -> [u8; 9] {
    let mut key = [alarm.kind.number(); 9];
    key[1..].copy_from_slice(&alarm.member.to_be_bytes());
    key
}

fn decode(key: &[u8]) -> Result<Alarm, FatalError> {
    let malformed = || corrupt(DecodeError("an alarm's kind and member"));
    let (kind, member) = key.split_first().ok_or_else(malformed)?;
    let kind = match kind {
        1 => AlarmKind::NoSpace,
        2 => AlarmKind::Corrupt,
        _ => return Err(malformed()),
    };
    let member = member.try_into().map_err(|_| malformed())?;
    Ok(Alarm { kind, member: u64::from_be_bytes(member) })
}
