//! Applies short entries on a thread that must not be busy for long. Longer entries are left to [`Applier::apply`].

use alloc::vec::Vec;

use kernel::{Budget, Entry, FatalError, StateMachine, tables::coding_cost};

use super::{Applier, ApplierOutput};

/// The work limit of an entry on the consensus thread, in the units of [`Tables::work`](kernel::Tables::work).
pub const SHORT_WORK_MAX: u64 = 20_000;

/// The cost of an entry besides its bytes and the work of the state machine.
const ENTRY_COST: u64 = 8;

/// The cost of checking and updating a session.
const SESSION_COST: u64 = 32;

/// Hashing this many bytes of hot rows at the start of a flush takes about a millisecond.
const SHORT_HOT_BYTES_MAX: usize = 1 << 20;

/// The limits within which an entry counts as short.
#[derive(Clone, Copy, Debug)]
pub struct ShortLimits<'a> {
    /// The work limit per entry, in the units of [`Tables::work`](kernel::Tables::work).
    pub work_max: u64,
    /// The budget that all entries share with the other work of the thread's turn.
    pub budget: &'a Budget,
}

/// How far [`Applier::apply_short`] has come.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ShortProgress {
    /// How many entries were applied. The next one has had no effect.
    pub applied: usize,
    /// False if the caller must pass the remaining entries to [`Applier::apply`], even if none remain, because the
    /// search for the next deadline can be slow too.
    pub is_complete: bool,
}

impl<S: StateMachine> Applier<S> {
    /// Applies entries one by one, until one of them exceeds the limits or the budget has no room for another.
    ///
    /// # Errors
    /// As [`Applier::apply`].
    pub fn apply_short(
        &mut self,
        entries: &[Entry],
        limits: ShortLimits<'_>,
        outputs: &mut Vec<ApplierOutput>,
    ) -> Result<ShortProgress, FatalError> {
        let mut progress = ShortProgress::default();
        let budget = limits.budget;
        self.guard(|applier| {
            applier.view = None;
            for entry in entries {
                let may_begin = budget.has_room() && budget.reserve(fixed_cost(entry)).is_ok();
                if !may_begin || !applier.apply_one(entry, Some(limits), outputs)? {
                    break;
                }
                progress.applied += 1;
            }
            let has_deadline = progress.applied == 0 || applier.finish_short(budget, outputs)?;
            progress.is_complete = has_deadline && progress.applied == entries.len();
            Ok(())
        })?;
        Ok(progress)
    }

    /// True if the last entry exceeded the work limit for short entries.
    #[must_use]
    pub const fn was_last_entry_long(&self) -> bool {
        self.tables.work() > SHORT_WORK_MAX
    }

    /// True if [`Applier::flush`] would take long now, because it would hash many hot rows.
    #[must_use]
    pub fn is_flush_long(&self, force: bool) -> bool {
        self.tables.hot_bytes() > SHORT_HOT_BYTES_MAX && self.must_freeze(force)
    }

    /// As [`Applier::finish_batch`]. Reports no deadline and returns false if the search for it exhausts the budget.
    fn finish_short(
        &mut self,
        budget: &Budget,
        outputs: &mut Vec<ApplierOutput>,
    ) -> Result<bool, FatalError> {
        let view = self.current_view().clone();
        let deadline = self.machine.deadline(&view.with_budget(budget));
        let is_found = !budget.is_exhausted();
        self.report_batch(&view, if is_found { deadline? } else { None }, outputs);
        Ok(is_found)
    }
}

/// The fixed cost of an entry, apart from the state machine's work: checking it, decoding it, and updating its session
/// if it has one.
fn fixed_cost(entry: &Entry) -> u64 {
    ENTRY_COST + coding_cost(entry.data().len()) + entry.session().map_or(0, |_| SESSION_COST)
}
