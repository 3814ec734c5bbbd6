//! [`Player`]: gives the recorded inputs to a node, one at a time.

use std::{
    mem,
    panic::{self, AssertUnwindSafe},
    sync::{Arc, Mutex, PoisonError},
    vec::IntoIter,
};

use host_io::LastInputs;
use kernel::{Effect, FatalError, Input, Instant, Node, PeerId, PersistNumber};
use raft::{Message, Raft, Request, print::Printer};

/// A node and its remaining inputs.
pub(super) struct Player {
    pub(super) me: PeerId,
    /// The violated invariant according to the file.
    pub(super) recorded: String,
    /// The number of the first input.
    pub(super) first: u64,
    /// The number of the last input passed to the node.
    pub(super) number: u64,
    node: Raft,
    printer: Printer,
    remaining: IntoIter<(Instant, Input<Message, Request>)>,
    /// The last write that is durable.
    durable: PersistNumber,
    broken: Option<BrokenInvariant>,
}

/// An input with its effects.
pub(super) struct Step {
    pub(super) number: u64,
    pub(super) now: Instant,
    pub(super) input: String,
    pub(super) effects: Vec<String>,
}

/// A violated invariant.
#[derive(Clone, Debug)]
pub(super) struct BrokenInvariant {
    /// The message of the assertion.
    pub(super) message: String,
    /// The file and line of the assertion, if an assertion failed.
    pub(super) location: Option<String>,
    /// The node handled the input without an error, but its state afterwards violates an invariant.
    pub(super) is_found_by_check: bool,
}

impl Player {
    pub(super) fn new(recording: LastInputs<Raft>) -> Self {
        let LastInputs { recorded_node, broken_invariant, inputs_before, node, inputs } = recording;
        let printer = player::printer_for(&recorded_node.system);
        Self {
            me: recorded_node.me,
            recorded: broken_invariant,
            first: inputs_before + 1,
            number: inputs_before,
            node,
            printer,
            remaining: inputs.into_iter(),
            durable: PersistNumber::NONE,
            broken: None,
        }
    }

    /// The violated invariant, if there is one.
    pub(super) const fn broken(&self) -> Option<&BrokenInvariant> {
        self.broken.as_ref()
    }

    /// True if the same invariant is violated as in the recording.
    pub(super) fn is_as_recorded(&self) -> bool {
        self.broken.as_ref().is_some_and(|broken| self.recorded.ends_with(&broken.message))
    }

    /// Gives the next input to the node; returns `None` after the last one, or after a violation.
    pub(super) fn step(&mut self) -> Option<Step> {
        if self.broken.is_some() {
            return None;
        }
        let (now, input) = self.remaining.next()?;
        self.number += 1;
        if let Input::Durable { through } = input {
            self.durable = through;
        }
        let input_text = self.printer.input(self.me.node, &input);
        let mut effects = Vec::new();
        let node = &mut self.node;
        self.broken = catch_panic(|| node.handle(now, input, &mut effects))
            .or_else(|| effects.iter().find_map(fatal_error))
            .or_else(|| {
                catch_panic(|| node.check())
                    .map(|broken| BrokenInvariant { is_found_by_check: true, ..broken })
            });
        let describe = |effect| self.printer.effect(effect, self.durable);
        let effects = effects.iter().map(describe).collect();
        Some(Step { number: self.number, now, input: input_text, effects })
    }
}

/// Returns the fatal error that a node reports about itself. A disk error violates no invariant.
fn fatal_error(effect: &Effect<Message>) -> Option<BrokenInvariant> {
    match effect {
        Effect::Stop(FatalError::Storage(_)) => None,
        Effect::Stop(fault) => Some(BrokenInvariant {
            message: fault.to_string(),
            location: None,
            is_found_by_check: false,
        }),
        _ => None,
    }
}

/// Runs `body` and returns the invariant that it violated, without the usual output of a panic.
fn catch_panic(body: impl FnOnce()) -> Option<BrokenInvariant> {
    let violation = Arc::new(Mutex::new(None));
    let hook_violation = Arc::clone(&violation);
    let previous_hook = panic::take_hook();
    panic::set_hook(Box::new(move |info| {
        let broken = BrokenInvariant {
            message: info.payload_as_str().unwrap_or("a panic without a message").to_owned(),
            location: info
                .location()
                .map(|location| format!("{}:{}", location.file(), location.line())),
            is_found_by_check: false,
        };
        *hook_violation.lock().unwrap_or_else(PoisonError::into_inner) = Some(broken);
    }));
    let result = panic::catch_unwind(AssertUnwindSafe(body));
    panic::set_hook(previous_hook);
    let mut violation = violation.lock().unwrap_or_else(PoisonError::into_inner);
    result.err().and_then(|_| mem::take(&mut *violation))
}
