//! [`UndoLog`]: what the writes of an entry have replaced, to roll them back.

use alloc::vec::Vec;
use core::ops::Range;

use super::{HotKey, memtable::MemTable, write::Write};

/// After this many steps, the log stores a clone of the layer instead of further steps. The clone shares all unchanged
/// data, so an entry with many writes does not fill the memory with undo steps.
const STEPS_MAX: usize = 4096;

/// A clone of the layer is also stored once the steps hold this many bytes of replaced writes.
const REPLACED_BYTES_MAX: u64 = 16 << 20;

/// A step of a rollback.
#[derive(Debug)]
pub(super) enum Step {
    /// Restores the write that was replaced.
    Replaced(Write),
    /// Removes the write of a key that the layer did not contain.
    New(Vec<u8>),
    /// Undoes an edit: replaces the bytes in `range` with `old`.
    Edited { key: HotKey, range: Range<usize>, old: Vec<u8> },
    /// Restores the whole layer.
    Layer(MemTable),
}

/// The steps of a rollback; the last one is undone first.
#[derive(Debug, Default)]
pub(super) struct UndoLog {
    is_recording: bool,
    steps: Vec<StoredStep>,
    /// The keys of new writes and the old bytes of edits. With one buffer, most entries need no further memory.
    buffer: Vec<u8>,
    replaced_bytes: u64,
}

/// A point to roll back to.
#[derive(Debug)]
pub(super) enum Mark {
    /// The number of steps before it.
    Steps(usize),
    /// A clone of the layer at that point, used once steps are no longer recorded. The undo log itself does not keep
    /// the clone: an entry can have thousands of savepoints, and each clone keeps alive the rows that are replaced
    /// after it.
    Layer(MemTable),
}

#[derive(Debug)]
enum StoredStep {
    Replaced(Write),
    /// The offset in `buffer` at which the key starts. When this step is undone, the key is at the end of the buffer.
    New(usize),
    /// The old bytes are the last ones in `buffer`, from `start` on.
    Edited {
        key: HotKey,
        range: Range<usize>,
        start: usize,
    },
    Layer(MemTable),
}

impl UndoLog {
    /// Starts to record steps.
    pub(super) const fn begin(&mut self) {
        self.is_recording = true;
    }

    /// Forgets all steps and stops recording.
    pub(super) fn end(&mut self) {
        self.is_recording = false;
        self.steps.clear();
        self.buffer.clear();
        self.replaced_bytes = 0;
    }

    /// Records that `key` was written to `layer`, and the write that it replaced.
    pub(super) fn record(&mut self, key: &[u8], replaced: Option<Write>, layer: &MemTable) {
        if !self.is_recording || self.ends_with_layer() {
            return;
        }
        self.replaced_bytes += replaced.as_ref().map_or(0, Write::bytes);
        self.steps.push(match replaced {
            Some(write) => StoredStep::Replaced(write),
            None => {
                self.buffer.extend_from_slice(key);
                StoredStep::New(self.buffer.len() - key.len())
            }
        });
        self.limit_steps(layer);
    }

    /// Records that an edit replaces `old` by the bytes in `range`. [`UndoLog::limit_steps`] follows the edit.
    pub(super) fn record_edit(&mut self, key: HotKey, range: Range<usize>, old: &[u8]) {
        if self.is_recording && !self.ends_with_layer() {
            self.steps.push(StoredStep::Edited { key, range, start: self.buffer.len() });
            self.buffer.extend_from_slice(old);
        }
    }

    /// Once the steps take too much memory, records a clone of the layer as the final step.
    pub(super) fn limit_steps(&mut self, layer: &MemTable) {
        let is_full = self.steps.len() >= STEPS_MAX || self.replaced_bytes > REPLACED_BYTES_MAX;
        if is_full && !self.ends_with_layer() {
            self.steps.push(StoredStep::Layer(layer.clone()));
        }
    }

    /// A mark for rolling back everything that is written to `layer` from now on.
    pub(super) fn mark(&self, layer: &MemTable) -> Mark {
        if self.ends_with_layer() {
            Mark::Layer(layer.clone())
        } else {
            Mark::Steps(self.steps.len())
        }
    }

    /// Takes the last step, unless only `position` steps are left.
    pub(super) fn pop(&mut self, position: usize) -> Option<Step> {
        if self.steps.len() <= position {
            return None;
        }
        Some(match self.steps.pop()? {
            StoredStep::Replaced(write) => {
                self.replaced_bytes -= write.bytes();
                Step::Replaced(write)
            }
            StoredStep::New(key_start) => Step::New(self.buffer.split_off(key_start)),
            StoredStep::Edited { key, range, start } => {
                Step::Edited { key, range, old: self.buffer.split_off(start) }
            }
            StoredStep::Layer(layer) => Step::Layer(layer),
        })
    }

    fn ends_with_layer(&self) -> bool {
        matches!(self.steps.last(), Some(StoredStep::Layer(_)))
    }
}

#[cfg(test)]
mod tests {
    use alloc::vec;

    use super::{MemTable, REPLACED_BYTES_MAX, UndoLog, Write};

    #[test]
    fn savepoints_and_long_rows_do_not_let_the_log_grow() {
        let mut undo = UndoLog::default();
        let mut layer = MemTable::default();
        let key = b"\x01key";
        let value = vec![0; 1 << 20];
        undo.begin();
        for _ in 0..100 {
            let _script = undo.mark(&layer);
            let replaced = layer.set(key, Write::put(key, &value));
            undo.record(key, replaced, &layer);
        }
        assert_eq!(undo.steps.len() as u64, 2 + (REPLACED_BYTES_MAX >> 20));
    }
}
