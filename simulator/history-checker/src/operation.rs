//! What the histories of all systems have in common: an operation of a process, with its times and its end.
//!
//! A process is sequential: it runs one operation at a time. It invokes nothing after an operation of unknown outcome,
//! because that operation may still take effect at any later time.

use alloc::{
    collections::{BTreeMap, BTreeSet},
    vec::Vec,
};
use core::fmt;

/// One sequential client.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Process(pub u64);

/// The input of an operation on some system: a command with its arguments.
pub trait OperationInput {
    /// What the system can respond.
    type Output: Clone + fmt::Debug;

    /// True if `output` is a valid kind of response for this input.
    fn fits(&self, output: &Self::Output) -> bool;
}

/// How an operation ended. Positions count the events of the history from 0.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum OpEnd<Output> {
    /// It has not ended yet, or its outcome is unknown.
    Unknown,
    /// It got this response, at this position.
    Ok(usize, Output),
    /// The operation definitely had no effect, as its process learned at this position.
    Failed(usize),
}

/// One operation of a history.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Operation<Input: OperationInput> {
    /// The process that invoked it.
    pub process: Process,
    /// Its input.
    pub input: Input,
    /// The position of its invocation among the events.
    pub invoked: usize,
    /// How it ended.
    pub end: OpEnd<Input::Output>,
}

/// Something that happened to a process.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Event<Input: OperationInput> {
    /// It invoked an operation.
    Invoke(Input),
    /// Its operation got this response.
    Ok(Input::Output),
    /// Its operation had no effect, and never will.
    Fail,
    /// The outcome of its operation is unknown.
    Info,
}

/// An event that cannot follow the ones before it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum HistoryError {
    /// The process invokes an operation before its last one has ended.
    OperationInFlight(Process),
    /// An operation ends that was never invoked.
    NoOperationInFlight(Process),
    /// The process invokes an operation after one whose outcome is unknown.
    ProcessEnded(Process),
    /// The response does not fit the input.
    OutputMismatch(Process),
}

/// Operations in the order of their invocations. They are always well formed.
#[derive(Clone, Debug)]
pub struct OperationHistory<Input: OperationInput> {
    events: usize,
    operations: Vec<Operation<Input>>,
    in_flight: BTreeMap<Process, usize>,
    /// The processes that had an unknown outcome.
    ended: BTreeSet<Process>,
}

impl<Input: OperationInput> OperationHistory<Input> {
    /// Adds the next event.
    ///
    /// # Errors
    /// [`HistoryError`] if it cannot follow the events before it. The history is then unchanged.
    pub fn push(&mut self, process: Process, event: Event<Input>) -> Result<(), HistoryError> {
        match event {
            Event::Invoke(call) => self.begin(process, call)?,
            Event::Ok(output) => self.end(process, OpEnd::Ok(self.events, output))?,
            Event::Fail => self.end(process, OpEnd::Failed(self.events))?,
            Event::Info => {
                self.end(process, OpEnd::Unknown)?;
                self.ended.insert(process);
            }
        }
        self.events += 1;
        Ok(())
    }

    /// All operations, in the order of their invocations.
    #[must_use]
    pub fn operations(&self) -> &[Operation<Input>] {
        &self.operations
    }

    /// The number of events.
    #[must_use]
    pub const fn events(&self) -> usize {
        self.events
    }

    fn begin(&mut self, process: Process, input: Input) -> Result<(), HistoryError> {
        if self.ended.contains(&process) {
            return Err(HistoryError::ProcessEnded(process));
        }
        if self.in_flight.contains_key(&process) {
            return Err(HistoryError::OperationInFlight(process));
        }
        self.in_flight.insert(process, self.operations.len());
        let invoked = self.events;
        let end = OpEnd::Unknown;
        self.operations.push(Operation { process, input, invoked, end });
        Ok(())
    }

    fn end(&mut self, process: Process, end: OpEnd<Input::Output>) -> Result<(), HistoryError> {
        let index =
            *self.in_flight.get(&process).ok_or(HistoryError::NoOperationInFlight(process))?;
        let operation = &mut self.operations[index];
        if matches!(&end, OpEnd::Ok(_, output) if !operation.input.fits(output)) {
            return Err(HistoryError::OutputMismatch(process));
        }
        operation.end = end;
        self.in_flight.remove(&process);
        Ok(())
    }
}

impl<Input: OperationInput> Default for OperationHistory<Input> {
    fn default() -> Self {
        Self {
            events: 0,
            operations: Vec::new(),
            in_flight: BTreeMap::new(),
            ended: BTreeSet::new(),
        }
    }
}

/// `17 3: take 1 of a: at 3.000ms nothing`: the index, the process, the input and the end.
impl<Input: OperationInput + fmt::Display> fmt::Display for OperationHistory<Input>
where
    Input::Output: fmt::Display,
{
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut operations = self.operations.iter().enumerate();
        operations.try_for_each(|(index, operation)| writeln!(formatter, "{index:>5} {operation}"))
    }
}

impl<Input: OperationInput + fmt::Display> fmt::Display for Operation<Input>
where
    Input::Output: fmt::Display,
{
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { process: Process(process), input, .. } = self;
        match &self.end {
            OpEnd::Unknown => write!(formatter, "{process}: {input}: unknown"),
            OpEnd::Ok(_, output) => write!(formatter, "{process}: {input}: {output}"),
            OpEnd::Failed(_) => write!(formatter, "{process}: {input}: refused"),
        }
    }
}

impl fmt::Display for HistoryError {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::OperationInFlight(Process(process)) => {
                write!(
                    formatter,
                    "process {process} begins an operation before its last one has ended; give each client \
                     that runs at the same time its own number"
                )
            }
            Self::NoOperationInFlight(Process(process)) => {
                write!(formatter, "process {process} gets a response but has begun no operation")
            }
            Self::ProcessEnded(Process(process)) => write!(
                formatter,
                "process {process} begins an operation after an unknown outcome; continue with another number"
            ),
            Self::OutputMismatch(Process(process)) => {
                write!(
                    formatter,
                    "process {process} got a response that does not fit its operation"
                )
            }
        }
    }
}

impl core::error::Error for HistoryError {}
