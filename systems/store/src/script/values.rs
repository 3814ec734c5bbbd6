//! Converts replies to Lua values and back, by the rules of Redis.

use alloc::{format, string::String};
use core::iter::successors;

use kernel::{Budget, tables::coding_cost};
use lua::{Error, Lua, TableId, Value};

use crate::{
    reply::{ProtocolVersion, Reply, float},
    resp_item::RespItem,
};

/// The nesting limit of a script's reply.
const DEPTH_MAX: u32 = 100;

/// The size limit of a script's reply, in bytes.
const REPLY_BYTES_MAX: usize = 64 << 20;

/// The budget cost of determining which kind of reply a table represents.
const TABLE_COST: u64 = 4;

/// A value that is nested too deeply or too large for a reply.
#[derive(Clone, Copy, Debug)]
pub(crate) struct UnsupportedValue;

/// A table with one string field.
pub(crate) fn table_with(lua: &mut Lua, name: &str, text: &str) -> Result<Value, Error> {
    let table = lua.table()?;
    let text = lua.string(text.as_bytes())?;
    lua.set_field(table, name, text)?;
    Ok(Value::Table(table))
}

/// An error as scripts see it: a table with the field `err`.
pub(crate) fn error(lua: &mut Lua, text: &str) -> Result<Value, Error> {
    table_with(lua, "err", text)
}

/// A number as an argument of a command.
pub(crate) fn number(number: f64) -> String {
    float(number)
}

/// Converts the reply of a command to a Lua value.
pub(crate) fn from_reply(lua: &mut Lua, reply: &[u8]) -> Result<Value, Error> {
    let mut rest = reply;
    read(lua, &mut rest)
}

fn read(lua: &mut Lua, rest: &mut &[u8]) -> Result<Value, Error> {
    let text = |line| String::from_utf8_lossy(line);
    match RespItem::next(rest) {
        RespItem::Status(status) => table_with(lua, "ok", &text(status)),
        RespItem::Error(message) => table_with(lua, "err", &text(message)),
        RespItem::Integer(number) => Ok(Value::Number(number as f64)),
        // Null of RESP2 is `false` in Lua.
        RespItem::Nothing => Ok(Value::Boolean(false)),
        RespItem::Null => Ok(Value::Nil),
        RespItem::Bytes(bytes) => lua.string(bytes),
        RespItem::List(count) => {
            let list = lua.table()?;
            for _ in 0..count {
                let item = read(lua, rest)?;
                lua.push(list, item)?;
            }
            Ok(Value::Table(list))
        }
        RespItem::Map(count) => read_collection(lua, rest, "map", count),
        RespItem::Set(count) => read_collection(lua, rest, "set", count),
        RespItem::Float(number) => {
            let table = lua.table()?;
            let number = text(number).parse().unwrap_or(0.0);
            lua.set_field(table, "double", Value::Number(number))?;
            Ok(Value::Table(table))
        }
    }
}

/// A map or a set: a table in the field `map` or `set`.
fn read_collection(
    lua: &mut Lua,
    rest: &mut &[u8],
    kind: &str,
    count: usize,
) -> Result<Value, Error> {
    let items = lua.table()?;
    let table = lua.table()?;
    for _ in 0..count {
        let name = read(lua, rest)?;
        let value = if kind == "map" { read(lua, rest)? } else { Value::Boolean(true) };
        lua.set(items, name, value)?;
    }
    lua.set_field(table, kind, Value::Table(items))?;
    Ok(Value::Table(table))
}

/// Truncates a number to an integer. As in Redis, one that is out of range becomes the smallest integer.
fn truncate(number: f64) -> i64 {
    let is_in = (-9_223_372_036_854_775_808.0..9_223_372_036_854_775_808.0).contains(&number);
    if is_in { number as i64 } else { i64::MIN }
}

/// The message of an error that the script did not catch.
pub(crate) fn error_text(lua: &mut Lua, error: Value) -> String {
    if let Value::Table(table) = error
        && let Ok(text) = lua.field(table, "err")
        && let Some(text) = message(lua, text)
    {
        return text;
    }
    match message(lua, error) {
        Some(text) => format!("ERR {text}"),
        None => "ERR unknown error".into(),
    }
}

/// A string or a number as text, up to the size of a reply. Invalid UTF-8 is replaced, which can triple its size.
fn message(lua: &Lua, value: Value) -> Option<String> {
    let Some(message) = lua.bytes(value) else {
        return String::from_utf8(lua.text(value)?).ok();
    };
    let mut text = String::new();
    for chunk in message[..message.len().min(REPLY_BYTES_MAX)].utf8_chunks() {
        text.push_str(chunk.valid());
        text.extend((!chunk.invalid().is_empty()).then_some(char::REPLACEMENT_CHARACTER));
        if text.len() >= REPLY_BYTES_MAX {
            break;
        }
    }
    Some(text)
}

/// Writes a script's return value as a reply. `booleans` is the protocol version that the script has chosen, which
/// determines how booleans are written. Tables may contain each other many times, so this function spends budget, and
/// fails if the budget is exhausted.
pub(crate) fn reply(
    lua: &mut Lua,
    value: Value,
    booleans: ProtocolVersion,
    budget: &Budget,
    reply: &mut Reply,
) -> Result<(), UnsupportedValue> {
    write(lua, value, booleans, budget, reply, 0)
}

fn write(
    lua: &mut Lua,
    value: Value,
    booleans: ProtocolVersion,
    budget: &Budget,
    reply: &mut Reply,
    depth: u32,
) -> Result<(), UnsupportedValue> {
    if depth > DEPTH_MAX || reply.total_bytes() > REPLY_BYTES_MAX {
        return Err(UnsupportedValue);
    }
    let cost = if matches!(value, Value::Table(_)) { TABLE_COST } else { 1 };
    budget.spend(cost).map_err(|_| UnsupportedValue)?;
    if let Some(bytes) = lua.bytes(value) {
        reply.bulk(bytes);
        return Ok(());
    }
    match value {
        Value::Number(number) => reply.integer(truncate(number)),
        Value::Boolean(true) if booleans == ProtocolVersion::Resp2 => reply.integer(1),
        Value::Boolean(truth) if booleans == ProtocolVersion::Resp3 => match reply.version {
            ProtocolVersion::Resp2 => reply.flag(truth),
            ProtocolVersion::Resp3 => {
                reply.bytes.extend_from_slice(if truth { b"#t\r\n" } else { b"#f\r\n" });
            }
        },
        Value::Table(table) => return write_table(lua, table, booleans, budget, reply, depth),
        _ => reply.null(),
    }
    Ok(())
}

fn field(lua: &mut Lua, table: TableId, name: &str) -> Result<Value, UnsupportedValue> {
    lua.field(table, name).map_err(|_| UnsupportedValue)
}

fn write_table(
    lua: &mut Lua,
    table: TableId,
    booleans: ProtocolVersion,
    budget: &Budget,
    reply: &mut Reply,
    depth: u32,
) -> Result<(), UnsupportedValue> {
    for (name, is_error) in [("err", true), ("ok", false)] {
        let text = field(lua, table, name)?;
        if let Some(text) = lua.bytes(text) {
            budget.reserve(coding_cost(text.len())).map_err(|_| UnsupportedValue)?;
            reply.lossy_line(is_error, text);
            return Ok(());
        }
    }
    if let Value::Number(number) = field(lua, table, "double")? {
        reply.float(number);
        return Ok(());
    }
    for (name, has_values) in [("map", true), ("set", false)] {
        if let Value::Table(collection) = field(lua, table, name)? {
            let first = lua.next(collection, Value::Nil);
            let count = successors(first, |(name, _)| lua.next(collection, *name)).count() as u64;
            if has_values {
                reply.map(count);
            } else {
                reply.set(count);
            }
            let mut last = Value::Nil;
            for _ in 0..count {
                let (name, value) = lua.next(collection, last).ok_or(UnsupportedValue)?;
                last = name;
                write(lua, name, booleans, budget, reply, depth + 1)?;
                if has_values {
                    write(lua, value, booleans, budget, reply, depth + 1)?;
                }
            }
            return Ok(());
        }
    }
    // Write the items one by one without collecting them. Otherwise a table that contains itself would be copied at
    // each level.
    let count =
        (1..u32::MAX).take_while(|item| !lua.item(table, *item).is_nil()).last().unwrap_or(0);
    reply.list(count.into());
    (1..=count)
        .try_for_each(|item| write(lua, lua.item(table, item), booleans, budget, reply, depth + 1))
}
