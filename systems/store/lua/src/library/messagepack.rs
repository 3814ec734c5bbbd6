//! The library `cmsgpack`: MessagePack, a compact binary format that many languages support.
//!
//! The first byte is the type of a value, often with its length: `0x00..=0x7f` is a small integer itself, `0x9N` an
//! array of N values, `0xda` a string whose length follows in two bytes. Numbers are big-endian.

use alloc::{format, vec::Vec};

use crate::{
    Error,
    library::{Function, buffer::Buffer},
    machine::{Call, ReturnValues},
    number,
    value::{TableId, Value},
};

pub(super) const FUNCTIONS: &[(&str, Function)] = &[
    ("pack", pack),
    ("unpack", unpack),
    ("unpack_limit", unpack_limit),
    ("unpack_one", unpack_one),
];

/// The maximum nesting of tables. Deeper ones are written as `nil`.
const DEPTH_MAX: u32 = 16;
/// The maximum number of values that one call returns.
const VALUES_MAX: usize = 7990;

fn pack(call: &mut Call<'_>) -> Result<ReturnValues, Error> {
    if call.count() == 0 {
        return Err(call.error("bad argument #0 to 'pack' (MessagePack pack needs input.)"));
    }
    let mut buffer = Buffer::new(call.lua.heap.bytes_left());
    for argument in 0..call.count() {
        write(call, call.get(argument), 0, &mut buffer)?;
    }
    buffer.into_string(&mut call.lua.heap).map(ReturnValues::One)
}

/// Writes a type byte and an integer of `length` bytes.
fn write_head(bytes: &mut Vec<u8>, first: u8, number: u64, length: usize) {
    bytes.push(first);
    bytes.extend_from_slice(&number.to_be_bytes()[8 - length..]);
}

fn write(call: &mut Call<'_>, value: Value, depth: u32, buffer: &mut Buffer) -> Result<(), Error> {
    call.lua.heap.charge(1)?;
    buffer.check(&call.lua.heap)?;
    let bytes = &mut buffer.bytes;
    match value {
        Value::String(string) => {
            let text = call.bytes(string);
            match text.len() as u64 {
                length @ 0..32 => bytes.push(0xa0 | length as u8),
                length @ 32..0x100 => write_head(bytes, 0xd9, length, 1),
                length @ 0x100..0x1_0000 => write_head(bytes, 0xda, length, 2),
                length => write_head(bytes, 0xdb, length, 4),
            }
            buffer.append(text);
        }
        Value::Boolean(truth) => bytes.push(0xc2 | u8::from(truth)),
        Value::Number(number) => write_number(number, bytes),
        Value::Table(table) if depth < DEPTH_MAX => {
            call.lua.build(table)?;
            return write_table(call, table, depth, buffer);
        }
        _ => bytes.push(0xc0),
    }
    Ok(())
}

fn write_number(number: f64, bytes: &mut Vec<u8>) {
    let whole = number::to_integer(number);
    if whole as f64 != number {
        let short = number as f32;
        if f64::from(short) == number {
            return write_head(bytes, 0xca, u64::from(short.to_bits()), 4);
        }
        return write_head(bytes, 0xcb, number::to_bits(number), 8);
    }
    match whole {
        -32..0x80 => bytes.push(whole as u8),
        0x80..0x100 => write_head(bytes, 0xcc, whole as u64, 1),
        0x100..0x1_0000 => write_head(bytes, 0xcd, whole as u64, 2),
        0x1_0000..0x1_0000_0000 => write_head(bytes, 0xce, whole as u64, 4),
        0x1_0000_0000.. => write_head(bytes, 0xcf, whole as u64, 8),
        -0x80..-32 => write_head(bytes, 0xd0, whole as u64, 1),
        -0x8000..-0x80 => write_head(bytes, 0xd1, whole as u64, 2),
        -0x8000_0000..-0x8000 => write_head(bytes, 0xd2, whole as u64, 4),
        _ => write_head(bytes, 0xd3, whole as u64, 8),
    }
}

fn write_table(
    call: &mut Call<'_>,
    table: TableId,
    depth: u32,
    buffer: &mut Buffer,
) -> Result<(), Error> {
    let mut count = 0;
    let mut position = 0;
    let mut last = 0.0;
    let mut is_array = true;
    while let Some((next, key, _)) = call.lua.heap.at(table).next_from(position) {
        match key {
            Value::Number(number) if number > 0.0 && f64::from(number as i32) == number => {
                last = number.max(last);
            }
            _ => is_array = false,
        }
        count += 1;
        position = next;
    }
    call.lua.heap.charge(position as u64 / 4)?;
    let is_array = is_array && last == count as f64;
    let (short, long) = if is_array { (0x90, 0xdc) } else { (0x80, 0xde) };
    let bytes = &mut buffer.bytes;
    match count {
        0..16 => bytes.push(short | count as u8),
        16..0x1_0000 => write_head(bytes, long, count, 2),
        _ => write_head(bytes, long + 1, count, 4),
    }
    position = 0;
    while let Some((next, key, value)) = call.lua.heap.at(table).next_from(position) {
        if !is_array {
            write(call, key, depth + 1, buffer)?;
        }
        write(call, value, depth + 1, buffer)?;
        position = next;
    }
    Ok(())
}

fn unpack(call: &mut Call<'_>) -> Result<ReturnValues, Error> {
    unpack_from(call, 0, 0)
}

fn unpack_one(call: &mut Call<'_>) -> Result<ReturnValues, Error> {
    let offset = call.integer_or(1, 0)?;
    unpack_from(call, 1, offset)
}

fn unpack_limit(call: &mut Call<'_>) -> Result<ReturnValues, Error> {
    let limit = call.integer(1)?;
    let offset = call.integer_or(2, 0)?;
    unpack_from(call, limit, offset)
}

/// Returns the offset of the next value, or -1 at the end, and up to `limit` values from `offset` on. If both arguments
/// are 0, it returns all values and no offset.
fn unpack_from(call: &mut Call<'_>, limit: i64, offset: i64) -> Result<ReturnValues, Error> {
    let string = call.string(0)?;
    let bytes = call.bytes(string).to_vec();
    let length = bytes.len();
    let gives_all = limit == 0 && offset == 0;
    let start = if limit >= 0 { usize::try_from(offset).ok() } else { None };
    let Some(start) = start else {
        let message =
            format!("Invalid request to unpack with offset of {offset} and limit of {length}.");
        return Err(call.error(&message));
    };
    if start > length {
        return Err(
            call.error(&format!("Start offset {offset} greater than input length {length}."))
        );
    }
    let mut reader = Reader { bytes, offset: start };
    let limit = if gives_all { usize::MAX } else { limit as usize };
    let mut values = Vec::new();
    if !gives_all {
        values.push(Value::Nil);
    }
    let first = values.len();
    while reader.offset < length && values.len() - first < limit {
        if values.len() >= VALUES_MAX {
            let why = "too many return values at once; use unpack_one or unpack_limit instead.";
            return Err(call.error(&format!("stack overflow ({why})")));
        }
        values.push(reader.value(call)?);
    }
    if !gives_all {
        values[0] =
            Value::Number(if reader.offset == length { -1.0 } else { reader.offset as f64 });
    }
    call.lua.return_values = values;
    Ok(ReturnValues::Many)
}

/// A table that is being read.
struct Level {
    table: TableId,
    /// The number of values still to be read; in a map, keys count too.
    missing: u64,
    is_map: bool,
    /// The last key read, whose value comes next.
    key: Value,
}

/// A value, or the start of an array or a map with its length.
enum Token {
    Value(Value),
    Array(u64),
    Map(u64),
}

struct Reader {
    bytes: Vec<u8>,
    offset: usize,
}

impl Reader {
    fn take(&mut self, call: &mut Call<'_>, length: u64) -> Result<&[u8], Error> {
        let end = usize::try_from(length).ok().and_then(|length| self.offset.checked_add(length));
        match end.filter(|end| *end <= self.bytes.len()) {
            Some(end) => {
                let start = core::mem::replace(&mut self.offset, end);
                Ok(&self.bytes[start..end])
            }
            None => Err(call.error("Missing bytes in input.")),
        }
    }

    fn number(&mut self, call: &mut Call<'_>, length: u64) -> Result<u64, Error> {
        let bytes = self.take(call, length)?;
        Ok(bytes.iter().fold(0, |number, byte| number << 8 | u64::from(*byte)))
    }

    fn string(&mut self, call: &mut Call<'_>, length: u64) -> Result<Token, Error> {
        let bytes = self.take(call, length)?;
        call.lua.heap.string(bytes).map(Token::Value)
    }

    fn read_token(&mut self, call: &mut Call<'_>) -> Result<Token, Error> {
        let first = self.number(call, 1)? as u8;
        let value = match first {
            0x00..0x80 => f64::from(first),
            0xe0..=0xff => f64::from(first as i8),
            0x80..0x90 => return Ok(Token::Map(u64::from(first & 0xf))),
            0x90..0xa0 => return Ok(Token::Array(u64::from(first & 0xf))),
            0xa0..0xc0 => return self.string(call, u64::from(first & 0x1f)),
            0xc0 => return Ok(Token::Value(Value::Nil)),
            0xc2 | 0xc3 => return Ok(Token::Value(Value::Boolean(first == 0xc3))),
            0xca => f64::from(f32::from_bits(self.number(call, 4)? as u32)),
            0xcb => f64::from_bits(self.number(call, 8)?),
            0xcc..=0xcf => self.number(call, 1 << (first - 0xcc))? as f64,
            0xd0 => f64::from(self.number(call, 1)? as i8),
            0xd1 => f64::from(self.number(call, 2)? as i16),
            0xd2 => f64::from(self.number(call, 4)? as i32),
            0xd3 => self.number(call, 8)? as i64 as f64,
            0xd9..=0xdb => {
                let length = self.number(call, 1 << (first - 0xd9))?;
                return self.string(call, length);
            }
            0xdc | 0xdd => return self.number(call, 2 << (first - 0xdc)).map(Token::Array),
            0xde | 0xdf => return self.number(call, 2 << (first - 0xde)).map(Token::Map),
            _ => return Err(call.error("Bad data format in input.")),
        };
        Ok(Token::Value(Value::Number(value)))
    }

    /// Reads a whole value. Nested tables are tracked in a list instead of by recursion.
    fn value(&mut self, call: &mut Call<'_>) -> Result<Value, Error> {
        let mut levels: Vec<Level> = Vec::new();
        loop {
            call.lua.heap.charge(1)?;
            let (missing, is_map) = match self.read_token(call)? {
                Token::Value(value) => {
                    if let Some(value) = add_value(call, &mut levels, value)? {
                        return Ok(value);
                    }
                    continue;
                }
                Token::Array(count) => (count, false),
                Token::Map(count) => (count * 2, true),
            };
            let table = call.lua.heap.table(0, 0)?;
            if missing > 0 {
                levels.push(Level { table, missing, is_map, key: Value::Nil });
            } else if let Some(value) = add_value(call, &mut levels, Value::Table(table))? {
                return Ok(value);
            }
        }
    }
}

/// Adds a value to the innermost table. Returns the outermost value once it is complete.
fn add_value(
    call: &mut Call<'_>,
    levels: &mut Vec<Level>,
    mut value: Value,
) -> Result<Option<Value>, Error> {
    loop {
        let Some(level) = levels.last_mut() else {
            return Ok(Some(value));
        };
        level.missing -= 1;
        if !level.is_map {
            call.lua.heap.push(level.table, value)?;
        } else if level.missing % 2 == 1 {
            level.key = value;
        } else {
            call.lua.write_raw(level.table, level.key, value)?;
        }
        if level.missing > 0 {
            return Ok(None);
        }
        value = Value::Table(level.table);
        levels.pop();
    }
}
