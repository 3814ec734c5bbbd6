//! `primary-backup`: n0 takes the writes, each with its own value, and every node serves reads, which may be stale.
//!
//! In the end all nodes must agree, and have every confirmed write. If an action stops n0, then n1 is promoted
//! instead, and must have every confirmed write. A note names the strongest consistency models that the run satisfies.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use history_checker::{
    Consistency, ConsistencyReport, Event, EventKind, History, Limits, OpInput, OpOutput, Process,
};
use kernel::Rng;
use node_tester::{
    action::{ActionKind, NodeAction},
    history::Operation,
    options::Options,
    translate,
    verdict::{Verdict, Violation},
    workloads::{
        CustomWorkload, Workload, WorkloadKind,
        replies::{ReplyFields, Status, reply, show, status},
    },
};
use serde_json::{Value, json};

use super::{DISAGREE, LOST_WRITE, invariants::Writes};
use crate::shared::store::{broken, check_final_requests, is_answered, timeout_ns};

pub(crate) const KIND: WorkloadKind = WorkloadKind::Custom(&CustomWorkload {
    name: "primary-backup",
    create: |options| Ok(Box::new(PrimaryBackup::new(options))),
    invariants: Some(|_| Some(Box::new(Writes::default()))),
    reply_fields: ReplyFields::Only(&[]),
    has_refusals: true,
});

/// Two keys are in use at a time. They are replaced often, because only a key's last write shows in the end.
const REQUESTS_PER_KEY_PAIR: u64 = 24;
const MODEL_SEARCH_STEPS_MAX: u64 = 100_000;

struct PrimaryBackup {
    options: Options,
    written_keys: BTreeSet<String>,
    final_requests: BTreeMap<usize, VecDeque<Value>>,
}

/// A read that has succeeded, with the value that it found.
type Read<'a> = (usize, Option<&'a Value>);

impl PrimaryBackup {
    fn new(options: &Options) -> Self {
        let (written_keys, final_requests) = Default::default();
        Self { options: options.clone(), written_keys, final_requests }
    }

    fn is_failover(&self) -> bool {
        let power_cut = ActionKind::Node(NodeAction::PowerCut, 0);
        self.options.node_count > 1
            && self.options.actions.iter().any(|action| action.kind == power_cut)
    }

    /// The final requests of a client. The first client of each node has the same index as the node.
    fn plan_final_requests(&self, client: usize) -> VecDeque<Value> {
        let primary = usize::from(self.is_failover());
        if client >= self.options.node_count || (self.is_failover() && client != primary) {
            return VecDeque::new();
        }
        let promote = self.is_failover().then(|| json!({ "type": "promote" }));
        let reads = self.written_keys.iter().map(|key| json!({ "type": "read", "key": key }));
        let write =
            (client == primary).then(|| json!({ "type": "write", "key": "last", "value": 0 }));
        promote.into_iter().chain(reads).chain(write).collect()
    }

    fn final_reads<'a>(&self, history: &'a [Operation]) -> Vec<Read<'a>> {
        let is_read = |operation: &Operation| {
            operation.is_final
                && operation.kind() == "read"
                && is_answered(&self.options, operation)
        };
        let reads = history.iter().enumerate().filter(|(_, operation)| is_read(operation));
        let found = |read| reply(self.options.workload, read).map(|body| &body["value"]);
        reads.map(|(index, read)| (index, found(read))).collect()
    }

    fn describe(&self, value: Option<&Value>) -> String {
        value.map_or_else(|| translate!(self.options.language, "nothing", "une clé absente"), show)
    }

    /// The writes to a read's key that may have taken effect before the read ended.
    fn writes_before<'a>(
        &self,
        history: &'a [Operation],
        read: &'a Operation,
    ) -> impl DoubleEndedIterator<Item = (usize, &'a Operation)> + Clone {
        let workload = self.options.workload;
        history.iter().enumerate().filter(move |(_, write)| {
            write.kind() == "write"
                && write.request["key"] == read.request["key"]
                && write.start < read.end
                && status(workload, write) != Status::Failed
        })
    }

    fn find_disagreement(&self, history: &[Operation], reads: &[Read<'_>]) -> Option<Violation> {
        let mut first_reads = BTreeMap::new();
        reads.iter().find_map(|(index, value)| {
            let key = history[*index].request["key"].to_string();
            let (first, other) = *first_reads.entry(key.clone()).or_insert((*index, *value));
            if other == *value {
                return None;
            }
            let one = history[first].node;
            let two = history[*index].node;
            let language = self.options.language;
            let found = self.describe(*value);
            let other = self.describe(other);
            let writes = self.writes_before(history, &history[*index]).rev().take(2);
            let cited = writes.map(|(index, _)| index).chain([first, *index]);
            let summary = translate!(
                language,
                "After ten seconds without faults, a read of {key} finds {other} at n{one}, and {found} at n{two}.",
                "Après dix secondes de calme, une lecture de {key} trouve {other} sur n{one}, et {found} sur n{two}."
            );
            Some(broken(&self.options, DISAGREE, summary, cited))
        })
    }

    /// Finds a confirmed write that a final read lacks. A write of unknown outcome may have come after any other.
    fn find_lost(&self, history: &[Operation], (index, value): Read<'_>) -> Option<Violation> {
        let read = &history[index];
        let is_confirmed = |write: &Operation| reply(self.options.workload, write).is_some();
        let mut writes = self.writes_before(history, read);
        let source = writes.clone().find(|(_, write)| Some(&write.request["value"]) == value);
        let (lost, write) = writes.rfind(|(_, write)| {
            is_confirmed(write)
                && source.is_none_or(|(_, source)| is_confirmed(source) && source.end < write.start)
        })?;
        let language = self.options.language;
        let node = read.node;
        let found = self.describe(value);
        let key = &write.request["key"];
        let written = &write.request["value"];
        let promotion = history.iter().position(|operation| operation.kind() == "promote");
        let cited = [lost].into_iter().chain(promotion).chain([index]);
        let summary = translate!(
            language,
            "The primary confirmed that {key} was set to {written}, but the final read of n{node} finds {found}.",
            "Le primaire a confirmé que {key} valait {written}, mais la lecture finale de n{node} trouve {found}."
        );
        Some(Violation {
            traced: Some(written.clone()),
            ..broken(&self.options, LOST_WRITE, summary, cited)
        })
    }

    /// Converts the reads and writes to the history format of the consistency checkers.
    fn convert(&self, history: &[Operation]) -> History {
        let bytes = |value: &Value| value.to_string().into_bytes();
        let mut unknown_counts: BTreeMap<usize, u64> = BTreeMap::new();
        let mut events = Vec::new();
        for operation in history {
            // An unknown outcome ends a process of the history, so the client continues as a new process.
            let unknown_count = unknown_counts.entry(operation.client).or_default();
            let process = Process(*unknown_count << 32 | operation.client as u64);
            let write = OpInput::Write(bytes(&operation.request["value"]));
            let (op, end) = match (operation.kind(), status(self.options.workload, operation)) {
                ("write", Status::Ok(_)) => (write, EventKind::Ok(OpOutput::Written)),
                ("write", Status::Unknown) => {
                    *unknown_count += 1;
                    (write, EventKind::Info)
                }
                ("read", _) if is_answered(&self.options, operation) => {
                    let found =
                        reply(self.options.workload, operation).map(|body| bytes(&body["value"]));
                    (OpInput::Read, EventKind::Ok(OpOutput::Found(found)))
                }
                _ => continue,
            };
            let key = bytes(&operation.request["key"]);
            events.push((operation.start, process, EventKind::Invoke { key, op }));
            events.push((operation.end, process, end));
        }
        events.sort_by_key(|(moment, ..)| *moment);
        let mut converted = History::default();
        for (moment, process, kind) in events {
            let event = Event { time_ns: moment.ns, process, kind };
            converted.push(event).expect("a client has one request open at a time");
        }
        converted
    }

    fn note_strongest_models(&self, history: &[Operation]) -> Option<String> {
        let converted = self.convert(history);
        let language = self.options.language;
        converted.operations().first()?;
        let limits = Limits { steps_max: MODEL_SEARCH_STEPS_MAX, ..Limits::default() };
        let strongest = ConsistencyReport::check(&converted, limits).strongest();
        let names: Vec<&str> = strongest.into_iter().map(Consistency::name).collect();
        let names = Some(names.join(", ")).filter(|names| !names.is_empty())?;
        Some(translate!(
            language,
            "The strongest consistency verified for this run: {names}.",
            "La cohérence la plus forte établie pour cette exécution : {names}."
        ))
    }
}

impl Workload for PrimaryBackup {
    fn request(&mut self, number: u64, client: usize, rng: &mut Rng) -> Value {
        let key = format!("key-{}", number / REQUESTS_PER_KEY_PAIR * 2 + rng.below(2));
        if client.is_multiple_of(self.options.node_count) && rng.ratio(3, 4) {
            self.written_keys.insert(key.clone());
            // The value is a string, so that it cannot be confused with the number of a copy in a story.
            json!({ "type": "write", "key": key, "value": format!("v{number}") })
        } else {
            json!({ "type": "read", "key": key })
        }
    }

    fn has_final_phase(&self) -> bool {
        true
    }

    fn final_request(&mut self, client: usize) -> Option<Value> {
        if !self.final_requests.contains_key(&client) {
            let planned = self.plan_final_requests(client);
            self.final_requests.insert(client, planned);
        }
        self.final_requests.get_mut(&client)?.pop_front()
    }

    fn timeout_ns(&self) -> u64 {
        timeout_ns(&self.options)
    }

    fn check(&self, history: &[Operation], _server_messages: u64) -> Verdict {
        let reads = self.final_reads(history);
        let violation = self
            .find_disagreement(history, &reads)
            .or_else(|| reads.iter().find_map(|read| self.find_lost(history, *read)))
            .or_else(|| check_final_requests(&self.options, history));
        let notes = self.note_strongest_models(history).into_iter().collect();
        Verdict { violation, notes, ..Verdict::default() }
    }
}
