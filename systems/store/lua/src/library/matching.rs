//! The functions `find`, `match`, `gmatch` and `gsub`.

use alloc::{format, vec::Vec};

use crate::{
    Error,
    library::{
        buffer::Buffer,
        pattern::{Capture, Matcher, PatternError},
    },
    machine::{Call, ReturnValues},
    value::{StringId, Value},
};

/// A match: its start, its end and its captures.
struct PatternMatch {
    start: usize,
    end: usize,
    captures: Vec<Capture>,
}

/// Finds the first match of a pattern at or after `from`.
fn search(
    call: &mut Call<'_>,
    text: StringId,
    pattern: StringId,
    from: usize,
) -> Result<Option<PatternMatch>, Error> {
    let bytes = call.bytes(text);
    let pattern = call.bytes(pattern);
    let is_anchored = pattern.first() == Some(&b'^');
    let pattern = if is_anchored { &pattern[1..] } else { pattern };
    let mut matcher = Matcher::new(bytes, pattern, call.lua.heap.steps_left);
    let last = if is_anchored { from } else { bytes.len() };
    let mut found = Ok(None);
    for start in from..=last {
        found = matcher.try_at(start).map(|end| end.map(|end| (start, end)));
        if found != Ok(None) {
            break;
        }
    }
    let steps_left = matcher.steps;
    let captures = matcher.captures().to_vec();
    call.lua.heap.steps_left = steps_left;
    match found {
        Ok(found) => Ok(found.map(|(start, end)| PatternMatch { start, end, captures })),
        Err(PatternError::OutOfSteps) => Err(Error::TooManySteps),
        Err(PatternError::Invalid(message)) => Err(call.error(message)),
    }
}

/// The value of a capture. If the pattern has no captures, the first is the whole match.
fn capture(
    call: &mut Call<'_>,
    text: StringId,
    found: &PatternMatch,
    number: usize,
) -> Result<Value, Error> {
    match found.captures.get(number) {
        Some(Capture::Text(start, end)) => call.lua.heap.substring(text, *start, *end),
        Some(Capture::Position(position)) => Ok(Value::Number((position + 1) as f64)),
        Some(Capture::Open(_)) => Err(call.error("unfinished capture")),
        None if number == 0 => call.lua.heap.substring(text, found.start, found.end),
        None => Err(call.error("invalid capture index")),
    }
}

/// Appends all captures to the results; if there are none and `whole` is set, the whole match.
fn push_captures(
    call: &mut Call<'_>,
    text: StringId,
    found: &PatternMatch,
    whole: bool,
) -> Result<ReturnValues, Error> {
    let count = if whole { found.captures.len().max(1) } else { found.captures.len() };
    for number in 0..count {
        let value = capture(call, text, found, number)?;
        call.lua.return_values.push(value);
    }
    Ok(ReturnValues::Many)
}

/// The offset at which the search begins. The third argument counts from 1, or from the end if it is negative.
fn search_start(call: &mut Call<'_>, length: usize) -> Result<usize, Error> {
    let first = call.integer_or(2, 1)?;
    let first = if first < 0 { length as i64 + first } else { first - 1 };
    Ok(usize::try_from(first).unwrap_or(0).min(length))
}

pub(super) fn find(call: &mut Call<'_>) -> Result<ReturnValues, Error> {
    let text = call.string(0)?;
    let pattern = call.string(1)?;
    let from = search_start(call, call.bytes(text).len())?;
    let is_special = |byte: &u8| b"^$*+?.([%-".contains(byte);
    let is_plain = call.get(3).is_true() || !call.bytes(pattern).iter().any(is_special);
    if is_plain {
        let bytes = call.bytes(text);
        let needle = call.bytes(pattern);
        let found = find_bytes(&bytes[from..], needle);
        let length = needle.len();
        let scanned = found.unwrap_or(bytes.len() - from);
        call.lua.heap.charge(scanned as u64 / 8)?;
        let Some(position) = found else {
            return Ok(Value::Nil.into());
        };
        let first = (from + position + 1) as f64;
        return Ok(
            call.return_many(&[Value::Number(first), Value::Number(first + length as f64 - 1.0)])
        );
    }
    let Some(found) = search(call, text, pattern, from)? else {
        return Ok(Value::Nil.into());
    };
    call.return_many(&[Value::Number(found.start as f64 + 1.0), Value::Number(found.end as f64)]);
    push_captures(call, text, &found, false)
}

/// The offset of a substring: searches its first byte, then compares the rest.
fn find_bytes(text: &[u8], needle: &[u8]) -> Option<usize> {
    let Some((first, rest)) = needle.split_first() else {
        return Some(0);
    };
    let mut from = 0;
    while let Some(position) = text[from..].iter().position(|byte| byte == first) {
        let position = from + position;
        if text[position + 1..].starts_with(rest) {
            return Some(position);
        }
        from = position + 1;
    }
    None
}

pub(super) fn match_pattern(call: &mut Call<'_>) -> Result<ReturnValues, Error> {
    let text = call.string(0)?;
    let pattern = call.string(1)?;
    let from = search_start(call, call.bytes(text).len())?;
    let Some(found) = search(call, text, pattern, from)? else {
        return Ok(Value::Nil.into());
    };
    call.lua.return_values.clear();
    push_captures(call, text, &found, true)
}

/// Returns an iterator over all matches.
pub(super) fn gmatch(call: &mut Call<'_>) -> Result<ReturnValues, Error> {
    let text = call.string(0)?;
    let pattern = call.string(1)?;
    let bound_values = [Value::String(text), Value::String(pattern), Value::Number(0.0)];
    call.lua.heap.bind_function(super::NEXT_MATCH, &bound_values).map(ReturnValues::One)
}

pub(super) fn next_match(call: &mut Call<'_>) -> Result<ReturnValues, Error> {
    let (Value::String(text), Value::String(pattern), Value::Number(from)) =
        (call.bound_value(0), call.bound_value(1), call.bound_value(2))
    else {
        return Ok(ReturnValues::Nothing);
    };
    let from = from as usize;
    // In `gmatch`, `^` has no special meaning.
    if from > call.bytes(text).len() {
        return Ok(ReturnValues::Nothing);
    }
    let Some(found) = search_unanchored(call, text, pattern, from)? else {
        return Ok(ReturnValues::Nothing);
    };
    let next = found.end + usize::from(found.end == found.start);
    call.set_bound_value(2, Value::Number(next as f64));
    call.lua.return_values.clear();
    push_captures(call, text, &found, true)
}

fn search_unanchored(
    call: &mut Call<'_>,
    text: StringId,
    pattern: StringId,
    from: usize,
) -> Result<Option<PatternMatch>, Error> {
    if call.bytes(pattern).first() != Some(&b'^') {
        return search(call, text, pattern, from);
    }
    let mut escaped = b"%".to_vec();
    escaped.extend_from_slice(call.bytes(pattern));
    let Value::String(escaped) = call.lua.heap.string_from(escaped)? else { return Ok(None) };
    search(call, text, escaped, from)
}

pub(super) fn gsub(call: &mut Call<'_>) -> Result<ReturnValues, Error> {
    let text = call.string(0)?;
    let pattern = call.string(1)?;
    let length = call.bytes(text).len();
    let replacement = match call.get(2) {
        Value::Number(_) => Value::String(call.string(2)?),
        other @ (Value::String(_) | Value::Table(_)) => other,
        other if other.type_name() == "function" => other,
        _ => return Err(call.bad_argument(2, "string/function/table expected")),
    };
    let count_max = call.integer_or(3, length as i64 + 1)?;
    let is_anchored = call.bytes(pattern).first() == Some(&b'^');
    // `copied` is the end of the part of the text that is in the result already.
    let mut copied = 0;
    let mut position = 0;
    let mut count = 0;
    let mut result = Buffer::new(call.lua.heap.bytes_left());
    while count < count_max && position <= length {
        let Some(found) = search(call, text, pattern, position)? else {
            break;
        };
        count += 1;
        // A replacement function may free memory before the length is checked, so this part is always stored.
        result.bytes.extend_from_slice(&call.bytes(text)[copied..found.start]);
        replace(call, text, &found, replacement, &mut result)?;
        result.check(&call.lua.heap)?;
        copied = found.end;
        // After an empty match the search continues one character later.
        position = found.end + usize::from(found.end == found.start);
        if is_anchored {
            break;
        }
    }
    result.append(&call.bytes(text)[copied..]);
    let result = result.into_string(&mut call.lua.heap)?;
    Ok(call.return_many(&[result, Value::Number(count as f64)]))
}

/// Appends the replacement of a match to the result.
fn replace(
    call: &mut Call<'_>,
    text: StringId,
    found: &PatternMatch,
    replacement: Value,
    result: &mut Buffer,
) -> Result<(), Error> {
    let value = match replacement {
        Value::String(replacement) => {
            return add_replacement(call, text, found, replacement, result);
        }
        Value::Table(_) => {
            let key = capture(call, text, found, 0)?;
            call.holding(result.bytes.len(), |call| call.lua.read(call.host, replacement, key))?
        }
        function => {
            call.lua.return_values.clear();
            push_captures(call, text, found, true)?;
            let captures = core::mem::take(&mut call.lua.return_values);
            call.holding(result.bytes.len(), |call| call.call_for_one(function, &captures))?
        }
    };
    result.bytes_max = call.lua.heap.bytes_left();
    match value {
        Value::Nil | Value::Boolean(false) => {
            result.append(&call.bytes(text)[found.start..found.end]);
        }
        Value::String(value) => result.append(call.bytes(value)),
        Value::Number(value) => crate::number::write(&mut result.bytes, value),
        other => {
            return Err(call.error(&format!("invalid replacement value (a {})", other.type_name())));
        }
    }
    Ok(())
}

/// Counts the occurrences of `%0` in a replacement string.
fn whole_matches(replacement: &[u8]) -> usize {
    let mut bytes = replacement.iter();
    let mut count = 0;
    while bytes.any(|byte| *byte == b'%') {
        count += usize::from(bytes.next() == Some(&b'0'));
    }
    count
}

/// Appends a replacement string, in which `%1` refers to a capture.
fn add_replacement(
    call: &mut Call<'_>,
    text: StringId,
    found: &PatternMatch,
    replacement: StringId,
    result: &mut Buffer,
) -> Result<(), Error> {
    let match_bytes = (found.end - found.start) as u64;
    let fits = |copies: usize| match_bytes.saturating_mul(copies as u64) <= result.bytes_max;
    if !fits(call.bytes(replacement).len()) && !fits(whole_matches(call.bytes(replacement))) {
        // The result is certain to be too long, so no more of it is stored.
        result.bytes_max = 0;
    }
    let mut position = 0;
    while let Some(byte) = call.bytes(replacement).get(position).copied() {
        position += 1;
        if byte != b'%' {
            result.append(&[byte]);
            continue;
        }
        let sign = call.bytes(replacement).get(position).copied().unwrap_or(0);
        position += 1;
        match sign {
            b'0' => result.append(&call.bytes(text)[found.start..found.end]),
            b'1'..=b'9' => match capture(call, text, found, usize::from(sign - b'1'))? {
                Value::String(value) => result.append(call.bytes(value)),
                Value::Number(value) => crate::number::write(&mut result.bytes, value),
                _ => {}
            },
            other => result.append(&[other]),
        }
        if result.len() > call.lua.heap.string_bytes_max {
            return Err(Error::TooMuchMemory);
        }
    }
    call.lua.heap.charge(position as u64 / 8)
}
