//! Multiple results and multiple assignment: adjusts the number of values to the number that is needed.

use crate::{
    compile::{
        builder::Builder,
        operand::{Location, Operand},
    },
    instruction::Instruction,
};

impl Builder {
    /// If the operand is a call or `...`, requests all its results in the next registers.
    pub(super) fn open_results(&mut self, operand: &mut Operand) -> bool {
        if operand.has_jumps() {
            return false;
        }
        let free = self.free as u8;
        match operand.location {
            Location::Call(index) => {
                if let Instruction::Call { results, .. } = &mut self.code[index] {
                    *results = 0;
                }
                true
            }
            Location::Varargs(index) => {
                self.code[index] = Instruction::Varargs { a: free, count: 0 };
                self.reserve(1);
                true
            }
            _ => false,
        }
    }

    /// Adjusts `count` expressions, the last of which is not in a register yet, to `wanted` values.
    pub(super) fn adjust(&mut self, wanted: usize, count: usize, last: &mut Operand) {
        let missing = (wanted + 1).saturating_sub(count);
        match last.location {
            Location::Call(index) if !last.has_jumps() => {
                if let Instruction::Call { results, .. } = &mut self.code[index] {
                    *results = (missing + 1) as u8;
                }
                // The first result is stored in the register of the function.
                self.reserve(missing.saturating_sub(1));
            }
            Location::Varargs(index) if !last.has_jumps() => {
                self.code[index] =
                    Instruction::Varargs { a: self.free as u8, count: (missing + 1) as u8 };
                self.reserve(missing.max(1));
            }
            _ => {
                self.put_in_next_register(last);
                if wanted > count {
                    let first = self.reserve(wanted - count);
                    self.emit_nil(first, wanted - count);
                }
            }
        }
        self.free -= count.saturating_sub(wanted);
    }

    /// In `a[i], i = ...` the first assignment uses the old `i`: variables to the left get a copy of the register.
    pub(super) fn copy_if_overwritten(&mut self, variables: &mut [Location], register: u8) {
        let copy = self.free as u8;
        let mut is_needed = false;
        for variable in variables {
            match variable {
                Location::Field { table, .. } | Location::Item { table, .. }
                    if *table == register =>
                {
                    *table = copy;
                    is_needed = true;
                }
                Location::Index { table, key } => {
                    for register_in_use in [table, key] {
                        if *register_in_use == register {
                            *register_in_use = copy;
                            is_needed = true;
                        }
                    }
                }
                _ => {}
            }
        }
        if is_needed {
            self.emit(Instruction::Move { a: copy, b: register });
            self.reserve(1);
        }
    }
}
