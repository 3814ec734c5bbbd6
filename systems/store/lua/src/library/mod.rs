//! The standard library: the libraries of Lua 5.1 that Redis opens, and the four that Redis adds.
//!
//! A run starts with an empty table for each library. The first access to one adds its functions, so a script pays only
//! for the libraries that it uses.

mod arguments;
mod base;
mod bits;
mod buffer;
mod coroutines;
mod format;
mod json;
mod matching;
mod math;
mod messagepack;
mod pattern;
mod sort;
mod strings;
mod structs;
mod tables;

use alloc::{vec, vec::Vec};

use crate::{
    Error,
    heap::{Heap, table::Table},
    machine::{Call, ReturnValues},
    names::{find_static, static_name},
    value::{LibraryId, StringId, TableId, Value},
};

/// A library function.
pub(crate) type Function = fn(&mut Call<'_>) -> Result<ReturnValues, Error>;

/// The functions of one table.
#[derive(Clone, Copy)]
pub(crate) struct Library {
    pub(crate) name: &'static str,
    pub(crate) functions: &'static [(&'static str, Function)],
}

/// All libraries. The index of a library is the id of its table.
pub(crate) const LIBRARIES: &[Library] = &[
    Library { name: "_G", functions: base::FUNCTIONS },
    Library { name: "string", functions: strings::FUNCTIONS },
    Library { name: "table", functions: tables::FUNCTIONS },
    Library { name: "math", functions: math::FUNCTIONS },
    Library { name: "bit", functions: bits::FUNCTIONS },
    Library { name: "cjson", functions: json::FUNCTIONS },
    Library { name: "cmsgpack", functions: messagepack::FUNCTIONS },
    Library { name: "struct", functions: structs::FUNCTIONS },
];

/// The number of the library `coroutine`. It is not among [`LIBRARIES`], because its table exists only on demand.
pub(crate) const COROUTINES: u8 = coroutines::NUMBER;

/// The global table.
pub(crate) const GLOBALS: TableId = TableId(0);
/// The library `string`, which is also the `__index` of strings.
pub(crate) const STRING: TableId = TableId(1);
const MATH: TableId = TableId(3);
const JSON: TableId = TableId(5);
const MESSAGE_PACK: TableId = TableId(6);
/// The metatable of strings.
pub(crate) const STRING_META: TableId = TableId(LIBRARIES.len() as u32);
/// The metatable of the globals.
pub(crate) const GLOBALS_META: TableId = TableId(LIBRARIES.len() as u32 + 1);
/// The number of tables that exist from the start.
pub(crate) const TABLES: usize = LIBRARIES.len() + 2;

/// The `__index` of the global table, which raises an error for undefined variables.
pub(crate) const UNKNOWN_GLOBAL: Value = Value::Library(base::UNKNOWN_GLOBAL);
/// `next`, for which loops over `pairs` have a fast path.
pub(crate) const NEXT: LibraryId = LibraryId(0);
/// The iterator of `ipairs`.
pub(crate) const NEXT_ITEM: LibraryId = LibraryId(1);
/// The iterator of `gmatch`.
const NEXT_MATCH: LibraryId = LibraryId(1 << 8);

/// Interned strings that are not names of functions. `static_name` finds those that the interpreter needs.
pub(crate) const NAMES: &[&str] = &[
    "__index",
    "__newindex",
    "__call",
    "__add",
    "__sub",
    "__mul",
    "__div",
    "__mod",
    "__pow",
    "__unm",
    "__eq",
    "__lt",
    "__le",
    "__concat",
    "__tostring",
    "__metatable",
    "__len",
    "KEYS",
    "ARGV",
    "redis",
    "call",
    "pcall",
    "err",
    "ok",
    "sha1hex",
    "error_reply",
    "status_reply",
    "log",
    "setresp",
    "n",
    "self",
    "arg",
    "pi",
    "huge",
    "null",
    "_NAME",
    "_VERSION",
    "_COPYRIGHT",
    "_DESCRIPTION",
    "source",
    "line",
    "double",
    "map",
    "set",
    "replicate_commands",
    "breakpoint",
    "debug",
    "set_repl",
    "REPL_NONE",
    "REPL_AOF",
    "REPL_SLAVE",
    "REPL_REPLICA",
    "REPL_ALL",
    "LOG_DEBUG",
    "LOG_VERBOSE",
    "LOG_NOTICE",
    "LOG_WARNING",
    "REDIS_VERSION",
    "REDIS_VERSION_NUM",
    "acl_check_cmd",
    "ignore_error_stats_update",
    "nil",
    "boolean",
    "number",
    "table",
    "function",
    "userdata",
    "big_number",
    "verbatim_string",
    "format",
    "(for index)",
    "(for limit)",
    "(for step)",
    "(for generator)",
    "(for state)",
    "(for control)",
];

pub(crate) const INDEX: StringId = static_name("__index");
pub(crate) const NEW_INDEX: StringId = static_name("__newindex");
pub(crate) const CALL: StringId = static_name("__call");
pub(crate) const ADD: StringId = static_name("__add");
pub(crate) const SUBTRACT: StringId = static_name("__sub");
pub(crate) const MULTIPLY: StringId = static_name("__mul");
pub(crate) const DIVIDE: StringId = static_name("__div");
pub(crate) const MODULO: StringId = static_name("__mod");
pub(crate) const POWER: StringId = static_name("__pow");
pub(crate) const NEGATE: StringId = static_name("__unm");
pub(crate) const EQUAL: StringId = static_name("__eq");
pub(crate) const LESS: StringId = static_name("__lt");
pub(crate) const LESS_EQUAL: StringId = static_name("__le");
pub(crate) const CONCAT: StringId = static_name("__concat");
const TO_STRING: StringId = static_name("__tostring");
const META_TABLE: StringId = static_name("__metatable");

/// The state of library functions between calls.
#[derive(Clone, Debug, Default)]
pub(crate) struct Settings {
    json: json::Json,
    pub(crate) random: math::Random,
}

#[inline]
fn functions(library: usize) -> &'static [(&'static str, Function)] {
    LIBRARIES.get(library).map_or(coroutines::FUNCTIONS, |library| library.functions)
}

/// The implementation of a library function.
#[inline]
pub(crate) fn function(function: LibraryId) -> Function {
    functions(usize::from(function.0 >> 8))[usize::from(function.0 & 0xff)].1
}

/// Marks the tables of the library as not built and read-only.
pub(crate) fn prepare(tables: &mut [Table]) {
    for (library, table) in tables.iter_mut().enumerate() {
        table.unbuilt_library = Some(library as u8);
        table.is_readonly = true;
    }
    tables[GLOBALS.0 as usize].metatable = Some(GLOBALS_META);
}

/// Adds the functions and constants to a table of the library.
pub(crate) fn build(heap: &mut Heap, table: TableId, library: u8) -> Result<(), Error> {
    match table {
        STRING_META => return heap.set(table, Value::String(INDEX), Value::Table(STRING)),
        GLOBALS_META => return heap.set(table, Value::String(INDEX), UNKNOWN_GLOBAL),
        _ => {}
    }
    let mut set = |name: &str, value: Value| {
        let name = heap.name(name.as_bytes())?;
        // Values that the host has set take precedence.
        let is_free = heap.at(table).name(name).is_nil();
        if is_free { heap.set(table, Value::String(name), value) } else { Ok(()) }
    };
    let number = usize::from(library);
    for (function, (name, _)) in functions(number).iter().enumerate() {
        if !name.starts_with('(') {
            set(name, Heap::library_function(number, function))?;
        }
    }
    for (name, value) in constants(heap, table)? {
        heap.set(table, Value::String(static_name(name)), value)?;
    }
    if table == GLOBALS {
        for (index, library) in LIBRARIES.iter().enumerate() {
            let name = find_static(library.name.as_bytes()).expect("libraries are names");
            heap.set(table, Value::String(name), Value::Table(TableId(index as u32)))?;
        }
    }
    Ok(())
}

/// The constants of a library.
fn constants(heap: &mut Heap, table: TableId) -> Result<Vec<(&'static str, Value)>, Error> {
    let mut text = |text: &str| heap.string(text.as_bytes());
    Ok(match table {
        GLOBALS => vec![("_VERSION", text("Lua 5.1")?)],
        MATH => vec![("pi", core::f64::consts::PI.into()), ("huge", f64::INFINITY.into())],
        JSON => {
            vec![("null", Value::Null), ("_NAME", text("cjson")?), ("_VERSION", text("2.1.0")?)]
        }
        MESSAGE_PACK => vec![
            ("_NAME", text("cmsgpack")?),
            ("_VERSION", text("lua-cmsgpack 0.4.0")?),
            ("_COPYRIGHT", text("Copyright (C) 2012, Salvatore Sanfilippo")?),
            ("_DESCRIPTION", text("MessagePack C implementation for Lua")?),
        ],
        _ => Vec::new(),
    })
}
