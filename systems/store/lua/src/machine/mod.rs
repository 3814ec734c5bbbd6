//! The virtual machine: the state of one run of a program, and the API by which a host accesses its values.
//!
//! ```text
//!   stack   [f] [arguments] [locals and temporary values ...] [g] [arguments] [...]
//!               └── frame of f: registers from `base` on ───┘     └── frame of g
//! ```
//! Lua functions call each other without using the stack of the thread. The interpreter calls itself only when a
//! library function or a metamethod calls back, as in `pcall` and `table.sort`, and this recursion is limited.

mod access;
mod arithmetic;
mod call;
mod coroutine;
mod error_messages;
mod execute;
mod slow_path;

use alloc::{string::String, vec, vec::Vec};

use self::coroutine::ActiveCoroutine;
pub(crate) use self::{
    arithmetic::Arithmetic,
    call::{Call, ReturnValues},
    coroutine::Coroutine,
};
use crate::{
    Error, Limits, Program,
    heap::Heap,
    library::{self, Settings},
    value::{ClosureId, TableId, Value},
};

/// The functions that the embedding program provides to a script.
pub trait Host {
    /// Calls the function with the number that was given to [`Value::host`].
    ///
    /// Values that the host creates live as long as the script can reach them. A value that is needed in later calls
    /// must be stored in a global, or in a table that a global refers to.
    ///
    /// # Errors
    /// The error that the function raises. The script can catch [`Error::Raised`].
    fn call(&mut self, function: u16, lua: &mut Lua, arguments: &[Value]) -> Result<Value, Error>;
}

/// The number of registers that an instruction can address. The stack holds at least this many values above the base of
/// each frame, so no access needs a bounds check.
const WINDOW: usize = 256;

/// The stack frame of a Lua function.
#[derive(Clone, Copy, Debug)]
struct Frame {
    closure: ClosureId,
    function: u32,
    /// The index of the next instruction.
    next: u32,
    /// The index of its first register on the stack.
    base: u32,
    /// The index on the stack to which its results are copied.
    results_base: u32,
    /// The number of extra arguments, which are right below `base`.
    varargs: u32,
    /// One more than the number of results that the caller needs; 0 means all.
    results: u8,
    /// The caller is the library or the host, so the results go to `return_values`.
    is_entry: bool,
    /// It was called by a tail call and has replaced the frame of its caller.
    is_tail: bool,
}

/// One run of a [`Program`]. All of the script's values are freed with it. A clone continues independently.
#[derive(Clone, Debug)]
pub struct Lua {
    pub(crate) heap: Heap,
    stack: Vec<Value>,
    frames: Vec<Frame>,
    /// Open upvalues, in ascending order: their index on the stack, and their id in the heap.
    open: Vec<(u32, u32)>,
    /// The results of the last function that was called from the library or the host.
    pub(crate) return_values: Vec<Value>,
    /// Values that are protected from garbage collection because a library function needs them while it calls other
    /// functions.
    pub(crate) pinned: Vec<Value>,
    /// Values that the host needs until the end.
    kept: Vec<Value>,
    /// The coroutines that run, the innermost one last.
    active: Vec<ActiveCoroutine>,
    /// The first free index of the stack.
    free: usize,
    /// The end of a list of values whose length is not part of the instruction.
    top: usize,
    /// The current recursion depth of the interpreter.
    nested: u32,
    depth_max: usize,
    /// True while a library function is running, in which case error messages have no line number.
    is_in_library: bool,
    /// The line on which the last error was raised.
    raised_at: Option<u32>,
    pub(crate) settings: Settings,
}

impl Lua {
    /// Prepares a run of a program. Its only globals are those of the library.
    #[must_use]
    pub fn new(program: &Program, limits: Limits) -> Self {
        Self {
            heap: Heap::new(program.script.clone(), limits),
            stack: vec![Value::Nil; WINDOW + 32],
            frames: Vec::with_capacity(8),
            open: Vec::new(),
            return_values: Vec::new(),
            pinned: Vec::new(),
            kept: Vec::new(),
            active: Vec::new(),
            free: 0,
            top: 0,
            nested: 0,
            depth_max: limits.depth as usize,
            is_in_library: false,
            raised_at: None,
            settings: Settings::default(),
        }
    }

    /// Runs the program and returns its results.
    ///
    /// # Errors
    /// The reason why it was stopped; [`raised_at`](Self::raised_at) returns the line.
    pub fn run(&mut self, host: &mut dyn Host) -> Result<Vec<Value>, Error> {
        let main = self.heap.script.chunk.functions.len() - 1;
        let closure = self.heap.closure(0, main as u32, [].into())?;
        self.call_value(host, Value::Closure(closure), &[])?;
        Ok(core::mem::take(&mut self.return_values))
    }

    /// Calls a function and returns its results.
    ///
    /// # Errors
    /// As for [`run`](Self::run).
    pub fn call_function(
        &mut self,
        host: &mut dyn Host,
        function: Value,
        arguments: &[Value],
    ) -> Result<Vec<Value>, Error> {
        self.call_value(host, function, arguments)?;
        Ok(core::mem::take(&mut self.return_values))
    }

    /// Keeps a value, such as a function that the host calls later, until the end of this run.
    pub fn keep(&mut self, value: Value) {
        self.kept.push(value);
    }

    /// Chooses whether a missing field of a table is an error for scripts, as a missing global is.
    pub fn set_strict(&mut self, table: TableId, is_strict: bool) {
        self.heap.at_mut(table).metatable = is_strict.then_some(library::GLOBALS_META);
    }

    /// Hides the globals of the library from code that runs now.
    pub fn hide_library(&mut self) {
        self.heap.at_mut(library::GLOBALS).unbuilt_library = None;
    }

    /// Makes the globals of the library available again.
    pub fn show_library(&mut self) {
        self.heap.at_mut(library::GLOBALS).unbuilt_library = Some(0);
    }

    /// The line on which the last error was raised, if a Lua function was running.
    #[must_use]
    pub const fn raised_at(&self) -> Option<u32> {
        self.raised_at
    }

    /// The remaining steps of [`Limits::steps`].
    #[must_use]
    pub const fn steps_left(&self) -> u64 {
        self.heap.steps_left
    }

    /// Makes the run fail with [`Error::TooMuchMemory`] if it builds a string longer than about `bytes_max`. A string's
    /// steps are charged only after it is built, so without this limit a few steps could take a long time.
    pub const fn limit_new_strings(&mut self, bytes_max: u64) {
        self.heap.string_bytes_max = bytes_max;
    }

    /// Lets memory outside of values count towards [`Limits::memory_bytes`] too: the unfinished result of `gsub` and
    /// `load` while they call a function, loaded chunks, and what the host [holds](Self::hold).
    pub fn count_held_memory(&mut self) {
        self.heap.held_bytes.get_or_insert(0);
    }

    /// Counts memory that the host is about to allocate and keeps until the end of the run.
    ///
    /// # Errors
    /// [`Error::TooMuchMemory`] if it does not fit.
    pub fn hold(&mut self, bytes: u64) -> Result<(), Error> {
        self.heap.hold(bytes)
    }

    /// Replaces the remaining steps, for example in a clone.
    pub const fn set_steps_left(&mut self, steps: u64) {
        self.heap.steps_left = steps;
    }

    /// The approximate memory that a clone takes. Unlike [`Limits::memory_bytes`], this includes the slots of freed
    /// values.
    #[must_use]
    pub fn size_bytes(&self) -> u64 {
        let counted = self.heap.used_bytes + self.heap.held_bytes.unwrap_or(0);
        counted + (self.heap.slot_bytes() + size_of_val(&*self.stack)) as u64
    }

    /// Seeds `math.random`. Without a seed, each run draws the same numbers as a Redis server that has just started.
    pub fn seed(&mut self, seed: i32) {
        self.settings.random.seed(seed);
    }

    /// Adds the `coroutine` library, which is not loaded by default.
    ///
    /// # Errors
    /// A limit of the run is reached.
    pub fn add_coroutines(&mut self) -> Result<(), Error> {
        let table = self.heap.table(0, 0)?;
        let built = self.heap.at_mut(table);
        built.unbuilt_library = Some(library::COROUTINES);
        built.is_readonly = true;
        self.set_global("coroutine", Value::Table(table))
    }

    /// Counts steps for work that the host does for the script.
    ///
    /// # Errors
    /// [`Error::TooManySteps`] if none are left.
    pub fn charge(&mut self, steps: u64) -> Result<(), Error> {
        self.heap.charge(steps)
    }

    /// Creates a string.
    ///
    /// # Errors
    /// A limit of the run is reached.
    pub fn string(&mut self, bytes: &[u8]) -> Result<Value, Error> {
        self.heap.string(bytes)
    }

    /// Creates a string without copying its bytes.
    ///
    /// # Errors
    /// A limit of the run is reached.
    pub fn string_from(&mut self, bytes: Vec<u8>) -> Result<Value, Error> {
        self.heap.string_from(bytes)
    }

    /// The bytes of a string; `None` for a number, unlike in [`text`](Self::text).
    #[must_use]
    pub fn bytes(&self, value: Value) -> Option<&[u8]> {
        match value {
            Value::String(string) => Some(self.heap.bytes(string)),
            _ => None,
        }
    }

    /// The bytes of a string, or of a number converted to a string like `tostring` does.
    #[must_use]
    pub fn text(&self, value: Value) -> Option<Vec<u8>> {
        match value {
            Value::String(string) => Some(self.heap.bytes(string).into()),
            Value::Number(number) => {
                let mut text = Vec::new();
                crate::number::write(&mut text, number);
                Some(text)
            }
            _ => None,
        }
    }

    /// Converts bytes to text for a new string, replacing invalid UTF-8.
    ///
    /// # Errors
    /// [`Error::TooMuchMemory`] if that string would not fit.
    pub fn lossy_text(&self, bytes: &[u8]) -> Result<String, Error> {
        self.heap.lossy_text(bytes)
    }

    /// Creates a table.
    ///
    /// # Errors
    /// A limit of the run is reached.
    pub fn table(&mut self) -> Result<TableId, Error> {
        self.heap.table(0, 0)
    }

    /// Creates a table with these items, from index 1 on.
    ///
    /// # Errors
    /// A limit of the run is reached.
    pub fn list(&mut self, items: &[Value]) -> Result<TableId, Error> {
        let table = self.heap.table(items.len(), 0)?;
        items.iter().try_for_each(|item| self.heap.push(table, *item))?;
        Ok(table)
    }

    /// Appends an item to a table.
    ///
    /// # Errors
    /// A limit of the run is reached.
    pub fn push(&mut self, table: TableId, value: Value) -> Result<(), Error> {
        self.heap.push(table, value)
    }

    /// An item of a table, counted from 1, without metamethods; `nil` if there is none.
    #[must_use]
    pub fn item(&self, table: TableId, item: u32) -> Value {
        self.heap.at(table).item(item)
    }

    /// The length of a table, like `#` in Lua.
    #[must_use]
    pub fn length(&self, table: TableId) -> usize {
        self.heap.at(table).length()
    }

    /// A field of a table, without metamethods; `nil` if there is none.
    ///
    /// # Errors
    /// A limit of the run is reached.
    pub fn field(&mut self, table: TableId, name: &str) -> Result<Value, Error> {
        let name = self.heap.name(name.as_bytes())?;
        self.build(table)?;
        Ok(self.heap.at(table).name(name))
    }

    /// Sets a field of a table, even of a read-only one.
    ///
    /// # Errors
    /// A limit of the run is reached.
    pub fn set_field(&mut self, table: TableId, name: &str, value: Value) -> Result<(), Error> {
        let name = self.heap.name(name.as_bytes())?;
        self.heap.set(table, Value::String(name), value)
    }

    /// Sets the value of any key. `nil` and NaN are not valid keys and are ignored.
    ///
    /// # Errors
    /// A limit of the run is reached.
    pub fn set(&mut self, table: TableId, key: Value, value: Value) -> Result<(), Error> {
        match key {
            Value::Nil => Ok(()),
            Value::Number(number) if number.is_nan() => Ok(()),
            key => self.heap.set(table, key, value),
        }
    }

    /// The entry after a key in the order of `pairs`, or the first entry if the key is `nil`. Returns `None` after the
    /// last entry.
    #[must_use]
    pub fn next(&self, table: TableId, key: Value) -> Option<(Value, Value)> {
        let (_, key, value) = self.heap.at(table).next(key)?;
        (!key.is_nil()).then_some((key, value))
    }

    /// Makes a table read-only for scripts, even by `rawset`.
    pub fn protect(&mut self, table: TableId) {
        self.heap.at_mut(table).is_readonly = true;
    }

    /// Sets a global variable, which scripts cannot change.
    ///
    /// # Errors
    /// A limit of the run is reached.
    pub fn set_global(&mut self, name: &str, value: Value) -> Result<(), Error> {
        self.set_field(library::GLOBALS, name, value)
    }

    /// Creates an error for a host function to raise. The position of the call precedes the message.
    pub fn error(&mut self, message: &str) -> Error {
        let mut text = self.position(1);
        text.extend_from_slice(message.as_bytes());
        self.raise(text)
    }

    /// Creates an error from a position and the script's message, which is a string or a number.
    pub(crate) fn raise_at(&mut self, mut position: Vec<u8>, message: Value) -> Error {
        match self.bytes(message) {
            Some(bytes) if bytes.len() as u64 > self.heap.bytes_left() => {
                return Error::TooMuchMemory;
            }
            Some(bytes) => position.extend_from_slice(bytes),
            None => position.extend(self.text(message).unwrap_or_default()),
        }
        self.raise(position)
    }

    /// Creates an error without a position.
    pub(crate) fn raise(&mut self, text: Vec<u8>) -> Error {
        match self.heap.string_from(text) {
            Ok(text) => Error::Raised(text),
            Err(error) => error,
        }
    }

    /// Adds the functions to a table of the library on its first use. Returns true if this was the first use.
    pub(crate) fn build(&mut self, table: TableId) -> Result<bool, Error> {
        match self.heap.at_mut(table).unbuilt_library.take() {
            Some(library) => library::build(&mut self.heap, table, library).map(|()| true),
            None => Ok(false),
        }
    }
}
