//! The heap, which stores the strings, tables, closures and upvalues of a run. A value refers to them by id.
//!
//! The heap is dropped with its run, so reference cycles are no problem. It also counts the bytes and steps of the run.

mod collect;
mod strings;
pub(crate) mod table;

use alloc::{boxed::Box, string::String, sync::Arc, vec::Vec};
use core::{char::REPLACEMENT_CHARACTER, str::Utf8Chunk};

use crate::{
    Error, Limits, compile,
    heap::{strings::StringBytes, table::Table},
    library,
    machine::Coroutine,
    names::{self, Index},
    program::{Chunk, Script},
    value::{ClosureId, LibraryId, StringId, TableId, Value},
};

/// A closure: a function with its captured variables.
#[derive(Clone, Debug)]
pub(crate) struct Closure {
    /// The id of the function's chunk.
    pub(crate) chunk: u32,
    pub(crate) function: u32,
    /// The ids of its upvalues.
    pub(crate) upvalues: Box<[u32]>,
    pub(crate) is_marked: bool,
}

/// The chunk id of a closure whose function belongs to the library.
pub(crate) const LIBRARY: u32 = u32::MAX;

/// An upvalue: a captured variable.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Upvalue {
    /// The variable is still on the stack, at this index.
    Open(u32),
    /// The scope of the variable has ended, and this is its value.
    Closed(Value),
}

/// The heap of a run.
#[derive(Clone, Debug)]
pub(crate) struct Heap {
    pub(crate) script: Arc<Script>,
    /// Chunks that `loadstring` has compiled. Their ids begin at 1, since 0 is the script.
    loaded: Vec<Arc<Chunk>>,
    /// The first id of a string that was created by the run. Smaller ids are names of the library and the script.
    first_string: u32,
    strings: Vec<StringBytes>,
    free_strings: Vec<u32>,
    index: Index,
    pub(crate) tables: Vec<Table>,
    free_tables: Vec<u32>,
    pub(crate) closures: Vec<Closure>,
    free_closures: Vec<u32>,
    pub(crate) upvalues: Vec<Upvalue>,
    free_upvalues: Vec<u32>,
    pub(crate) coroutines: Vec<Coroutine>,
    free_coroutines: Vec<u32>,
    /// Strings in the instructions of `loadstring` chunks, which are never freed.
    pinned: Vec<StringId>,
    pub(crate) used_bytes: u64,
    /// The memory limit, less what is held.
    bytes_max: u64,
    /// See [`Heap::hold`]; `None` if such memory is not counted.
    pub(crate) held_bytes: Option<u64>,
    /// See [`Lua::limit_new_strings`](crate::Lua::limit_new_strings).
    pub(crate) string_bytes_max: u64,
    /// The bytes in use that trigger the next garbage collection.
    collect_at_bytes: u64,
    pub(crate) steps_left: u64,
}

impl Heap {
    pub(crate) fn new(script: Arc<Script>, limits: Limits) -> Self {
        let mut tables = Vec::with_capacity(library::TABLES + 8);
        tables.resize_with(library::TABLES, Table::default);
        library::prepare(&mut tables);
        Self {
            first_string: script.names.end(),
            loaded: Vec::new(),
            script,
            strings: Vec::new(),
            free_strings: Vec::new(),
            index: Index::default(),
            tables,
            free_tables: Vec::new(),
            closures: Vec::new(),
            free_closures: Vec::new(),
            upvalues: Vec::new(),
            free_upvalues: Vec::new(),
            coroutines: Vec::new(),
            free_coroutines: Vec::new(),
            pinned: Vec::new(),
            used_bytes: 0,
            bytes_max: limits.memory_bytes,
            held_bytes: None,
            string_bytes_max: u64::MAX,
            collect_at_bytes: collect::FIRST_BYTES.min(limits.memory_bytes / 2),
            steps_left: limits.steps,
        }
    }

    /// The memory of all slots, free or not.
    pub(crate) fn slot_bytes(&self) -> usize {
        size_of_val(&*self.strings)
            + size_of_val(&*self.tables)
            + size_of_val(&*self.closures)
            + size_of_val(&*self.upvalues)
            + size_of_val(&*self.coroutines)
    }

    /// A compiled chunk.
    pub(crate) fn chunk(&self, number: u32) -> &Arc<Chunk> {
        match number.checked_sub(1) {
            None => &self.script.chunk,
            Some(index) => &self.loaded[index as usize],
        }
    }

    /// Adds a compiled chunk and returns its id.
    pub(crate) fn add_chunk(&mut self, chunk: Chunk) -> u32 {
        self.loaded.push(Arc::new(chunk));
        self.loaded.len() as u32
    }

    /// Counts steps.
    #[inline]
    pub(crate) fn charge(&mut self, steps: u64) -> Result<(), Error> {
        match self.steps_left.checked_sub(steps) {
            Some(left) => {
                self.steps_left = left;
                Ok(())
            }
            None => {
                self.steps_left = 0;
                Err(Error::TooManySteps)
            }
        }
    }

    /// Counts bytes that are about to be allocated.
    #[inline]
    pub(crate) fn grow(&mut self, bytes: u64) -> Result<(), Error> {
        self.used_bytes = self.used_bytes.saturating_add(bytes);
        if self.used_bytes > self.bytes_max { Err(Error::TooMuchMemory) } else { Ok(()) }
    }

    /// Counts memory outside of the heap, until it is released. Unlike [`Heap::grow`], this outlasts a collection.
    pub(crate) fn hold(&mut self, bytes: u64) -> Result<(), Error> {
        let Some(held_bytes) = &mut self.held_bytes else {
            return Ok(());
        };
        if self.used_bytes.saturating_add(bytes) > self.bytes_max {
            return Err(Error::TooMuchMemory);
        }
        *held_bytes += bytes;
        self.bytes_max -= bytes;
        if self.collect_at_bytes > self.bytes_max {
            self.collect_at_bytes = self.used_bytes.midpoint(self.bytes_max);
        }
        Ok(())
    }

    /// Releases bytes that were counted as held outside the heap.
    pub(crate) const fn release(&mut self, bytes: u64) {
        if let Some(held_bytes) = &mut self.held_bytes {
            *held_bytes -= bytes;
            self.bytes_max += bytes;
        }
    }

    /// The memory limit, less what is held.
    pub(crate) const fn bytes_max(&self) -> u64 {
        self.bytes_max
    }

    /// Converts bytes to UTF-8 text for a new string. Each invalid byte expands to three bytes, so the length is
    /// checked first.
    pub(crate) fn lossy_text(&self, bytes: &[u8]) -> Result<String, Error> {
        let length = |chunk: Utf8Chunk<'_>| {
            chunk.valid().len()
                + if chunk.invalid().is_empty() { 0 } else { REPLACEMENT_CHARACTER.len_utf8() }
        };
        if bytes.utf8_chunks().map(|chunk| length(chunk) as u64).sum::<u64>() > self.bytes_left() {
            return Err(Error::TooMuchMemory);
        }
        Ok(String::from_utf8_lossy(bytes).into_owned())
    }

    /// How long a string that is being built may become.
    pub(crate) fn bytes_left(&self) -> u64 {
        self.bytes_max.saturating_sub(self.used_bytes).min(self.string_bytes_max)
    }

    /// The bytes of a string.
    #[inline]
    pub(crate) fn bytes(&self, string: StringId) -> &[u8] {
        match string.0.checked_sub(self.first_string) {
            Some(index) => self.strings[index as usize].bytes(),
            None => self.script.names.text(string),
        }
    }

    /// Creates a string.
    pub(crate) fn string(&mut self, bytes: &[u8]) -> Result<Value, Error> {
        self.grow(StringBytes::cost(bytes.len()))?;
        self.charge(1 + bytes.len() as u64 / 32)?;
        Ok(Value::String(self.add_string(StringBytes::new(bytes))))
    }

    /// Creates a string without copying its bytes.
    pub(crate) fn string_from(&mut self, bytes: Vec<u8>) -> Result<Value, Error> {
        self.grow(StringBytes::cost(bytes.len()))?;
        self.charge(1 + bytes.len() as u64 / 32)?;
        Ok(Value::String(self.add_string(StringBytes::from_vec(bytes))))
    }

    /// Creates a string from a part of another one.
    pub(crate) fn substring(
        &mut self,
        string: StringId,
        start: usize,
        end: usize,
    ) -> Result<Value, Error> {
        self.grow(StringBytes::cost(end - start))?;
        self.charge(1 + (end - start) as u64 / 32)?;
        let text = StringBytes::new(&self.bytes(string)[start..end]);
        Ok(Value::String(self.add_string(text)))
    }

    #[inline]
    fn add_string(&mut self, text: StringBytes) -> StringId {
        if let Some(index) = self.free_strings.pop() {
            self.strings[index as usize] = text;
            return StringId(self.first_string + index);
        }
        self.strings.push(text);
        StringId(self.first_string + self.strings.len() as u32 - 1)
    }

    /// Interns a string: returns the id that all strings with the same bytes share, by which tables compare their keys.
    #[inline]
    pub(crate) fn intern(&mut self, string: StringId) -> Result<StringId, Error> {
        let Some(index) = string.0.checked_sub(self.first_string) else {
            return Ok(string);
        };
        match self.strings[index as usize].name {
            Some(name) => Ok(name),
            None => self.intern_new(string),
        }
    }

    fn intern_new(&mut self, string: StringId) -> Result<StringId, Error> {
        let bytes = self.bytes(string);
        let hash = names::hash(bytes);
        let length = bytes.len() as u64;
        let static_name = self.script.names.find(hash, bytes);
        let (static_name, probes) = match static_name {
            Some(name) => (Some(name), 0),
            None => self.index.find(hash, |name| self.bytes(name) == bytes),
        };
        let name = static_name.unwrap_or_else(|| {
            self.index.insert(hash, string);
            string
        });
        self.strings[(string.0 - self.first_string) as usize].name = Some(name);
        // Hash collisions are charged to the script that causes them.
        self.charge(probes + length / 32)?;
        Ok(name)
    }

    /// Interns a string with these bytes.
    pub(crate) fn name(&mut self, bytes: &[u8]) -> Result<StringId, Error> {
        if let Some(name) = self.script.names.find(names::hash(bytes), bytes) {
            return Ok(name);
        }
        match self.string(bytes)? {
            Value::String(string) => self.intern(string),
            other => unreachable!("{other:?} was made as a string"),
        }
    }

    /// Converts a value to a table key, by interning strings.
    #[inline]
    pub(crate) fn key(&mut self, key: Value) -> Result<Value, Error> {
        match key {
            Value::String(string) => self.intern(string).map(Value::String),
            other => Ok(other),
        }
    }

    /// True if both values are equal by `==`, without metamethods.
    #[inline]
    pub(crate) fn is_equal(&mut self, one: Value, other: Value) -> bool {
        match (one, other) {
            (Value::String(one), Value::String(other)) => {
                one == other || self.is_same_string(one, other)
            }
            _ => one.is_same(other),
        }
    }

    fn is_same_string(&mut self, one: StringId, other: StringId) -> bool {
        if one.0.max(other.0) < self.first_string {
            return false;
        }
        let one = self.bytes(one);
        let other = self.bytes(other);
        let is_equal = one == other;
        let steps = if one.len() == other.len() { one.len() as u64 / 64 } else { 0 };
        self.steps_left = self.steps_left.saturating_sub(steps);
        is_equal
    }

    /// Creates an empty table with the given capacity.
    pub(crate) fn table(&mut self, items: usize, fields: usize) -> Result<TableId, Error> {
        self.grow(Table::BYTES)?;
        self.charge(3)?;
        let mut table = Table::default();
        if items > 0 {
            table.items.reserve_exact(items);
        }
        if fields > 0 {
            table.fields.reserve_exact(fields);
        }
        Ok(self.add_table(table))
    }

    fn add_table(&mut self, table: Table) -> TableId {
        if let Some(index) = self.free_tables.pop() {
            self.tables[index as usize] = table;
            return TableId(index);
        }
        self.tables.push(table);
        TableId(self.tables.len() as u32 - 1)
    }

    #[inline]
    pub(crate) fn at(&self, table: TableId) -> &Table {
        &self.tables[table.0 as usize]
    }

    #[inline]
    pub(crate) fn at_mut(&mut self, table: TableId) -> &mut Table {
        &mut self.tables[table.0 as usize]
    }

    /// Sets a field, even in a read-only table.
    pub(crate) fn set(&mut self, table: TableId, key: Value, value: Value) -> Result<(), Error> {
        let key = self.key(key)?;
        let grown = self.tables[table.0 as usize].set(key, value);
        if grown > 0 { self.grow(grown) } else { Ok(()) }
    }

    /// Appends an item.
    pub(crate) fn push(&mut self, table: TableId, value: Value) -> Result<(), Error> {
        self.grow(Table::ITEM_BYTES)?;
        self.at_mut(table).push(value);
        Ok(())
    }

    pub(crate) fn closure(
        &mut self,
        chunk: u32,
        function: u32,
        upvalues: Box<[u32]>,
    ) -> Result<ClosureId, Error> {
        self.grow(64 + upvalues.len() as u64 * 4)?;
        let closure = Closure { chunk, function, upvalues, is_marked: false };
        if let Some(index) = self.free_closures.pop() {
            self.closures[index as usize] = closure;
            return Ok(ClosureId(index));
        }
        self.closures.push(closure);
        Ok(ClosureId(self.closures.len() as u32 - 1))
    }

    pub(crate) fn upvalue(&mut self, upvalue: Upvalue) -> Result<u32, Error> {
        self.grow(24)?;
        if let Some(index) = self.free_upvalues.pop() {
            self.upvalues[index as usize] = upvalue;
            return Ok(index);
        }
        self.upvalues.push(upvalue);
        Ok(self.upvalues.len() as u32 - 1)
    }

    /// Adds a coroutine.
    pub(crate) fn coroutine(&mut self, coroutine: Coroutine) -> Result<Value, Error> {
        self.grow(coroutine.bytes())?;
        self.charge(4)?;
        if let Some(index) = self.free_coroutines.pop() {
            self.coroutines[index as usize] = coroutine;
            return Ok(Value::Coroutine(index));
        }
        self.coroutines.push(coroutine);
        Ok(Value::Coroutine(self.coroutines.len() as u32 - 1))
    }

    /// Creates a closure of a library function, with values that it keeps between its calls.
    pub(crate) fn bind_function(
        &mut self,
        function: LibraryId,
        values: &[Value],
    ) -> Result<Value, Error> {
        let upvalues = values.iter().map(|value| self.upvalue(Upvalue::Closed(*value)));
        let upvalues: Vec<u32> = upvalues.collect::<Result<_, _>>()?;
        self.closure(LIBRARY, u32::from(function.0), upvalues.into()).map(Value::Closure)
    }

    /// The value of a library function.
    pub(crate) fn library_function(library: usize, function: usize) -> Value {
        Value::Library(LibraryId((library << 8 | function) as u16))
    }
}

/// Interns the strings of a `loadstring` chunk. They live until the end of the run.
impl compile::Names for Heap {
    fn name(&mut self, text: &[u8]) -> StringId {
        let hash = names::hash(text);
        let static_name = self.script.names.find(hash, text);
        if let Some(name) =
            static_name.or_else(|| self.index.find(hash, |name| self.bytes(name) == text).0)
        {
            self.pinned.push(name);
            return name;
        }
        let name = self.add_string(StringBytes::new(text));
        self.strings[(name.0 - self.first_string) as usize].name = Some(name);
        self.index.insert(hash, name);
        self.pinned.push(name);
        name
    }
}
