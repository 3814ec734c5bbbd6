//! A table. Items are the array part, with the keys 1, 2, 3 and so on; fields are the hash part, in insertion order.
//!
//! ```text
//!   items    [a] [b] [c]                           t[1] t[2] t[3]
//!   fields   [x = 1] [y = 2] [w = nil] [z = 4]     order of `pairs`: items, then fields
//!   index    . 2 . 4 . . 1 .                       hash table of positions in `fields`, if there are many
//! ```
//! A field that is set to `nil` keeps its position until the table is rebuilt, which happens only when a key is added.
//! So a loop over `pairs` may remove the fields that it visits. The order depends only on the operations of the script.

use alloc::{vec, vec::Vec};

use crate::{
    names::mix,
    number::low_bits,
    value::{StringId, TableId, Value},
};

/// Up to this number, fields are searched linearly, without an index.
const LINEAR_SEARCH_MAX: usize = 8;
/// After this number of probes the index is rebuilt with another seed, since the keys may have been chosen to collide.
const COLLISIONS_MAX: usize = 96;

/// A key and its value.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Field {
    pub(crate) key: Value,
    pub(crate) value: Value,
}

/// A Lua table. Its string keys are interned, and no key is `nil` or NaN.
#[derive(Clone, Debug, Default)]
pub(crate) struct Table {
    pub(crate) items: Vec<Value>,
    pub(crate) fields: Vec<Field>,
    /// A hash table with linear probing. Each slot holds a position in `fields` plus one, or 0 if it is empty. The
    /// length is a power of two, and at most half of the slots are in use.
    index: Vec<u32>,
    /// The seed of the hash, which changes after too many collisions.
    seed: u64,
    pub(crate) metatable: Option<TableId>,
    pub(crate) is_readonly: bool,
    /// Some field has a numeric key.
    has_numbers: bool,
    /// The library whose functions are added on first use.
    pub(crate) unbuilt_library: Option<u8>,
    /// Set by the garbage collector if the table is reachable.
    pub(crate) is_marked: bool,
    pub(crate) is_free: bool,
}

/// The index in `items` of a numeric key, if the key is a positive integer below 2^32.
#[inline]
fn item_index(number: f64) -> Option<usize> {
    let whole = low_bits(number);
    (f64::from(whole) == number && whole != 0).then(|| whole as usize - 1)
}

fn hash(seed: u64, key: Value) -> usize {
    let bits = match key {
        Value::String(name) => u64::from(name.0),
        // `-0` is equal to `0`.
        Value::Number(number) => (number + 0.0).to_bits() ^ 0x55,
        Value::Boolean(truth) => 0x1_0000_0000 | u64::from(truth),
        Value::Table(table) => 0x2_0000_0000 | u64::from(table.0),
        Value::Closure(closure) => 0x3_0000_0000 | u64::from(closure.0),
        Value::Library(function) => 0x4_0000_0000 | u64::from(function.0),
        Value::Host(function) => 0x5_0000_0000 | u64::from(function),
        Value::Coroutine(id) => 0x8_0000_0000 | u64::from(id),
        Value::Null | Value::Nil | Value::Walk(_) => 0x6_0000_0000,
    };
    mix(bits ^ seed ^ 0x9e37_79b9_7f4a_7c15) as usize
}

impl Table {
    /// The bytes that count towards the memory limit.
    pub(crate) fn bytes(&self) -> u64 {
        Self::BYTES
            + self.items.len() as u64 * Self::ITEM_BYTES
            + self.fields.len() as u64 * Self::FIELD_BYTES
    }

    /// The content of a free slot of the heap.
    pub(crate) fn free() -> Self {
        Self { is_free: true, ..Self::default() }
    }

    pub(crate) const BYTES: u64 = 112;
    pub(crate) const ITEM_BYTES: u64 = 16;
    pub(crate) const FIELD_BYTES: u64 = 40;

    /// The value of a string key.
    #[inline]
    pub(crate) fn name(&self, name: StringId) -> Value {
        self.find_name(name).map_or(Value::Nil, |position| self.fields[position].value)
    }

    /// The position of a string key in `fields`. This is `find` for the most frequent type of key.
    #[inline]
    fn find_name(&self, name: StringId) -> Option<usize> {
        let matches_name = |field: &Field| matches!(field.key, Value::String(key) if key == name);
        if self.index.is_empty() {
            return self.fields.iter().position(matches_name);
        }
        let mask = self.index.len() - 1;
        let mut slot = hash(self.seed, Value::String(name)) & mask;
        loop {
            let position = (self.index[slot] as usize).checked_sub(1)?;
            if matches_name(&self.fields[position]) {
                return Some(position);
            }
            slot = (slot + 1) & mask;
        }
    }

    /// The value of an item, counted from 1.
    #[inline]
    pub(crate) fn item(&self, item: u32) -> Value {
        match self.items.get((item as usize).wrapping_sub(1)) {
            Some(value) => *value,
            None => self.field(Value::Number(f64::from(item))),
        }
    }

    /// The value of a numeric key.
    #[inline]
    pub(crate) fn number(&self, number: f64) -> Value {
        match item_index(number).and_then(|position| self.items.get(position)) {
            Some(value) => *value,
            None => self.field(Value::Number(number)),
        }
    }

    #[inline]
    fn field(&self, key: Value) -> Value {
        if self.fields.is_empty() {
            return Value::Nil;
        }
        self.find(key).map_or(Value::Nil, |position| self.fields[position].value)
    }

    /// The value of a key.
    #[inline]
    pub(crate) fn get(&self, key: Value) -> Value {
        match key {
            Value::Number(number) => self.number(number),
            Value::String(name) => self.name(name),
            _ => self.field(key),
        }
    }

    /// The position of a key in `fields`.
    fn find(&self, key: Value) -> Option<usize> {
        if self.index.is_empty() {
            return self.fields.iter().position(|field| field.key.is_same(key));
        }
        let mask = self.index.len() - 1;
        let mut slot = hash(self.seed, key) & mask;
        loop {
            let position = (self.index[slot] as usize).checked_sub(1)?;
            if self.fields[position].key.is_same(key) {
                return Some(position);
            }
            slot = (slot + 1) & mask;
        }
    }

    /// Replaces an item and returns true, if the key is in the array part.
    #[inline]
    pub(crate) fn replace_item(&mut self, number: f64, value: Value) -> bool {
        match item_index(number).and_then(|position| self.items.get_mut(position)) {
            Some(item) => {
                *item = value;
                true
            }
            None => false,
        }
    }

    /// Replaces the value of a string key and returns true, if the key already has a value and the table is not
    /// read-only.
    #[inline]
    pub(crate) fn replace_name(&mut self, name: StringId, value: Value) -> bool {
        match self.find_name(name) {
            Some(position) if !self.is_readonly && !self.fields[position].value.is_nil() => {
                self.fields[position].value = value;
                true
            }
            _ => false,
        }
    }

    /// Sets the value of a key and returns the number of bytes by which the table has grown.
    pub(crate) fn set(&mut self, key: Value, value: Value) -> u64 {
        let before = self.bytes();
        if let Value::Number(number) = key {
            if self.replace_item(number, value) {
                return 0;
            }
            if !value.is_nil() && item_index(number) == Some(self.items.len()) {
                self.push(value);
                return self.bytes().saturating_sub(before);
            }
        }
        if let Some(position) = self.find(key) {
            self.fields[position].value = value;
        } else if !value.is_nil() {
            self.has_numbers |= matches!(key, Value::Number(_));
            self.add(Field { key, value });
        }
        self.bytes().saturating_sub(before)
    }

    /// Appends an item. Fields whose numeric keys continue the sequence move to the array part too.
    pub(crate) fn push(&mut self, value: Value) {
        self.items.push(value);
        while self.has_numbers {
            // The item replaces a field with the same key.
            let last = Value::Number(self.items.len() as f64);
            if let Some(position) = self.find(last) {
                self.fields[position].value = Value::Nil;
            }
            let next = Value::Number(self.items.len() as f64 + 1.0);
            let Some(position) =
                self.find(next).filter(|position| !self.fields[*position].value.is_nil())
            else {
                return;
            };
            self.items.push(self.fields[position].value);
        }
    }

    fn add(&mut self, field: Field) {
        let is_full = if self.index.is_empty() {
            self.fields.len() >= LINEAR_SEARCH_MAX
        } else {
            (self.fields.len() + 1) * 2 > self.index.len()
        };
        if is_full {
            self.fields.retain(|field| !field.value.is_nil());
            let slots = ((self.fields.len() + 1) * 3).next_power_of_two();
            // Release the capacity of removed fields, because only the remaining fields count towards the memory limit.
            self.fields.shrink_to(slots);
            self.fields.push(field);
            return self.build_index(slots);
        }
        self.fields.push(field);
        if !self.index.is_empty() && self.insert_into_index(self.fields.len() - 1) > COLLISIONS_MAX
        {
            self.seed = mix(self.seed ^ 0xa076_1d64_78bd_642f);
            self.build_index(self.index.len() * 2);
        }
    }

    fn build_index(&mut self, slots: usize) {
        if self.fields.len() <= LINEAR_SEARCH_MAX {
            self.index = Vec::new();
            return;
        }
        self.index = vec![0; slots];
        for position in 0..self.fields.len() {
            self.insert_into_index(position);
        }
    }

    /// Adds a field to the index and returns the number of collisions.
    fn insert_into_index(&mut self, position: usize) -> usize {
        let mask = self.index.len() - 1;
        let mut slot = hash(self.seed, self.fields[position].key) & mask;
        let mut collisions = 0;
        while self.index[slot] != 0 {
            slot = (slot + 1) & mask;
            collisions += 1;
        }
        self.index[slot] = position as u32 + 1;
        collisions
    }

    /// The length, `#t`: an index whose successor is `nil`. A table with holes has several; this is the one that Lua
    /// returns.
    #[inline]
    pub(crate) fn length(&self) -> usize {
        match self.items.last() {
            Some(Value::Nil) => {
                let mut present = 0;
                let mut absent = self.items.len();
                while absent - present > 1 {
                    let middle = usize::midpoint(present, absent);
                    if self.items[middle - 1].is_nil() { absent = middle } else { present = middle }
                }
                present
            }
            _ => self.items.len(),
        }
    }

    /// Finds the entry after a key, or the first entry if the key is `nil`, and also returns the number of positions
    /// scanned. After the last entry, the returned key is `Nil`. Returns `None` if the table does not contain the key.
    pub(crate) fn next(&self, key: Value) -> Option<(u64, Value, Value)> {
        let position = match key {
            Value::Nil => 0,
            Value::Number(number)
                if item_index(number).is_some_and(|position| position < self.items.len()) =>
            {
                number as usize
            }
            _ => self.items.len() + self.find(key)? + 1,
        };
        let (next, key, value) =
            self.next_from(position).unwrap_or((position, Value::Nil, Value::Nil));
        Some(((next - position) as u64, key, value))
    }

    /// The first entry at or after a position, and the position that follows that entry. Items come before fields.
    pub(crate) fn next_from(&self, position: usize) -> Option<(usize, Value, Value)> {
        for (position, item) in self.items.iter().enumerate().skip(position) {
            if !item.is_nil() {
                return Some((position + 1, Value::Number((position + 1) as f64), *item));
            }
        }
        let start = position.saturating_sub(self.items.len());
        let fields = self.fields.iter().enumerate().skip(start);
        let (position, field) = fields.into_iter().find(|(_, field)| !field.value.is_nil())?;
        Some((self.items.len() + position + 1, field.key, field.value))
    }
}
