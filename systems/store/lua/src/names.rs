//! Interned strings. Equal strings have the same id, so two of them are compared without reading their bytes.
//!
//! ```text
//!   0 ..              strings of the library, interned when this crate is compiled
//!   STATIC_COUNT ..   strings of the script, interned when the script is compiled
//!   Names::end() ..   strings of the run, interned when they are used as table keys (see `heap/strings.rs`)
//! ```
//! So a run starts with all of its names interned and copies none of them.

use alloc::{boxed::Box, vec, vec::Vec};

use crate::{compile, library, value::StringId};

/// Capacity for the names of the library.
const STATIC_MAX: usize = 320;
const SLOTS: usize = 1024;

/// The names of the library.
struct Static {
    texts: [&'static str; STATIC_MAX],
    count: usize,
    /// A hash table with linear probing. Each slot holds an index into `texts` plus one, or 0 if it is empty.
    slots: [u16; SLOTS],
}

static STATIC: Static = Static::build();

/// The number of names in the library.
pub(crate) const STATIC_COUNT: u32 = STATIC_COUNTED as u32;
const STATIC_COUNTED: usize = Static::build().count;

/// Hashes a string to 32 bits. There is no random seed: every replica gets the same hash.
pub(crate) const fn hash(mut text: &[u8]) -> u32 {
    let mut state = mix(text.len() as u64 ^ 0x9e37_79b9_7f4a_7c15);
    while let Some((word, rest)) = text.split_first_chunk::<8>() {
        state = mix(state ^ u64::from_le_bytes(*word));
        text = rest;
    }
    let mut last = 0;
    while let Some((byte, rest)) = text.split_first() {
        last = last << 8 | *byte as u64;
        text = rest;
    }
    let state = mix(state ^ last);
    (state ^ state >> 32) as u32
}

/// Multiplies by a constant and combines both halves of the product with XOR.
pub(crate) const fn mix(word: u64) -> u64 {
    let product = word as u128 * 0xd6e8_feb8_6659_fd93;
    product as u64 ^ (product >> 64) as u64
}

const fn is_equal(one: &[u8], other: &[u8]) -> bool {
    let mut index = 0;
    while index < one.len() && index < other.len() && one[index] == other[index] {
        index += 1;
    }
    index == one.len() && index == other.len()
}

impl Static {
    const fn build() -> Self {
        let mut names = Self { texts: [""; STATIC_MAX], count: 0, slots: [0; SLOTS] };
        let mut index = 0;
        while index < library::NAMES.len() {
            names.add(library::NAMES[index]);
            index += 1;
        }
        let mut library = 0;
        while library < library::LIBRARIES.len() {
            let library::Library { name, functions } = library::LIBRARIES[library];
            names.add(name);
            let mut function = 0;
            while function < functions.len() {
                names.add(functions[function].0);
                function += 1;
            }
            library += 1;
        }
        names
    }

    const fn add(&mut self, text: &'static str) {
        let slot = self.slot(text.as_bytes());
        if self.slots[slot] == 0 {
            self.texts[self.count] = text;
            self.count += 1;
            self.slots[slot] = self.count as u16;
        }
    }

    /// The slot of a string, or the empty slot in which it would be stored.
    const fn slot(&self, text: &[u8]) -> usize {
        let mut slot = hash(text) as usize % SLOTS;
        while self.slots[slot] != 0
            && !is_equal(self.texts[self.slots[slot] as usize - 1].as_bytes(), text)
        {
            slot = (slot + 1) % SLOTS;
        }
        slot
    }
}

/// The id of one of [`library::NAMES`], for use in constants. These have the first ids.
pub(crate) const fn static_name(text: &str) -> StringId {
    let mut index = 0;
    while !is_equal(library::NAMES[index].as_bytes(), text.as_bytes()) {
        index += 1;
    }
    StringId(index as u32)
}

/// Finds a string of the library by its bytes and their hash.
fn find_hashed(hash: u32, text: &[u8]) -> Option<StringId> {
    let mut slot = hash as usize % SLOTS;
    while let Some(index) = STATIC.slots[slot].checked_sub(1) {
        if STATIC.texts[usize::from(index)].as_bytes() == text {
            return Some(StringId(u32::from(index)));
        }
        slot = (slot + 1) % SLOTS;
    }
    None
}

/// Finds a string of the library.
pub(crate) fn find_static(text: &[u8]) -> Option<StringId> {
    find_hashed(hash(text), text)
}

/// The strings that occur in a script.
#[derive(Debug, Default)]
pub(crate) struct Names {
    texts: Vec<Box<[u8]>>,
    index: Index,
}

impl Names {
    /// The bytes of an interned string.
    #[inline]
    pub(crate) fn text(&self, name: StringId) -> &[u8] {
        match name.0.checked_sub(STATIC_COUNT) {
            None => STATIC.texts[name.0 as usize].as_bytes(),
            Some(index) => &self.texts[index as usize],
        }
    }

    /// The first id after the ids of the script's strings.
    pub(crate) fn end(&self) -> u32 {
        STATIC_COUNT + self.texts.len() as u32
    }

    /// Finds a string of the library or the script by its bytes and their hash.
    pub(crate) fn find(&self, hash: u32, text: &[u8]) -> Option<StringId> {
        let known = find_hashed(hash, text);
        known.or_else(|| self.index.find(hash, |name| self.text(name) == text).0)
    }
}

impl compile::Names for Names {
    fn name(&mut self, text: &[u8]) -> StringId {
        let hash = hash(text);
        if let Some(name) = self.find(hash, text) {
            return name;
        }
        let name = StringId(self.end());
        self.texts.push(text.into());
        self.index.insert(hash, name);
        name
    }
}

/// A hash table of interned strings.
#[derive(Clone, Debug, Default)]
pub(crate) struct Index {
    /// Hashes and ids, found by linear probing. The length is a power of two, and at most half of the slots are in use.
    slots: Vec<Option<(u32, StringId)>>,
    count: usize,
}

impl Index {
    /// Returns the name for which `matches` is true, and how many others were probed.
    pub(crate) fn find(
        &self,
        hash: u32,
        matches: impl Fn(StringId) -> bool,
    ) -> (Option<StringId>, u64) {
        let mask = self.slots.len().wrapping_sub(1);
        let mut slot = hash as usize & mask;
        let mut probes = 0;
        while let Some(Some((known, name))) = self.slots.get(slot) {
            if *known == hash && matches(*name) {
                return (Some(*name), probes);
            }
            slot = (slot + 1) & mask;
            probes += 1;
        }
        (None, probes)
    }

    /// Adds a name that is not in the index.
    pub(crate) fn insert(&mut self, hash: u32, name: StringId) {
        self.count += 1;
        if self.count * 2 > self.slots.len() {
            let slots = vec![None; (self.slots.len() * 2).max(16)];
            let old = core::mem::replace(&mut self.slots, slots);
            for (hash, name) in old.into_iter().flatten() {
                self.insert_slot(hash, name);
            }
        }
        self.insert_slot(hash, name);
    }

    fn insert_slot(&mut self, hash: u32, name: StringId) {
        let mask = self.slots.len() - 1;
        let mut slot = hash as usize & mask;
        while self.slots[slot].is_some() {
            slot = (slot + 1) & mask;
        }
        self.slots[slot] = Some((hash, name));
    }

    /// Removes the names for which `keep` returns false.
    pub(crate) fn retain(&mut self, keep: impl Fn(StringId) -> bool) {
        let slots = vec![None; self.slots.len()];
        let old = core::mem::replace(&mut self.slots, slots);
        self.count = 0;
        for (hash, name) in old.into_iter().flatten().filter(|(_, name)| keep(*name)) {
            self.count += 1;
            self.insert_slot(hash, name);
        }
    }
}
