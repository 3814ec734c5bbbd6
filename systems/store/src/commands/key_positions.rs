//! [`KeyPositions`]: which arguments of a command are keys.

use alloc::vec::Vec;

use bytes::Bytes;

use crate::context::{is, parse_integer};

/// Where the keys are among the arguments of a command. The name of the command is argument 0.
#[derive(Clone, Copy, Debug)]
pub(super) enum KeyPositions {
    /// From the first to the last one, with a step between them. A negative last position counts from the end.
    Range { first: usize, last: i32, step: usize },
    /// Behind their number, `numkeys`, which is at this position.
    Numkeys(usize),
    /// Behind their number, which is the first argument, each with its value.
    NumkeysPairs,
    /// The destination, then `numkeys` and the source keys.
    DestinationNumkeys,
    /// The first argument, and the one behind the last `STORE` or `STOREDIST` among the options, which begin here.
    FirstAndStore(usize),
    /// The first half of the arguments behind `STREAMS`; the other half are ids.
    Streams,
    /// The same in `XREADGROUP`, where a group or a consumer can have the name of an option.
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

/// The destination behind the last `STORE` or `STOREDIST`. Values of other options may have the same text.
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

/// The index of an option of `XREAD` or `XREADGROUP`. Values of other options and keys may have the same text.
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

/// The keys behind `numkeys`; fewer if there are not so many arguments.
fn counted(args: &[Bytes], numkeys: usize) -> &[Bytes] {
    let count = args.get(numkeys).and_then(|count| parse_integer(count));
    let count = count.and_then(|count| usize::try_from(count).ok()).unwrap_or(0);
    let end = count.saturating_add(numkeys + 1).min(args.len());
    args.get(numkeys + 1..end).unwrap_or_default()
}
