//! The mark-and-sweep garbage collector.
//!
//! It runs between two instructions, when everything that a script can still reach is reachable from the stack or the
//! library's tables. It is triggered by counted bytes alone, so it runs at the same instruction on every replica.

use alloc::vec::Vec;

use crate::{
    heap::{Heap, Upvalue, strings::StringBytes, table::Table},
    library,
    machine::Coroutine,
    value::{StringId, TableId, Value},
};

/// The bytes in use before the first collection.
pub(super) const FIRST_BYTES: u64 = 4 << 20;

impl Heap {
    /// True if enough was allocated since the last collection.
    #[inline]
    pub(crate) fn needs_collection(&self) -> bool {
        self.used_bytes > self.collect_at_bytes
    }

    /// Frees everything that is not reachable from `roots` or the library.
    pub(crate) fn collect(&mut self, roots: impl Iterator<Item = Value>, open: &[(u32, u32)]) {
        let mut pending: Vec<Value> = roots.collect();
        pending.extend((0..library::TABLES as u32).map(|table| Value::Table(TableId(table))));
        pending.extend(self.pinned.iter().map(|name| Value::String(*name)));
        let mut is_reachable = alloc::vec![false; self.upvalues.len()];
        for (_, upvalue) in open {
            is_reachable[*upvalue as usize] = true;
        }
        while let Some(value) = pending.pop() {
            self.mark(value, &mut pending, &mut is_reachable);
        }
        // Collections are frequent near the memory limit, so the script is charged for each collection.
        let slots =
            self.strings.len() + self.tables.len() + self.closures.len() + self.upvalues.len();
        self.steps_left = self.steps_left.saturating_sub(slots as u64 / 4);
        self.sweep(&is_reachable);
        self.collect_at_bytes = (self.used_bytes * 2).max(FIRST_BYTES);
        if self.collect_at_bytes > self.bytes_max {
            self.collect_at_bytes = self.used_bytes.midpoint(self.bytes_max);
        }
    }

    fn mark(&mut self, value: Value, pending: &mut Vec<Value>, is_reachable: &mut [bool]) {
        match value {
            Value::String(string) => self.mark_string(string),
            Value::Table(table) => {
                let table = &mut self.tables[table.0 as usize];
                if !core::mem::replace(&mut table.is_marked, true) {
                    pending.extend(table.items.iter().filter(|item| is_heap_value(**item)));
                    // The key of a removed field must stay valid, since `next` may still be called with it.
                    pending.extend(table.fields.iter().flat_map(|field| [field.key, field.value]));
                    pending.extend(table.metatable.map(Value::Table));
                }
            }
            Value::Closure(closure) => {
                let closure = &mut self.closures[closure.0 as usize];
                if !core::mem::replace(&mut closure.is_marked, true) {
                    for upvalue in &closure.upvalues {
                        is_reachable[*upvalue as usize] = true;
                        if let Upvalue::Closed(value) = self.upvalues[*upvalue as usize] {
                            pending.push(value);
                        }
                    }
                }
            }
            Value::Coroutine(id) => {
                let coroutine = &mut self.coroutines[id as usize];
                if !core::mem::replace(&mut coroutine.is_marked, true) {
                    pending.extend(coroutine.functions());
                    pending.extend_from_slice(&coroutine.stack);
                    for (_, upvalue) in &coroutine.open {
                        is_reachable[*upvalue as usize] = true;
                        if let Upvalue::Closed(value) = self.upvalues[*upvalue as usize] {
                            pending.push(value);
                        }
                    }
                }
            }
            _ => {}
        }
    }

    fn mark_string(&mut self, string: StringId) {
        let Some(index) = string.0.checked_sub(self.first_string) else {
            return;
        };
        let text = &mut self.strings[index as usize];
        text.is_marked = true;
        // The interned string with the same bytes must outlive this one.
        if let Some(name) = text
            .name
            .filter(|name| *name != string)
            .and_then(|name| name.0.checked_sub(self.first_string))
        {
            self.strings[name as usize].is_marked = true;
        }
    }

    fn sweep(&mut self, is_reachable: &[bool]) {
        let mut used_bytes = 0;
        let strings = &self.strings;
        let first_string = self.first_string;
        self.index.retain(|name| strings[(name.0 - first_string) as usize].is_marked);
        for (index, text) in self.strings.iter_mut().enumerate() {
            if core::mem::take(&mut text.is_marked) {
                used_bytes += StringBytes::cost(text.bytes().len());
            } else if !text.is_free() {
                *text = StringBytes::free();
                self.free_strings.push(index as u32);
            }
        }
        for (index, table) in self.tables.iter_mut().enumerate() {
            if core::mem::take(&mut table.is_marked) {
                used_bytes += table.bytes();
            } else if !table.is_free {
                *table = Table::free();
                self.free_tables.push(index as u32);
            }
        }
        for (index, closure) in self.closures.iter_mut().enumerate() {
            if core::mem::take(&mut closure.is_marked) {
                used_bytes += 64 + closure.upvalues.len() as u64 * 4;
            } else if closure.function != u32::MAX {
                closure.function = u32::MAX;
                closure.upvalues = [].into();
                self.free_closures.push(index as u32);
            }
        }
        self.free_coroutines.clear();
        for (index, coroutine) in self.coroutines.iter_mut().enumerate() {
            if core::mem::take(&mut coroutine.is_marked) {
                used_bytes += coroutine.bytes();
            } else {
                *coroutine = Coroutine::default();
                self.free_coroutines.push(index as u32);
            }
        }
        self.free_upvalues.clear();
        self.free_upvalues
            .extend((0..is_reachable.len() as u32).filter(|index| !is_reachable[*index as usize]));
        used_bytes += (is_reachable.len() - self.free_upvalues.len()) as u64 * 24;
        self.used_bytes = used_bytes;
    }
}

/// True for a value that refers to an object in the heap.
const fn is_heap_value(value: Value) -> bool {
    matches!(value, Value::String(_) | Value::Table(_) | Value::Closure(_) | Value::Coroutine(_))
}
