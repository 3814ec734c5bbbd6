//! The errors that end a script, and the limits of a run.

use crate::Value;

/// The reason why a run was stopped. A script can catch `Raised` with `pcall`, and none of the others.
#[derive(Clone, Copy, Debug)]
pub enum Error {
    /// The value passed to `error()`, or the message of an error that the interpreter found. A host raises one with
    /// [`Lua::error`](crate::Lua::error) or with any value.
    Raised(Value),
    /// The run took more steps than [`Limits::steps`].
    TooManySteps,
    /// The run needed more memory than [`Limits::memory_bytes`].
    TooMuchMemory,
    /// Calls were nested deeper than [`Limits::depth`].
    TooDeep,
    /// A coroutine yields. This error never propagates out of a run.
    #[doc(hidden)]
    Yielded,
}

/// The limits of one run. All three are counted in the same way on every machine.
#[derive(Clone, Copy, Debug)]
pub struct Limits {
    /// The number of instructions, plus the steps that library functions count in proportion to their work.
    pub steps: u64,
    /// Bytes of the strings, tables and functions that exist at one time, as the interpreter counts them.
    pub memory_bytes: u64,
    /// The number of nested calls of Lua functions.
    pub depth: u32,
}
