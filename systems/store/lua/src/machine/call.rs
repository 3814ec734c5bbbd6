//! Function calls: of Lua functions, library functions and host functions.

use alloc::{sync::Arc, vec::Vec};

use crate::{
    Error, Host, Lua,
    heap::{LIBRARY, Upvalue},
    library,
    machine::{Frame, WINDOW},
    program::Function,
    value::{ClosureId, LibraryId, Value},
};

/// The maximum recursion depth of the interpreter. It is limited because each level uses the thread's stack.
pub(super) const NESTED_MAX: u32 = 190;
/// The maximum number of values on the stack.
const STACK_MAX: usize = 4 << 20;

/// The results of a library function.
#[derive(Clone, Copy, Debug)]
pub(crate) enum ReturnValues {
    Nothing,
    One(Value),
    /// The values are in [`Lua::return_values`].
    Many,
}

impl<T: Into<Value>> From<T> for ReturnValues {
    fn from(value: T) -> Self {
        Self::One(value.into())
    }
}

/// A call of a library function: its arguments and the interpreter.
pub(crate) struct Call<'a> {
    pub(crate) lua: &'a mut Lua,
    pub(crate) host: &'a mut dyn Host,
    /// The index of the first argument on the stack.
    first: usize,
    count: usize,
    /// The caller is a Lua function, not another library function.
    pub(crate) is_direct: bool,
    /// The closure that holds the function's bound values, if it has any.
    bound: Option<ClosureId>,
}

impl Call<'_> {
    /// The number of arguments.
    pub(crate) const fn count(&self) -> usize {
        self.count
    }

    /// An argument, counted from 0; `nil` if there are fewer.
    #[inline]
    pub(crate) fn get(&self, argument: usize) -> Value {
        if argument < self.count { self.lua.stack[self.first + argument] } else { Value::Nil }
    }

    /// Replaces an argument, which also protects the new value from garbage collection.
    pub(crate) fn keep(&mut self, argument: usize, value: Value) {
        if argument < self.count {
            self.lua.stack[self.first + argument] = value;
        }
    }

    /// All arguments from this one on.
    pub(crate) fn rest(&self, argument: usize) -> &[Value] {
        &self.lua.stack[self.first + argument.min(self.count)..self.first + self.count]
    }

    /// Returns all arguments from this one on.
    pub(crate) fn return_rest(&mut self, argument: usize) -> ReturnValues {
        let start = self.first + argument.min(self.count);
        let end = self.first + self.count;
        self.lua.return_values.clear();
        self.lua.return_values.extend_from_slice(&self.lua.stack[start..end]);
        ReturnValues::Many
    }

    /// Returns several values.
    pub(crate) fn return_many(&mut self, values: &[Value]) -> ReturnValues {
        self.lua.return_values.clear();
        self.lua.return_values.extend_from_slice(values);
        ReturnValues::Many
    }

    fn bound_value_index(&self, number: usize) -> Option<usize> {
        let closure = &self.lua.heap.closures[self.bound?.0 as usize];
        closure.upvalues.get(number).map(|index| *index as usize)
    }

    /// A bound value, which the function keeps between its calls.
    pub(crate) fn bound_value(&self, number: usize) -> Value {
        match self.bound_value_index(number).map(|index| self.lua.heap.upvalues[index]) {
            Some(Upvalue::Closed(value)) => value,
            _ => Value::Nil,
        }
    }

    /// Sets a bound value.
    pub(crate) fn set_bound_value(&mut self, number: usize, value: Value) {
        if let Some(index) = self.bound_value_index(number) {
            self.lua.heap.upvalues[index] = Upvalue::Closed(value);
        }
    }

    /// Calls a function, whose results are in [`Lua::return_values`] afterwards.
    pub(crate) fn call(&mut self, function: Value, arguments: &[Value]) -> Result<(), Error> {
        self.lua.call_value(self.host, function, arguments)
    }

    /// Calls a function and returns its first result.
    pub(crate) fn call_for_one(
        &mut self,
        function: Value,
        arguments: &[Value],
    ) -> Result<Value, Error> {
        self.call(function, arguments)?;
        Ok(self.lua.return_values.first().copied().unwrap_or_default())
    }

    /// Charges the memory of a partial result while `run` calls back into the script, which may start building further
    /// results.
    pub(crate) fn holding<T>(
        &mut self,
        bytes: usize,
        run: impl FnOnce(&mut Self) -> Result<T, Error>,
    ) -> Result<T, Error> {
        self.lua.heap.hold(bytes as u64)?;
        let result = run(self);
        self.lua.heap.release(bytes as u64);
        result
    }

    /// Calls a function in protected mode: an error that it raises is returned.
    pub(crate) fn try_call(
        &mut self,
        function: Value,
        arguments: &[Value],
    ) -> Result<Result<(), Value>, Error> {
        let frames = self.lua.frames.len();
        let free = self.lua.free;
        let nested = self.lua.nested;
        let pinned = self.lua.pinned.len();
        match self.call(function, arguments) {
            Ok(()) => Ok(Ok(())),
            Err(Error::Raised(value)) => {
                self.lua.frames.truncate(frames);
                self.lua.pinned.truncate(pinned);
                self.lua.close(free);
                self.lua.free = free;
                self.lua.nested = nested;
                self.lua.is_in_library = true;
                self.lua.raised_at = None;
                Ok(Err(value))
            }
            Err(error) => Err(error),
        }
    }
}

impl Lua {
    /// Grows the stack so that it has a whole window of registers from `first` on.
    pub(super) fn reserve(&mut self, first: usize) -> Result<(), Error> {
        let wanted = first + WINDOW;
        if wanted > self.stack.len() {
            if wanted > STACK_MAX {
                return Err(Error::TooDeep);
            }
            self.heap.grow((wanted - self.stack.len()) as u64 * 16)?;
            self.stack.resize(wanted + wanted / 4, Value::Nil);
        }
        Ok(())
    }

    /// Calls any value from the library or the host. The results are in `return_values` afterwards.
    pub(crate) fn call_value(
        &mut self,
        host: &mut dyn Host,
        function: Value,
        arguments: &[Value],
    ) -> Result<(), Error> {
        if self.nested >= NESTED_MAX {
            return Err(Error::TooDeep);
        }
        self.heap.charge(8)?;
        let slot = self.free;
        self.reserve(slot + 1 + arguments.len())?;
        self.stack[slot] = function;
        self.stack[slot + 1..slot + 1 + arguments.len()].copy_from_slice(arguments);
        self.nested += 1;
        let was_in_library = self.is_in_library;
        if let Value::Closure(closure) = function
            && self.heap.closures[closure.0 as usize].chunk != LIBRARY
        {
            self.is_in_library = false;
            self.run_closure(host, closure, slot, arguments.len())?;
        } else {
            let values = self.call_native(host, slot, arguments.len(), false)?;
            self.set_return_values(values);
        }
        self.is_in_library = was_in_library;
        self.nested -= 1;
        self.free = slot;
        Ok(())
    }

    /// Moves results to `return_values`.
    fn set_return_values(&mut self, values: ReturnValues) {
        match values {
            ReturnValues::Nothing => self.return_values.clear(),
            ReturnValues::One(value) => {
                self.return_values.clear();
                self.return_values.push(value);
            }
            ReturnValues::Many => {}
        }
    }

    fn run_closure(
        &mut self,
        host: &mut dyn Host,
        closure: ClosureId,
        slot: usize,
        arguments: usize,
    ) -> Result<(), Error> {
        let chunk_id = self.heap.closures[closure.0 as usize].chunk;
        let chunk = Arc::clone(self.heap.chunk(chunk_id));
        self.enter(&chunk.functions, closure, slot, arguments, 0)?;
        if let Some(frame) = self.frames.last_mut() {
            frame.is_entry = true;
        }
        let result = self.execute(host, chunk_id, &chunk);
        if result.is_err() && self.raised_at.is_none() {
            self.raised_at = self.line(0);
        }
        result
    }

    /// Pushes the frame of a Lua function whose arguments follow `slot`.
    pub(super) fn enter(
        &mut self,
        functions: &[Function],
        closure: ClosureId,
        slot: usize,
        arguments: usize,
        results: u8,
    ) -> Result<(), Error> {
        if self.frames.len() >= self.depth_max {
            return Err(Error::TooDeep);
        }
        let number = self.heap.closures[closure.0 as usize].function;
        let function = &functions[number as usize];
        let parameters = usize::from(function.parameters);
        let mut base = slot + 1;
        let mut varargs = 0;
        if function.is_vararg {
            // Fixed parameters are copied above the arguments, so that the extra arguments stay below the registers.
            base += arguments;
            self.reserve(base)?;
            for parameter in 0..parameters {
                self.stack[base + parameter] = if parameter < arguments {
                    self.stack[slot + 1 + parameter]
                } else {
                    Value::Nil
                };
            }
            varargs = arguments.saturating_sub(parameters);
            if function.needs_arg_table {
                self.stack[base + parameters] = self.argument_table(base - varargs, varargs)?;
            }
        } else {
            self.reserve(base)?;
            for parameter in arguments..parameters {
                self.stack[base + parameter] = Value::Nil;
            }
        }
        self.free = base + usize::from(function.registers);
        self.frames.push(Frame {
            closure,
            function: number,
            next: 0,
            base: base as u32,
            results_base: slot as u32,
            varargs: varargs as u32,
            results,
            is_entry: false,
            is_tail: false,
        });
        Ok(())
    }

    /// Creates the table `arg`, in which functions written for Lua 5.0 find their extra arguments.
    fn argument_table(&mut self, first: usize, count: usize) -> Result<Value, Error> {
        let table = self.heap.table(count, 1)?;
        for index in first..first + count {
            self.heap.push(table, self.stack[index])?;
        }
        self.set_field(table, "n", Value::Number(count as f64))?;
        Ok(Value::Table(table))
    }

    /// Calls a library function, a host function or a value with the metamethod `__call`.
    pub(super) fn call_native(
        &mut self,
        host: &mut dyn Host,
        slot: usize,
        count: usize,
        is_direct: bool,
    ) -> Result<ReturnValues, Error> {
        self.heap.charge(4)?;
        self.free = slot + 1 + count;
        match self.stack[slot] {
            Value::Library(function) => {
                self.call_library(host, function, None, slot, count, is_direct)
            }
            Value::Closure(closure) => {
                let function = LibraryId(self.heap.closures[closure.0 as usize].function as u16);
                self.call_library(host, function, Some(closure), slot, count, is_direct)
            }
            Value::Host(function) => {
                // Most calls have few arguments, which are copied without an allocation.
                let passed = &self.stack[slot + 1..slot + 1 + count];
                let mut few = [Value::Nil; 8];
                let mut many = Vec::new();
                let arguments = match few.get_mut(..count) {
                    Some(few) => {
                        few.copy_from_slice(passed);
                        few
                    }
                    None => {
                        many.extend_from_slice(passed);
                        &mut many[..]
                    }
                };
                host.call(function, self, arguments).map(ReturnValues::One)
            }
            called => {
                let handler = self.metamethod(called, library::CALL);
                if handler.type_name() != "function" {
                    return Err(self.call_error(called, slot));
                }
                let mut arguments = Vec::with_capacity(count + 1);
                arguments.extend_from_slice(&self.stack[slot..=slot + count]);
                self.call_value(host, handler, &arguments)?;
                Ok(ReturnValues::Many)
            }
        }
    }

    #[inline]
    fn call_library(
        &mut self,
        host: &mut dyn Host,
        function: LibraryId,
        bound: Option<ClosureId>,
        slot: usize,
        count: usize,
        is_direct: bool,
    ) -> Result<ReturnValues, Error> {
        let was_in_library = core::mem::replace(&mut self.is_in_library, true);
        let mut call = Call { lua: self, host, first: slot + 1, count, is_direct, bound };
        let values = library::function(function)(&mut call)?;
        self.is_in_library = was_in_library;
        Ok(values)
    }

    /// Copies the requested number of results to `slot`. `results` is that number plus one, or 0 for all results.
    #[inline]
    pub(super) fn place_results(
        &mut self,
        values: ReturnValues,
        slot: usize,
        results: u8,
    ) -> Result<(), Error> {
        if let (ReturnValues::One(value), 2) = (values, results) {
            self.stack[slot] = value;
            return Ok(());
        }
        self.set_return_values(values);
        let count = self.return_values.len();
        let wanted = if results == 0 { count } else { usize::from(results) - 1 };
        self.reserve(slot + wanted)?;
        for index in 0..wanted {
            self.stack[slot + index] = self.return_values.get(index).copied().unwrap_or_default();
        }
        if results == 0 {
            self.top = slot + count;
        }
        Ok(())
    }

    /// The upvalue of the variable in a register, which is created if no closure has captured it yet.
    pub(super) fn capture(&mut self, register: usize) -> Result<u32, Error> {
        let register = register as u32;
        let index = self.open.partition_point(|(at, _)| *at < register);
        if let Some((at, upvalue)) = self.open.get(index)
            && *at == register
        {
            return Ok(*upvalue);
        }
        let upvalue = self.heap.upvalue(Upvalue::Open(register))?;
        self.open.insert(index, (register, upvalue));
        Ok(upvalue)
    }

    /// True if there is an open upvalue at or above this index of the stack.
    #[inline]
    pub(super) fn has_captured(&self, from: usize) -> bool {
        self.open.last().is_some_and(|(at, _)| *at as usize >= from)
    }

    /// Closes the upvalues from this index of the stack on.
    pub(super) fn close(&mut self, from: usize) {
        while let Some((at, upvalue)) = self.open.pop_if(|(at, _)| *at as usize >= from) {
            self.heap.upvalues[upvalue as usize] = Upvalue::Closed(self.stack[at as usize]);
        }
    }

    /// Collects garbage, if enough was allocated. This is safe only between two instructions.
    #[inline]
    pub(super) fn collect_garbage(&mut self, live: usize) {
        if self.heap.needs_collection() {
            for value in &mut self.stack[live..] {
                *value = Value::Nil;
            }
            let frames = self.frames.iter().map(|frame| Value::Closure(frame.closure));
            let active = self.active.iter().map(|active| Value::Coroutine(active.id));
            self.heap.collect(
                self.stack[..live]
                    .iter()
                    .chain(&self.pinned)
                    .chain(&self.kept)
                    .copied()
                    .chain(frames)
                    .chain(active),
                &self.open,
            );
        }
    }
}
