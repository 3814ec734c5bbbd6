//! The commands of Redis: a [table](COMMAND_TABLE) that describes them, and a function for each.

mod access;
mod bitmaps;
mod conditional;
mod description;
mod expiry;
mod functions;
mod geo;
mod hash_fields;
mod hashes;
mod hyperloglogs;
pub(crate) mod in_scripts;
mod key_positions;
mod keys;
mod lcs;
mod lists;
mod object;
mod options;
mod payloads;
mod pending;
mod row;
pub(crate) mod scripts;
mod server;
mod sets;
mod sort;
mod sorted_set_ranges;
mod sorted_sets;
mod spec;
mod stream_deletion;
mod stream_groups;
mod stream_info;
mod streams;
mod strings;
mod table;

use kernel::{FatalError, FormatVersion, format::FORMATS};

use crate::tables::StoreTables;
pub use description::CommandDescription;
pub use key_positions::KeyPositions;
pub use spec::{CommandSpec, TimeoutArgument};
pub use table::{COMMAND_DESCRIPTIONS, COMMAND_TABLE};

/// Finds a command by its name, in upper or lower case.
#[must_use]
pub fn lookup_command(name: &[u8]) -> Option<&'static CommandSpec> {
    let mut slot = first_slot(name);
    loop {
        let spec = COMMAND_TABLE.get(usize::from(ROWS_BY_HASH[slot]))?;
        let is_same = |(lower, byte): (u8, &u8)| lower == byte.to_ascii_lowercase();
        if spec.name.len() == name.len() && spec.name.bytes().zip(name).all(is_same) {
            return Some(spec);
        }
        slot = (slot + 1) % SLOTS;
    }
}

/// Finds a command if all members of the group support it. Until they do, this node also treats it as unknown: an
/// earlier build replies with an error, and all replicas must do the same.
pub(crate) fn lookup_enabled_command(
    name: &[u8],
    tables: &StoreTables<'_>,
) -> Result<Option<&'static CommandSpec>, FatalError> {
    match lookup_command(name) {
        Some(spec) if !is_enabled(tables, spec.since)? => Ok(None),
        found => Ok(found),
    }
}

/// True if the group writes this format version, so all members know it.
fn is_enabled(tables: &StoreTables<'_>, format: FormatVersion) -> Result<bool, FatalError> {
    Ok(format == FormatVersion::FIRST
        || format <= FormatVersion::from_row(tables.get(FORMATS, &[])?)?)
}

/// The size of the hash table: several times the number of commands.
const SLOTS: usize = 1024;

/// A hash table with linear probing: the row of each command, and `u16::MAX` in free slots.
static ROWS_BY_HASH: [u16; SLOTS] = {
    let mut rows = [u16::MAX; SLOTS];
    let mut row = 0;
    while (row as usize) < COMMAND_TABLE.len() {
        let mut slot = first_slot(COMMAND_TABLE[row as usize].name.as_bytes());
        while rows[slot] != u16::MAX {
            slot = (slot + 1) % SLOTS;
        }
        rows[slot] = row;
        row += 1;
    }
    rows
};

/// Fibonacci hashing of a name's length and four of its letters. Each request is looked up several times.
const fn first_slot(name: &[u8]) -> usize {
    const LOWER_CASE: u32 = 0x2020_2020;
    let [first, second, .., last] = *name else { return 0 };
    let letters = u32::from_le_bytes([first, second, name[name.len() / 2], last]) | LOWER_CASE;
    let hash = letters.wrapping_mul(0x9e37_79b9) >> (u32::BITS - SLOTS.ilog2());
    (hash as usize + name.len()) % SLOTS
}

#[cfg(test)]
mod tests {
    use alloc::{format, string::String};

    use kernel::FormatVersion;

    use super::{COMMAND_TABLE, CommandSpec, access::RequiredAccess, lookup_command};
    use crate::script;

    /// The number of commands that existed before rows had a format version.
    const FIRST_COMMANDS: usize = 199;

    #[test]
    fn commands_are_found_in_upper_and_lower_case() {
        assert!(COMMAND_TABLE.is_sorted_by(|spec, next| spec.name < next.name));
        assert!(
            COMMAND_TABLE
                .iter()
                .all(|spec| lookup_command(spec.name.to_uppercase().as_bytes()).unwrap().name
                    == spec.name)
        );
        assert!(lookup_command(b"nothing").is_none() && lookup_command(&[b'x'; 100]).is_none());
    }

    #[test]
    fn no_command_is_both_readonly_and_write() {
        let both =
            |spec: &&CommandSpec| spec.has(CommandSpec::READONLY) && spec.has(CommandSpec::WRITE);
        assert!(COMMAND_TABLE.iter().find(both).is_none());
    }

    #[test]
    fn a_new_command_names_the_format_that_introduced_it() {
        let first = COMMAND_TABLE.iter().filter(|spec| spec.since == FormatVersion::FIRST).count();
        assert_eq!(
            first, FIRST_COMMANDS,
            "earlier builds do not know a new command: its `since` is the format that comes next"
        );
    }

    #[test]
    fn the_access_that_a_command_needs_never_changes() {
        let first = COMMAND_TABLE.iter().filter(|spec| spec.since == FormatVersion::FIRST);
        let needs =
            |spec: &CommandSpec| format!("{} {:?} {:?}\n", spec.name, spec.keys, spec.access);
        let needs: String = first.map(needs).collect();
        assert_eq!(
            script::hex(&script::digest(needs.as_bytes())),
            "cf65f2fa483a555b7186a7c83b42cad4a884a308",
            "replicas of different versions would judge a script differently"
        );
    }

    #[test]
    fn commands_with_keys_need_a_permission() {
        let needs_none = |spec: &&CommandSpec| {
            spec.access == RequiredAccess::Nothing
                && (spec.keys != (0, 0, 0) || spec.has(CommandSpec::MOVABLE_KEYS))
        };
        let found: alloc::vec::Vec<_> =
            COMMAND_TABLE.iter().filter(needs_none).map(|spec| spec.name).collect();
        assert_eq!(found, ["sunsubscribe"], "unsubscribing needs no permission");
    }
}
