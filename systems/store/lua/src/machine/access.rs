//! Table access with metamethods: `__index` and `__newindex`.

use crate::{
    Error, Host, Lua, library,
    value::{StringId, TableId, Value},
};

/// The maximum length of a chain of `__index` or `__newindex`.
const CHAIN_MAX: usize = 100;

impl Lua {
    /// The metamethod of a value for an event, or `nil`.
    pub(crate) fn metamethod(&self, value: Value, event: StringId) -> Value {
        match value {
            Value::Table(table) => match self.heap.at(table).metatable {
                // The metatable of the globals may not be built yet, so its `__index` is returned directly.
                Some(library::GLOBALS_META) if event == library::INDEX => library::UNKNOWN_GLOBAL,
                Some(metatable) => self.heap.at(metatable).name(event),
                None => Value::Nil,
            },
            Value::String(_) if event == library::INDEX => Value::Table(library::STRING),
            _ => Value::Nil,
        }
    }

    /// Evaluates `object[key]`.
    pub(crate) fn read(
        &mut self,
        host: &mut dyn Host,
        mut object: Value,
        key: Value,
    ) -> Result<Value, Error> {
        let name = self.heap.key(key)?;
        for _ in 0..CHAIN_MAX {
            self.heap.charge(1)?;
            let mut handler = Value::Nil;
            if let Value::Table(table) = object {
                let mut value = self.heap.at(table).get(name);
                if value.is_nil() && self.build(table)? {
                    value = self.heap.at(table).get(name);
                }
                if !value.is_nil() {
                    return Ok(value);
                }
                handler = self.metamethod(object, library::INDEX);
                if handler.is_nil() {
                    return Ok(Value::Nil);
                }
            }
            if handler.is_nil() {
                handler = self.metamethod(object, library::INDEX);
            }
            match handler {
                Value::Nil => return Err(self.type_error(object, "index", 0)),
                Value::Closure(_) | Value::Library(_) | Value::Host(_) => {
                    self.call_value(host, handler, &[object, key])?;
                    return Ok(self.return_values.first().copied().unwrap_or_default());
                }
                other => object = other,
            }
        }
        Err(self.runtime_error("loop in gettable"))
    }

    /// Executes `object[key] = value`.
    pub(crate) fn write(
        &mut self,
        host: &mut dyn Host,
        mut object: Value,
        key: Value,
        value: Value,
    ) -> Result<(), Error> {
        let name = self.heap.key(key)?;
        for _ in 0..CHAIN_MAX {
            self.heap.charge(1)?;
            let handler = match object {
                Value::Table(table) => {
                    if self.heap.at(table).is_readonly {
                        return Err(self.runtime_error("Attempt to modify a readonly table"));
                    }
                    let has_metatable = self.heap.at(table).metatable.is_some();
                    let handler = if has_metatable && self.heap.at(table).get(name).is_nil() {
                        self.metamethod(object, library::NEW_INDEX)
                    } else {
                        Value::Nil
                    };
                    if handler.is_nil() {
                        return self.write_raw(table, name, value);
                    }
                    handler
                }
                _ => self.metamethod(object, library::NEW_INDEX),
            };
            match handler {
                Value::Nil => return Err(self.type_error(object, "index", 0)),
                Value::Closure(_) | Value::Library(_) | Value::Host(_) => {
                    return self.call_value(host, handler, &[object, key, value]);
                }
                other => object = other,
            }
        }
        Err(self.runtime_error("loop in settable"))
    }

    /// Sets a field of a table that is not read-only, without metamethods.
    pub(crate) fn write_raw(
        &mut self,
        table: TableId,
        key: Value,
        value: Value,
    ) -> Result<(), Error> {
        match key {
            Value::Nil => Err(self.runtime_error("table index is nil")),
            Value::Number(number) if number.is_nan() => {
                Err(self.runtime_error("table index is NaN"))
            }
            _ => self.heap.set(table, key, value),
        }
    }
}
