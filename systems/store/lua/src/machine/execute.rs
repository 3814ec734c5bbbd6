//! The interpreter loop.
//!
//! This file has the fast path of each instruction: numbers, fields of plain tables, tests and jumps. All other cases
//! are left to `slow_path.rs`, which implements the instructions completely. Registers are accessed through an array of
//! 256 values, so that no index needs a bounds check.

use crate::{
    Error, Host, Lua,
    heap::{Heap, Upvalue},
    instruction::Instruction as Op,
    library,
    machine::{Frame, WINDOW, arithmetic::modulo, slow_path::Flow},
    program::{Chunk, Function},
    value::{ClosureId, StringId, Value},
};

type Registers = [Value; WINDOW];

impl Lua {
    /// Runs the innermost function until it returns to the library or the host.
    pub(super) fn execute(
        &mut self,
        host: &mut dyn Host,
        chunk_id: u32,
        chunk: &Chunk,
    ) -> Result<(), Error> {
        loop {
            let frame = self.frames.last().expect("a function was entered before");
            let function = &chunk.functions[frame.function as usize];
            let mut next = frame.next as usize;
            let base = frame.base as usize;
            let closure = frame.closure;
            let end = base + r(function.registers);
            loop {
                next = self.run_simple(function, closure, next, base);
                if let Some(frame) = self.frames.last_mut() {
                    frame.next = next as u32;
                }
                let instruction = function.code[next - 1];
                if self.try_fast_call(chunk_id, chunk, instruction, base)
                    || self.try_fast_return(instruction, base)
                {
                    break;
                }
                self.free = end;
                match self.execute_slow(host, chunk_id, chunk, instruction, base)? {
                    Flow::Next => {}
                    Flow::Jump(target) => next = target as usize,
                    Flow::Frame => break,
                    Flow::Return => return Ok(()),
                }
            }
        }
    }

    /// Calls a function of the same chunk without `...`, which is the most frequent type of call.
    #[inline(always)]
    fn try_fast_call(
        &mut self,
        chunk_id: u32,
        chunk: &Chunk,
        instruction: Op,
        base: usize,
    ) -> bool {
        let Op::Call { a, arguments: count @ 1.., results } = instruction else {
            return false;
        };
        let slot = base + r(a);
        let Value::Closure(closure) = self.stack[slot] else {
            return false;
        };
        let called = &self.heap.closures[closure.0 as usize];
        // Library functions and functions of other chunks have a different chunk id.
        if called.chunk != chunk_id {
            return false;
        }
        let function = &chunk.functions[called.function as usize];
        let arguments = r(count) - 1;
        let parameters = r(function.parameters);
        let has_room = slot + 1 + WINDOW <= self.stack.len() && self.frames.len() < self.depth_max;
        if function.is_vararg || !has_room {
            return false;
        }
        if arguments < parameters {
            self.stack[slot + 1 + arguments..=slot + parameters].fill(Value::Nil);
        }
        self.frames.push(Frame {
            closure,
            function: called.function,
            next: 0,
            base: slot as u32 + 1,
            results_base: slot as u32,
            varargs: 0,
            results,
            is_entry: false,
            is_tail: false,
        });
        true
    }

    /// The fast path for returning to a Lua caller; the counterpart of `try_fast_call`.
    #[inline(always)]
    fn try_fast_return(&mut self, instruction: Op, base: usize) -> bool {
        let (Op::Return { a, count: count @ 1.. }, [.., frame]) = (instruction, &self.frames[..])
        else {
            return false;
        };
        let steps = u64::from(frame.next) + 2;
        if frame.is_entry
            || frame.results == 0
            || self.has_captured(base)
            || steps > self.heap.steps_left
        {
            return false;
        }
        self.heap.steps_left -= steps;
        let first = base + r(a);
        let to = frame.results_base as usize;
        let count = r(count) - 1;
        let wanted = r(frame.results) - 1;
        if count == 1 && wanted == 1 {
            self.stack[to] = self.stack[first];
        } else if wanted > 0 {
            let copied = count.min(wanted);
            self.stack.copy_within(first..first + copied, to);
            self.stack[to + copied..to + wanted].fill(Value::Nil);
        }
        self.frames.pop();
        true
    }

    /// Runs instructions for as long as the fast path applies, and returns the index after the instruction at which it
    /// stopped.
    // This loop is not inlined, so that it has the processor's registers for itself.
    #[inline(never)]
    fn run_simple(
        &mut self,
        function: &Function,
        closure: ClosureId,
        next: usize,
        base: usize,
    ) -> usize {
        let code = &function.code[..];
        let constants = &function.constants[..];
        let heap = &mut self.heap;
        let (below, regs) = self.stack.split_at_mut(base);
        let regs: &mut Registers = regs.first_chunk_mut().expect("each frame has its window");
        let mut at = next;
        loop {
            let instruction = code[at];
            at += 1;
            let is_done = match instruction {
                Op::Move { a, b } => put(regs, a, regs[r(b)]),
                Op::Constant { a, k } => put(regs, a, constants[k as usize]),
                Op::String { a, text } => put(regs, a, Value::String(text)),
                Op::Boolean { a, value, skip } => {
                    at += usize::from(skip);
                    put(regs, a, Value::Boolean(value))
                }
                Op::ReadGlobal { a, key } => {
                    put_unless_nil(regs, a, heap.at(library::GLOBALS).name(key))
                }
                Op::ReadField { a, b, key } => {
                    put_unless_nil(regs, a, field(heap, regs[r(b)], key))
                }
                Op::ReadItem { a, b, item } => {
                    put_unless_nil(regs, a, item_of(heap, regs[r(b)], item))
                }
                Op::ReadIndex { a, b, c } => {
                    put_unless_nil(regs, a, index(heap, regs[r(b)], regs[r(c)]))
                }
                Op::WriteField { b, c, key } => replace_field(heap, regs[r(b)], key, regs[r(c)]),
                Op::WriteIndex { a, b, c } => replace(heap, regs[r(a)], regs[r(b)], regs[r(c)]),
                Op::ReadUpvalue { a, b } => {
                    let value = *upvalue(heap, closure, b, below, regs);
                    put(regs, a, value)
                }
                Op::WriteUpvalue { a, b } => {
                    let value = regs[r(a)];
                    *upvalue(heap, closure, b, below, regs) = value;
                    true
                }
                Op::Jump { to } => jump(heap, &mut at, to),
                Op::NumericForLoop { a, to } => numeric_for(heap, regs, a, &mut at, to),
                _ => calculate(regs, constants, instruction, &mut at),
            };
            if !is_done {
                return at;
            }
        }
    }
}

/// Executes arithmetic on numbers. The functions of this file are inlined into a single function.
#[inline(always)]
fn calculate(regs: &mut Registers, constants: &[Value], instruction: Op, at: &mut usize) -> bool {
    let add = |left, right| left + right;
    let subtract = |left, right| left - right;
    let multiply = |left, right| left * right;
    let divide = |left, right| left / right;
    match instruction {
        Op::Add { a, b, c } => numbers(regs, a, regs[r(b)], regs[r(c)], add),
        Op::Subtract { a, b, c } => numbers(regs, a, regs[r(b)], regs[r(c)], subtract),
        Op::Multiply { a, b, c } => numbers(regs, a, regs[r(b)], regs[r(c)], multiply),
        Op::Divide { a, b, c } => numbers(regs, a, regs[r(b)], regs[r(c)], divide),
        Op::Modulo { a, b, c } => numbers(regs, a, regs[r(b)], regs[r(c)], modulo),
        Op::AddConstant { a, b, k } => numbers(regs, a, regs[r(b)], constants[r(k)], add),
        Op::SubtractConstant { a, b, k } => numbers(regs, a, regs[r(b)], constants[r(k)], subtract),
        Op::MultiplyConstant { a, b, k } => numbers(regs, a, regs[r(b)], constants[r(k)], multiply),
        Op::DivideConstant { a, b, k } => numbers(regs, a, regs[r(b)], constants[r(k)], divide),
        Op::ModuloConstant { a, b, k } => numbers(regs, a, regs[r(b)], constants[r(k)], modulo),
        Op::Not { a, b } => put(regs, a, Value::Boolean(!regs[r(b)].is_true())),
        _ => test(regs, constants, instruction, at),
    }
}

/// Evaluates tests that need no metamethod.
#[inline(always)]
fn test(regs: &mut Registers, constants: &[Value], instruction: Op, at: &mut usize) -> bool {
    let (holds, when, to) = match instruction {
        Op::Test { b, when, to } => (Some(regs[r(b)].is_true()), when, to),
        Op::TestValue { a, b, when, to } => {
            let is_true = regs[r(b)].is_true();
            if is_true == when {
                regs[r(a)] = regs[r(b)];
            }
            (Some(is_true), when, to)
        }
        Op::Equal { b, c, when, to } => (equal(regs[r(b)], regs[r(c)]), when, to),
        Op::EqualConstant { b, k, when, to } => (equal(regs[r(b)], constants[r(k)]), when, to),
        Op::Less { b, c, when, to } => (compare(regs[r(b)], regs[r(c)], f64::lt), when, to),
        Op::LessEqual { b, c, when, to } => (compare(regs[r(b)], regs[r(c)], f64::le), when, to),
        Op::LessConstant { b, k, when, to } => {
            (compare(regs[r(b)], constants[r(k)], f64::lt), when, to)
        }
        Op::LessEqualConstant { b, k, when, to } => {
            (compare(regs[r(b)], constants[r(k)], f64::le), when, to)
        }
        Op::GreaterConstant { b, k, when, to } => {
            (compare(regs[r(b)], constants[r(k)], f64::gt), when, to)
        }
        Op::GreaterEqualConstant { b, k, when, to } => {
            (compare(regs[r(b)], constants[r(k)], f64::ge), when, to)
        }
        _ => return false,
    };
    if holds == Some(when) {
        *at = to as usize;
    }
    holds.is_some()
}

#[inline(always)]
const fn r(register: u8) -> usize {
    register as usize
}

#[inline(always)]
fn put(registers: &mut Registers, a: u8, value: Value) -> bool {
    registers[r(a)] = value;
    true
}

/// If the value is `nil`, the slow path has to check for a metamethod.
#[inline(always)]
fn put_unless_nil(registers: &mut Registers, a: u8, value: Value) -> bool {
    if value.is_nil() {
        return false;
    }
    put(registers, a, value)
}

#[inline(always)]
fn numbers(
    registers: &mut Registers,
    a: u8,
    left: Value,
    right: Value,
    operation: impl Fn(f64, f64) -> f64,
) -> bool {
    match (left, right) {
        (Value::Number(left), Value::Number(right)) => {
            put(registers, a, Value::Number(operation(left, right)))
        }
        _ => false,
    }
}

#[inline(always)]
fn field(heap: &Heap, object: Value, key: StringId) -> Value {
    match object {
        Value::Table(table) => heap.at(table).name(key),
        _ => Value::Nil,
    }
}

#[inline(always)]
fn item_of(heap: &Heap, object: Value, item: u32) -> Value {
    match object {
        Value::Table(table) => heap.at(table).item(item),
        _ => Value::Nil,
    }
}

#[inline(always)]
fn index(heap: &Heap, object: Value, key: Value) -> Value {
    match (object, key) {
        (Value::Table(table), Value::Number(number)) => heap.at(table).number(number),
        _ => Value::Nil,
    }
}

/// Replaces an item of the array part.
#[inline(always)]
fn replace(heap: &mut Heap, object: Value, key: Value, value: Value) -> bool {
    match (object, key) {
        (Value::Table(table), Value::Number(number)) => {
            let table = heap.at_mut(table);
            !table.is_readonly && table.metatable.is_none() && table.replace_item(number, value)
        }
        _ => false,
    }
}

/// Replaces the value of an existing field.
#[inline(always)]
fn replace_field(heap: &mut Heap, object: Value, key: StringId, value: Value) -> bool {
    match object {
        Value::Table(table) => heap.at_mut(table).replace_name(key, value),
        _ => false,
    }
}

/// An upvalue of the function, whether it is open or closed.
#[inline(always)]
fn upvalue<'a>(
    heap: &'a mut Heap,
    closure: ClosureId,
    b: u8,
    below: &'a mut [Value],
    registers: &'a mut Registers,
) -> &'a mut Value {
    let index = heap.closures[closure.0 as usize].upvalues[r(b)];
    match &mut heap.upvalues[index as usize] {
        Upvalue::Closed(value) => value,
        Upvalue::Open(at) => {
            let at = *at as usize;
            let start = below.len();
            if at < start { &mut below[at] } else { &mut registers[at - start] }
        }
    }
}

/// Jumps. A backward jump is charged with the number of instructions between the target and the jump.
#[inline(always)]
fn jump(heap: &mut Heap, at: &mut usize, to: u32) -> bool {
    let to = to as usize;
    if to < *at {
        let Some(left) = heap.steps_left.checked_sub((*at - to) as u64) else {
            return false;
        };
        heap.steps_left = left;
    }
    *at = to;
    true
}

/// Compares two values by their ids; `None` if their content has to be compared.
#[inline(always)]
fn equal(left: Value, right: Value) -> Option<bool> {
    match (left, right) {
        (Value::String(left), Value::String(right)) => (left == right).then_some(true),
        (Value::Table(left), Value::Table(right)) => (left == right).then_some(true),
        _ => Some(left.is_same(right)),
    }
}

#[inline(always)]
fn compare(left: Value, right: Value, operation: impl Fn(&f64, &f64) -> bool) -> Option<bool> {
    match (left, right) {
        (Value::Number(left), Value::Number(right)) => Some(operation(&left, &right)),
        _ => None,
    }
}

/// Begins the next iteration of a numeric `for`, or ends the loop.
#[inline(always)]
fn numeric_for(heap: &mut Heap, registers: &mut Registers, a: u8, at: &mut usize, to: u32) -> bool {
    let a = r(a);
    let (Value::Number(index), Value::Number(limit), Value::Number(step)) =
        (registers[a], registers[(a + 1) % WINDOW], registers[(a + 2) % WINDOW])
    else {
        return false;
    };
    let index = index + step;
    if if step > 0.0 { index <= limit } else { limit <= index } {
        registers[a] = Value::Number(index);
        registers[(a + 3) % WINDOW] = Value::Number(index);
        return jump(heap, at, to);
    }
    true
}
