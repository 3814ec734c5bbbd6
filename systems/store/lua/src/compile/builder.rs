//! The code generator of one function: its instructions, registers, scopes and jumps.

use alloc::vec::Vec;

use crate::{
    instruction::Instruction,
    program::{Capture, Function, LocalName},
    value::{StringId, Value},
};

/// The maximum number of registers of a function.
const REGISTERS_MAX: usize = 250;

/// A block, which is the scope of its local variables.
#[derive(Debug, Default)]
pub(super) struct Block {
    /// The number of local variables before the block.
    locals: usize,
    /// An inner function captures one of its variables.
    pub(super) is_captured: bool,
    /// The jumps of its `break` statements, if this is a loop.
    pub(super) breaks: Option<Vec<usize>>,
}

impl Block {
    /// The register of the block's first variable.
    pub(super) fn first_local(&self) -> u8 {
        self.locals as u8
    }
}

/// A function that is being compiled.
#[derive(Debug, Default)]
pub(super) struct Builder {
    pub(super) code: Vec<Instruction>,
    lines: Vec<u32>,
    constants: Vec<Value>,
    pub(super) captures: Vec<Capture>,
    /// The variables in scope, each with the instruction at which its scope begins. The index of a variable is its
    /// register.
    pub(super) locals: Vec<(StringId, u32)>,
    closed_locals: Vec<LocalName>,
    pub(super) blocks: Vec<Block>,
    /// The first free register.
    pub(super) free: usize,
    registers: usize,
    /// The source line of the instructions that are emitted next.
    pub(super) line: u32,
    /// The line on which the function begins, 0 for the main function.
    pub(super) first_line: u32,
    pub(super) parameters: u8,
    pub(super) is_vararg: bool,
    pub(super) needs_arg_table: bool,
    /// The last jump target. Instructions must not be merged across it.
    last_target: usize,
    /// The function needs more registers than there are.
    pub(super) is_too_complex: bool,
}

impl Builder {
    /// Begins a function on a line, or the main function on line 0.
    pub(super) fn new(first_line: u32) -> Self {
        Self { first_line, line: first_line.max(1), is_vararg: first_line == 0, ..Self::default() }
    }

    pub(super) fn emit(&mut self, instruction: Instruction) -> usize {
        self.code.push(instruction);
        self.lines.push(self.line);
        self.code.len() - 1
    }

    /// Removes the last instruction.
    pub(super) fn remove_last(&mut self) {
        self.code.pop();
        self.lines.pop();
    }

    /// Sets the source line of the last instruction.
    pub(super) fn correct_line(&mut self, line: u32) {
        if let Some(last) = self.lines.last_mut() {
            *last = line;
        }
    }

    /// Allocates `count` registers and returns the first.
    pub(super) fn reserve(&mut self, count: usize) -> u8 {
        let first = self.free;
        self.free += count;
        self.registers = self.registers.max(self.free);
        if self.free > REGISTERS_MAX {
            self.is_too_complex = true;
            self.free = self.free.min(REGISTERS_MAX + 5);
        }
        first as u8
    }

    /// Frees a register, unless it holds a local variable.
    pub(super) fn release(&mut self, register: u8) {
        let register = usize::from(register);
        if register >= self.locals.len() && register + 1 == self.free {
            self.free -= 1;
        }
    }

    /// Frees two registers, the upper one first.
    pub(super) fn release_both(&mut self, one: u8, other: u8) {
        self.release(one.max(other));
        if one != other {
            self.release(one.min(other));
        }
    }

    /// The index of a constant, which is added if it is not found.
    pub(super) fn constant(&mut self, value: Value) -> u32 {
        let is_equal = |constant: &Value| match (constant, value) {
            (Value::Number(one), Value::Number(other)) => one.to_bits() == other.to_bits(),
            (one, other) => one.is_same(other),
        };
        // Only the last constants are searched, so that long scripts compile quickly. A constant may thus occur twice.
        let start = self.constants.len().saturating_sub(64);
        let index = match self.constants[start..].iter().position(is_equal) {
            Some(index) => start + index,
            None => {
                self.constants.push(value);
                self.constants.len() - 1
            }
        };
        index as u32
    }

    /// Sets registers to `nil`, by extending the previous instruction if possible.
    pub(super) fn emit_nil(&mut self, first: u8, count: usize) {
        let last = first as usize + count - 1;
        if self.code.len() > self.last_target
            && let Some(Instruction::Nil { b, .. }) = self.code.last_mut()
            && usize::from(*b) + 1 == usize::from(first)
        {
            *b = last as u8;
            return;
        }
        self.emit(Instruction::Nil { a: first, b: last as u8 });
    }

    /// The index of the next instruction, as the target of a jump.
    pub(super) fn here(&mut self) -> usize {
        self.last_target = self.code.len();
        self.last_target
    }

    pub(super) fn jump(&mut self) -> usize {
        self.emit(Instruction::Jump { to: 0 })
    }

    /// Sets the target of these jumps and discards the values that they test.
    pub(super) fn patch_jumps(&mut self, jumps: &[usize], index: usize) {
        for jump in jumps {
            self.discard_value(*jump);
            self.code[*jump].set_jump_target(index as u32);
        }
    }

    pub(super) fn patch_jumps_here(&mut self, jumps: &[usize]) {
        if !jumps.is_empty() {
            let here = self.here();
            self.patch_jumps(jumps, here);
        }
    }

    /// Turns a `TestValue` into a `Test`, which does not copy the value.
    pub(super) fn discard_value(&mut self, jump: usize) {
        if let Instruction::TestValue { b, when, to, .. } = self.code[jump] {
            self.code[jump] = Instruction::Test { b, when, to };
        }
    }

    pub(super) fn open_block(&mut self, is_loop: bool) {
        let breaks = is_loop.then(Vec::new);
        self.blocks.push(Block { locals: self.locals.len(), is_captured: false, breaks });
    }

    /// Ends the innermost block: its variables go out of scope, and its `break` statements jump here.
    pub(super) fn close_block(&mut self) {
        let block = self.blocks.pop().expect("a block is closed once, behind its opening");
        self.end_locals(block.locals);
        if block.is_captured {
            self.emit(Instruction::Close { a: block.locals as u8 });
        }
        self.free = self.locals.len();
        self.patch_jumps_here(&block.breaks.unwrap_or_default());
    }

    /// Declares the next register as a local variable. It must hold the value already.
    pub(super) fn declare(&mut self, name: StringId) {
        self.locals.push((name, self.code.len() as u32));
    }

    fn end_locals(&mut self, count: usize) {
        let to = self.code.len() as u32;
        for (register, (name, from)) in self.locals.drain(count..).enumerate() {
            self.closed_locals.push(LocalName {
                name,
                register: (count + register) as u8,
                from,
                to,
            });
        }
    }

    /// Marks the block of a variable as captured.
    pub(super) fn mark_captured(&mut self, register: usize) {
        if let Some(block) = self.blocks.iter_mut().rev().find(|block| block.locals <= register) {
            block.is_captured = true;
        }
    }

    pub(super) fn finish(mut self) -> Function {
        self.emit(Instruction::Return { a: 0, count: 1 });
        self.end_locals(0);
        Function {
            code: self.code.into(),
            lines: self.lines.into(),
            constants: self.constants.into(),
            captures: self.captures.into(),
            locals: self.closed_locals.into(),
            parameters: self.parameters,
            is_vararg: self.is_vararg,
            needs_arg_table: self.needs_arg_table,
            registers: self.registers.clamp(2, REGISTERS_MAX) as u8,
        }
    }
}
