//! The roles of users in a room, and who is banned from it.

use alloc::vec::Vec;

use bytes::Bytes;
use kernel::{FatalError, FormatVersion, Tables};

use super::{ApplyError, lapse};
use crate::{
    EDITS_SINCE,
    address_range::AddressRange,
    failure::Failure,
    modes::{addresses_of_mask, user_of_mask},
    names::casefold,
    room::Role,
    store::{
        bans::{self, Ban, BanSubject},
        modes, nick_owners,
        rooms::{self, RoomSettings},
    },
};

/// Sets the role of a user. A ban also covers the client that owns the nickname, and that client's address if
/// `has_address` is true. The ban ends when the user gets another role.
pub(super) fn set_role(
    room: &Bytes,
    settings: &RoomSettings,
    target: &Bytes,
    role: Role,
    has_address: bool,
    tables: &mut Tables,
) -> Result<(), ApplyError> {
    let name = casefold(target);
    // A nickname without a password can get another owner, who must not inherit its role.
    let owner = nick_owners::find(tables, &name)?;
    if role > Role::Guest && owner.as_ref().is_none_or(|owner| owner.password.is_empty()) {
        return Err(Failure::NoAccount.into());
    }
    if role == Role::Owner || rooms::role(tables, room, settings, &name)? == Role::Owner {
        return Err(Failure::NoOwner.into());
    }
    let mut new = Vec::new();
    if role == Role::Banned && FormatVersion::of_group(tables)? >= EDITS_SINCE {
        let subjects = owner.into_iter().flat_map(|owner| {
            let address = if has_address { owner.address.map(AddressRange::of_user) } else { None };
            [Some(BanSubject::Client(owner.client)), address.map(BanSubject::Addresses)]
        });
        for subject in subjects.flatten() {
            new.push(new_ban(room, name.clone(), subject, tables)?);
        }
    }
    if !bans::update(tables, room, |ban| ban.name != name, new)? {
        return Err(Failure::ManyBans.into());
    }
    let names_target =
        |mask: &[u8]| user_of_mask(mask).is_some_and(|user| user.eq_ignore_ascii_case(&name));
    modes::remove_bans(tables, room, names_target)?;
    Ok(rooms::set_role(tables, room, &name, role)?)
}

/// Bans everybody with an address in a range, or lifts that ban.
pub(super) fn set_address_ban(
    room: &Bytes,
    range: AddressRange,
    is_banned: bool,
    tables: &mut Tables,
) -> Result<(), ApplyError> {
    let subject = BanSubject::Addresses(range);
    let new = if is_banned { Some(new_ban(room, Bytes::new(), subject, tables)?) } else { None };
    let is_other = |ban: &Ban| !ban.name.is_empty() || ban.subject != subject;
    if !bans::update(tables, room, is_other, new)? {
        return Err(Failure::ManyBans.into());
    }
    Ok(modes::remove_bans(tables, room, |mask| addresses_of_mask(mask) == Some(range))?)
}

/// Creates a ban that starts now. An address ban records the next message number, because after a lapse it must still
/// withhold the messages posted under it.
fn new_ban(
    room: &Bytes,
    name: Bytes,
    subject: BanSubject,
    tables: &mut Tables,
) -> Result<Ban, FatalError> {
    let mut ban = Ban { name, subject, first_message: 0 };
    if ban.addresses().is_some() && lapse::is_complete(tables)? {
        ban.first_message = rooms::existing(tables, room)?.last + 1;
    }
    Ok(ban)
}

/// True if a user may delete other users' messages. A user who is an operator only because they entered first may not.
pub(super) fn may_delete_messages(
    room: &Bytes,
    user: &Bytes,
    role: Role,
    tables: &Tables,
) -> Result<bool, FatalError> {
    Ok(match role {
        Role::Owner => true,
        Role::Operator => rooms::stored_role(tables, room, &casefold(user))? == Role::Operator,
        _ => false,
    })
}

/// Checks that nobody but the owner kicks the owner.
pub(super) fn check_rank(
    room: &Bytes,
    settings: &RoomSettings,
    role: Role,
    target: &Bytes,
    tables: &Tables,
) -> Result<(), ApplyError> {
    let target_role = rooms::role(tables, room, settings, &casefold(target))?;
    if target_role == Role::Owner && role != Role::Owner {
        Err(Failure::NoOwner.into())
    } else {
        Ok(())
    }
}
