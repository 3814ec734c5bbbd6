//! `cjson.encode`. Nested tables are tracked in a list instead of by recursion.

use alloc::{format, vec::Vec};

use crate::{
    Error,
    library::{
        buffer::Buffer,
        json::{InvalidNumbers, Json},
    },
    machine::{Call, ReturnValues},
    number,
    value::{TableId, Value},
};

/// A table that is being written.
struct Level {
    table: TableId,
    /// The position of the next entry.
    position: usize,
    /// The number of items, if the table is written as an array.
    length: Option<usize>,
    is_first: bool,
}

pub(super) fn encode(call: &mut Call<'_>) -> Result<ReturnValues, Error> {
    if call.count() != 1 {
        return Err(call.bad_argument(0, "expected 1 argument"));
    }
    let settings = call.lua.settings.json;
    let mut text = Buffer::new(call.lua.heap.bytes_left());
    let mut levels = Vec::new();
    write(call, &settings, call.get(0), &mut text, &mut levels)?;
    while let Some(level) = levels.last_mut() {
        text.check(&call.lua.heap)?;
        call.lua.heap.charge(1)?;
        let comma = if core::mem::replace(&mut level.is_first, false) { "" } else { "," };
        let table = call.lua.heap.at(level.table);
        let value = if let Some(length) = level.length {
            if level.position == length {
                text.bytes.push(b']');
                levels.pop();
                continue;
            }
            level.position += 1;
            text.append(comma.as_bytes());
            table.number(level.position as f64)
        } else {
            let Some((next, key, value)) = table.next_from(level.position) else {
                text.bytes.push(b'}');
                levels.pop();
                continue;
            };
            level.position = next;
            text.append(comma.as_bytes());
            write_key(call, &settings, key, &mut text)?;
            value
        };
        write(call, &settings, value, &mut text, &mut levels)?;
    }
    text.into_string(&mut call.lua.heap).map(ReturnValues::One)
}

fn cannot_serialise(call: &mut Call<'_>, value: Value, reason: &str) -> Error {
    call.error(&format!("Cannot serialise {}: {reason}", value.type_name()))
}

/// Writes a value. For a table it writes the opening bracket and adds a level.
fn write(
    call: &mut Call<'_>,
    settings: &Json,
    value: Value,
    text: &mut Buffer,
    levels: &mut Vec<Level>,
) -> Result<(), Error> {
    match value {
        Value::String(string) => write_string(call.bytes(string), text),
        Value::Number(number) => return write_number(call, settings, number, text),
        Value::Boolean(true) => text.append(b"true"),
        Value::Boolean(false) => text.append(b"false"),
        Value::Nil | Value::Null => text.append(b"null"),
        Value::Table(table) => {
            let depth = levels.len() as i64 + 1;
            if depth > settings.encode_depth {
                return Err(call.error(&format!("Cannot serialise, excessive nesting ({depth})")));
            }
            call.lua.build(table)?;
            let length = array_length(call, settings, table)?;
            text.bytes.push(if length.is_some() { b'[' } else { b'{' });
            levels.push(Level { table, position: 0, length, is_first: true });
        }
        other => return Err(cannot_serialise(call, other, "type not supported")),
    }
    Ok(())
}

fn write_key(
    call: &mut Call<'_>,
    settings: &Json,
    key: Value,
    text: &mut Buffer,
) -> Result<(), Error> {
    match key {
        Value::String(string) => write_string(call.bytes(string), text),
        Value::Number(number) => {
            text.bytes.push(b'"');
            write_number(call, settings, number, text)?;
            text.bytes.push(b'"');
        }
        other => return Err(cannot_serialise(call, other, "table key must be a number or string")),
    }
    text.bytes.push(b':');
    Ok(())
}

fn write_string(bytes: &[u8], text: &mut Buffer) {
    text.bytes.push(b'"');
    let mut rest = bytes;
    while let Some(position) =
        rest.iter().position(|byte| matches!(byte, 0..32 | b'"' | b'/' | b'\\' | 127))
    {
        text.append(&rest[..position]);
        match rest[position] {
            8 => text.append(b"\\b"),
            b'\t' => text.append(b"\\t"),
            b'\n' => text.append(b"\\n"),
            12 => text.append(b"\\f"),
            b'\r' => text.append(b"\\r"),
            byte @ (b'"' | b'/' | b'\\') => text.append(&[b'\\', byte]),
            byte => text.append(format!("\\u{byte:04x}").as_bytes()),
        }
        rest = &rest[position + 1..];
    }
    text.append(rest);
    text.bytes.push(b'"');
}

fn write_number(
    call: &mut Call<'_>,
    settings: &Json,
    number: f64,
    text: &mut Buffer,
) -> Result<(), Error> {
    if !number.is_finite() {
        match settings.encodes_invalid {
            InvalidNumbers::Refused => {
                return Err(cannot_serialise(
                    call,
                    Value::Number(number),
                    "must not be NaN or Inf",
                ));
            }
            InvalidNumbers::Null => text.append(b"null"),
            InvalidNumbers::Written if number.is_nan() => text.append(b"nan"),
            InvalidNumbers::Written => number::write(&mut text.bytes, number),
        }
    } else if settings.digits == 14 {
        number::write(&mut text.bytes, number);
    } else {
        text.append(number::general(number, settings.digits as usize, false).as_bytes());
    }
    Ok(())
}

/// The length of a table whose keys are all positive integers; `None` if it is written as an object.
fn array_length(
    call: &mut Call<'_>,
    settings: &Json,
    table: TableId,
) -> Result<Option<usize>, Error> {
    let mut last = 0.0;
    let mut count = 0.0;
    let mut position = 0;
    let content = call.lua.heap.at(table);
    while let Some((next, key, _)) = content.next_from(position) {
        let Value::Number(number) = key else { return Ok(None) };
        if number < 1.0 || number::floor(number) != number {
            return Ok(None);
        }
        last = number.max(last);
        count += 1.0;
        position = next;
    }
    call.lua.heap.charge(position as u64 / 4)?;
    if settings.sparse_ratio > 0
        && last > count * settings.sparse_ratio as f64
        && last > settings.safe_length as f64
    {
        if settings.converts_sparse {
            return Ok(None);
        }
        return Err(cannot_serialise(call, Value::Table(table), "excessively sparse array"));
    }
    Ok((last > 0.0).then_some(last as usize))
}
