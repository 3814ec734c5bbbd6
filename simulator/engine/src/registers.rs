//! [`Registers`]: the workload of a key/value store, whose history must be linearizable.

use alloc::{
    format,
    string::{String, ToString},
    vec,
    vec::Vec,
};

use history_checker::{
    Event, EventKind, History, HistoryError, Limits, OpEnd, OpInput, OpOutput, Verdict,
    check_linearizability,
};
use kernel::{ClusterTime, NodeId, Rng};

use crate::{
    settings::{ClientSettings, Settings},
    violation::Violation,
    workload::{
        CallCategory, CallResult, ClientAction, FinalPhase, HistoryVerdict, Invoker, Workload,
    },
};

/// An operation on one key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RegisterCall {
    /// The key, from 0.
    pub key: usize,
    /// The operation.
    pub call: OpInput,
}

impl RegisterCall {
    /// The name of the key.
    #[must_use]
    pub fn key_name(&self) -> Vec<u8> {
        format!("key{}", self.key).into_bytes()
    }
}

/// The final read or write of a key.
#[derive(Clone, Copy, Debug)]
pub struct FinalRegisterCall {
    key: usize,
    is_write: bool,
}

/// The clients of a key/value store, with their history.
#[derive(Debug)]
pub struct Registers {
    history: History,
    values: u64,
    /// The last value of each key that a client has read.
    last_read: Vec<Option<Vec<u8>>>,
}

impl Registers {
    /// A workload with an empty history.
    ///
    /// # Panics
    /// If there are more keys than memory could hold.
    #[must_use]
    pub fn new(settings: &Settings) -> Self {
        let keys = usize::try_from(settings.clients.keys).expect("few keys");
        Self { history: History::default(), values: 0, last_read: vec![None; keys] }
    }

    fn new_value(&mut self, bytes_max: u64, rng: &mut Rng) -> Vec<u8> {
        self.values += 1;
        let mut value = self.values.to_string().into_bytes();
        let length = usize::try_from(rng.between(0, bytes_max)).expect("a small value");
        // The number makes the value unique. The rest makes it longer.
        value.push(b'.');
        value.resize(value.len().max(length), b'x');
        value
    }

    fn record(&mut self, invoker: Invoker, kind: EventKind) -> Result<(), HistoryError> {
        self.history.push(Event { time_ns: invoker.now_ns, process: invoker.process, kind })
    }
}

impl Workload for Registers {
    type Call = RegisterCall;
    type Response = OpOutput;
    type FinalCall = FinalRegisterCall;
    type History = History;

    fn draw_call(&mut self, _: usize, settings: &ClientSettings, rng: &mut Rng) -> RegisterCall {
        let key = usize::try_from(rng.below(self.last_read.len() as u64)).expect("few keys");
        if rng.ratio(settings.reads_percent, 100) {
            return RegisterCall { key, call: OpInput::Read };
        }
        let call = match rng.below(10) {
            0..=5 => OpInput::Write(self.new_value(settings.value_bytes_max, rng)),
            6..=8 => OpInput::CompareAndSet {
                expected: self.last_read[key].clone(),
                new: self.new_value(settings.value_bytes_max, rng),
            },
            _ => OpInput::Delete,
        };
        RegisterCall { key, call }
    }

    /// Scripted actions always use the first key, so that it is easy to follow.
    fn call_for_action(
        &mut self,
        _: usize,
        action: ClientAction,
        settings: &ClientSettings,
        rng: &mut Rng,
    ) -> RegisterCall {
        let call = if action == ClientAction::Write {
            OpInput::Write(self.new_value(settings.value_bytes_max, rng))
        } else {
            OpInput::Read
        };
        RegisterCall { key: 0, call }
    }

    /// Each member must write and read every key once more. There is no work left to drain.
    fn final_calls(
        &self,
        members: &[NodeId],
        phase: FinalPhase,
    ) -> Vec<(NodeId, FinalRegisterCall)> {
        let mut calls = Vec::new();
        if phase == FinalPhase::Drain {
            return calls;
        }
        for is_write in [false, true] {
            for node in members {
                for key in 0..self.last_read.len() {
                    calls.push((*node, FinalRegisterCall { key, is_write }));
                }
            }
        }
        calls
    }

    fn call_for_final(
        &mut self,
        _: usize,
        final_call: &FinalRegisterCall,
        rng: &mut Rng,
    ) -> RegisterCall {
        let call = if final_call.is_write {
            OpInput::Write(self.new_value(0, rng))
        } else {
            OpInput::Read
        };
        RegisterCall { key: final_call.key, call }
    }

    fn is_read(call: &RegisterCall) -> bool {
        call.call == OpInput::Read
    }

    fn category_of(_: &RegisterCall, response: &OpOutput) -> CallCategory {
        match response {
            OpOutput::Found(_) => CallCategory::Read,
            OpOutput::Mismatch => CallCategory::Mismatch,
            OpOutput::Written | OpOutput::Deleted(_) => CallCategory::Written,
        }
    }

    fn record_invocation(
        &mut self,
        invoker: Invoker,
        call: &RegisterCall,
    ) -> Result<(), HistoryError> {
        self.record(invoker, EventKind::Invoke { key: call.key_name(), op: call.call.clone() })
    }

    fn record_end(
        &mut self,
        invoker: Invoker,
        call: &RegisterCall,
        ended: CallResult<OpOutput>,
    ) -> Result<(), HistoryError> {
        if let CallResult::Answered(OpOutput::Found(value)) = &ended {
            self.last_read[call.key].clone_from(value);
        }
        let kind = match ended {
            CallResult::Answered(response) => EventKind::Ok(response),
            CallResult::Refused => EventKind::Fail,
            CallResult::Unknown => EventKind::Info,
        };
        self.record(invoker, kind)
    }

    fn history(&self) -> &History {
        &self.history
    }

    fn event_count(&self) -> u64 {
        self.history.events().len() as u64
    }

    fn check_history(&self, _: &[ClusterTime], _: bool) -> HistoryVerdict {
        match check_linearizability(&self.history, Limits::default()) {
            Verdict::NotLinearizable(counterexample) => {
                let at_ns = match counterexample.unexplained.end {
                    OpEnd::Ok(position, _) => {
                        self.history.events().get(position).map(|event| event.time_ns)
                    }
                    _ => None,
                };
                let violation = Violation::NotLinearizable(counterexample.into());
                HistoryVerdict::Violated { violation, at_ns }
            }
            Verdict::Unknown => HistoryVerdict::Undecided,
            _ => HistoryVerdict::Valid,
        }
    }

    fn describe_call(&self, call: &RegisterCall) -> String {
        format!("key{} {}", call.key, call.call)
    }
}
