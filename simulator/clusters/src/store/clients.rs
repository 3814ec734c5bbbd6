//! [`StoreClients`]: the workload of the Redis-compatible store. Its clients use registers. Some reads may be stale,
//! within a session, within a bound or without limits.

use std::{collections::BTreeMap, fmt, time::Duration};

use engine::{
    CallCategory, CallResult, ClientAction, ClientSettings, FinalPhase, FinalRegisterCall,
    HistoryVerdict, Invoker, RegisterCall, Registers, Settings, Tally, Violation, Workload,
};
use history_checker::{
    History, HistoryError, OpInput, OpOutput,
    freshness::{Change, FreshnessBound, FreshnessCheck, ObservedRead},
};
use kernel::{ClusterTime, Index, NodeId, Rng};
use replica::Freshness;

/// One in this many calls is a read that may be stale.
const STALE_READS_ONE_IN: u64 = 4;

/// The most time that may really pass, as a percentage of the time that a node's clock measures, with some margin.
const CLOCK_DRIFT_PERCENT: u32 = 107;

/// An operation of a client.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StoreCall {
    /// The operation on a register.
    pub register: RegisterCall,
    /// How fresh the response to a read must be.
    pub freshness: Freshness,
    /// For a compare-and-set: the entry that had last written the key when it was read. If set, the client watches the
    /// key. If `None`, a script compares the values.
    pub watched: Option<u64>,
}

/// The response to an operation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StoreResponse {
    /// The response for the history of the register.
    pub response: OpOutput,
    /// For a read: the entry that had last written the key.
    pub written: u64,
    /// The last applied entry.
    pub last: u64,
}

impl fmt::Display for StoreResponse {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{} (entry {})", self.response, self.last)
    }
}

/// The workload of the Redis-compatible store.
#[derive(Debug)]
pub struct StoreClients {
    registers: Registers,
    freshness_check: FreshnessCheck,
    /// For each key, the last value that was read, and the entry that had written it.
    last_values: BTreeMap<usize, (Option<Vec<u8>>, u64)>,
    /// The last entry that each client has seen.
    last_entries: BTreeMap<usize, u64>,
    /// When each client began its current operation.
    started_ns: BTreeMap<usize, u64>,
    has_stale_reads: bool,
}

impl StoreClients {
    /// Creates clients with an empty history. Stale reads are not used for registers in hash fields.
    pub(super) fn new(settings: &Settings, has_stale_reads: bool) -> Self {
        Self {
            registers: Registers::new(settings),
            freshness_check: FreshnessCheck::default(),
            last_values: BTreeMap::new(),
            last_entries: BTreeMap::new(),
            started_ns: BTreeMap::new(),
            has_stale_reads,
        }
    }

    fn record_response(&mut self, invoker: Invoker, call: &StoreCall, response: &StoreResponse) {
        let key = call.register.key_name();
        let last_entry = self.last_entries.entry(invoker.client).or_default();
        *last_entry = (*last_entry).max(response.last);
        let value = match (&call.register.call, &response.response) {
            (OpInput::Read, OpOutput::Found(value)) => {
                self.last_values.insert(call.register.key, (value.clone(), response.written));
                return;
            }
            (
                OpInput::Write(value) | OpInput::CompareAndSet { new: value, .. },
                OpOutput::Written,
            ) => Some(value.clone()),
            (OpInput::Delete, OpOutput::Deleted(_)) => None,
            _ => return,
        };
        self.freshness_check.add_change(Change {
            key,
            entry: response.last,
            acknowledged_ns: invoker.now_ns,
            value,
        });
    }

    fn record_stale_read(&mut self, invoker: Invoker, call: &StoreCall, response: StoreResponse) {
        let OpOutput::Found(value) = response.response else {
            return;
        };
        let bound = match call.freshness {
            Freshness::AtLeast(Index(entry)) => FreshnessBound::Entry(entry),
            Freshness::MaxStaleness(age) => {
                let start_ns = self.started_ns.get(&invoker.client).copied().unwrap_or(0);
                let age = age * CLOCK_DRIFT_PERCENT / 100;
                let age = u64::try_from(age.as_nanos()).expect("some seconds");
                FreshnessBound::AcknowledgedBefore(start_ns.saturating_sub(age))
            }
            Freshness::Linearizable => return,
        };
        let applied_entry = response.last;
        let written_by = response.written;
        let last_entry = self.last_entries.entry(invoker.client).or_default();
        *last_entry = (*last_entry).max(applied_entry);
        let key = call.register.key_name();
        self.freshness_check.add_read(ObservedRead {
            key,
            bound,
            applied_entry,
            written_by,
            value,
        });
    }
}

fn fresh_call(register: RegisterCall) -> StoreCall {
    StoreCall { register, freshness: Freshness::Linearizable, watched: None }
}

impl Workload for StoreClients {
    type Call = StoreCall;
    type Response = StoreResponse;
    type FinalCall = FinalRegisterCall;
    type History = History;

    fn draw_call(&mut self, client: usize, settings: &ClientSettings, rng: &mut Rng) -> StoreCall {
        if !self.has_stale_reads || !rng.ratio(1, STALE_READS_ONE_IN) {
            let register = self.registers.draw_call(client, settings, rng);
            let watched = match (&register.call, self.last_values.get(&register.key)) {
                (OpInput::CompareAndSet { expected, .. }, Some((value, written)))
                    if self.has_stale_reads && value == expected =>
                {
                    Some(*written)
                }
                _ => None,
            };
            return StoreCall { watched, ..fresh_call(register) };
        }
        let key = usize::try_from(rng.below(settings.keys)).expect("few keys");
        let freshness = match rng.below(4) {
            0 => Freshness::AtLeast(Index(0)),
            1 => Freshness::MaxStaleness(Duration::from_millis(rng.between(20, 2_000))),
            _ => Freshness::AtLeast(Index(self.last_entries.get(&client).copied().unwrap_or(0))),
        };
        let register = RegisterCall { key, call: OpInput::Read };
        StoreCall { freshness, ..fresh_call(register) }
    }

    fn call_for_action(
        &mut self,
        client: usize,
        action: ClientAction,
        settings: &ClientSettings,
        rng: &mut Rng,
    ) -> StoreCall {
        fresh_call(self.registers.call_for_action(client, action, settings, rng))
    }

    fn final_calls(
        &self,
        members: &[NodeId],
        phase: FinalPhase,
    ) -> Vec<(NodeId, FinalRegisterCall)> {
        self.registers.final_calls(members, phase)
    }

    fn call_for_final(
        &mut self,
        client: usize,
        final_call: &FinalRegisterCall,
        rng: &mut Rng,
    ) -> StoreCall {
        fresh_call(self.registers.call_for_final(client, final_call, rng))
    }

    fn is_read(call: &StoreCall) -> bool {
        Registers::is_read(&call.register)
    }

    fn category_of(call: &StoreCall, response: &StoreResponse) -> CallCategory {
        Registers::category_of(&call.register, &response.response)
    }

    fn record_invocation(
        &mut self,
        invoker: Invoker,
        call: &StoreCall,
    ) -> Result<(), HistoryError> {
        self.started_ns.insert(invoker.client, invoker.now_ns);
        match call.freshness {
            Freshness::Linearizable => self.registers.record_invocation(invoker, &call.register),
            _ => Ok(()),
        }
    }

    fn record_end(
        &mut self,
        invoker: Invoker,
        call: &StoreCall,
        result: CallResult<StoreResponse>,
    ) -> Result<(), HistoryError> {
        if call.freshness != Freshness::Linearizable {
            if let CallResult::Answered(response) = result {
                self.record_stale_read(invoker, call, response);
            }
            return Ok(());
        }
        let result = match result {
            CallResult::Answered(response) => {
                self.record_response(invoker, call, &response);
                CallResult::Answered(response.response)
            }
            CallResult::Refused => CallResult::Refused,
            CallResult::Unknown => {
                if call.register.call == OpInput::Delete {
                    self.freshness_check.add_unknown_deletion(call.register.key_name());
                }
                CallResult::Unknown
            }
        };
        self.registers.record_end(invoker, &call.register, result)
    }

    fn history(&self) -> &History {
        self.registers.history()
    }

    fn event_count(&self) -> u64 {
        self.registers.event_count()
    }

    fn check_history(&self, terms: &[ClusterTime], is_drained: bool) -> HistoryVerdict {
        match self.freshness_check.find_violation() {
            Some(description) => {
                HistoryVerdict::Violated { violation: Violation::Other(description), at_ns: None }
            }
            None => self.registers.check_history(terms, is_drained),
        }
    }

    fn tally(&self) -> Tally {
        vec![("reads that may be stale", self.freshness_check.read_count() as u64)]
    }

    fn describe_call(&self, call: &StoreCall) -> String {
        let text = self.registers.describe_call(&call.register);
        match call.freshness {
            Freshness::Linearizable => text,
            Freshness::AtLeast(Index(0)) => format!("{text} of any age"),
            Freshness::AtLeast(entry) => format!("{text} since entry {entry}"),
            Freshness::MaxStaleness(age) => format!("{text} of the last {} ms", age.as_millis()),
        }
    }
}
