//! [`History`]: what clients of a key/value store invoked and which responses they got, in the order of the events.
//!
//! An operation ends in one of three ways. It got a response (`Ok`), it definitely had no effect (`Fail`), or its
//! outcome is unknown (`Info`): then it may take effect at any later time, or never.

use alloc::{string::String, vec::Vec};
use core::fmt;

use crate::operation::{self, HistoryError, OpEnd, OperationHistory, OperationInput, Process};

/// An operation on one key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum OpInput {
    /// Reads the value.
    Read,
    /// Sets the value.
    Write(Vec<u8>),
    /// Sets the value to `new` if it is `expected`, where `None` stands for no value.
    CompareAndSet {
        /// The expected value.
        expected: Option<Vec<u8>>,
        /// The new value.
        new: Vec<u8>,
    },
    /// Deletes the value.
    Delete,
}

/// The response to an operation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum OpOutput {
    /// The value that a read found.
    Found(Option<Vec<u8>>),
    /// A write was done, or a compare-and-set found the expected value.
    Written,
    /// A compare-and-set found another value than expected and did nothing.
    Mismatch,
    /// A delete was done. True if there was a value.
    Deleted(bool),
}

/// An event of one process.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Event {
    /// The time in nanoseconds, by the clock of whoever recorded the history. It is used only for display.
    pub time_ns: u64,
    /// The process.
    pub process: Process,
    /// What happened to the process.
    pub kind: EventKind,
}

/// What can happen to a process.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum EventKind {
    /// The process invoked an operation.
    Invoke {
        /// The key.
        key: Vec<u8>,
        /// The operation on it.
        op: OpInput,
    },
    /// The operation got this response.
    Ok(OpOutput),
    /// The operation had no effect, and never will.
    Fail,
    /// The outcome of the operation is unknown.
    Info,
}

/// The input of an operation on a store: a key, and the operation on it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct KeyedInput {
    /// The key.
    pub key: Vec<u8>,
    /// The operation on it.
    pub op: OpInput,
}

/// One operation on a store.
pub type Operation = operation::Operation<KeyedInput>;

/// Events in the order in which they happened, always well formed.
#[derive(Clone, Debug, Default)]
pub struct History {
    events: Vec<Event>,
    operations: OperationHistory<KeyedInput>,
}

/// How many operations of a history have ended in each way.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Outcomes {
    /// Reads that got a response.
    pub reads: u64,
    /// All other operations that got a response, including compare-and-sets that found an unexpected value.
    pub writes: u64,
    /// Operations that definitely had no effect.
    pub failed: u64,
    /// Operations whose outcome is unknown, or that have not ended.
    pub unknown: u64,
}

impl History {
    /// Counts the operations by outcome. Only operations with a response can violate a model.
    #[must_use]
    pub fn outcomes(&self) -> Outcomes {
        let mut outcomes = Outcomes::default();
        for operation in self.operations() {
            match operation.end {
                OpEnd::Ok(_, OpOutput::Found(_)) => outcomes.reads += 1,
                OpEnd::Ok(..) => outcomes.writes += 1,
                OpEnd::Failed(_) => outcomes.failed += 1,
                OpEnd::Unknown => outcomes.unknown += 1,
            }
        }
        outcomes
    }

    /// Adds the next event.
    ///
    /// # Errors
    /// [`HistoryError`] if it cannot follow the events before it. The history is then unchanged.
    pub fn push(&mut self, event: Event) -> Result<(), HistoryError> {
        let of_process = match &event.kind {
            EventKind::Invoke { key, op } => {
                operation::Event::Invoke(KeyedInput { key: key.clone(), op: op.clone() })
            }
            EventKind::Ok(output) => operation::Event::Ok(output.clone()),
            EventKind::Fail => operation::Event::Fail,
            EventKind::Info => operation::Event::Info,
        };
        self.operations.push(event.process, of_process)?;
        self.events.push(event);
        Ok(())
    }

    /// All events.
    #[must_use]
    pub fn events(&self) -> &[Event] {
        &self.events
    }

    /// All operations, in the order of their invocations.
    #[must_use]
    pub fn operations(&self) -> &[Operation] {
        self.operations.operations()
    }
}

impl OperationInput for KeyedInput {
    type Output = OpOutput;

    fn fits(&self, output: &OpOutput) -> bool {
        self.op.fits(output)
    }
}

impl OpInput {
    /// True if `response` is a valid kind of response for this operation.
    #[must_use]
    pub const fn fits(&self, response: &OpOutput) -> bool {
        matches!(
            (self, response),
            (Self::Read, OpOutput::Found(_))
                | (Self::Write(_), OpOutput::Written)
                | (Self::CompareAndSet { .. }, OpOutput::Written | OpOutput::Mismatch)
                | (Self::Delete, OpOutput::Deleted(_))
        )
    }
}

impl fmt::Display for KeyedInput {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{} {}", shorten(&self.key), self.op)
    }
}

impl fmt::Display for OpInput {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Read => formatter.write_str("read"),
            Self::Write(value) => write!(formatter, "write {}", shorten(value)),
            Self::CompareAndSet { expected, new } => {
                write!(formatter, "set {} if {}", shorten(new), describe_value(expected.as_deref()))
            }
            Self::Delete => formatter.write_str("delete"),
        }
    }
}

impl fmt::Display for OpOutput {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Found(value) => write!(formatter, "found {}", describe_value(value.as_deref())),
            Self::Written => formatter.write_str("written"),
            Self::Mismatch => formatter.write_str("not done, found something else"),
            Self::Deleted(true) => formatter.write_str("deleted"),
            Self::Deleted(false) => formatter.write_str("nothing to delete"),
        }
    }
}

/// The beginning of a key or value, as text.
fn shorten(bytes: &[u8]) -> String {
    const SHOWN_BYTES_MAX: usize = 20;
    let beginning = &bytes[..bytes.len().min(SHOWN_BYTES_MAX)];
    let ellipsis = if bytes.len() > SHOWN_BYTES_MAX { "…" } else { "" };
    String::from_utf8_lossy(beginning).into_owned() + ellipsis
}

fn describe_value(value: Option<&[u8]>) -> String {
    value.map_or_else(|| String::from("nothing"), shorten)
}

#[cfg(test)]
mod tests {
    use super::{Event, EventKind, History, HistoryError, OpInput, OpOutput, Process};

    fn event(process: u64, kind: EventKind) -> Event {
        Event { time_ns: 0, process: Process(process), kind }
    }

    fn read(process: u64) -> Event {
        event(process, EventKind::Invoke { key: b"k".to_vec(), op: OpInput::Read })
    }

    #[test]
    fn a_process_has_one_operation_at_a_time_and_none_after_an_unknown_outcome() {
        let mut history = History::default();
        assert_eq!(history.push(read(1)), Ok(()));
        assert_eq!(history.push(read(1)), Err(HistoryError::OperationInFlight(Process(1))));
        assert_eq!(history.push(event(1, EventKind::Info)), Ok(()));
        assert_eq!(history.push(read(1)), Err(HistoryError::ProcessEnded(Process(1))));
        assert_eq!(history.operations().len(), 1);
    }

    #[test]
    fn a_response_needs_a_matching_invocation() {
        let mut history = History::default();
        let written = event(1, EventKind::Ok(OpOutput::Written));
        assert_eq!(
            history.push(written.clone()),
            Err(HistoryError::NoOperationInFlight(Process(1)))
        );
        assert_eq!(history.push(read(1)), Ok(()));
        assert_eq!(history.push(written), Err(HistoryError::OutputMismatch(Process(1))));
    }
}
