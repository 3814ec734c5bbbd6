//! `table.sort`: the quicksort of Lua 5.1.
//!
//! The order of equal items depends on the algorithm, and scripts rely on the order in Redis. So pivots (the median of
//! the first, middle and last item) and partitions are the same as there.

use crate::{
    Error,
    machine::{Call, ReturnValues},
    value::Value,
};

pub(super) fn sort(call: &mut Call<'_>) -> Result<ReturnValues, Error> {
    let table = call.table(0)?;
    let length = call.lua.length(table);
    let order = if call.get(1).is_nil() { Value::Nil } else { call.function(1)? };
    if length > 1 {
        call.writable_table(0)?;
    }
    // A copy of the items is sorted, since the comparison function may change the table.
    let start = call.lua.pinned.len();
    call.lua.heap.grow(length as u64 * 16)?;
    call.lua.pinned.extend_from_slice(&call.lua.heap.at(table).items[..length]);
    let mut sorter = Sorter { call, order, start };
    if length > 1 {
        sorter.sort(1, length)?;
    }
    let sorted = &call.lua.pinned[start..];
    let heap = &mut call.lua.heap;
    let items = &mut heap.at_mut(table).items;
    let count = length.min(items.len());
    items[..count].copy_from_slice(&sorted[..count]);
    call.lua.pinned.truncate(start);
    Ok(ReturnValues::Nothing)
}

struct Sorter<'a, 'b> {
    call: &'a mut Call<'b>,
    /// The comparison function, or `nil`.
    order: Value,
    /// The index of the first item in `pinned`.
    start: usize,
}

impl Sorter<'_, '_> {
    /// An item, counted from 1. An inconsistent comparison function may drive the index out of bounds, where items are
    /// `nil`.
    fn get(&self, item: usize) -> Value {
        let index = (self.start + item).checked_sub(1).filter(|index| *index >= self.start);
        index.and_then(|index| self.call.lua.pinned.get(index)).copied().unwrap_or_default()
    }

    fn swap(&mut self, left: usize, right: usize) {
        self.call.lua.pinned.swap(self.start + left - 1, self.start + right - 1);
    }

    fn is_less(&mut self, left: Value, right: Value) -> Result<bool, Error> {
        self.call.lua.heap.charge(2)?;
        if self.order.is_nil() {
            return self.call.lua.is_less(self.call.host, left, right);
        }
        Ok(self.call.call_for_one(self.order, &[left, right])?.is_true())
    }

    /// Sorts the items from `low` to `high`.
    fn sort(&mut self, mut low: usize, mut high: usize) -> Result<(), Error> {
        while low < high {
            if self.is_less(self.get(high), self.get(low))? {
                self.swap(low, high);
            }
            if high - low == 1 {
                break;
            }
            let middle = usize::midpoint(low, high);
            if self.is_less(self.get(middle), self.get(low))? {
                self.swap(middle, low);
            } else if self.is_less(self.get(high), self.get(middle))? {
                self.swap(middle, high);
            }
            if high - low == 2 {
                break;
            }
            self.swap(middle, high - 1);
            let pivot_index = self.partition(low, high)?;
            // Only the smaller half is sorted recursively, so the recursion is logarithmic.
            if pivot_index - low < high - pivot_index {
                self.sort(low, pivot_index - 1)?;
                low = pivot_index + 1;
            } else {
                self.sort(pivot_index + 1, high)?;
                high = pivot_index - 1;
            }
        }
        Ok(())
    }

    /// Moves the items that are less than the pivot in front of it, and returns the new index of the pivot.
    fn partition(&mut self, low: usize, high: usize) -> Result<usize, Error> {
        let pivot = self.get(high - 1);
        let mut up = low;
        let mut down = high - 1;
        loop {
            up += 1;
            while self.is_less(self.get(up), pivot)? {
                if up > high {
                    return Err(self.call.error("invalid order function for sorting"));
                }
                up += 1;
            }
            down -= 1;
            while self.is_less(pivot, self.get(down))? {
                if down < low || down == 0 {
                    return Err(self.call.error("invalid order function for sorting"));
                }
                down -= 1;
            }
            if down < up {
                break;
            }
            self.swap(up, down);
        }
        // An inconsistent comparison function may have driven the index past the end.
        let up = up.min(high);
        self.swap(high - 1, up);
        Ok(up)
    }
}
