//! The profiles that IRC shows for connected users and for former users.
//!
//! ```text
//! profiles      name, node u64, big-endian ─▶ `Profile`
//! former users  slot u16, big-endian       ─▶ nickname | time ms u64 | `Profile`
//! ```
//! The second table is a ring buffer with [`FORMER_USERS_MAX`] slots.

use alloc::vec::Vec;

use bytes::Bytes;
use kernel::{
    DecodeError, FatalError, NodeId, Reader, TableId, Tables, Wire, Writer,
    tables::{ReadTables, prefix_end},
};

use super::{corrupt, counters, name_key};

const PROFILES: TableId = TableId(82);
const FORMER_USERS: TableId = TableId(83);

/// How many users who have left are remembered.
pub(crate) const FORMER_USERS_MAX: u64 = 1024;

/// The information that a user provides about themselves.
///
/// ```text
/// user name | real name | away message | connected ms u64
/// ```
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Profile {
    /// The name of the user's account on their own machine, as the client says.
    pub user_name: Bytes,
    /// The real name, or whatever else the user wants to be shown.
    pub real_name: Bytes,
    /// Why the user is away; empty if they are not, or if they gave no reason.
    pub away_message: Bytes,
    /// When the user has connected, in milliseconds since 1970.
    pub connected_ms: u64,
}

/// A user who has left.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FormerUser {
    /// The nickname, as it was displayed.
    pub user: Bytes,
    /// When the user has left, in milliseconds since 1970.
    pub time_ms: u64,
    /// The user's profile.
    pub profile: Profile,
}

/// Reads the profile of a user. With several connections, it prefers a profile with an away message, and otherwise
/// takes the first.
pub(crate) fn find(view: &impl ReadTables, name: &[u8]) -> Result<Option<Profile>, FatalError> {
    let prefix = name_key(name);
    let rows = view.scan(PROFILES, &prefix, prefix_end(&prefix).as_deref(), 16)?;
    let profiles: Result<Vec<Profile>, DecodeError> =
        rows.into_iter().map(|(_, row)| Profile::from_bytes(row)).collect();
    let mut profiles = profiles.map_err(corrupt)?;
    profiles.sort_by_key(|profile| profile.away_message.is_empty());
    Ok(profiles.into_iter().next())
}

/// Writes the profile of a user, as a node reports it.
pub(crate) fn save(
    tables: &mut Tables,
    name: &[u8],
    node: NodeId,
    profile: &Profile,
) -> Result<(), FatalError> {
    tables.put(PROFILES, &key(name, node), &profile.to_bytes())
}

/// Removes the profile of a user who has left a node. If that was the user's last node, they are recorded as a former
/// user.
pub(crate) fn remove(
    tables: &mut Tables,
    user: &Bytes,
    name: &[u8],
    node: NodeId,
    time_ms: u64,
) -> Result<(), FatalError> {
    let key = key(name, node);
    let Some(row) = tables.get(PROFILES, &key)? else {
        return Ok(());
    };
    tables.delete(PROFILES, &key)?;
    if find(tables, name)?.is_some() {
        return Ok(());
    }
    let number = counters::get(tables, counters::NEXT_FORMER_USER)?;
    let profile = Profile::from_bytes(row).map_err(corrupt)?;
    let former_user = FormerUser { user: user.clone(), time_ms, profile };
    tables.put(FORMER_USERS, &slot(number), &former_user.to_bytes())?;
    counters::set(tables, counters::NEXT_FORMER_USER, number + 1)
}

/// Lists the former users of a nickname, the latest first.
pub(crate) fn former_users(
    view: &impl ReadTables,
    name: &[u8],
) -> Result<Vec<FormerUser>, FatalError> {
    let end = counters::get(view, counters::NEXT_FORMER_USER)?;
    let mut found = Vec::new();
    for number in (end.saturating_sub(FORMER_USERS_MAX)..end).rev() {
        let row = view.get(FORMER_USERS, &slot(number))?;
        let row = row.ok_or_else(|| corrupt(DecodeError("a former user in their slot")))?;
        let former_user = FormerUser::from_bytes(row).map_err(corrupt)?;
        if former_user.user.eq_ignore_ascii_case(name) {
            found.push(former_user);
        }
    }
    Ok(found)
}

fn slot(number: u64) -> [u8; 2] {
    u16::try_from(number % FORMER_USERS_MAX).expect("there are few slots").to_be_bytes()
}

fn key(name: &[u8], node: NodeId) -> Vec<u8> {
    [name_key(name), node.0.to_be_bytes().to_vec()].concat()
}

impl Wire for Profile {
    fn encode(&self, writer: &mut Writer) {
        [&self.user_name, &self.real_name, &self.away_message]
            .into_iter()
            .for_each(|text| writer.put_bytes(text));
        writer.put_u64(self.connected_ms);
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        Ok(Self {
            user_name: reader.take_bytes()?,
            real_name: reader.take_bytes()?,
            away_message: reader.take_bytes()?,
            connected_ms: reader.take_u64()?,
        })
    }
}

impl Wire for FormerUser {
    fn encode(&self, writer: &mut Writer) {
        writer.put_bytes(&self.user);
        writer.put_u64(self.time_ms);
        self.profile.encode(writer);
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        Ok(Self {
            user: reader.take_bytes()?,
            time_ms: reader.take_u64()?,
            profile: Profile::decode(reader)?,
        })
    }
}
