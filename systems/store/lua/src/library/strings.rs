//! The library `string`, except patterns and formats.

use alloc::vec::Vec;

use crate::{
    Error,
    library::{Function, format, matching},
    machine::{Call, ReturnValues},
    value::StringId,
};

/// The first function must stay first, because `gmatch` refers to it by a constant id.
pub(super) const FUNCTIONS: &[(&str, Function)] = &[
    ("(gmatch)", matching::next_match),
    ("byte", byte),
    ("char", char),
    ("dump", dump),
    ("find", matching::find),
    ("format", format::format),
    ("gfind", matching::gmatch),
    ("gmatch", matching::gmatch),
    ("gsub", matching::gsub),
    ("len", len),
    ("lower", lower),
    ("match", matching::match_pattern),
    ("rep", rep),
    ("reverse", reverse),
    ("sub", sub),
    ("upper", upper),
];

/// The byte range of a substring: `first` and `last` count from 1, or from the end if negative.
fn substring_range(length: usize, first: i64, last: i64) -> (usize, usize) {
    let length = length as i64;
    let from_end = |index: i64| if index < 0 { (length + index + 1).max(0) } else { index };
    let first = from_end(first).max(1);
    let last = from_end(last).min(length);
    if first > last { (0, 0) } else { (first as usize - 1, last as usize) }
}

fn byte(call: &mut Call<'_>) -> Result<ReturnValues, Error> {
    let text = call.string(0)?;
    let first = call.integer_or(1, 1)?;
    let last = call.integer_or(2, first)?;
    let (start, end) = substring_range(call.bytes(text).len(), first, last);
    if end - start > 7990 {
        return Err(call.error("string slice too long"));
    }
    let bytes: Vec<_> =
        call.bytes(text)[start..end].iter().map(|byte| f64::from(*byte).into()).collect();
    Ok(call.return_many(&bytes))
}

fn char(call: &mut Call<'_>) -> Result<ReturnValues, Error> {
    let mut text = Vec::with_capacity(call.count());
    for argument in 0..call.count() {
        let byte = u8::try_from(call.int(argument)?)
            .map_err(|_| call.bad_argument(argument, "invalid value"))?;
        text.push(byte);
    }
    call.lua.heap.string_from(text).map(ReturnValues::One)
}

/// `string.dump` is not supported, since bytecode differs between versions of this crate.
fn dump(call: &mut Call<'_>) -> Result<ReturnValues, Error> {
    call.function(0)?;
    Err(call.error("unable to dump given function"))
}

fn len(call: &mut Call<'_>) -> Result<ReturnValues, Error> {
    let text = call.string(0)?;
    Ok((call.bytes(text).len() as f64).into())
}

/// Maps each byte of a string.
fn map_string(
    call: &mut Call<'_>,
    change: impl Fn(&[u8]) -> Vec<u8>,
) -> Result<ReturnValues, Error> {
    let text: StringId = call.string(0)?;
    if call.bytes(text).len() as u64 > call.lua.heap.bytes_left() {
        return Err(Error::TooMuchMemory);
    }
    let changed = change(call.bytes(text));
    call.lua.heap.string_from(changed).map(ReturnValues::One)
}

fn lower(call: &mut Call<'_>) -> Result<ReturnValues, Error> {
    map_string(call, <[u8]>::to_ascii_lowercase)
}

fn upper(call: &mut Call<'_>) -> Result<ReturnValues, Error> {
    map_string(call, <[u8]>::to_ascii_uppercase)
}

fn reverse(call: &mut Call<'_>) -> Result<ReturnValues, Error> {
    map_string(call, |text| text.iter().rev().copied().collect())
}

fn rep(call: &mut Call<'_>) -> Result<ReturnValues, Error> {
    let text = call.string(0)?;
    let count = u64::try_from(call.integer(1)?).unwrap_or(0);
    let length = (call.bytes(text).len() as u64).saturating_mul(count);
    if length > call.lua.heap.bytes_left() {
        return Err(Error::TooMuchMemory);
    }
    let count = if length == 0 { 0 } else { count as usize };
    let repeated = call.bytes(text).repeat(count);
    call.lua.heap.string_from(repeated).map(ReturnValues::One)
}

fn sub(call: &mut Call<'_>) -> Result<ReturnValues, Error> {
    let text = call.string(0)?;
    let first = call.integer(1)?;
    let last = call.integer_or(2, -1)?;
    let (start, end) = substring_range(call.bytes(text).len(), first, last);
    call.lua.heap.substring(text, start, end).map(ReturnValues::One)
}
