//! `LCS`: the longest common subsequence of two strings.

use alloc::{vec, vec::Vec};

use bytes::Bytes;

use crate::{
    context::{CommandContext, CommandError, CommandResult, SYNTAX, integer, is, refuse},
    value::Value,
};

/// Redis' limit for its table, which has four bytes for each pair of positions.
const PAIRS_MAX: u64 = (512 << 20) / 4;

/// How many pairs of positions count as one row that is read.
const PAIRS_PER_WORK: u64 = 16;

/// A backtracking step from the ends of two prefixes, by which their longest common subsequence is reconstructed.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Step {
    /// Both prefixes end with the same byte, which is part of the subsequence.
    Both = 0,
    /// The last byte of the first prefix is not part of the subsequence.
    First = 1,
    /// The last byte of the second prefix is not part of the subsequence.
    Second = 2,
}

/// For each pair of prefixes the next step, in two bits.
struct Steps {
    bits: Vec<u8>,
    columns: usize,
    length: u16,
}

impl Steps {
    fn new(first: &[u8], second: &[u8]) -> Self {
        let columns = second.len();
        let mut steps =
            Self { bits: vec![0; (first.len() * columns).div_ceil(4)], columns, length: 0 };
        // One row of the table of lengths, for one byte of the first string. No length exceeds the square root of
        // `PAIRS_MAX`.
        let mut lengths = vec![0_u16; columns];
        for (row, one) in first.iter().enumerate() {
            let mut diagonal = 0;
            let mut left = 0;
            for (column, other) in second.iter().enumerate() {
                let above = lengths[column];
                let (step, length) = match () {
                    () if one == other => (Step::Both, diagonal + 1),
                    () if above > left => (Step::First, above),
                    () => (Step::Second, left),
                };
                lengths[column] = length;
                diagonal = above;
                left = length;
                let index = row * columns + column;
                steps.bits[index / 4] |= (step as u8) << (index % 4 * 2);
            }
        }
        steps.length = lengths.last().copied().unwrap_or(0);
        steps
    }

    fn get(&self, row: usize, column: usize) -> Step {
        let index = row * self.columns + column;
        match self.bits[index / 4] >> (index % 4 * 2) & 3 {
            0 => Step::Both,
            1 => Step::First,
            _ => Step::Second,
        }
    }
}

/// A substring that matches in both strings.
struct Match {
    first: usize,
    second: usize,
    length: usize,
}

/// The common subsequence as matching substrings, last match first.
fn matches_of(steps: &Steps, first: &[u8], second: &[u8]) -> Vec<Match> {
    let mut row = first.len();
    let mut column = second.len();
    let mut found = Vec::<Match>::new();
    while row > 0 && column > 0 {
        match steps.get(row - 1, column - 1) {
            Step::First => row -= 1,
            Step::Second => column -= 1,
            Step::Both => {
                match found.last_mut() {
                    Some(last) if (last.first, last.second) == (row, column) => {
                        last.first = row - 1;
                        last.second = column - 1;
                        last.length += 1;
                    }
                    _ => found.push(Match { first: row - 1, second: column - 1, length: 1 }),
                }
                row -= 1;
                column -= 1;
            }
        }
    }
    found
}

#[derive(Default)]
struct LcsOptions {
    only_length: bool,
    with_positions: bool,
    with_match_length: bool,
    match_length_min: usize,
}

fn parse_lcs_options(mut rest: &[Bytes]) -> Result<LcsOptions, CommandError> {
    let mut options = LcsOptions::default();
    loop {
        rest = match rest {
            [] => break,
            [arg, tail @ ..] if is(arg, "len") => {
                options.only_length = true;
                tail
            }
            [arg, tail @ ..] if is(arg, "idx") => {
                options.with_positions = true;
                tail
            }
            [arg, tail @ ..] if is(arg, "withmatchlen") => {
                options.with_match_length = true;
                tail
            }
            [arg, length, tail @ ..] if is(arg, "minmatchlen") => {
                options.match_length_min = usize::try_from(integer(length)?).unwrap_or(0);
                tail
            }
            _ => return refuse(SYNTAX),
        };
    }
    if options.only_length && options.with_positions {
        return refuse("ERR If you want both the length and indexes, please just use IDX.");
    }
    Ok(options)
}

/// A string; empty if the key does not exist.
fn string_of(context: &mut CommandContext<'_, '_>, key: &[u8]) -> Result<Bytes, CommandError> {
    match context.keyspace.find(key)?.map(|stored| stored.value) {
        None => Ok(Bytes::new()),
        Some(Value::String(string)) => Ok(string.all(&context.keyspace.tables)?),
        Some(_) => refuse("ERR The specified keys must contain string values"),
    }
}

pub(super) fn lcs(context: &mut CommandContext<'_, '_>) -> CommandResult {
    let first = string_of(context, &context.args[1])?;
    let second = string_of(context, &context.args[2])?;
    let options = parse_lcs_options(context.args_from(3))?;
    let pairs = (first.len() as u64 + 1).saturating_mul(second.len() as u64 + 1);
    if pairs > PAIRS_MAX {
        return refuse(
            "ERR Insufficient memory, transient memory for LCS exceeds proto-max-bulk-len",
        );
    }
    context.keyspace.tables.add_work(pairs / PAIRS_PER_WORK)?;
    let steps = Steps::new(&first, &second);
    if options.only_length {
        context.reply.integer(i64::from(steps.length));
        return Ok(());
    }
    let matches = matches_of(&steps, &first, &second);
    if !options.with_positions {
        let parts = matches.iter().rev().map(|part| &first[part.first..part.first + part.length]);
        context.reply.bulk(&parts.collect::<Vec<_>>().concat());
        return Ok(());
    }
    let matches: Vec<_> =
        matches.into_iter().filter(|part| part.length >= options.match_length_min).collect();
    context.reply.map(2);
    context.reply.bulk(b"matches");
    context.reply.list(matches.len() as u64);
    for Match { first, second, length } in matches {
        context.reply.list(2 + u64::from(options.with_match_length));
        for start in [first, second] {
            context.reply.list(2);
            context.reply.length(start as u64);
            context.reply.length((start + length - 1) as u64);
        }
        if options.with_match_length {
            context.reply.length(length as u64);
        }
    }
    context.reply.bulk(b"len");
    context.reply.integer(i64::from(steps.length));
    Ok(())
}
