//! Error messages, with the line and the name of the variable that had the wrong value.

use alloc::{format, string::String, vec::Vec};

use crate::{
    Error, Lua,
    instruction::Instruction,
    program::{Chunk, Function},
    value::{StringId, Value},
};

impl Lua {
    /// The chunk, the function and the index of the instruction that is running, `level` calls up.
    fn running_instruction(&self, level: usize) -> Option<(&Chunk, &Function, usize)> {
        let frame = self.frames.iter().rev().nth(level)?;
        let chunk = self.heap.closures[frame.closure.0 as usize].chunk;
        let chunk = self.heap.chunk(chunk);
        Some((
            chunk,
            &chunk.functions[frame.function as usize],
            (frame.next as usize).saturating_sub(1),
        ))
    }

    /// The current line, `level` calls up.
    pub(super) fn line(&self, level: usize) -> Option<u32> {
        let (_, function, index) = self.running_instruction(level)?;
        function.lines.get(index).copied()
    }

    /// The position `chunk:line: ` of a call, where 1 is the innermost Lua function. It is empty if the caller is not a
    /// Lua function.
    pub(crate) fn position(&self, level: usize) -> Vec<u8> {
        let Some(above) = level.checked_sub(1) else {
            return Vec::new();
        };
        // The caller is unknown if it belongs to the library, or if its frame was replaced by a tail call.
        let hidden =
            self.frames.iter().rev().take(above).any(|frame| frame.is_entry || frame.is_tail);
        let (false, Some((chunk, _, _)), Some(line)) =
            (hidden, self.running_instruction(above), self.line(above))
        else {
            return Vec::new();
        };
        let mut text = chunk.name.clone();
        text.extend_from_slice(format!(":{line}: ").as_bytes());
        text
    }

    /// Creates an error of the interpreter. In a library function it has no position.
    pub(crate) fn runtime_error(&mut self, message: &str) -> Error {
        let mut text = if self.is_in_library { Vec::new() } else { self.position(1) };
        text.extend_from_slice(message.as_bytes());
        self.raise(text)
    }

    /// Creates an error like `attempt to index local 'x' (a nil value)`. `operand` is the index of the operand that has
    /// the wrong type.
    pub(super) fn type_error(&mut self, value: Value, action: &str, operand: usize) -> Error {
        let name = if self.is_in_library { None } else { self.operand_name(operand) };
        self.value_error(value, action, name)
    }

    fn value_error(
        &mut self,
        value: Value,
        action: &str,
        name: Option<(&'static str, String)>,
    ) -> Error {
        let kind = value.type_name();
        match name {
            Some((what, name)) => {
                self.runtime_error(&format!("attempt to {action} {what} '{name}' (a {kind} value)"))
            }
            None => self.runtime_error(&format!("attempt to {action} a {kind} value")),
        }
    }

    /// Creates the error of a call to a value that is not a function.
    pub(super) fn call_error(&mut self, called: Value, slot: usize) -> Error {
        let name = if self.is_in_library { None } else { self.called_name(slot) };
        self.value_error(called, "call", name)
    }

    fn called_name(&self, slot: usize) -> Option<(&'static str, String)> {
        let base = self.frames.last()?.base as usize;
        let (_, function, index) = self.running_instruction(0)?;
        let register = u8::try_from(slot.checked_sub(base)?).ok()?;
        self.register_name(function, index, register)
    }

    /// The name by which the script has called the running library function, and whether it is a method.
    pub(crate) fn running_name(&self) -> Option<(bool, String)> {
        let (_, function, index) = self.running_instruction(0)?;
        let (Instruction::Call { a, .. } | Instruction::TailCall { a, .. }) = function.code[index]
        else {
            return None;
        };
        let (what, name) = self.register_name(function, index, a)?;
        Some((what == "method", name))
    }

    /// The name of an operand of the current instruction.
    fn operand_name(&self, operand: usize) -> Option<(&'static str, String)> {
        let (_, function, index) = self.running_instruction(0)?;
        let register = match function.code[index] {
            Instruction::Concat { b, .. } => b.checked_add(operand as u8)?,
            Instruction::WriteIndex { a, .. } => a,
            Instruction::ReadIndex { b, .. }
            | Instruction::ReadField { b, .. }
            | Instruction::ReadItem { b, .. }
            | Instruction::WriteField { b, .. }
            | Instruction::WriteItem { b, .. }
            | Instruction::Method { b, .. }
            | Instruction::Length { b, .. }
            | Instruction::Negate { b, .. } => b,
            Instruction::AddConstant { b, .. }
            | Instruction::SubtractConstant { b, .. }
            | Instruction::MultiplyConstant { b, .. }
            | Instruction::DivideConstant { b, .. }
            | Instruction::ModuloConstant { b, .. } => b,
            Instruction::Add { b, c, .. }
            | Instruction::Subtract { b, c, .. }
            | Instruction::Multiply { b, c, .. }
            | Instruction::Divide { b, c, .. }
            | Instruction::Modulo { b, c, .. }
            | Instruction::Power { b, c, .. } => [b, c][operand.min(1)],
            _ => return None,
        };
        self.register_name(function, index, register)
    }

    fn name_text(&self, name: StringId) -> String {
        String::from_utf8_lossy(self.heap.bytes(name)).into_owned()
    }

    /// The name of the value in a register before an instruction: a variable, or the field from which it was read.
    fn register_name(
        &self,
        function: &Function,
        index: usize,
        register: u8,
    ) -> Option<(&'static str, String)> {
        let mut register = register;
        let mut before = index;
        loop {
            let is_local_here = |local: &&crate::program::LocalName| {
                local.register == register
                    && (local.from as usize) <= before
                    && before < local.to as usize
            };
            if let Some(local) = function.locals.iter().find(is_local_here) {
                return Some(("local", self.name_text(local.name)));
            }
            let writer = last_write(&function.code, before, register)?;
            match function.code[writer] {
                Instruction::Move { b, .. } if b < register => {
                    register = b;
                    before = writer;
                }
                Instruction::ReadGlobal { key, .. } => {
                    return Some(("global", self.name_text(key)));
                }
                Instruction::ReadField { key, .. } => return Some(("field", self.name_text(key))),
                Instruction::ReadIndex { .. } | Instruction::ReadItem { .. } => {
                    return Some(("field", "?".into()));
                }
                Instruction::Method { key, .. } => return Some(("method", self.name_text(key))),
                Instruction::ReadUpvalue { b, .. } => {
                    let name = function.captures.get(usize::from(b))?.name;
                    return Some(("upvalue", self.name_text(name)));
                }
                _ => return None,
            }
        }
    }
}

/// The last instruction before `before` that has written to a register.
fn last_write(code: &[Instruction], before: usize, register: u8) -> Option<usize> {
    let mut index = 0;
    let mut last = None;
    while index < before {
        if writes(code[index], register) {
            last = Some(index);
        }
        // Instructions that a forward jump skips may not have run.
        let target = code[index].target().map(|to| to as usize);
        index = target.filter(|to| (index + 1..=before).contains(to)).unwrap_or(index + 1);
    }
    last
}

fn writes(instruction: Instruction, register: u8) -> bool {
    match instruction {
        Instruction::Nil { a, b } => (a..=b).contains(&register),
        Instruction::Call { a, .. }
        | Instruction::TailCall { a, .. }
        | Instruction::Varargs { a, .. } => a <= register,
        Instruction::GenericForLoop { a, .. } => a.saturating_add(2) <= register,
        Instruction::Method { a, .. } => a == register || a.checked_add(1) == Some(register),
        Instruction::NumericForPrepare { a, .. } => a == register,
        Instruction::NumericForLoop { a, .. } => {
            a == register || a.checked_add(3) == Some(register)
        }
        Instruction::Move { a, .. }
        | Instruction::Constant { a, .. }
        | Instruction::String { a, .. }
        | Instruction::Boolean { a, .. }
        | Instruction::ReadUpvalue { a, .. }
        | Instruction::ReadGlobal { a, .. }
        | Instruction::ReadField { a, .. }
        | Instruction::ReadItem { a, .. }
        | Instruction::ReadIndex { a, .. }
        | Instruction::NewTable { a, .. }
        | Instruction::Add { a, .. }
        | Instruction::Subtract { a, .. }
        | Instruction::Multiply { a, .. }
        | Instruction::Divide { a, .. }
        | Instruction::Modulo { a, .. }
        | Instruction::Power { a, .. }
        | Instruction::AddConstant { a, .. }
        | Instruction::SubtractConstant { a, .. }
        | Instruction::MultiplyConstant { a, .. }
        | Instruction::DivideConstant { a, .. }
        | Instruction::ModuloConstant { a, .. }
        | Instruction::Negate { a, .. }
        | Instruction::Not { a, .. }
        | Instruction::Length { a, .. }
        | Instruction::Concat { a, .. }
        | Instruction::Test { b: a, .. }
        | Instruction::TestValue { a, .. }
        | Instruction::Closure { a, .. } => a == register,
        _ => false,
    }
}
