//! Libraries of functions: their rows, and the host that collects what a library registers.
//!
//! ```text
//! FUNCTIONS  'l' | library     function * | source
//!            'f' | function    digest of the library's program, 20 bytes | flags u8 | library
//! function   name | 1 u8 and description, or 0 u8 | flags u8
//! ```
//! Each function call sees its library in the state just after loading (`prepared.rs`). So the library's variables
//! start with the same values every time, on every replica.

use alloc::{collections::BTreeSet, vec::Vec};

use bytes::Bytes;
use kernel::{DecodeError, FatalError, Reader, Tables, Wire, Writer, tables::PagedScan};
use lua::{Error, Host, Lua, Value};

use super::{
    Digest, FUNCTIONS, digest,
    shebang::{INVALID_NAME, ScriptFlags, is_name},
};
use crate::tables::{self, StoreTables};

const WRONG_COUNT: &str = "ERR wrong number of arguments to redis.register_function";
const NO_NAMED_ARGUMENTS: &str = "ERR calling redis.register_function with a single argument is only applicable to Lua \
                                  table (representing named arguments).";

/// A function of a library.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct LibraryFunction {
    pub(crate) name: Bytes,
    pub(crate) description: Option<Bytes>,
    pub(crate) flags: ScriptFlags,
}

/// A library with its source.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Library {
    pub(crate) functions: Vec<LibraryFunction>,
    pub(crate) source: Bytes,
}

/// Locates the library that defines a function.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct FunctionEntry {
    /// The library's program in the script cache.
    pub(crate) digest: Digest,
    pub(crate) flags: ScriptFlags,
    pub(crate) library: Bytes,
}

/// The key of a library's program in the script cache. It differs from the key of a script with the same text.
pub(crate) fn program_digest(source: &[u8]) -> Digest {
    digest(&[b"library\n", source].concat())
}

pub(crate) fn library_row(name: &[u8]) -> Vec<u8> {
    [b"l", name].concat()
}

pub(crate) fn function_row(name: &[u8]) -> Vec<u8> {
    [b"f", name].concat()
}

fn read<T: Wire>(row: Bytes) -> Result<T, FatalError> {
    T::from_bytes(row).map_err(|error| {
        FatalError::Corrupt(alloc::format!("a stored function library cannot be decoded: {error}"))
    })
}

impl Library {
    pub(crate) fn find(tables: &StoreTables<'_>, name: &[u8]) -> Result<Option<Self>, FatalError> {
        tables.get(tables::FUNCTIONS, &library_row(name))?.map(read).transpose()
    }

    /// The library of a function that was found.
    pub(crate) fn read(tables: &Tables, name: &[u8]) -> Result<Self, FatalError> {
        let row = tables.get(tables::FUNCTIONS, &library_row(name))?;
        read(row.expect("the library of a function exists"))
    }

    /// All libraries by their names.
    pub(crate) fn all(tables: &mut StoreTables<'_>) -> Result<Vec<(Bytes, Self)>, FatalError> {
        let mut scan = PagedScan::new(tables::FUNCTIONS, b"l", Some(b"m"), usize::MAX);
        let mut libraries = Vec::new();
        while let Some(rows) = tables.next_page(&mut scan)? {
            for (name, row) in rows {
                tables.hold_list(row.len())?;
                libraries.push((name.slice(1..), read(row)?));
            }
        }
        Ok(libraries)
    }

    pub(crate) fn store(
        &self,
        tables: &mut StoreTables<'_>,
        name: &[u8],
    ) -> Result<(), FatalError> {
        tables.put(tables::FUNCTIONS, &library_row(name), &self.to_bytes())?;
        let digest = program_digest(&self.source);
        self.functions.iter().try_for_each(|function| {
            let library = Bytes::copy_from_slice(name);
            let entry = FunctionEntry { digest, flags: function.flags, library };
            tables.put(tables::FUNCTIONS, &function_row(&function.name), &entry.to_bytes())
        })
    }

    pub(crate) fn delete(
        &self,
        tables: &mut StoreTables<'_>,
        name: &[u8],
    ) -> Result<(), FatalError> {
        tables.delete(tables::FUNCTIONS, &library_row(name))?;
        self.functions.iter().try_for_each(|function| {
            tables.delete(tables::FUNCTIONS, &function_row(&function.name)).map(drop)
        })
    }
}

impl FunctionEntry {
    /// Finds a function; since format 11 the lookup is case-insensitive. An exact match takes precedence, because
    /// earlier formats could store functions whose names differ only in case.
    pub(crate) fn find(
        tables: &mut StoreTables<'_>,
        name: &[u8],
    ) -> Result<Option<Self>, FatalError> {
        let mut row = tables.get(tables::FUNCTIONS, &function_row(name))?;
        if row.is_none() && tables.follows_redis_7_4() {
            // Every spelling of the name sorts between its upper-case and its lower-case form.
            let first = function_row(&name.to_ascii_uppercase());
            let end = kernel::tables::successor(&function_row(&name.to_ascii_lowercase()));
            let rows = tables.scan(tables::FUNCTIONS, &first, Some(&end), usize::MAX)?;
            row = rows
                .into_iter()
                .find(|(key, _)| key.eq_ignore_ascii_case(&first))
                .map(|(_, row)| row);
        }
        row.map(read).transpose()
    }
}

impl Wire for LibraryFunction {
    fn encode(&self, writer: &mut Writer) {
        writer.put_bytes(&self.name);
        match &self.description {
            None => writer.put_u8(0),
            Some(description) => {
                writer.put_u8(1);
                writer.put_bytes(description);
            }
        }
        writer.put_u8(self.flags.0);
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        let name = reader.take_bytes()?;
        let description = match reader.take_u8()? {
            0 => None,
            _ => Some(reader.take_bytes()?),
        };
        Ok(Self { name, description, flags: ScriptFlags(reader.take_u8()?) })
    }
}

impl Wire for Library {
    fn encode(&self, writer: &mut Writer) {
        writer.put_list(&self.functions);
        writer.put_raw(&self.source);
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        Ok(Self { functions: reader.take_list()?, source: reader.take_rest() })
    }
}

impl Wire for FunctionEntry {
    fn encode(&self, writer: &mut Writer) {
        writer.put_raw(&self.digest);
        writer.put_u8(self.flags.0);
        writer.put_raw(&self.library);
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        let mut digest = Digest::default();
        for byte in &mut digest {
            *byte = reader.take_u8()?;
        }
        Ok(Self { digest, flags: ScriptFlags(reader.take_u8()?), library: reader.take_rest() })
    }
}

/// Executes `redis.register_function` while a library is loaded.
#[derive(Debug, Default)]
pub(crate) struct LibraryHost {
    pub(crate) functions: Vec<LibraryFunction>,
    /// The Lua functions, in the same order.
    pub(crate) callbacks: Vec<Value>,
    /// The names of the functions, to find a duplicate without comparing all pairs.
    names: BTreeSet<Bytes>,
}

impl Host for LibraryHost {
    fn call(&mut self, function: u16, lua: &mut Lua, arguments: &[Value]) -> Result<Value, Error> {
        if FUNCTIONS.get(usize::from(function)) != Some(&"register_function") {
            return Ok(Value::Nil);
        }
        match self.register(lua, arguments)? {
            Ok(()) => Ok(Value::Nil),
            Err(text) => Err(raise(lua, text)),
        }
    }
}

/// Creates an error without a line number, as Redis does here.
fn raise(lua: &mut Lua, text: &str) -> Error {
    match super::values::error(lua, text) {
        Ok(error) => Error::Raised(error),
        Err(error) => error,
    }
}

impl LibraryHost {
    fn register(
        &mut self,
        lua: &mut Lua,
        arguments: &[Value],
    ) -> Result<Result<(), &'static str>, Error> {
        let (function, callback) = match arguments {
            [Value::Table(table)] => match named_arguments(lua, *table)? {
                Ok(found) => found,
                Err(text) => return Ok(Err(text)),
            },
            [_] => return Ok(Err(NO_NAMED_ARGUMENTS)),
            [name, callback] => {
                let Some(name) = lua.text(*name) else {
                    return Ok(Err(
                        "ERR first argument to redis.register_function must be a string",
                    ));
                };
                if callback.type_name() != "function" {
                    return Ok(Err(
                        "ERR second argument to redis.register_function must be a function",
                    ));
                }
                (
                    LibraryFunction {
                        name: name.into(),
                        description: None,
                        flags: ScriptFlags::default(),
                    },
                    *callback,
                )
            }
            _ => return Ok(Err(WRONG_COUNT)),
        };
        if !is_name(&function.name) {
            return Ok(Err(INVALID_NAME));
        }
        if !self.names.insert(function.name.clone()) {
            return Ok(Err("ERR Function already exists in the library"));
        }
        // Many functions can share one long description, so each copy is counted.
        lua.hold(
            (function.name.len() + function.description.as_ref().map_or(0, Bytes::len)) as u64,
        )?;
        lua.keep(callback);
        self.functions.push(function);
        self.callbacks.push(callback);
        Ok(Ok(()))
    }
}

/// Reads `{function_name=..., callback=..., flags={...}, description=...}`.
fn named_arguments(
    lua: &mut Lua,
    table: lua::TableId,
) -> Result<Result<(LibraryFunction, Value), &'static str>, Error> {
    let mut name = None;
    let mut callback = None;
    let mut description = None;
    let mut flags = ScriptFlags::default();
    let mut last = Value::Nil;
    while let Some((key, value)) = lua.next(table, last) {
        last = key;
        lua.charge(1)?;
        match lua.bytes(key).and_then(|key| core::str::from_utf8(key).ok()).unwrap_or_default() {
            "function_name" => match lua.text(value) {
                Some(text) => name = Some(Bytes::from(text)),
                None => {
                    return Ok(Err(
                        "ERR function_name argument given to redis.register_function must be a string",
                    ));
                }
            },
            "description" => match lua.text(value) {
                Some(text) => description = Some(Bytes::from(text)),
                None => {
                    return Ok(Err(
                        "ERR description argument given to redis.register_function must be a string",
                    ));
                }
            },
            "callback" if value.type_name() == "function" => callback = Some(value),
            "callback" => {
                return Ok(Err(
                    "ERR callback argument given to redis.register_function must be a function",
                ));
            }
            "flags" => {
                let Value::Table(list) = value else {
                    return Ok(Err(
                        "ERR flags argument to redis.register_function must be a table representing function \
                                   flags",
                    ));
                };
                let mut item = 1;
                while let flag = lua.item(list, item)
                    && !flag.is_nil()
                {
                    if !flags.add(&lua.text(flag).unwrap_or_default()) {
                        return Ok(Err("ERR unknown flag given"));
                    }
                    item += 1;
                }
            }
            _ => return Ok(Err("ERR unknown argument given to redis.register_function")),
        }
    }
    let Some(name) = name else {
        return Ok(Err("ERR redis.register_function must get a function name argument"));
    };
    let Some(callback) = callback else {
        return Ok(Err("ERR redis.register_function must get a callback argument"));
    };
    Ok(Ok((LibraryFunction { name, description, flags }, callback)))
}
