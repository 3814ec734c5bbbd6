//! The library `cjson` and its settings.
//!
//! In Redis these settings last until the server stops, whichever script made them. Here they last for one run, so that
//! a script has the same effect on every replica.

mod decode;
mod encode;

use crate::{
    Error,
    library::Function,
    machine::{Call, ReturnValues},
    value::Value,
};

pub(super) const FUNCTIONS: &[(&str, Function)] = &[
    ("decode", decode::decode),
    ("decode_invalid_numbers", decode_invalid_numbers),
    ("decode_max_depth", |call| {
        set_integer(call, 0, 1, |json| &mut json.decode_depth).map(ReturnValues::One)
    }),
    ("encode", encode::encode),
    ("encode_invalid_numbers", encode_invalid_numbers),
    ("encode_keep_buffer", encode_keep_buffer),
    ("encode_max_depth", |call| {
        set_integer(call, 0, 1, |json| &mut json.encode_depth).map(ReturnValues::One)
    }),
    ("encode_number_precision", encode_number_precision),
    ("encode_sparse_array", encode_sparse_array),
    ("new", new),
];

/// The treatment of infinity and NaN, which JSON does not have.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum InvalidNumbers {
    Refused,
    Written,
    Null,
}

/// The settings that scripts can change.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Json {
    /// Sparse arrays are written as objects instead of raising an error.
    converts_sparse: bool,
    /// An array is sparse if its length exceeds both `safe_length` and this ratio times its number of items.
    sparse_ratio: i64,
    safe_length: i64,
    encode_depth: i64,
    decode_depth: i64,
    encodes_invalid: InvalidNumbers,
    decodes_invalid: bool,
    keeps_buffer: bool,
    digits: i64,
}

impl Default for Json {
    fn default() -> Self {
        Self {
            converts_sparse: false,
            sparse_ratio: 2,
            safe_length: 10,
            encode_depth: 1000,
            decode_depth: 1000,
            encodes_invalid: InvalidNumbers::Refused,
            decodes_invalid: true,
            keeps_buffer: true,
            digits: 14,
        }
    }
}

/// Sets an integer if the argument is given, and returns the current value.
fn set_integer(
    call: &mut Call<'_>,
    argument: usize,
    min: i64,
    setting: fn(&mut Json) -> &mut i64,
) -> Result<Value, Error> {
    set_within(call, argument, min, i64::from(i32::MAX), setting)
}

fn set_within(
    call: &mut Call<'_>,
    argument: usize,
    min: i64,
    max: i64,
    setting: fn(&mut Json) -> &mut i64,
) -> Result<Value, Error> {
    if !call.get(argument).is_nil() {
        let value = call.integer(argument)?;
        if !(min..=max).contains(&value) {
            return Err(
                call.bad_argument(0, &alloc::format!("expected integer between {min} and {max}"))
            );
        }
        *setting(&mut call.lua.settings.json) = value;
    }
    Ok(Value::Number(*setting(&mut call.lua.settings.json) as f64))
}

/// A boolean argument, also written as `on` or `off`; `None` if it is missing.
fn switch(call: &mut Call<'_>, argument: usize) -> Result<Option<bool>, Error> {
    match call.get(argument) {
        Value::Nil => Ok(None),
        Value::Boolean(truth) => Ok(Some(truth)),
        _ => {
            let option = call.string(argument)?;
            match call.bytes(option) {
                b"on" => Ok(Some(true)),
                b"off" => Ok(Some(false)),
                other => {
                    let reason = alloc::format!("invalid option '{}'", call.lua.lossy_text(other)?);
                    Err(call.bad_argument(argument, &reason))
                }
            }
        }
    }
}

fn encode_sparse_array(call: &mut Call<'_>) -> Result<ReturnValues, Error> {
    if let Some(converts) = switch(call, 0)? {
        call.lua.settings.json.converts_sparse = converts;
    }
    let sparse_ratio = set_integer(call, 1, 0, |json| &mut json.sparse_ratio)?;
    let safe_length = set_integer(call, 2, 0, |json| &mut json.safe_length)?;
    let converts = Value::Boolean(call.lua.settings.json.converts_sparse);
    Ok(call.return_many(&[converts, sparse_ratio, safe_length]))
}

fn encode_number_precision(call: &mut Call<'_>) -> Result<ReturnValues, Error> {
    set_within(call, 0, 1, 14, |json| &mut json.digits).map(ReturnValues::One)
}

/// This setting has no effect, since no buffer is reused.
fn encode_keep_buffer(call: &mut Call<'_>) -> Result<ReturnValues, Error> {
    if let Some(keeps) = switch(call, 0)? {
        call.lua.settings.json.keeps_buffer = keeps;
    }
    Ok(call.lua.settings.json.keeps_buffer.into())
}

fn encode_invalid_numbers(call: &mut Call<'_>) -> Result<ReturnValues, Error> {
    let is_null = matches!(call.get(0), Value::String(option) if call.bytes(option) == b"null");
    if is_null {
        call.lua.settings.json.encodes_invalid = InvalidNumbers::Null;
    } else if let Some(is_on) = switch(call, 0)? {
        call.lua.settings.json.encodes_invalid =
            if is_on { InvalidNumbers::Written } else { InvalidNumbers::Refused };
    }
    match call.lua.settings.json.encodes_invalid {
        InvalidNumbers::Null => call.lua.string(b"null").map(ReturnValues::One),
        other => Ok((other == InvalidNumbers::Written).into()),
    }
}

fn decode_invalid_numbers(call: &mut Call<'_>) -> Result<ReturnValues, Error> {
    if let Some(decodes) = switch(call, 0)? {
        call.lua.settings.json.decodes_invalid = decodes;
    }
    Ok(call.lua.settings.json.decodes_invalid.into())
}

/// Returns a copy of the library in a table that the script may change.
fn new(call: &mut Call<'_>) -> Result<ReturnValues, Error> {
    let copy = call.lua.table()?;
    call.lua.build(super::JSON)?;
    let mut position = 0;
    while let Some((next, key, value)) = call.lua.heap.at(super::JSON).next_from(position) {
        call.lua.heap.set(copy, key, value)?;
        position = next;
    }
    Ok(Value::Table(copy).into())
}
