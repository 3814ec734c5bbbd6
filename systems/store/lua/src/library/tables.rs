//! The library `table`.

use alloc::format;

use crate::{
    Error,
    library::{Function, buffer::Buffer, sort},
    machine::{Call, ReturnValues},
    number,
    value::{TableId, Value},
};

pub(super) const FUNCTIONS: &[(&str, Function)] = &[
    ("concat", concat),
    ("foreach", for_each),
    ("foreachi", for_each_item),
    ("getn", get_n),
    ("insert", insert),
    ("maxn", max_n),
    ("remove", remove),
    ("setn", set_n),
    ("sort", sort::sort),
];

fn length(call: &mut Call<'_>) -> Result<(TableId, i64), Error> {
    let table = call.table(0)?;
    Ok((table, call.lua.length(table) as i64))
}

fn get_n(call: &mut Call<'_>) -> Result<ReturnValues, Error> {
    Ok((length(call)?.1 as f64).into())
}

fn set_n(call: &mut Call<'_>) -> Result<ReturnValues, Error> {
    call.table(0)?;
    Err(call.error("'setn' is obsolete"))
}

/// The largest numeric key.
fn max_n(call: &mut Call<'_>) -> Result<ReturnValues, Error> {
    let table = call.table(0)?;
    let mut max = 0.0;
    let mut position = 0;
    while let Some((next, key, _)) = call.lua.heap.at(table).next_from(position) {
        call.lua.heap.charge((next - position) as u64)?;
        position = next;
        if let Value::Number(number) = key
            && number > max
        {
            max = number;
        }
    }
    Ok(max.into())
}

fn concat(call: &mut Call<'_>) -> Result<ReturnValues, Error> {
    let table = call.table(0)?;
    let separator = if call.get(1).is_nil() { None } else { Some(call.string(1)?) };
    let first = call.integer_or(2, 1)?;
    let last = if call.get(3).is_nil() { call.lua.length(table) as i64 } else { call.integer(3)? };
    let mut text = Buffer::new(call.lua.heap.bytes_left());
    for item in first..=last {
        match call.lua.heap.at(table).number(item as f64) {
            Value::String(string) => text.append(call.bytes(string)),
            Value::Number(number) => number::write(&mut text.bytes, number),
            other => {
                let kind = other.type_name();
                let message =
                    format!("invalid value ({kind}) at index {item} in table for 'concat'");
                return Err(call.error(&message));
            }
        }
        if let Some(separator) = separator
            && item != last
        {
            text.append(call.bytes(separator));
        }
        call.lua.heap.charge(2)?;
        text.check(&call.lua.heap)?;
    }
    text.into_string(&mut call.lua.heap).map(ReturnValues::One)
}

fn insert(call: &mut Call<'_>) -> Result<ReturnValues, Error> {
    let (table, length) = length(call)?;
    let (position, value) = match call.count() {
        2 => (length + 1, call.get(1)),
        3 => (i64::from(call.int(1)?), call.get(2)),
        _ => return Err(call.error("wrong number of arguments to 'insert'")),
    };
    call.writable_table(0)?;
    let end = position.max(length + 1);
    call.lua.heap.charge((end - position) as u64 / 8)?;
    if position > 0 && end == length + 1 && length as usize == call.lua.heap.at(table).items.len() {
        call.lua.heap.push(table, value)?;
        // The item was appended. Move it to its position and shift the following items up by one.
        call.lua.heap.at_mut(table).items[position as usize - 1..end as usize].rotate_right(1);
        return Ok(ReturnValues::Nothing);
    }
    for item in (position + 1..=end).rev() {
        let moved = call.lua.heap.at(table).number((item - 1) as f64);
        call.lua.heap.set(table, Value::Number(item as f64), moved)?;
    }
    call.lua.heap.set(table, Value::Number(position as f64), value)?;
    Ok(ReturnValues::Nothing)
}

fn remove(call: &mut Call<'_>) -> Result<ReturnValues, Error> {
    let (table, length) = length(call)?;
    let position = call.integer_or(1, length)?;
    if !(1..=length).contains(&position) {
        return Ok(ReturnValues::Nothing);
    }
    call.writable_table(0)?;
    call.lua.heap.charge((length - position) as u64 / 8)?;
    let items = &mut call.lua.heap.at_mut(table).items;
    let first = position as usize - 1;
    let last = length as usize - 1;
    let removed = items[first];
    items[first..=last].rotate_left(1);
    items[last] = Value::Nil;
    Ok(removed.into())
}

/// Calls a function with each key and value, until it returns a value other than `nil`.
fn for_each(call: &mut Call<'_>) -> Result<ReturnValues, Error> {
    let table = call.table(0)?;
    let function = call.function(1)?;
    let mut position = 0;
    while let Some((next, key, value)) = call.lua.heap.at(table).next_from(position) {
        call.lua.heap.charge((next - position) as u64)?;
        position = next;
        let result = call.call_for_one(function, &[key, value])?;
        if !result.is_nil() {
            return Ok(result.into());
        }
    }
    Ok(ReturnValues::Nothing)
}

fn for_each_item(call: &mut Call<'_>) -> Result<ReturnValues, Error> {
    let (table, length) = length(call)?;
    let function = call.function(1)?;
    for item in 1..=length {
        let value = call.lua.heap.at(table).number(item as f64);
        let result = call.call_for_one(function, &[Value::Number(item as f64), value])?;
        if !result.is_nil() {
            return Ok(result.into());
        }
    }
    Ok(ReturnValues::Nothing)
}
