//! Tests of the applier with a state machine that counts its commands, so that a command executed twice is noticed.

mod cases;
mod forks;
mod limits;
mod random;

use alloc::{format, sync::Arc, vec::Vec};

use bytes::Bytes;
use kernel::{
    AppliedResponses, ClientId, ClusterTime, Entry, EntryHead, EntryId, EntryKind, FatalError,
    FormatVersion, Incarnation, Index, NodeId, Origin, PeerId, ReadView, Session, StateMachine,
    TableId, Tables, Term, Ticket, Wire,
    format::FORMATS,
    tables::{WORK_MAX, full_key, pair_hash},
};

use super::{Applier, ApplierOutput};
use crate::map_storage::MapStorage;

const SUMS: TableId = TableId(16);
const COUNT: TableId = TableId(17);

/// A command that fails after some of its writes.
const POISON: [u8; 2] = [u8::MAX, 0];

/// A command that exceeds the work limit of an entry.
const OVERSIZED: [u8; 2] = [u8::MAX, 1];

/// The work of any other command.
const WORK: u64 = 17;

/// A state machine that adds up numbers. A command has two bytes: a key and an addend. The response contains the number
/// of executed commands and the sum. The number is also a field, which `rebuild` restores.
#[derive(Debug, Default)]
struct Adder {
    count: u64,
}

impl StateMachine for Adder {
    fn apply(
        &mut self,
        entry: &Entry,
        tables: &mut Tables,
        responses: &mut AppliedResponses,
    ) -> Result<(), FatalError> {
        let [key, add] = **entry.data() else {
            return Ok(());
        };
        let sum = number(tables.get(SUMS, &[key])?) + u64::from(add);
        tables.put(SUMS, &[key], &sum.to_le_bytes())?;
        if [key, add] == POISON {
            return Err(FatalError::StateMachine("poison".into()));
        }
        if [key, add] == OVERSIZED {
            for _ in 0..(2 * WORK_MAX) >> 20 {
                tables.put(SUMS, &[key], &self.count.to_le_bytes())?;
                self.count += 1;
                tables.add_work(1 << 20)?;
            }
        }
        self.count += 1;
        tables.put(COUNT, &[], &self.count.to_le_bytes())?;
        if let Some(origin) = entry.origin() {
            responses.respond(origin, response_bytes(self.count, sum));
        }
        Ok(())
    }

    fn query(_view: &ReadView, query: Bytes) -> Result<Bytes, FatalError> {
        Ok(query)
    }

    fn rebuild(&mut self, view: &ReadView) -> Result<(), FatalError> {
        self.count = number(view.get(COUNT, &[])?);
        Ok(())
    }
}

fn number(row: Option<Bytes>) -> u64 {
    row.map_or(0, |row| u64::from_le_bytes((*row).try_into().expect("a sum has eight bytes")))
}

fn response_bytes(count: u64, sum: u64) -> Bytes {
    [count.to_le_bytes(), sum.to_le_bytes()].concat().into()
}

fn peer(incarnation: u64) -> PeerId {
    PeerId { node: NodeId(1), incarnation: Incarnation(incarnation) }
}

/// The head of the entry at `index`, requested by this replica's first incarnation with ticket number `index`, at
/// `index` minutes of cluster time.
fn head(index: u64) -> EntryHead {
    EntryHead {
        id: EntryId::new(Term(1), Index(index)),
        kind: EntryKind::Command,
        cluster_time: minutes(index),
        wall_ms: 0,
        origin: Some(Origin { peer: peer(1), ticket: Ticket(index) }),
        session: None,
    }
}

fn in_session(index: u64, client: u128, serial: u64) -> EntryHead {
    EntryHead { session: Some(Session::new(ClientId(client), serial)), ..head(index) }
}

fn minutes(count: u64) -> ClusterTime {
    ClusterTime(count * 60_000_000_000)
}

/// The tables of a group that writes `format`.
fn base_of(format: FormatVersion) -> MapStorage {
    let key = full_key(FORMATS, &[]);
    let row = format.to_bytes();
    let mut storage = MapStorage::default();
    storage.meta.digest = pair_hash(&key, &row);
    storage.pairs.insert(key, row);
    storage
}

fn applier(me: PeerId, storage: &MapStorage) -> Applier<Adder> {
    let tables = Tables::new(storage.read_view(), storage.meta.clone());
    Applier::new(me, Adder::default(), tables).expect("memory can be read")
}

/// Applies entries and describes the outputs, one line each.
fn apply(applier: &mut Applier<Adder>, entries: &[Entry]) -> Vec<alloc::string::String> {
    let mut outputs = Vec::new();
    applier.apply(entries, &mut outputs).expect("the entries are good");
    describe(&outputs)
}

fn describe(outputs: &[ApplierOutput]) -> Vec<alloc::string::String> {
    let lines = outputs.iter().map(|output| match output {
        ApplierOutput::Response { ticket, response } if response.len() == 16 => {
            let (count, sum) = response.split_at(8);
            let [count, sum] = [count, sum].map(|half| number(Some(Bytes::copy_from_slice(half))));
            format!("{ticket}: command {count}, sum {sum}")
        }
        ApplierOutput::Response { ticket, .. } => format!("{ticket}: responded"),
        ApplierOutput::Forgotten { ticket } => format!("{ticket}: forgotten"),
        ApplierOutput::KeyReused { ticket } => format!("{ticket}: the key of another request"),
        ApplierOutput::Refused { ticket, refusal } => format!("{ticket}: {refusal}"),
        ApplierOutput::ReadReady { ticket, view } => {
            format!("{ticket}: reads at {}", view.meta().applied)
        }
        ApplierOutput::Applied { index, durable, .. } => {
            format!("applied {index}, durable {durable}")
        }
    });
    lines.collect()
}

/// Executes a flush.
fn complete_flush(
    applier: &mut Applier<Adder>,
    storage: &mut MapStorage,
) -> Vec<alloc::string::String> {
    let flush = applier.flush(true).expect("something is to be flushed");
    storage.apply_flush(&flush);
    let mut outputs = Vec::new();
    applier.finish_flush(Arc::clone(&storage.read_view()), &mut outputs);
    describe(&outputs)
}
