//! What a room without an owner records about its restrictions, so that they can lapse although the room is in use.
//!
//! ```text
//! restrictions  room ─▶ `RestrictionState`
//! ```
//! This table came with format 19.

use bytes::Bytes;
use kernel::{
    ClusterTime, DecodeError, FatalError, Reader, TableId, Tables, Wire, Writer,
    tables::{ReadTables, each_row},
};

use super::{corrupt, rooms};
use crate::room::take_flag;

const RESTRICTIONS: TableId = TableId(89);

/// How long a room has been restricted, and the progress of its lapse. The fields are encoded in this order.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct RestrictionState {
    /// When the restrictions lapse unless a speaker uses the room before. None is encoded as 0.
    pub(crate) deadline: Option<ClusterTime>,
    /// True if a visitor has become the operator while the room had public messages of other users.
    pub(crate) is_taken_over: bool,
    /// True if the public was locked out of the taken-over room at some time since the last review.
    pub(crate) was_locked: bool,
    /// How many periods between two reviews had a lockout, since the room was last open for long enough.
    pub(crate) locked_periods: u32,
    /// The number of consecutive periods since the last lockout.
    pub(crate) open_periods: u32,
    /// True if the ban of a single address also covers a user who has changed the room, as it does behind a proxy.
    pub(crate) bans_shared_address: bool,
    /// The last user whose rights an unfinished lapse has ended; empty if no lapse is in progress.
    pub(crate) lapsed_through: Bytes,
}

/// Reads the state of a room. A room without a row has the default one.
pub(crate) fn state(view: &impl ReadTables, room: &[u8]) -> Result<RestrictionState, FatalError> {
    let state = view.get(RESTRICTIONS, room)?.map(RestrictionState::from_bytes).transpose();
    Ok(state.map_err(corrupt)?.unwrap_or_default())
}

/// Changes the state of a room.
pub(crate) fn change_state(
    tables: &mut Tables,
    room: &[u8],
    change: impl FnOnce(&mut RestrictionState),
) -> Result<(), FatalError> {
    let before = state(tables, room)?;
    let mut state = before.clone();
    change(&mut state);
    if state == before {
        Ok(())
    } else if state == RestrictionState::default() {
        tables.delete(RESTRICTIONS, room).map(drop)
    } else {
        tables.put(RESTRICTIONS, room, &state.to_bytes())
    }
}

/// Asserts that no row outlives its room: a later room of the same name would inherit it.
pub(crate) fn check(view: &impl ReadTables) -> Result<(), FatalError> {
    each_row(view, RESTRICTIONS, &[], None, |room, _| {
        assert!(rooms::find(view, &room)?.is_some(), "a deleted room has no restrictions");
        Ok::<_, FatalError>(())
    })
}

impl Wire for RestrictionState {
    fn encode(&self, writer: &mut Writer) {
        self.deadline.unwrap_or_default().encode(writer);
        writer.put_u8(u8::from(self.is_taken_over));
        writer.put_u8(u8::from(self.was_locked));
        writer.put_u32(self.locked_periods);
        writer.put_u32(self.open_periods);
        writer.put_u8(u8::from(self.bans_shared_address));
        writer.put_bytes(&self.lapsed_through);
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        Ok(Self {
            deadline: Some(ClusterTime::decode(reader)?).filter(|time| time.0 > 0),
            is_taken_over: take_flag(reader)?,
            was_locked: take_flag(reader)?,
            locked_periods: reader.take_u32()?,
            open_periods: reader.take_u32()?,
            bans_shared_address: take_flag(reader)?,
            lapsed_through: reader.take_bytes()?,
        })
    }
}
