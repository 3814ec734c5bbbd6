//! Operands: values of partly compiled expressions, and how they are put into registers. Lua's own compiler calls this
//! an `expdesc`.
//!
//! Instructions are emitted as late as possible: a constant may become part of the instruction that uses it, and an
//! instruction without a target (`Pending`) gets its register once the value is needed in one. `and`, `or` and
//! comparisons leave lists of jumps, which are patched when the targets for true and false are known.

use alloc::vec::Vec;
use core::mem;

use crate::{
    compile::builder::Builder,
    instruction::Instruction,
    value::{StringId, Value},
};

/// The location of a value.
#[derive(Clone, Copy, Debug)]
pub(super) enum Location {
    Nil,
    True,
    False,
    Number(f64),
    String(StringId),
    Local(u8),
    Upvalue(u8),
    Global(StringId),
    Field {
        table: u8,
        key: StringId,
    },
    Item {
        table: u8,
        item: u32,
    },
    Index {
        table: u8,
        key: u8,
    },
    /// The last instruction is a test, which jumps if the value is true.
    Jump(usize),
    /// The result of an instruction whose target register is not set yet.
    Pending(usize),
    Register(u8),
    Call(usize),
    Varargs(usize),
}

/// The value of an expression that was parsed.
#[derive(Debug)]
pub(super) struct Operand {
    pub(super) location: Location,
    /// Jumps that are taken when the value is true.
    pub(super) if_true: Vec<usize>,
    pub(super) if_false: Vec<usize>,
}

impl From<Location> for Operand {
    fn from(location: Location) -> Self {
        Self { location, if_true: Vec::new(), if_false: Vec::new() }
    }
}

impl Operand {
    pub(super) fn has_jumps(&self) -> bool {
        !self.if_true.is_empty() || !self.if_false.is_empty()
    }

    /// The number, if the operand is a numeric constant.
    pub(super) fn number(&self) -> Option<f64> {
        match self.location {
            Location::Number(number) if !self.has_jumps() => Some(number),
            _ => None,
        }
    }
}

impl Builder {
    /// Emits the instruction that reads a variable, field or result, unless the value is in a register already.
    pub(super) fn read(&mut self, operand: &mut Operand) {
        operand.location = match operand.location {
            Location::Local(register) => Location::Register(register),
            Location::Upvalue(b) => {
                Location::Pending(self.emit(Instruction::ReadUpvalue { a: 0, b }))
            }
            Location::Global(key) => {
                Location::Pending(self.emit(Instruction::ReadGlobal { a: 0, key }))
            }
            Location::Field { table, key } => {
                self.release(table);
                Location::Pending(self.emit(Instruction::ReadField { a: 0, b: table, key }))
            }
            Location::Item { table, item } => {
                self.release(table);
                Location::Pending(self.emit(Instruction::ReadItem { a: 0, b: table, item }))
            }
            Location::Index { table, key } => {
                self.release_both(table, key);
                Location::Pending(self.emit(Instruction::ReadIndex { a: 0, b: table, c: key }))
            }
            Location::Call(location) => match self.code[location] {
                Instruction::Call { a, .. } => Location::Register(a),
                _ => Location::Pending(location),
            },
            Location::Varargs(location) => {
                if let Instruction::Varargs { count, .. } = &mut self.code[location] {
                    *count = 2;
                }
                Location::Pending(location)
            }
            other => other,
        };
    }

    /// Puts a value into a register, unless its location is a jump.
    fn load_into(&mut self, operand: &mut Operand, a: u8) {
        self.read(operand);
        match operand.location {
            Location::Nil => self.emit_nil(a, 1),
            Location::True | Location::False => {
                let value = matches!(operand.location, Location::True);
                self.emit(Instruction::Boolean { a, value, skip: false });
            }
            Location::Number(number) => {
                let k = self.constant(Value::Number(number));
                self.emit(Instruction::Constant { a, k });
            }
            Location::String(text) => {
                self.emit(Instruction::String { a, text });
            }
            Location::Pending(location) => self.code[location].set_target(a),
            Location::Register(b) if b != a => {
                self.emit(Instruction::Move { a, b });
            }
            Location::Jump(_) => return,
            _ => {}
        }
        operand.location = Location::Register(a);
    }

    /// Puts the value into a register and patches its jumps.
    pub(super) fn put_in(&mut self, operand: &mut Operand, register: u8) {
        self.load_into(operand, register);
        let is_jump = matches!(operand.location, Location::Jump(_));
        if let Location::Jump(location) = operand.location {
            operand.if_true.push(location);
        }
        let if_true = mem::take(&mut operand.if_true);
        let if_false = mem::take(&mut operand.if_false);
        if !if_true.is_empty() || !if_false.is_empty() {
            let mut on_true = 0;
            let mut on_false = 0;
            let lacks_value =
                |jump: &usize| !matches!(self.code[*jump], Instruction::TestValue { .. });
            if if_true.iter().chain(&if_false).any(lacks_value) {
                let over = (!is_jump).then(|| self.jump());
                on_false = self.here();
                self.emit(Instruction::Boolean { a: register, value: false, skip: true });
                on_true = self.here();
                self.emit(Instruction::Boolean { a: register, value: true, skip: false });
                self.patch_jumps_here(over.as_slice());
            }
            let end = self.here();
            self.patch_value_jumps(&if_true, end, register, on_true);
            self.patch_value_jumps(&if_false, end, register, on_false);
        }
        operand.location = Location::Register(register);
    }

    /// Patches jumps: tests that copy the value jump to the end, others to the instruction that loads a boolean.
    fn patch_value_jumps(&mut self, jumps: &[usize], end: usize, register: u8, otherwise: usize) {
        for jump in jumps {
            match &mut self.code[*jump] {
                Instruction::TestValue { a, b, to, .. } => {
                    *a = register;
                    *to = end as u32;
                    if a == b {
                        self.discard_value(*jump);
                    }
                }
                other => other.set_jump_target(otherwise as u32),
            }
        }
    }

    /// Frees the register of a value that is about to be used.
    pub(super) fn release_operand(&mut self, operand: &Operand) {
        if let Location::Register(register) = operand.location {
            self.release(register);
        }
    }

    /// Puts the value into a new register.
    pub(super) fn put_in_next_register(&mut self, operand: &mut Operand) -> u8 {
        self.read(operand);
        self.release_operand(operand);
        let register = self.reserve(1);
        self.put_in(operand, register);
        register
    }

    /// Puts the value into a register, if it is not in one already.
    pub(super) fn put_in_any_register(&mut self, operand: &mut Operand) -> u8 {
        self.read(operand);
        if let Location::Register(register) = operand.location {
            if !operand.has_jumps() {
                return register;
            }
            if usize::from(register) >= self.locals.len() {
                self.put_in(operand, register);
                return register;
            }
        }
        self.put_in_next_register(operand)
    }

    /// Makes the value independent of pending jumps.
    pub(super) fn fix_value(&mut self, operand: &mut Operand) {
        if operand.has_jumps() {
            self.put_in_any_register(operand);
        } else {
            self.read(operand);
        }
    }

    /// Emits a jump that is taken if the value is false.
    pub(super) fn go_if_true(&mut self, operand: &mut Operand) {
        self.read(operand);
        let away = match operand.location {
            Location::True | Location::Number(_) | Location::String(_) => None,
            Location::Jump(location) => {
                self.code[location].invert();
                Some(location)
            }
            Location::False => Some(self.jump()),
            _ => Some(self.test(operand, false)),
        };
        operand.if_false.extend(away);
        let here = mem::take(&mut operand.if_true);
        self.patch_jumps_here(&here);
    }

    /// Emits a jump that is taken if the value is true.
    pub(super) fn go_if_false(&mut self, operand: &mut Operand) {
        self.read(operand);
        let away = match operand.location {
            Location::Nil | Location::False => None,
            Location::Jump(location) => Some(location),
            Location::True => Some(self.jump()),
            _ => Some(self.test(operand, true)),
        };
        operand.if_true.extend(away);
        let here = mem::take(&mut operand.if_false);
        self.patch_jumps_here(&here);
    }

    fn test(&mut self, operand: &mut Operand, when: bool) -> usize {
        if let Location::Pending(location) = operand.location
            && location + 1 == self.code.len()
            && let Instruction::Not { b, .. } = self.code[location]
        {
            self.remove_last();
            return self.emit(Instruction::Test { b, when: !when, to: 0 });
        }
        if !matches!(operand.location, Location::Register(_)) {
            let register = self.reserve(1);
            self.load_into(operand, register);
        }
        self.release_operand(operand);
        let Location::Register(b) = operand.location else {
            unreachable!("it was put into a register")
        };
        self.emit(Instruction::TestValue { a: b, b, when, to: 0 })
    }

    /// Compiles `not`. Constants and tests are inverted; other values need an instruction.
    pub(super) fn negate(&mut self, operand: &mut Operand) {
        self.read(operand);
        operand.location = match operand.location {
            Location::Nil | Location::False => Location::True,
            Location::True | Location::Number(_) | Location::String(_) => Location::False,
            Location::Jump(location) => {
                self.code[location].invert();
                Location::Jump(location)
            }
            _ => {
                if !matches!(operand.location, Location::Register(_)) {
                    let register = self.reserve(1);
                    self.load_into(operand, register);
                }
                self.release_operand(operand);
                let Location::Register(b) = operand.location else {
                    unreachable!("it was put into a register")
                };
                Location::Pending(self.emit(Instruction::Not { a: 0, b }))
            }
        };
        mem::swap(&mut operand.if_true, &mut operand.if_false);
        for jump in operand.if_true.iter().chain(&operand.if_false) {
            self.discard_value(*jump);
        }
    }

    /// Assigns the value to a variable.
    pub(super) fn store(&mut self, variable: Location, operand: &mut Operand) {
        if let Location::Local(register) = variable {
            self.release_operand(operand);
            return self.put_in(operand, register);
        }
        let c = self.put_in_any_register(operand);
        self.emit(match variable {
            Location::Upvalue(b) => Instruction::WriteUpvalue { a: c, b },
            Location::Global(key) => Instruction::WriteGlobal { a: c, key },
            Location::Field { table, key } => Instruction::WriteField { b: table, c, key },
            Location::Item { table, item } => Instruction::WriteItem { b: table, c, item },
            Location::Index { table, key } => Instruction::WriteIndex { a: table, b: key, c },
            other => unreachable!("{other:?} is no variable"),
        });
        self.release_operand(operand);
    }
}
