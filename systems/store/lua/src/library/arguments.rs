//! Checks and conversions of a library function's arguments, with the error messages of Lua.

use alloc::format;

use crate::{
    Error,
    machine::Call,
    number,
    value::{StringId, TableId, Value},
};

impl Call<'_> {
    /// Creates an error, with the position of the caller if that is a Lua function.
    pub(crate) fn error(&mut self, message: &str) -> Error {
        let mut text = if self.is_direct { self.lua.position(1) } else { alloc::vec::Vec::new() };
        text.extend_from_slice(message.as_bytes());
        self.lua.raise(text)
    }

    /// Creates an error like `bad argument #1 to 'f' (reason)`. `argument` counts from 0.
    #[cold]
    pub(crate) fn bad_argument(&mut self, argument: usize, reason: &str) -> Error {
        let name = if self.is_direct { self.lua.running_name() } else { None };
        let number = argument + 1;
        let message = match name {
            Some((true, name)) if number == 1 => format!("calling '{name}' on bad self ({reason})"),
            Some((true, name)) => format!("bad argument #{} to '{name}' ({reason})", number - 1),
            Some((false, name)) => format!("bad argument #{number} to '{name}' ({reason})"),
            None => format!("bad argument #{number} to '?' ({reason})"),
        };
        self.error(&message)
    }

    /// Creates the error for an argument of the wrong type.
    #[cold]
    pub(crate) fn expected(&mut self, argument: usize, what: &str) -> Error {
        let found =
            if argument < self.count() { self.get(argument).type_name() } else { "no value" };
        self.bad_argument(argument, &format!("{what} expected, got {found}"))
    }

    /// An argument of any type, which may be `nil` but not missing.
    pub(crate) fn any(&mut self, argument: usize) -> Result<Value, Error> {
        if argument < self.count() {
            Ok(self.get(argument))
        } else {
            Err(self.bad_argument(argument, "value expected"))
        }
    }

    /// A number, or a string that represents one.
    #[inline]
    pub(crate) fn number(&mut self, argument: usize) -> Result<f64, Error> {
        match self.get(argument) {
            Value::Number(number) => Ok(number),
            other => self.lua.number(other).ok_or_else(|| self.expected(argument, "number")),
        }
    }

    /// A number that is truncated to an integer.
    #[inline]
    pub(crate) fn integer(&mut self, argument: usize) -> Result<i64, Error> {
        self.number(argument).map(number::to_integer)
    }

    /// An integer, or a default if the argument is missing or `nil`.
    pub(crate) fn integer_or(&mut self, argument: usize, default: i64) -> Result<i64, Error> {
        if self.get(argument).is_nil() { Ok(default) } else { self.integer(argument) }
    }

    /// A number that is truncated to the 32 bits of C's `int`.
    pub(crate) fn int(&mut self, argument: usize) -> Result<i32, Error> {
        self.integer(argument).map(|number| number as i32)
    }

    /// A string, or a number that is converted to one.
    #[inline]
    pub(crate) fn string(&mut self, argument: usize) -> Result<StringId, Error> {
        match self.get(argument) {
            Value::String(string) => Ok(string),
            Value::Number(number) => {
                let mut text = alloc::vec::Vec::new();
                number::write(&mut text, number);
                let value = self.lua.heap.string_from(text)?;
                self.keep(argument, value);
                self.string(argument)
            }
            _ => Err(self.expected(argument, "string")),
        }
    }

    /// The bytes of a string.
    #[inline]
    pub(crate) fn bytes(&self, string: StringId) -> &[u8] {
        self.lua.heap.bytes(string)
    }

    /// A table argument. If it is a library table, its functions are added first.
    #[inline]
    pub(crate) fn table(&mut self, argument: usize) -> Result<TableId, Error> {
        match self.get(argument) {
            Value::Table(table) => {
                self.lua.build(table)?;
                Ok(table)
            }
            _ => Err(self.expected(argument, "table")),
        }
    }

    /// A table that is not read-only.
    pub(crate) fn writable_table(&mut self, argument: usize) -> Result<TableId, Error> {
        let table = self.table(argument)?;
        if self.lua.heap.at(table).is_readonly {
            return Err(self.lua.runtime_error("Attempt to modify a readonly table"));
        }
        Ok(table)
    }

    /// A function.
    pub(crate) fn function(&mut self, argument: usize) -> Result<Value, Error> {
        match self.get(argument) {
            function @ (Value::Closure(_) | Value::Library(_) | Value::Host(_)) => Ok(function),
            _ => Err(self.expected(argument, "function")),
        }
    }
}
