//! Mutants: Raft and systems with a known bug, which a simulated run can contain. Readers of `archipel play` and of the
//! course break them, and so learn what each line of the code is for.
//!
//! ```text
//!   core/raft/src  systems/queue/src  ─┐
//!                                      ├─ build/ ─▶ raft  queue    copies: each function that a mutant changes has
//!   simulator/mutants/patches/b*.patch        q*.patch  ─┘               ▲           all its bodies
//!                                                      │ Mutant::run
//!   list.rs            names and descriptions
//! ```
//! Production code has no switches for bugs. In the copy, `is_active` selects the body of a function. The active mutant
//! is thread-local, and is set only during one call into the copy, so runs on other threads and runs without a mutant
//! never see it.
//!
//! The copy of Raft has the messages, requests and settings of `core/raft`, so a cluster can use either node.
//!
//! The other patches in the zoo cannot be part of a run yet. Patches to `core/log`, `core/replica` and `core/kernel`
//! change code that the simulator itself calls, and patches to the other systems need a copy of their state machine.

// The copied sources were written for a crate without the standard library.
extern crate alloc;

mod list;
mod mutant;

use std::cell::Cell;

pub use list::MUTANTS;
pub use mutant::Mutant;

// Declares a module for each copied crate, `queue` and `raft`, and `FOLDERS`, from which they were copied.
include!(concat!(env!("OUT_DIR"), "/copies.rs"));

thread_local! {
    /// The name of the mutant that runs on this thread; empty if none does.
    static ACTIVE: Cell<&'static str> = const { Cell::new("") };
}

/// True if this mutant runs on this thread. The copies call it to choose the body of a function.
fn is_active(name: &str) -> bool {
    ACTIVE.get() == name
}

/// The repository file from which a file of this crate was copied. `None` if the file is not a copy.
#[must_use]
pub fn original_path(file: &str) -> Option<String> {
    let copy = file.strip_prefix(env!("OUT_DIR"))?.trim_start_matches(['/', '\\']);
    let folder = FOLDERS.iter().find_map(|(name, folder)| Some((copy.strip_prefix(name)?, folder)));
    folder.map(|(name, folder)| format!("{folder}{name}"))
}

impl Mutant {
    /// Finds a mutant by its name.
    #[must_use]
    pub fn find(name: &str) -> Option<&'static Self> {
        MUTANTS.iter().find(|mutant| mutant.name == name)
    }

    /// True if it is a bug of Raft, and not of a system.
    #[must_use]
    pub fn is_in_raft(&self) -> bool {
        self.system == "raft"
    }

    /// Calls `call` with this mutant active.
    pub fn run<T>(&self, call: impl FnOnce() -> T) -> T {
        /// Deactivates the mutant even if `call` panics.
        struct Restore(&'static str);
        impl Drop for Restore {
            fn drop(&mut self) {
                ACTIVE.set(self.0);
            }
        }
        let _restore = Restore(ACTIVE.replace(self.name));
        call()
    }
}
