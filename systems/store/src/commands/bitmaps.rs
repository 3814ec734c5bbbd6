//! Bitmaps: strings as bits. The first bit is the highest one of the first byte.

use alloc::vec::Vec;

use bytes::Bytes;

use super::strings::{write_range, write_range_silently};
use crate::{
    VALUE_BYTES_MAX,
    context::{
        CommandContext, CommandError, CommandResult, NOT_AN_INTEGER, SYNTAX, clamped_range,
        integer, is, parse_integer, refuse,
    },
    pubsub::PubSubMessage,
    strings::StringValue,
    value::Value,
};

const INVALID_OFFSET: &str = "ERR bit offset is not an integer or out of range";

fn parse_offset(arg: &[u8]) -> Result<u64, CommandError> {
    let offset = parse_integer(arg).and_then(|offset| u64::try_from(offset).ok());
    match offset {
        Some(offset) if offset < VALUE_BYTES_MAX * 8 => Ok(offset),
        _ => refuse(INVALID_OFFSET),
    }
}

fn bit_of(byte: u8, offset: u64) -> u8 {
    byte >> (7 - offset % 8) & 1
}

/// The byte that contains the bit at `offset`; `None` past the end.
fn read_byte(
    context: &mut CommandContext<'_, '_>,
    offset: u64,
) -> Result<Option<u8>, CommandError> {
    let index = offset / 8;
    Ok(match context.string(&context.args[1])? {
        Some((string, _)) if index < string.len() => {
            Some(string.read(&context.keyspace.tables, index..index + 1)?[0])
        }
        _ => None,
    })
}

pub(super) fn setbit(context: &mut CommandContext<'_, '_>) -> CommandResult {
    let offset = parse_offset(&context.args[2])?;
    let bit = match &context.args[3][..] {
        b"0" => 0,
        b"1" => 1,
        _ => return refuse("ERR bit is not an integer or out of range"),
    };
    let stored = read_byte(context, offset)?;
    let old = stored.unwrap_or(0);
    let mask = 1 << (7 - offset % 8);
    let new = if bit == 1 { old | mask } else { old & !mask };
    if stored != Some(new) || !context.keyspace.tables.notifies_as_redis() {
        write_range(context, offset / 8, &[new], "setbit")?;
    }
    context.reply.integer(i64::from(bit_of(old, offset)));
    Ok(())
}

pub(super) fn getbit(context: &mut CommandContext<'_, '_>) -> CommandResult {
    let offset = parse_offset(&context.args[2])?;
    let byte = read_byte(context, offset)?.unwrap_or(0);
    context.reply.integer(i64::from(bit_of(byte, offset)));
    Ok(())
}

/// The bytes of a string, and the range of bits that a command names.
fn parse_bit_range(
    context: &mut CommandContext<'_, '_>,
    range: &[Bytes],
) -> Result<(Bytes, core::ops::Range<u64>), CommandError> {
    let bytes = context.string_bytes(&context.args[1])?.unwrap_or_default();
    context.keyspace.tables.budget().reserve(bit_cost(bytes.len()))?;
    let length = bytes.len() as u64;
    let bits = match range {
        [] => 0..length * 8,
        [from] => {
            let bytes = clamped_range(integer(from)?, -1, length);
            bytes.start * 8..bytes.end * 8
        }
        [from, to] => {
            let bytes = clamped_range(integer(from)?, integer(to)?, length);
            bytes.start * 8..bytes.end * 8
        }
        [from, to, unit] if is(unit, "bit") => {
            clamped_range(integer(from)?, integer(to)?, length * 8)
        }
        [from, to, unit] if is(unit, "byte") => {
            let bytes = clamped_range(integer(from)?, integer(to)?, length);
            bytes.start * 8..bytes.end * 8
        }
        _ => return refuse(SYNTAX),
    };
    Ok((bytes, bits))
}

/// Since Redis 7.4 a wrong range is an error whatever the key holds.
fn check_bit_range(context: &CommandContext<'_, '_>, range: &[Bytes]) -> CommandResult {
    if !context.follows_redis_7_4() {
        return Ok(());
    }
    if range.len() > 3 {
        return refuse(SYNTAX);
    }
    range.iter().take(2).try_for_each(|index| integer(index).map(drop))?;
    match range.get(2) {
        Some(unit) if !is(unit, "bit") && !is(unit, "byte") => refuse(SYNTAX),
        _ => Ok(()),
    }
}

/// The budget cost of counting or combining the bits of this many bytes.
const fn bit_cost(bytes: usize) -> u64 {
    bytes as u64 / 32
}

fn bit_at(bytes: &[u8], offset: u64) -> u8 {
    bit_of(bytes[usize::try_from(offset / 8).expect("a string fits in memory")], offset)
}

pub(super) fn bitcount(context: &mut CommandContext<'_, '_>) -> CommandResult {
    let has_half_a_range = context.args.len() == 3;
    if has_half_a_range && (!context.follows_redis_7() || context.follows_redis_7_4()) {
        return refuse(SYNTAX);
    }
    check_bit_range(context, context.args_from(2))?;
    if context.string(&context.args[1])?.is_none() {
        context.reply.integer(0);
        return Ok(());
    }
    if has_half_a_range {
        return refuse(SYNTAX);
    }
    if let [from, to, ..] = context.args_from(2)
        && let (from @ ..0, to @ ..0) = (integer(from)?, integer(to)?)
        && from > to
    {
        context.reply.integer(0);
        return Ok(());
    }
    let (bytes, bits) = parse_bit_range(context, context.args_from(2))?;
    let whole = bits.start.div_ceil(8)..bits.end / 8;
    let count = if whole.start < whole.end {
        let index = |byte: u64| usize::try_from(byte).expect("a string fits in memory");
        let inside = &bytes[index(whole.start)..index(whole.end)];
        let edges = (bits.start..whole.start * 8).chain(whole.end * 8..bits.end);
        inside.iter().map(|byte| u64::from(byte.count_ones())).sum::<u64>()
            + edges.map(|offset| u64::from(bit_at(&bytes, offset))).sum::<u64>()
    } else {
        bits.map(|offset| u64::from(bit_at(&bytes, offset))).sum()
    };
    context.reply.length(count);
    Ok(())
}

pub(super) fn bitpos(context: &mut CommandContext<'_, '_>) -> CommandResult {
    let bit = match &context.args[2][..] {
        b"0" => 0,
        b"1" => 1,
        arg if parse_integer(arg).is_none() && context.follows_redis_7() => {
            return refuse(NOT_AN_INTEGER);
        }
        _ => return refuse("ERR The bit argument must be 1 or 0."),
    };
    check_bit_range(context, context.args_from(3))?;
    if context.string(&context.args[1])?.is_none() {
        // A missing key counts as zeros.
        context.reply.integer(if bit == 0 { 0 } else { -1 });
        return Ok(());
    }
    if let Some(start) = context.args.get(3)
        && context.follows_redis_7()
    {
        integer(start)?;
    }
    let (bytes, mut bits) = parse_bit_range(context, context.args_from(3))?;
    let end = bits.end;
    let skipped = if bit == 0 { u8::MAX } else { 0 };
    let found = loop {
        match bits.next() {
            None => break None,
            // Whole bytes that do not contain the wanted bit are skipped.
            Some(offset)
                if offset % 8 == 0
                    && offset + 8 <= end
                    && bytes[usize::try_from(offset / 8).expect("a string fits in memory")]
                        == skipped =>
            {
                bits.start = offset + 8;
            }
            Some(offset) if bit_at(&bytes, offset) == bit => break Some(offset),
            Some(_) => {}
        }
    };
    match found {
        Some(offset) => context.reply.length(offset),
        // The string counts as padded with zeros, unless the command specifies the end of the range.
        None if bit == 0 && context.args.len() < 5 && end > 0 => {
            context.reply.length(bytes.len() as u64 * 8);
        }
        None => context.reply.integer(-1),
    }
    Ok(())
}

pub(super) fn bitop(context: &mut CommandContext<'_, '_>) -> CommandResult {
    let operation = &context.args[1];
    let key = &context.args[2];
    let is_known = ["and", "or", "xor", "not"].iter().any(|name| is(operation, name));
    if context.follows_redis_7() && !is_known {
        return refuse(SYNTAX);
    }
    let sources = context.args_from(3);
    let mut result = Vec::new();
    // Only one source is in memory at a time.
    for (index, source) in sources.iter().enumerate() {
        let string = context.string_bytes(source)?.unwrap_or_default();
        context.keyspace.tables.hold_copy(string.len().saturating_sub(result.len()))?;
        result.resize(result.len().max(string.len()), 0);
        context.keyspace.tables.budget().reserve(bit_cost(result.len()))?;
        let (common, rest) = result.split_at_mut(string.len());
        let pairs = common.iter_mut().zip(&string[..]);
        if is(operation, "and") && index > 0 {
            pairs.for_each(|(result, byte)| *result &= byte);
            rest.fill(0);
        } else if is(operation, "xor") {
            pairs.for_each(|(result, byte)| *result ^= byte);
        } else {
            pairs.for_each(|(result, byte)| *result |= byte);
        }
        context.keyspace.tables.memory.release_copy(string.len());
    }
    match sources {
        [_] if is(operation, "not") => result.iter_mut().for_each(|byte| *byte = !*byte),
        _ if is(operation, "not") => {
            return refuse("ERR BITOP NOT must be called with a single source key.");
        }
        _ if !is_known => return refuse(SYNTAX),
        _ => {}
    }
    if result.is_empty() {
        if context.keyspace.remove(key)? {
            context.keyspace.notify(PubSubMessage::GENERIC, "del", key)?;
        }
    } else {
        let string = StringValue::new(&mut context.keyspace.tables, &result)?;
        context.keyspace.overwrite(key, Value::String(string), None)?;
        context.keyspace.notify(PubSubMessage::STRING, "set", key)?;
    }
    context.reply.length(result.len() as u64);
    Ok(())
}

/// The behaviour of `BITFIELD` for a number that does not fit.
#[derive(Clone, Copy)]
enum Overflow {
    Wrap,
    Saturate,
    Fail,
}

const ONLY_GET: &str = "ERR BITFIELD_RO only supports the GET subcommand";

/// An integer stored at an arbitrary bit offset in a string.
struct BitField {
    is_signed: bool,
    bits: u32,
    offset: u64,
}

impl BitField {
    fn read(kind: &[u8], offset: &[u8]) -> Result<Self, CommandError> {
        const BAD: &str = "ERR Invalid bitfield type. Use something like i16 u8. Note that u64 is not supported but \
                           i64 is.";
        let (is_signed, bits) = match kind {
            [b'i', bits @ ..] => (true, bits),
            [b'u', bits @ ..] => (false, bits),
            _ => return refuse(BAD),
        };
        let bits = parse_integer(bits).and_then(|bits| u32::try_from(bits).ok());
        let Some(bits) = bits.filter(|bits| (1..=if is_signed { 64 } else { 63 }).contains(bits))
        else {
            return refuse(BAD);
        };
        let offset = match offset {
            [b'#', number @ ..] => {
                let number = parse_offset(number)?;
                number.checked_mul(u64::from(bits)).filter(|offset| *offset < VALUE_BYTES_MAX * 8)
            }
            offset => Some(parse_offset(offset)?),
        };
        offset.map_or_else(|| refuse(INVALID_OFFSET), |offset| Ok(Self { is_signed, bits, offset }))
    }

    fn get(&self, bytes: &[u8]) -> i64 {
        let mut bits = 0_u64;
        for offset in self.offset..self.offset + u64::from(self.bits) {
            let byte = usize::try_from(offset / 8).ok().and_then(|byte| bytes.get(byte));
            bits = bits << 1 | u64::from(byte.map_or(0, |byte| bit_of(*byte, offset)));
        }
        let unused = 64 - self.bits;
        if self.is_signed { (bits << unused).cast_signed() >> unused } else { bits.cast_signed() }
    }

    fn put(&self, bytes: &mut Vec<u8>, number: i64) {
        let end = self.offset + u64::from(self.bits);
        let length = usize::try_from(end.div_ceil(8)).expect("a string fits in memory");
        if bytes.len() < length {
            bytes.resize(length, 0);
        }
        for (shift, offset) in (self.offset..end).rev().enumerate() {
            let mask = 1 << (7 - offset % 8);
            let byte = &mut bytes[usize::try_from(offset / 8).expect("a string fits in memory")];
            if number >> shift & 1 == 1 { *byte |= mask } else { *byte &= !mask }
        }
    }

    /// The number that is stored; `None` if the operation fails.
    fn fit(&self, number: i128, overflow: Overflow) -> Option<i64> {
        let (low, high) = match self.is_signed {
            true => (-(1_i128 << (self.bits - 1)), (1_i128 << (self.bits - 1)) - 1),
            false => (0, (1_i128 << self.bits) - 1),
        };
        let fitted = match overflow {
            _ if (low..=high).contains(&number) => number,
            Overflow::Fail => return None,
            Overflow::Saturate => number.clamp(low, high),
            Overflow::Wrap => (number - low).rem_euclid(high - low + 1) + low,
        };
        i64::try_from(fitted).ok()
    }
}

/// An operation of `BITFIELD`.
enum Operation {
    Get(BitField),
    Set(BitField, i128, Overflow),
    Add(BitField, i64, Overflow),
}

impl Operation {
    /// The minimum length of the string after the operation, in bytes. `None` if the operation only reads.
    fn end(&self) -> Option<usize> {
        match self {
            Self::Get(_) => None,
            Self::Set(field, ..) | Self::Add(field, ..) => {
                usize::try_from((field.offset + u64::from(field.bits)).div_ceil(8)).ok()
            }
        }
    }
}

fn parse_operations(
    context: &CommandContext<'_, '_>,
    only_reads: bool,
) -> Result<Vec<Operation>, CommandError> {
    let mut operations = Vec::new();
    let mut overflow = Overflow::Wrap;
    let mut rest = context.args_from(2);
    let follows_redis_7 = context.follows_redis_7();
    loop {
        rest = match rest {
            [] if only_reads
                && operations.iter().any(|operation| !matches!(operation, Operation::Get(_))) =>
            {
                return refuse(ONLY_GET);
            }
            [] => return Ok(operations),
            [arg, kind, offset, rest @ ..] if is(arg, "get") => {
                operations.push(Operation::Get(BitField::read(kind, offset)?));
                rest
            }
            [arg, mode, rest @ ..] if is(arg, "overflow") => {
                overflow = match () {
                    () if is(mode, "wrap") => Overflow::Wrap,
                    () if is(mode, "sat") => Overflow::Saturate,
                    () if is(mode, "fail") => Overflow::Fail,
                    () => return refuse("ERR Invalid OVERFLOW type specified"),
                };
                rest
            }
            _ if only_reads && !follows_redis_7 => return refuse(ONLY_GET),
            [arg, kind, offset, number, rest @ ..] if is(arg, "set") => {
                let field = BitField::read(kind, offset)?;
                let number = integer(number)?;
                // Redis interprets a negative number for an unsigned field as a very large number.
                let number = match field.is_signed || !follows_redis_7 {
                    true => i128::from(number),
                    false => i128::from(number.cast_unsigned()),
                };
                operations.push(Operation::Set(field, number, overflow));
                rest
            }
            [arg, kind, offset, number, rest @ ..] if is(arg, "incrby") => {
                operations.push(Operation::Add(
                    BitField::read(kind, offset)?,
                    integer(number)?,
                    overflow,
                ));
                rest
            }
            _ => return refuse(SYNTAX),
        };
    }
}

/// `BITFIELD` and `BITFIELD_RO`.
pub(super) fn bitfield(context: &mut CommandContext<'_, '_>) -> CommandResult {
    let operations = parse_operations(context, is(&context.args[0], "bitfield_ro"))?;
    let end = operations.iter().filter_map(Operation::end).max();
    if end.is_none() && context.name() == "bitfield" {
        context.keyspace.expect_read(&context.args[1]);
    }
    let mut bytes = context.string_bytes(&context.args[1])?.unwrap_or_default().to_vec();
    let grows = end.is_some_and(|end| end > bytes.len());
    let mut has_event = false;
    let mut results = Vec::new();
    for operation in operations {
        let (field, number, overflow, increments) = match operation {
            Operation::Get(field) => {
                results.push(Some(field.get(&bytes)));
                continue;
            }
            Operation::Set(field, number, overflow) => (field, number, overflow, false),
            Operation::Add(field, number, overflow) => (field, i128::from(number), overflow, true),
        };
        let old = field.get(&bytes);
        let new = field.fit(if increments { i128::from(old) + number } else { number }, overflow);
        if let Some(new) = new {
            field.put(&mut bytes, new);
            has_event |= grows || new != old;
        }
        results.push(new.map(|new| if increments { new } else { old }));
    }
    if let Some(end) = end {
        // The string grows to cover all written fields, even those whose operation failed on overflow.
        bytes.resize(bytes.len().max(end), 0);
        if has_event || !context.keyspace.tables.notifies_as_redis() {
            write_range(context, 0, &bytes, "setbit")?;
        } else if grows {
            write_range_silently(context, 0, &bytes)?;
        }
    }
    context.reply.list(results.len() as u64);
    for number in results {
        match number {
            Some(number) => context.reply.integer(number),
            None => context.reply.null(),
        }
    }
    Ok(())
}
