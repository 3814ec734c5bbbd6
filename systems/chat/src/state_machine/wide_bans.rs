//! Wide bans are bans that can cover more than one user. A few wide bans close a room as effectively as a key, so they
//! end when the modes lapse.
//!
//! ```text
//! wide, and lapses   a mask with a wildcard in the nickname, a range of addresses, an address that an operator shares
//! outlasts a lapse   a nickname with its client, any other single address
//! ```

use alloc::{collections::BTreeSet, vec::Vec};

use bytes::Bytes;
use kernel::{FatalError, Tables, tables::ReadTables};

use crate::{
    address_range::AddressRange,
    modes::{
        MaskList, has_users_address, is_sweeping_mask, matches_everybody, matches_one_name,
        range_of_mask,
    },
    names::casefold,
    room::Role,
    store::{
        bans::{self, Ban},
        lapsed_bans::{self, BanTarget, LapsedBan, LapsedBans},
        messages, modes, nick_owners, restrictions, rooms,
    },
};

/// The most lapses for which a room records the individual bans. Each read of the history checks all recorded bans.
const RECORDED_LAPSES_MAX: usize = 16;

/// Classifies the bans of one room as wide or not.
#[derive(Clone, Copy)]
struct BanClassifier {
    bans_shared_address: bool,
}

impl BanClassifier {
    fn of_room(view: &impl ReadTables, room: &[u8]) -> Result<Self, FatalError> {
        Ok(Self { bans_shared_address: restrictions::state(view, room)?.bans_shared_address })
    }

    fn is_wide_range(self, range: AddressRange) -> bool {
        self.bans_shared_address || !range.is_of_one_user()
    }

    fn is_wide_ban(self, ban: &Ban) -> bool {
        ban.addresses().is_some_and(|range| self.is_wide_range(range))
    }

    fn is_wide_mask(self, mask: &[u8]) -> bool {
        if matches_one_name(mask) {
            // The user stays banned by their role, but the list must not claim that their address is still banned.
            return self.bans_shared_address && has_users_address(mask);
        }
        range_of_mask(mask).is_none_or(|range| self.is_wide_range(range))
    }
}

/// True if a room has a wide ban.
pub(super) fn has_any(view: &impl ReadTables, room: &[u8]) -> Result<bool, FatalError> {
    let classifier = BanClassifier::of_room(view, room)?;
    let masks = modes::masks(view, room, MaskList::Bans)?;
    Ok(masks.iter().any(|ban| classifier.is_wide_mask(&ban.mask))
        || bans::list(view, room)?.iter().any(|ban| classifier.is_wide_ban(ban)))
}

/// True if a room has a ban that covers a large part of the public, and not a few troublemakers.
pub(super) fn has_sweeping(view: &impl ReadTables, room: &[u8]) -> Result<bool, FatalError> {
    let masks = modes::masks(view, room, MaskList::Bans)?;
    Ok(masks.iter().any(|ban| is_sweeping_mask(&ban.mask))
        || bans::list(view, room)?
            .iter()
            .filter_map(Ban::addresses)
            .any(|range| range.is_sweeping()))
}

/// Records whether a single-address ban also covers the user who has just changed the room. Behind a proxy, all users
/// share that address. This check cannot wait for the lapse, because a guest's address is deleted with the nickname.
pub(super) fn record_shared_address(
    room: &[u8],
    user: &[u8],
    tables: &mut Tables,
) -> Result<(), FatalError> {
    let Some(address) = nick_owners::find(tables, &casefold(user))?.and_then(|owner| owner.address)
    else {
        return Ok(());
    };
    let mut ranges: Vec<AddressRange> =
        bans::list(tables, room)?.iter().filter_map(Ban::addresses).collect();
    let masks = modes::masks(tables, room, MaskList::Bans)?;
    ranges.extend(masks.iter().filter_map(|ban| range_of_mask(&ban.mask)));
    if ranges.iter().any(|range| range.is_of_one_user() && range.contains(address)) {
        restrictions::change_state(tables, room, |state| state.bans_shared_address = true)?;
    }
    Ok(())
}

/// Lifts the wide bans of a room. The messages that were posted under them stay withheld from the users whom they
/// cover, except from the members and operators among `names`.
pub(super) fn lift(
    room: &[u8],
    names: &BTreeSet<Bytes>,
    tables: &mut Tables,
) -> Result<(), FatalError> {
    let classifier = BanClassifier::of_room(tables, room)?;
    let stored_room = rooms::existing(tables, room)?;
    let mut lifted = Vec::new();
    for ban in modes::masks(tables, room, MaskList::Bans)? {
        // A ban of everybody closes the room, so the lapse has hidden the messages already.
        if classifier.is_wide_mask(&ban.mask) && !matches_everybody(&ban.mask) {
            let first = messages::seek(tables, room, &stored_room, ban.time_ms)?;
            lifted.push(LapsedBan { first, target: BanTarget::Mask(ban.mask) });
        }
    }
    for ban in bans::list(tables, room)? {
        if let Some(range) = ban.addresses().filter(|range| classifier.is_wide_range(*range)) {
            let first = ban.first_message.max(stored_room.first);
            lifted.push(LapsedBan { first, target: BanTarget::Addresses(range) });
        }
    }
    lifted.retain(|ban| ban.first <= stored_room.last);
    withhold_messages(room, lifted, names, tables)?;
    modes::remove_bans(tables, room, |mask| classifier.is_wide_mask(mask))?;
    bans::update(tables, room, |ban| !classifier.is_wide_ban(ban), None).map(drop)
}

/// Records who may not read the messages that were posted under these bans.
fn withhold_messages(
    room: &[u8],
    mut bans: Vec<LapsedBan>,
    names: &BTreeSet<Bytes>,
    tables: &mut Tables,
) -> Result<(), FatalError> {
    let Some(first) = bans.iter().map(|ban| ban.first).min() else {
        return Ok(());
    };
    let mut exceptions = Vec::new();
    if lapsed_bans::count(tables, room, RECORDED_LAPSES_MAX)? < RECORDED_LAPSES_MAX {
        let masks = modes::masks(tables, room, MaskList::Exceptions)?;
        exceptions.extend(masks.into_iter().map(|exception| exception.mask));
    } else {
        // Too many lapses are recorded already, so store a single ban of all nicknames. That takes less space, and
        // still exposes no message to a new reader.
        bans = Vec::from([LapsedBan { first, target: BanTarget::Mask(Bytes::from_static(b"*")) }]);
    }
    let settings = rooms::settings(tables, room)?;
    let mut exempt_users = Vec::new();
    for name in names {
        if rooms::role(tables, room, &settings, name)? >= Role::Member
            && let Some(owner) = nick_owners::find(tables, name)?
        {
            exempt_users.push((name.clone(), owner.since));
        }
    }
    let last = rooms::existing(tables, room)?.last;
    lapsed_bans::save(tables, room, last, &LapsedBans { bans, exceptions, exempt_users })
}
