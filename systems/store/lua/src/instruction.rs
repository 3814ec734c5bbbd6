//! The instructions of the virtual machine. Each has eight bytes and works on registers.
//!
//! A function has up to 250 registers, which hold its locals and temporary values. `a` is the result register, `b` and
//! `c` are the operand registers, `k` is the index of a constant of the function, and `key` is an interned string. A
//! test and the jump that follows it are one instruction; `to` is the target of the jump.

use crate::value::StringId;

/// One instruction.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Instruction {
    Move {
        a: u8,
        b: u8,
    },
    Constant {
        a: u8,
        k: u32,
    },
    String {
        a: u8,
        text: StringId,
    },
    /// Sets the registers from `a` to `b` to `nil`.
    Nil {
        a: u8,
        b: u8,
    },
    /// Sets `a` to a boolean and skips the next instruction if `skip` is set.
    Boolean {
        a: u8,
        value: bool,
        skip: bool,
    },
    ReadUpvalue {
        a: u8,
        b: u8,
    },
    WriteUpvalue {
        a: u8,
        b: u8,
    },
    ReadGlobal {
        a: u8,
        key: StringId,
    },
    WriteGlobal {
        a: u8,
        key: StringId,
    },
    /// `a = b.key`
    ReadField {
        a: u8,
        b: u8,
        key: StringId,
    },
    /// `a = b[item]`
    ReadItem {
        a: u8,
        b: u8,
        item: u32,
    },
    /// `a = b[c]`
    ReadIndex {
        a: u8,
        b: u8,
        c: u8,
    },
    /// `b.key = c`
    WriteField {
        b: u8,
        c: u8,
        key: StringId,
    },
    /// `b[item] = c`
    WriteItem {
        b: u8,
        c: u8,
        item: u32,
    },
    /// `a[b] = c`
    WriteIndex {
        a: u8,
        b: u8,
        c: u8,
    },
    /// `a = b.key` and `a + 1 = b`, for `b:key(...)`.
    Method {
        a: u8,
        b: u8,
        key: StringId,
    },
    NewTable {
        a: u8,
        items: u16,
        fields: u16,
    },
    /// Stores the `count` registers after `a` in the table, starting at item `first`. If `is_open`, stores all
    /// registers up to the top.
    Items {
        a: u8,
        count: u8,
        is_open: bool,
        first: u32,
    },
    Add {
        a: u8,
        b: u8,
        c: u8,
    },
    Subtract {
        a: u8,
        b: u8,
        c: u8,
    },
    Multiply {
        a: u8,
        b: u8,
        c: u8,
    },
    Divide {
        a: u8,
        b: u8,
        c: u8,
    },
    Modulo {
        a: u8,
        b: u8,
        c: u8,
    },
    Power {
        a: u8,
        b: u8,
        c: u8,
    },
    AddConstant {
        a: u8,
        b: u8,
        k: u8,
    },
    SubtractConstant {
        a: u8,
        b: u8,
        k: u8,
    },
    MultiplyConstant {
        a: u8,
        b: u8,
        k: u8,
    },
    DivideConstant {
        a: u8,
        b: u8,
        k: u8,
    },
    ModuloConstant {
        a: u8,
        b: u8,
        k: u8,
    },
    Negate {
        a: u8,
        b: u8,
    },
    Not {
        a: u8,
        b: u8,
    },
    Length {
        a: u8,
        b: u8,
    },
    /// `a = b .. (b + 1) .. [...] .. c`
    Concat {
        a: u8,
        b: u8,
        c: u8,
    },
    Jump {
        to: u32,
    },
    /// Jumps if the truth of `b` equals `when`.
    Test {
        b: u8,
        when: bool,
        to: u32,
    },
    /// Like `Test`, but also copies `b` to `a` if it jumps: the tested value is then the value of the expression.
    TestValue {
        a: u8,
        b: u8,
        when: bool,
        to: u32,
    },
    Equal {
        b: u8,
        c: u8,
        when: bool,
        to: u32,
    },
    Less {
        b: u8,
        c: u8,
        when: bool,
        to: u32,
    },
    LessEqual {
        b: u8,
        c: u8,
        when: bool,
        to: u32,
    },
    EqualConstant {
        b: u8,
        k: u8,
        when: bool,
        to: u32,
    },
    /// `b < k`
    LessConstant {
        b: u8,
        k: u8,
        when: bool,
        to: u32,
    },
    LessEqualConstant {
        b: u8,
        k: u8,
        when: bool,
        to: u32,
    },
    /// `b > k`
    GreaterConstant {
        b: u8,
        k: u8,
        when: bool,
        to: u32,
    },
    GreaterEqualConstant {
        b: u8,
        k: u8,
        when: bool,
        to: u32,
    },
    /// Calls the function in `a` with the arguments in the following registers. `arguments` and `results` are each a
    /// count plus one; 0 means all values up to the top.
    Call {
        a: u8,
        arguments: u8,
        results: u8,
    },
    TailCall {
        a: u8,
        arguments: u8,
    },
    /// `count` as in `Call`.
    Return {
        a: u8,
        count: u8,
    },
    /// Checks that `a`, `a + 1` and `a + 2` hold the start, the limit and the step of a loop.
    NumericForPrepare {
        a: u8,
        to: u32,
    },
    NumericForLoop {
        a: u8,
        to: u32,
    },
    /// Calls the iterator in `a` with `a + 1` and `a + 2`, stores `count` results from `a + 3` on, and jumps if the
    /// first is not `nil`.
    GenericForLoop {
        a: u8,
        count: u8,
        to: u32,
    },
    /// Closes the upvalues that still refer to registers from `a` on.
    Close {
        a: u8,
    },
    Closure {
        a: u8,
        function: u32,
    },
    /// `count` as in `Call`.
    Varargs {
        a: u8,
        count: u8,
    },
}

impl Instruction {
    /// The target of a jump or test.
    fn target_mut(&mut self) -> Option<&mut u32> {
        match self {
            Self::Jump { to }
            | Self::Test { to, .. }
            | Self::TestValue { to, .. }
            | Self::Equal { to, .. }
            | Self::Less { to, .. }
            | Self::LessEqual { to, .. }
            | Self::EqualConstant { to, .. }
            | Self::LessConstant { to, .. }
            | Self::LessEqualConstant { to, .. }
            | Self::GreaterConstant { to, .. }
            | Self::GreaterEqualConstant { to, .. }
            | Self::NumericForPrepare { to, .. }
            | Self::NumericForLoop { to, .. }
            | Self::GenericForLoop { to, .. } => Some(to),
            _ => None,
        }
    }

    /// The target of a jump or test.
    pub(crate) fn target(mut self) -> Option<u32> {
        self.target_mut().copied()
    }

    /// Sets the target of a jump or test.
    pub(crate) fn set_jump_target(&mut self, index: u32) {
        *self.target_mut().expect("only jumps are led anywhere") = index;
    }

    /// Inverts the condition of a test.
    pub(crate) fn invert(&mut self) {
        match self {
            Self::Test { when, .. }
            | Self::TestValue { when, .. }
            | Self::Equal { when, .. }
            | Self::Less { when, .. }
            | Self::LessEqual { when, .. }
            | Self::EqualConstant { when, .. }
            | Self::LessConstant { when, .. }
            | Self::LessEqualConstant { when, .. }
            | Self::GreaterConstant { when, .. }
            | Self::GreaterEqualConstant { when, .. } => *when = !*when,
            other => unreachable!("{other:?} is no test"),
        }
    }

    /// Sets the register of the result, for an instruction that was emitted before its target was known.
    pub(crate) fn set_target(&mut self, register: u8) {
        match self {
            Self::ReadUpvalue { a, .. }
            | Self::ReadGlobal { a, .. }
            | Self::ReadField { a, .. }
            | Self::ReadItem { a, .. }
            | Self::ReadIndex { a, .. }
            | Self::NewTable { a, .. }
            | Self::Add { a, .. }
            | Self::Subtract { a, .. }
            | Self::Multiply { a, .. }
            | Self::Divide { a, .. }
            | Self::Modulo { a, .. }
            | Self::Power { a, .. }
            | Self::AddConstant { a, .. }
            | Self::SubtractConstant { a, .. }
            | Self::MultiplyConstant { a, .. }
            | Self::DivideConstant { a, .. }
            | Self::ModuloConstant { a, .. }
            | Self::Negate { a, .. }
            | Self::Not { a, .. }
            | Self::Length { a, .. }
            | Self::Concat { a, .. }
            | Self::TestValue { a, .. }
            | Self::Closure { a, .. }
            | Self::Varargs { a, .. } => *a = register,
            other => unreachable!("{other:?} has no result to send elsewhere"),
        }
    }
}
