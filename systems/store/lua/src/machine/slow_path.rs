//! The complete implementation of each instruction, for the cases that `execute.rs` leaves out because they call a
//! function, allocate memory or may fail.

use alloc::{boxed::Box, vec::Vec};

use crate::{
    Error, Host, Lua,
    heap::LIBRARY,
    instruction::Instruction as Op,
    library,
    machine::{Arithmetic, ReturnValues},
    program::{Chunk, Function},
    value::Value,
};

/// The maximum number of items and fields that a table constructor preallocates. They count as memory only once they
/// are set.
const UNCOUNTED_SLOTS_MAX: usize = 8;

/// The instruction with which the interpreter continues.
#[derive(Clone, Copy, Debug)]
pub(super) enum Flow {
    /// The next instruction.
    Next,
    Jump(u32),
    /// The next instruction of the innermost frame, which has changed.
    Frame,
    /// None: the interpreter returns to the library or the host.
    Return,
}

impl Lua {
    /// Executes one instruction of the frame at `base`.
    pub(super) fn execute_slow(
        &mut self,
        host: &mut dyn Host,
        chunk_id: u32,
        chunk: &Chunk,
        instruction: Op,
        base: usize,
    ) -> Result<Flow, Error> {
        let at = |register: u8| base + usize::from(register);
        match instruction {
            Op::Call { a, arguments, results } => {
                return self.call(host, chunk_id, chunk, at(a), arguments, results);
            }
            Op::TailCall { a, arguments } => {
                return self.tail_call(host, chunk_id, chunk, at(a), arguments);
            }
            Op::Return { a, count } => return self.return_from_function(at(a), count),
            Op::GenericForLoop { a, count, to } => {
                return self.generic_for(host, at(a), usize::from(count), to);
            }
            Op::NumericForPrepare { a, to } => return self.prepare_numeric_for(at(a), to),
            Op::Jump { .. } | Op::NumericForLoop { .. } => return Err(Error::TooManySteps),
            Op::Nil { a, b } => self.stack[at(a)..=at(b)].fill(Value::Nil),
            Op::NewTable { a, items, fields } => {
                self.collect_garbage(self.free);
                let room = |count: usize| count.min(UNCOUNTED_SLOTS_MAX);
                let table = self.heap.table(room(items.into()), room(fields.into()))?;
                self.stack[at(a)] = Value::Table(table);
            }
            Op::Items { a, count, is_open, first } => {
                let count = if is_open { self.top - at(a) - 1 } else { usize::from(count) };
                self.fill(at(a), count, first as usize)?;
            }
            Op::Closure { a, function } => {
                self.collect_garbage(self.free);
                self.stack[at(a)] = self.make_closure(chunk_id, chunk, function, base)?;
            }
            Op::Close { a } => self.close(at(a)),
            Op::Varargs { a, count } => self.varargs(at(a), count)?,
            Op::WriteUpvalue { a, b } => self.write_upvalue(b, self.stack[at(a)]),
            Op::Concat { a, b, c } => {
                self.collect_garbage(self.free);
                self.stack[at(a)] = self.concat(host, at(b), at(c))?;
            }
            _ => return self.execute_operator(host, chunk, instruction, base),
        }
        Ok(Flow::Next)
    }

    /// Executes operators, tests and table access.
    fn execute_operator(
        &mut self,
        host: &mut dyn Host,
        chunk: &Chunk,
        instruction: Op,
        base: usize,
    ) -> Result<Flow, Error> {
        let get = |lua: &Self, register: u8| lua.stack[base + usize::from(register)];
        let globals = Value::Table(library::GLOBALS);
        let (a, value) = match instruction {
            Op::ReadGlobal { a, key } => (a, self.read(host, globals, Value::String(key))?),
            Op::ReadField { a, b, key } => (a, self.read(host, get(self, b), Value::String(key))?),
            Op::ReadItem { a, b, item } => {
                (a, self.read(host, get(self, b), Value::Number(f64::from(item)))?)
            }
            Op::ReadIndex { a, b, c } => (a, self.read(host, get(self, b), get(self, c))?),
            Op::Method { a, b, key } => {
                let object = get(self, b);
                let function = self.read(host, object, Value::String(key))?;
                self.stack[base + usize::from(a) + 1] = object;
                (a, function)
            }
            Op::WriteGlobal { a, key } => {
                return self
                    .write(host, globals, Value::String(key), get(self, a))
                    .map(|()| Flow::Next);
            }
            Op::WriteField { b, c, key } => {
                return self
                    .write(host, get(self, b), Value::String(key), get(self, c))
                    .map(|()| Flow::Next);
            }
            Op::WriteItem { b, c, item } => {
                let item = Value::Number(f64::from(item));
                return self.write(host, get(self, b), item, get(self, c)).map(|()| Flow::Next);
            }
            Op::WriteIndex { a, b, c } => {
                return self
                    .write(host, get(self, a), get(self, b), get(self, c))
                    .map(|()| Flow::Next);
            }
            Op::Length { a, b } => (a, self.length_of(get(self, b))?),
            Op::Negate { a, b } => match get(self, b) {
                Value::Number(number) => (a, Value::Number(-number)),
                value => (a, self.calculate(host, Arithmetic::Negate, value, value)?),
            },
            _ => return self.execute_binary(host, self.function(chunk), instruction, base),
        };
        self.stack[base + usize::from(a)] = value;
        Ok(Flow::Next)
    }

    fn function<'a>(&self, chunk: &'a Chunk) -> &'a Function {
        let frame = self.frames.last().expect("a function runs");
        &chunk.functions[frame.function as usize]
    }

    /// Executes operators and tests with two operands.
    fn execute_binary(
        &mut self,
        host: &mut dyn Host,
        function: &Function,
        instruction: Op,
        base: usize,
    ) -> Result<Flow, Error> {
        let get = |register: u8| self.stack[base + usize::from(register)];
        let constant = |k: u8| function.constants[usize::from(k)];
        let (kind, a, left, right) = match instruction {
            Op::Add { a, b, c } => (Arithmetic::Add, a, get(b), get(c)),
            Op::Subtract { a, b, c } => (Arithmetic::Subtract, a, get(b), get(c)),
            Op::Multiply { a, b, c } => (Arithmetic::Multiply, a, get(b), get(c)),
            Op::Divide { a, b, c } => (Arithmetic::Divide, a, get(b), get(c)),
            Op::Modulo { a, b, c } => (Arithmetic::Modulo, a, get(b), get(c)),
            Op::Power { a, b, c } => (Arithmetic::Power, a, get(b), get(c)),
            Op::AddConstant { a, b, k } => (Arithmetic::Add, a, get(b), constant(k)),
            Op::SubtractConstant { a, b, k } => (Arithmetic::Subtract, a, get(b), constant(k)),
            Op::MultiplyConstant { a, b, k } => (Arithmetic::Multiply, a, get(b), constant(k)),
            Op::DivideConstant { a, b, k } => (Arithmetic::Divide, a, get(b), constant(k)),
            Op::ModuloConstant { a, b, k } => (Arithmetic::Modulo, a, get(b), constant(k)),
            _ => return self.test(host, function, instruction, base),
        };
        self.stack[base + usize::from(a)] = self.calculate(host, kind, left, right)?;
        Ok(Flow::Next)
    }

    fn test(
        &mut self,
        host: &mut dyn Host,
        function: &Function,
        instruction: Op,
        base: usize,
    ) -> Result<Flow, Error> {
        let get = |register: u8| self.stack[base + usize::from(register)];
        let constant = |k: u8| function.constants[usize::from(k)];
        let (holds, when, to) = match instruction {
            Op::Equal { b, c, when, to } => (self.is_equal(host, get(b), get(c)), when, to),
            Op::EqualConstant { b, k, when, to } => {
                (self.is_equal(host, get(b), constant(k)), when, to)
            }
            Op::Less { b, c, when, to } => (self.is_less(host, get(b), get(c)), when, to),
            Op::LessEqual { b, c, when, to } => {
                (self.is_less_equal(host, get(b), get(c)), when, to)
            }
            Op::LessConstant { b, k, when, to } => {
                (self.is_less(host, get(b), constant(k)), when, to)
            }
            Op::LessEqualConstant { b, k, when, to } => {
                (self.is_less_equal(host, get(b), constant(k)), when, to)
            }
            Op::GreaterConstant { b, k, when, to } => {
                (self.is_less(host, constant(k), get(b)), when, to)
            }
            Op::GreaterEqualConstant { b, k, when, to } => {
                (self.is_less_equal(host, constant(k), get(b)), when, to)
            }
            other => unreachable!("{other:?} is always simple"),
        };
        Ok(if holds? == when { Flow::Jump(to) } else { Flow::Next })
    }

    /// The number of values starting at `first`. `count` is that number plus one, or 0 for all values up to the top.
    fn value_count(&self, count: u8, first: usize) -> usize {
        usize::from(count).checked_sub(1).unwrap_or_else(|| self.top.wrapping_sub(first))
    }

    fn call(
        &mut self,
        host: &mut dyn Host,
        chunk_id: u32,
        chunk: &Chunk,
        slot: usize,
        arguments: u8,
        results: u8,
    ) -> Result<Flow, Error> {
        let count = self.value_count(arguments, slot + 1);
        if let Value::Closure(closure) = self.stack[slot]
            && self.heap.closures[closure.0 as usize].chunk == chunk_id
        {
            self.enter(&chunk.functions, closure, slot, count, results)?;
            return Ok(Flow::Frame);
        }
        let values = self.call_any(host, slot, count)?;
        self.place_results(values, slot, results)?;
        if results != 0 {
            self.collect_garbage(slot + usize::from(results) - 1);
        }
        Ok(Flow::Next)
    }

    /// Calls a function that is not part of the running chunk: of the library, of the host or of another chunk.
    fn call_any(
        &mut self,
        host: &mut dyn Host,
        slot: usize,
        count: usize,
    ) -> Result<ReturnValues, Error> {
        if let Value::Closure(closure) = self.stack[slot]
            && self.heap.closures[closure.0 as usize].chunk != LIBRARY
        {
            self.free = slot + 1 + count;
            let arguments: Vec<Value> = self.stack[slot + 1..slot + 1 + count].into();
            self.call_value(host, self.stack[slot], &arguments)?;
            return Ok(ReturnValues::Many);
        }
        self.call_native(host, slot, count, true)
    }

    /// Executes `return f(...)`, which replaces the frame of the caller.
    fn tail_call(
        &mut self,
        host: &mut dyn Host,
        chunk_id: u32,
        chunk: &Chunk,
        slot: usize,
        arguments: u8,
    ) -> Result<Flow, Error> {
        let count = self.value_count(arguments, slot + 1);
        let frame = *self.frames.last().expect("a function runs");
        let Value::Closure(closure) = self.stack[slot] else {
            let values = self.call_native(host, slot, count, true)?;
            self.place_results(values, slot, 0)?;
            return self.return_from_function(slot, 0);
        };
        if self.heap.closures[closure.0 as usize].chunk != chunk_id {
            let values = self.call_any(host, slot, count)?;
            self.place_results(values, slot, 0)?;
            return self.return_from_function(slot, 0);
        }
        self.heap.charge(u64::from(frame.next) + 2)?;
        self.close(frame.base as usize);
        let results_base = frame.results_base as usize;
        self.stack.copy_within(slot..=slot + count, results_base);
        self.frames.pop();
        self.enter(&chunk.functions, closure, results_base, count, frame.results)?;
        if let Some(entered) = self.frames.last_mut() {
            entered.is_entry = frame.is_entry;
            entered.is_tail = true;
        }
        Ok(Flow::Frame)
    }

    /// Returns values to the caller.
    pub(super) fn return_from_function(&mut self, first: usize, count: u8) -> Result<Flow, Error> {
        let frame = self.frames.pop().expect("a function runs");
        let count = self.value_count(count, first);
        // The instruction index is an upper bound on the number of instructions run since the last backward jump.
        self.heap.charge(u64::from(frame.next) + 2)?;
        self.close(frame.base as usize);
        if frame.is_entry {
            self.return_values.clear();
            self.return_values.extend_from_slice(&self.stack[first..first + count]);
            return Ok(Flow::Return);
        }
        let to = frame.results_base as usize;
        let wanted = usize::from(frame.results).checked_sub(1).unwrap_or(count);
        let copied = count.min(wanted);
        self.stack.copy_within(first..first + copied, to);
        self.stack[to + copied..to + wanted].fill(Value::Nil);
        if frame.results == 0 {
            self.top = to + count;
        }
        Ok(Flow::Frame)
    }

    /// Begins the next iteration of `for ... in`.
    fn generic_for(
        &mut self,
        host: &mut dyn Host,
        a: usize,
        count: usize,
        to: u32,
    ) -> Result<Flow, Error> {
        let next = self.frames.last().map_or(0, |frame| frame.next);
        self.heap.charge(u64::from(next.saturating_sub(to)))?;
        let generator = self.stack[a];
        let state = self.stack[a + 1];
        let control = self.stack[a + 2];
        let mut iteration = None;
        match (generator, state) {
            // A loop over `pairs` stores its position instead of searching the last key each time.
            (Value::Walk(index), Value::Table(table)) => {
                iteration = Some(self.walk(table, index as usize)?);
            }
            (Value::Library(function), Value::Table(table))
                if function == library::NEXT && control.is_nil() =>
            {
                self.build(table)?;
                iteration = Some(self.walk(table, 0)?);
            }
            (Value::Library(function), Value::Table(table)) if function == library::NEXT_ITEM => {
                let Value::Number(number) = control else {
                    return Err(self.runtime_error("number expected"));
                };
                let value = self.heap.at(table).number(number + 1.0);
                let key = if value.is_nil() { Value::Nil } else { Value::Number(number + 1.0) };
                iteration = Some((generator, key, value));
            }
            _ => {}
        }
        if let Some((generator, key, value)) = iteration {
            if key.is_nil() {
                return Ok(Flow::Next);
            }
            self.stack[a] = generator;
            self.stack[a + 2] = key;
            self.stack[a + 3] = key;
            self.stack[a + 4] = value;
            self.stack[a + 5..a + 3 + count.max(2)].fill(Value::Nil);
            return Ok(Flow::Jump(to));
        }
        self.free = a + 3 + count.max(3);
        self.call_value(host, generator, &[state, control])?;
        for index in 0..count {
            self.stack[a + 3 + index] = self.return_values.get(index).copied().unwrap_or_default();
        }
        if self.stack[a + 3].is_nil() {
            return Ok(Flow::Next);
        }
        self.stack[a + 2] = self.stack[a + 3];
        Ok(Flow::Jump(to))
    }

    /// The entry of a table at or after a position, with the iterator for the next position.
    fn walk(
        &mut self,
        table: crate::TableId,
        position: usize,
    ) -> Result<(Value, Value, Value), Error> {
        let Some((next, key, value)) = self.heap.at(table).next_from(position) else {
            return Ok((Value::Nil, Value::Nil, Value::Nil));
        };
        self.heap.charge((next - position) as u64 / 4)?;
        Ok((Value::Walk(next as u32), key, value))
    }

    fn prepare_numeric_for(&mut self, a: usize, to: u32) -> Result<Flow, Error> {
        for (index, what) in ["initial value", "limit", "step"].into_iter().enumerate() {
            let Some(number) = self.number(self.stack[a + index]) else {
                return Err(self.runtime_error(&alloc::format!("'for' {what} must be a number")));
            };
            self.stack[a + index] = Value::Number(number);
        }
        if let (Value::Number(start), Value::Number(step)) = (self.stack[a], self.stack[a + 2]) {
            self.stack[a] = Value::Number(start - step);
        }
        Ok(Flow::Jump(to))
    }

    /// Stores the values that follow a table on the stack as its items, from `first` on.
    fn fill(&mut self, table: usize, count: usize, first: usize) -> Result<(), Error> {
        let Value::Table(id) = self.stack[table] else { unreachable!("a table was made there") };
        for index in 0..count {
            let value = self.stack[table + 1 + index];
            if self.heap.at(id).items.len() == first - 1 + index {
                self.heap.push(id, value)?;
            } else {
                self.heap.set(id, Value::Number((first + index) as f64), value)?;
            }
        }
        self.heap.charge(count as u64 / 4)
    }

    fn make_closure(
        &mut self,
        chunk_id: u32,
        chunk: &Chunk,
        function: u32,
        base: usize,
    ) -> Result<Value, Error> {
        let captures = &chunk.functions[function as usize].captures;
        let mut upvalues = Vec::with_capacity(captures.len());
        for capture in captures {
            let index = usize::from(capture.index);
            let upvalue = if capture.is_local {
                self.capture(base + index)?
            } else {
                self.upvalue_place(capture.index)
            };
            upvalues.push(upvalue);
        }
        let upvalues: Box<[u32]> = upvalues.into();
        self.heap.closure(chunk_id, function, upvalues).map(Value::Closure)
    }

    fn upvalue_place(&self, index: u8) -> u32 {
        let frame = self.frames.last().expect("a function runs");
        self.heap.closures[frame.closure.0 as usize].upvalues[usize::from(index)]
    }

    fn write_upvalue(&mut self, index: u8, value: Value) {
        let upvalue = self.upvalue_place(index) as usize;
        match &mut self.heap.upvalues[upvalue] {
            crate::heap::Upvalue::Open(at) => self.stack[*at as usize] = value,
            crate::heap::Upvalue::Closed(closed) => *closed = value,
        }
    }

    /// Copies the extra arguments, `...`, to registers.
    fn varargs(&mut self, a: usize, count: u8) -> Result<(), Error> {
        let frame = self.frames.last().expect("a function runs");
        let base = frame.base as usize;
        let available = frame.varargs as usize;
        let wanted = usize::from(count).checked_sub(1).unwrap_or(available);
        self.reserve(a + wanted)?;
        for index in 0..wanted {
            self.stack[a + index] =
                if index < available { self.stack[base - available + index] } else { Value::Nil };
        }
        if count == 0 {
            self.top = a + available;
        }
        self.heap.charge(wanted as u64 / 8)
    }
}
