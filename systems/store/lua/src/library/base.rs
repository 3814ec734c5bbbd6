//! The basic functions, which are globals.

use alloc::{format, vec::Vec};

use crate::{
    Error, compile,
    library::{Function, META_TABLE, TO_STRING, buffer::Buffer},
    machine::{Call, ReturnValues},
    number,
    program::Chunk,
    value::{LibraryId, Value},
};

/// The maximum number of values on the stack of a C function, which limits `unpack`.
const VALUES_MAX: i64 = 8000;

/// The estimated size of a chunk's instructions and names, per byte of source.
const COMPILED_BYTES_PER_BYTE: u64 = 8;

/// The ids of the first three functions are hard-coded as constants. Functions with a name in parentheses are not
/// globals.
pub(super) const FUNCTIONS: &[(&str, Function)] = &[
    ("next", next),
    ("(ipairs)", next_item),
    ("(globals)", unknown_global),
    ("assert", assert),
    ("collectgarbage", collect_garbage),
    ("error", error),
    ("gcinfo", garbage_info),
    ("getmetatable", get_metatable),
    ("ipairs", ipairs),
    ("load", load),
    ("loadstring", load_string),
    ("pairs", pairs),
    ("pcall", pcall),
    ("rawequal", raw_equal),
    ("rawget", raw_get),
    ("rawset", raw_set),
    ("select", select),
    ("setmetatable", set_metatable),
    ("tonumber", to_number),
    ("tostring", to_string),
    ("type", type_of),
    ("unpack", unpack),
    ("xpcall", xpcall),
];

/// `__index` of the global table.
pub(super) const UNKNOWN_GLOBAL: LibraryId = LibraryId(2);

fn unknown_global(call: &mut Call<'_>) -> Result<ReturnValues, Error> {
    // Report the error at the script's line: the script accessed the global, although the interpreter makes this call.
    call.is_direct = true;
    let Some(name) = call.lua.text(call.get(1)) else {
        return Err(
            call.error("Second argument to luaProtectedTableError must be a string or number")
        );
    };
    let name = call.lua.lossy_text(&name)?;
    Err(call.error(&format!("Script attempted to access nonexistent global variable '{name}'")))
}

fn assert(call: &mut Call<'_>) -> Result<ReturnValues, Error> {
    if call.any(0)?.is_true() {
        return Ok(call.return_rest(0));
    }
    if call.get(1).is_nil() {
        return Err(call.error("assertion failed!"));
    }
    let message = call.string(1)?;
    let message = call.lua.lossy_text(call.bytes(message))?;
    Err(call.error(&message))
}

/// Options are accepted but have no effect, since garbage must be collected at the same instruction on every replica.
fn collect_garbage(call: &mut Call<'_>) -> Result<ReturnValues, Error> {
    let option = if call.get(0).is_nil() { None } else { Some(call.string(0)?) };
    match option.map(|option| call.bytes(option)) {
        Some(b"count") => Ok(kilobytes(call).into()),
        None | Some(b"collect" | b"stop" | b"restart" | b"step" | b"setpause" | b"setstepmul") => {
            Ok(0.0.into())
        }
        Some(other) => {
            let reason = format!("invalid option '{}'", call.lua.lossy_text(other)?);
            Err(call.bad_argument(0, &reason))
        }
    }
}

fn kilobytes(call: &Call<'_>) -> f64 {
    (call.lua.heap.used_bytes / 1024) as f64
}

fn garbage_info(call: &mut Call<'_>) -> Result<ReturnValues, Error> {
    Ok(kilobytes(call).into())
}

fn error(call: &mut Call<'_>) -> Result<ReturnValues, Error> {
    let level = call.integer_or(1, 1)?;
    let value = call.get(0);
    if let Value::String(_) | Value::Number(_) = value
        && level > 0
    {
        let above = usize::try_from(level).unwrap_or(0);
        // In `pcall(error, ...)` the first level is `pcall`, which has no line.
        let position = call.lua.position(if call.is_direct { above } else { above - 1 });
        return Err(call.lua.raise_at(position, value));
    }
    Err(Error::Raised(value))
}

fn get_metatable(call: &mut Call<'_>) -> Result<ReturnValues, Error> {
    let value = call.any(0)?;
    let metatable = match value {
        Value::Table(table) => call.lua.heap.at(table).metatable,
        Value::String(_) => Some(super::STRING_META),
        _ => None,
    };
    let Some(metatable) = metatable else {
        return Ok(Value::Nil.into());
    };
    call.lua.build(metatable)?;
    let protected = call.lua.heap.at(metatable).name(META_TABLE);
    Ok(if protected.is_nil() { Value::Table(metatable) } else { protected }.into())
}

fn set_metatable(call: &mut Call<'_>) -> Result<ReturnValues, Error> {
    let table = call.table(0)?;
    let metatable = match call.get(1) {
        Value::Nil if call.count() > 1 => None,
        Value::Table(metatable) => Some(metatable),
        _ => return Err(call.bad_argument(1, "nil or table expected")),
    };
    if !call.lua.metamethod(Value::Table(table), META_TABLE).is_nil() {
        return Err(call.error("cannot change a protected metatable"));
    }
    let table = call.writable_table(0)?;
    if let Some(metatable) = metatable {
        call.lua.build(metatable)?;
    }
    call.lua.heap.at_mut(table).metatable = metatable;
    Ok(Value::Table(table).into())
}

fn next(call: &mut Call<'_>) -> Result<ReturnValues, Error> {
    let table = call.table(0)?;
    let key = call.lua.heap.key(call.get(1))?;
    let Some((steps, key, value)) = call.lua.heap.at(table).next(key) else {
        return Err(call.lua.runtime_error("invalid key to 'next'"));
    };
    call.lua.heap.charge(steps)?;
    if key.is_nil() {
        return Ok(Value::Nil.into());
    }
    Ok(call.return_many(&[key, value]))
}

fn pairs(call: &mut Call<'_>) -> Result<ReturnValues, Error> {
    let table = call.table(0)?;
    Ok(call.return_many(&[Value::Library(super::NEXT), Value::Table(table), Value::Nil]))
}

fn next_item(call: &mut Call<'_>) -> Result<ReturnValues, Error> {
    let item = call.integer(1)? as f64 + 1.0;
    let table = call.table(0)?;
    let value = call.lua.heap.at(table).number(item);
    if value.is_nil() {
        return Ok(ReturnValues::Nothing);
    }
    Ok(call.return_many(&[Value::Number(item), value]))
}

fn ipairs(call: &mut Call<'_>) -> Result<ReturnValues, Error> {
    let table = call.table(0)?;
    Ok(call.return_many(&[
        Value::Library(super::NEXT_ITEM),
        Value::Table(table),
        Value::Number(0.0),
    ]))
}

fn pcall(call: &mut Call<'_>) -> Result<ReturnValues, Error> {
    let function = call.any(0)?;
    let arguments: Vec<Value> = call.rest(1).into();
    match call.try_call(function, &arguments)? {
        Ok(()) => {
            call.lua.return_values.insert(0, Value::Boolean(true));
            Ok(ReturnValues::Many)
        }
        Err(error) => Ok(call.return_many(&[Value::Boolean(false), error])),
    }
}

fn xpcall(call: &mut Call<'_>) -> Result<ReturnValues, Error> {
    let function = call.get(0);
    let handler = call.any(1)?;
    match call.try_call(function, &[])? {
        Ok(()) => {
            call.lua.return_values.insert(0, Value::Boolean(true));
            Ok(ReturnValues::Many)
        }
        Err(error) => match call.try_call(handler, &[error])? {
            Ok(()) => {
                let handled = call.lua.return_values.first().copied().unwrap_or_default();
                Ok(call.return_many(&[Value::Boolean(false), handled]))
            }
            Err(_) => {
                let message = call.lua.string(b"error in error handling")?;
                Ok(call.return_many(&[Value::Boolean(false), message]))
            }
        },
    }
}

fn raw_equal(call: &mut Call<'_>) -> Result<ReturnValues, Error> {
    let one = call.any(0)?;
    let other = call.any(1)?;
    Ok(call.lua.heap.is_equal(one, other).into())
}

fn raw_get(call: &mut Call<'_>) -> Result<ReturnValues, Error> {
    let table = call.table(0)?;
    let key = call.any(1)?;
    let key = call.lua.heap.key(key)?;
    Ok(call.lua.heap.at(table).get(key).into())
}

fn raw_set(call: &mut Call<'_>) -> Result<ReturnValues, Error> {
    call.table(0)?;
    let key = call.any(1)?;
    let value = call.any(2)?;
    let table = call.writable_table(0)?;
    call.lua.write_raw(table, key, value)?;
    Ok(Value::Table(table).into())
}

fn select(call: &mut Call<'_>) -> Result<ReturnValues, Error> {
    let count = call.count() as i64 - 1;
    if let Value::String(string) = call.get(0)
        && call.bytes(string).first() == Some(&b'#')
    {
        return Ok((count as f64).into());
    }
    let first = call.integer(0)?;
    let first = if first < 0 { count + 1 + first } else { first };
    if first < 1 {
        return Err(call.bad_argument(0, "index out of range"));
    }
    Ok(call.return_rest(usize::try_from(first).unwrap_or(usize::MAX)))
}

fn to_number(call: &mut Call<'_>) -> Result<ReturnValues, Error> {
    let base = call.integer_or(1, 10)?;
    if base == 10 {
        let value = call.any(0)?;
        return Ok(call.lua.number(value).map_or(Value::Nil, Value::Number).into());
    }
    let text = call.string(0)?;
    if !(2..=36).contains(&base) {
        return Err(call.bad_argument(1, "base out of range"));
    }
    Ok(parse_in_base(call.bytes(text), base as u32).map_or(Value::Nil, Value::Number).into())
}

/// Parses an integer like C's `strtoul`, with optional space around it.
fn parse_in_base(text: &[u8], base: u32) -> Option<f64> {
    let text = text.trim_ascii();
    let (is_negative, mut digits) = match text {
        [b'-', rest @ ..] => (true, rest),
        [b'+', rest @ ..] => (false, rest),
        _ => (false, text),
    };
    if let (16, [b'0', b'x' | b'X', rest @ ..]) = (base, digits)
        && !rest.is_empty()
    {
        digits = rest;
    }
    let mut number = 0_u64;
    for byte in digits {
        let digit = char::from(*byte).to_digit(base)?;
        number = number.saturating_mul(u64::from(base)).saturating_add(u64::from(digit));
    }
    let number = if is_negative && number != u64::MAX { number.wrapping_neg() } else { number };
    (!digits.is_empty()).then_some(number as f64)
}

fn to_string(call: &mut Call<'_>) -> Result<ReturnValues, Error> {
    let value = call.any(0)?;
    to_display_string(call, value).map(ReturnValues::One)
}

/// Converts a value to a string like `tostring`.
fn to_display_string(call: &mut Call<'_>, value: Value) -> Result<Value, Error> {
    let handler = call.lua.metamethod(value, TO_STRING);
    if !handler.is_nil() {
        return call.call_for_one(handler, &[value]);
    }
    // Addresses would differ between replicas, so they are derived from ids, which are assigned in order of creation.
    let address = match value {
        Value::String(_) => return Ok(value),
        Value::Number(number) => {
            let mut text = Vec::new();
            number::write(&mut text, number);
            return call.lua.heap.string_from(text);
        }
        Value::Boolean(true) => return call.lua.string(b"true"),
        Value::Boolean(false) => return call.lua.string(b"false"),
        Value::Nil => return call.lua.string(b"nil"),
        Value::Null | Value::Walk(_) => return call.lua.string(b"userdata: (nil)"),
        Value::Table(table) => 0x1000_0000 + u64::from(table.0) * 64,
        Value::Closure(closure) => 0x2000_0000 + u64::from(closure.0) * 64,
        Value::Library(function) => 0x3000_0000 + u64::from(function.0) * 64,
        Value::Host(function) => 0x4000_0000 + u64::from(function) * 64,
        Value::Coroutine(id) => 0x5000_0000 + u64::from(id) * 64,
    };
    let text = format!("{}: {address:#014x}", value.type_name());
    call.lua.heap.string_from(text.into_bytes())
}

fn type_of(call: &mut Call<'_>) -> Result<ReturnValues, Error> {
    let name = call.any(0)?.type_name();
    match crate::names::find_static(name.as_bytes()) {
        Some(name) => Ok(Value::String(name).into()),
        None => call.lua.string(name.as_bytes()).map(ReturnValues::One),
    }
}

fn unpack(call: &mut Call<'_>) -> Result<ReturnValues, Error> {
    let table = call.table(0)?;
    let first = call.integer_or(1, 1)?;
    let last = if call.get(2).is_nil() { call.lua.length(table) as i64 } else { call.integer(2)? };
    if first > last {
        return Ok(ReturnValues::Nothing);
    }
    let count = last.saturating_sub(first).saturating_add(1);
    if count + call.count() as i64 > VALUES_MAX {
        return Err(call.error("too many results to unpack"));
    }
    call.lua.heap.charge(count as u64)?;
    let table = call.lua.heap.at(table);
    call.lua.return_values.clear();
    call.lua.return_values.extend((first..=last).map(|item| table.number(item as f64)));
    Ok(ReturnValues::Many)
}

/// Compiles a chunk whose source a function returns piece by piece, until it returns `nil` or an empty string.
fn load(call: &mut Call<'_>) -> Result<ReturnValues, Error> {
    let reader = call.function(0)?;
    let mut source = Buffer::new(call.lua.heap.bytes_max() / COMPILED_BYTES_PER_BYTE);
    loop {
        match call.holding(source.bytes.len(), |call| call.call_for_one(reader, &[]))? {
            Value::Nil => break,
            Value::String(piece) if !call.bytes(piece).is_empty() => {
                let length = call.bytes(piece).len() as u64;
                call.lua.heap.grow(length)?;
                source.append(call.bytes(piece));
            }
            Value::String(_) => break,
            _ => return Err(call.error("reader function must return a string")),
        }
    }
    let name = chunk_name_of(call, b"=(load)");
    // This fails if the buffer omitted a part of the source that did not fit.
    count_chunk(call, source.len())?;
    compile_text(call, &source.bytes, name)
}

fn load_string(call: &mut Call<'_>) -> Result<ReturnValues, Error> {
    let source = call.string(0)?;
    let name = chunk_name_of(call, call.bytes(source));
    count_chunk(call, call.bytes(source).len() as u64)?;
    let source = call.bytes(source).to_vec();
    compile_text(call, &source, name)
}

/// The chunk name for the second argument, or for `default` if there is none.
fn chunk_name_of(call: &Call<'_>, default: &[u8]) -> Vec<u8> {
    match call.get(1) {
        Value::Nil => chunk_name(default),
        Value::String(name) => chunk_name(call.bytes(name)),
        other => chunk_name(&call.lua.text(other).unwrap_or_default()),
    }
}

/// Charges the steps and the memory for a chunk before it is compiled. A chunk is never freed.
fn count_chunk(call: &mut Call<'_>, source_bytes: u64) -> Result<(), Error> {
    let heap = &mut call.lua.heap;
    heap.charge(source_bytes)?;
    let bytes = source_bytes * COMPILED_BYTES_PER_BYTE + 256;
    if heap.held_bytes.is_some() { heap.hold(bytes) } else { heap.grow(bytes) }
}

/// Compiles a chunk and returns its function, or `nil` and an error message.
fn compile_text(call: &mut Call<'_>, source: &[u8], name: Vec<u8>) -> Result<ReturnValues, Error> {
    match compile::compile(&name, source, &mut call.lua.heap) {
        Ok(functions) => {
            let main = functions.len() - 1;
            let chunk = call.lua.heap.add_chunk(Chunk { name, functions });
            Ok(Value::Closure(call.lua.heap.closure(chunk, main as u32, [].into())?).into())
        }
        Err(message) => {
            let message = call.lua.heap.string_from(message)?;
            Ok(call.return_many(&[Value::Nil, message]))
        }
    }
}

/// The chunk name in error messages: the given name or the first line of the source.
fn chunk_name(name: &[u8]) -> Vec<u8> {
    if let [b'=' | b'@', name @ ..] = name {
        return name[..name.len().min(59)].to_vec();
    }
    let line = name.iter().position(|byte| matches!(byte, b'\n' | b'\r')).unwrap_or(name.len());
    let length = line.min(43);
    let mut display_name = b"[string \"".to_vec();
    display_name.extend_from_slice(&name[..length]);
    display_name.extend_from_slice(if length < name.len() { b"...\"]" } else { b"\"]" });
    display_name
}
