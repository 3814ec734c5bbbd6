//! [`KeyPositions`]: which arguments of a command are keys.

use alloc::vec::Vec;

use bytes::Bytes;

use crate::context::{is, parse_integer};

/// Where the keys are among the arguments of a command. The name of the command is argument 0.
#[derive(Clone, Copy, Debug)]
pub enum KeyPositions {
    /// Evenly spaced arguments.
    Range {
        /// The first key.
        first: usize,
        /// The last key; a negative number counts from the end.
        last: i32,
        /// The distance between two keys; 0 if there are no keys.
        step: usize,
    },
    /// The keys follow their count, `numkeys`, which is at this position.
    Numkeys(usize),
    /// The first argument is the key count, and key/value pairs follow it.
    NumkeysPairs,
    /// The destination, then `numkeys` and the source keys.
    DestinationNumkeys,
    /// The first argument, and the argument after the last `STORE` or `STOREDIST` option. The options begin at this
    /// position.
    FirstAndStore(usize),
    /// The first half of the arguments after `STREAMS`; the other half are ids.
    Streams,
    /// Like `Streams`, but for `XREADGROUP`, where a group or a consumer can be named like an option.
    StreamsOfGroup,
}

pub(super) const NONE: KeyPositions = KeyPositions::Range { first: 0, last: 0, step: 0 };
pub(super) const FIRST: KeyPositions = KeyPositions::Range { first: 1, last: 1, step: 1 };
pub(super) const FIRST_TWO: KeyPositions = KeyPositions::Range { first: 1, last: 2, step: 1 };
pub(super) const ALL: KeyPositions = KeyPositions::Range { first: 1, last: -1, step: 1 };
/// The last argument is a timeout.
pub(super) const ALL_BUT_LAST: KeyPositions = KeyPositions::Range { first: 1, last: -2, step: 1 };
/// Each key is followed by its value.
pub(super) const EVERY_SECOND: KeyPositions = KeyPositions::Range { first: 1, last: -1, step: 2 };
/// The first argument is a subcommand.
pub(super) const SECOND: KeyPositions = KeyPositions::Range { first: 2, last: 2, step: 1 };
/// The first argument is an operation.
pub(super) const FROM_SECOND: KeyPositions = KeyPositions::Range { first: 2, last: -1, step: 1 };

impl KeyPositions {
    /// The keys among the arguments of a command.
    pub(super) fn find(self, args: &[Bytes]) -> Vec<&Bytes> {
        match self {
            Self::Range { step: 0, .. } => Vec::new(),
            Self::Range { first, last, step } => {
                let end = match usize::try_from(last) {
                    Ok(last) => last + 1,
                    Err(_) => (args.len() + 1).saturating_sub(last.unsigned_abs() as usize),
                };
                args[..end.min(args.len())].iter().skip(first).step_by(step).collect()
            }
            Self::Numkeys(position) => counted(args, position).iter().collect(),
            Self::NumkeysPairs => {
                args.iter().skip(2).step_by(2).take(counted(args, 1).len()).collect()
            }
            Self::FirstAndStore(options) => {
                args[1..2].iter().chain(find_destination(args, options)).collect()
            }
            Self::DestinationNumkeys => args[1..2].iter().chain(counted(args, 2)).collect(),
            Self::Streams => first_half(args, args.iter().position(|arg| is(arg, "streams"))),
            Self::StreamsOfGroup => first_half(args, find_read_option(args, "streams")),
        }
    }
}

/// The destination after the last `STORE` or `STOREDIST` option. These words may also occur as values of other options.
fn find_destination(args: &[Bytes], options: usize) -> Option<&Bytes> {
    let mut index = options;
    let mut destination = None;
    while let Some(arg) = args.get(index) {
        index += match () {
            () if is(arg, "store") || is(arg, "storedist") => {
                destination = args.get(index + 1).or(destination);
                2
            }
            () if is(arg, "limit") => 3,
            () if is(arg, "by") || is(arg, "get") || is(arg, "count") => 2,
            () => 1,
        };
    }
    destination
}

fn first_half(args: &[Bytes], streams: Option<usize>) -> Vec<&Bytes> {
    let keys_and_ids = &args[streams.map_or(args.len(), |index| index + 1)..];
    keys_and_ids[..keys_and_ids.len() / 2].iter().collect()
}

/// The index of an option of `XREAD` or `XREADGROUP`. Its name may also occur as a key or as the value of another
/// option.
pub(super) fn find_read_option(args: &[Bytes], name: &str) -> Option<usize> {
    let mut index = 1;
    while let Some(arg) = args.get(index) {
        if is(arg, name) {
            return Some(index);
        }
        index += match () {
            () if is(arg, "streams") => return None,
            () if is(arg, "group") => 3,
            () if is(arg, "block") || is(arg, "claim") || is(arg, "count") => 2,
            () => 1,
        };
    }
    None
}

/// The keys after `numkeys`; fewer than announced if the arguments run out.
fn counted(args: &[Bytes], numkeys: usize) -> &[Bytes] {
    let count = args.get(numkeys).and_then(|count| parse_integer(count));
    let count = count.and_then(|count| usize::try_from(count).ok()).unwrap_or(0);
    let end = count.saturating_add(numkeys + 1).min(args.len());
    args.get(numkeys + 1..end).unwrap_or_default()
}
