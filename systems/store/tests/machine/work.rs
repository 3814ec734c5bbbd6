//! Large entries either stay far below the work limit, or are refused before they run forever or fill the memory.

use std::sync::Arc;

use kernel::{
    AppliedResponses, Bytes, ClusterTime, DurableView, Entry, EntryHead, EntryId, EntryKind,
    FatalError, Origin, PeerId, Tables, TablesMeta, Term, Ticket, Wire, apply_with_limit,
    tables::WORK_MAX,
};
use store::{Batch, Command, CommandArgs, StoreMachine};

/// A disk without any rows.
#[derive(Debug)]
struct EmptyDisk;

impl DurableView for EmptyDisk {
    fn get(&self, _: &[u8]) -> Result<Option<Bytes>, FatalError> {
        Ok(None)
    }

    fn scan(&self, _: &[u8], _: &[u8], _: usize) -> Result<Vec<(Bytes, Bytes)>, FatalError> {
        Ok(Vec::new())
    }
}

struct Replica {
    machine: StoreMachine,
    tables: Tables,
}

impl Replica {
    fn new() -> Self {
        let tables = Tables::new(Arc::new(EmptyDisk), TablesMeta::default());
        Self { machine: StoreMachine::default(), tables }
    }

    /// The next entry, with these commands as a transaction.
    fn entry(&self, commands: &[&[&str]]) -> Entry {
        let calls = commands.iter().map(|args| {
            CommandArgs(args.iter().map(|arg| Bytes::copy_from_slice(arg.as_bytes())).collect())
        });
        let batch = Batch { commands: calls.collect(), is_transaction: true, ..Batch::default() };
        let head = EntryHead {
            id: EntryId { term: Term(1), index: self.tables.meta().applied.index.next() },
            kind: EntryKind::Command,
            cluster_time: ClusterTime(0),
            wall_ms: 0,
            origin: Some(Origin { peer: PeerId::default(), ticket: Ticket(1) }),
            session: None,
        };
        Entry::new(head, &Command::Batch(batch).to_bytes())
    }

    /// Executes some commands and returns their work.
    fn work(&mut self, commands: &[&[&str]]) -> u64 {
        assert!(self.fits(u64::MAX, commands));
        self.tables.work()
    }

    /// True if these commands can be executed within a limit.
    fn fits(&mut self, work_max: u64, commands: &[&[&str]]) -> bool {
        let entry = self.entry(commands);
        let mut outcome = AppliedResponses::default();
        let results = (&mut self.tables, &mut outcome);
        let applied = apply_with_limit(&mut self.machine, &entry, work_max, results);
        self.tables.advance(entry.id(), entry.cluster_time());
        applied.expect("the tables are whole")
    }
}

#[test]
fn ten_million_keys_can_be_deleted_at_once() {
    const KEYS: u64 = 20_000;
    let mut replica = Replica::new();
    for number in 0..KEYS {
        replica.work(&[&["set", &format!("key{number}"), "value", "ex", "1000"]]);
    }
    let keys_max = WORK_MAX / (replica.work(&[&["flushall"]]) / KEYS + 1);
    assert!(keys_max > 10_000_000, "only {keys_max} keys can be deleted");
}

/// One replica has the script in its cache, while another has just started. The work limit must stop both or neither.
#[test]
fn a_cached_script_counts_as_much_work_as_a_new_one() {
    let mut replica = Replica::new();
    let text = format!("redis.call('set', 'a', 1) -- {}", "long ".repeat(5_000));
    replica.work(&[&["eval", &text, "0"]]);
    for command in [["eval", &text, "0"], ["script", "load", &text]] {
        let remembered = replica.work(&[&command]);
        replica.machine = StoreMachine::default();
        assert_eq!(replica.work(&[&command]), remembered, "{}", command[0]);
    }
}

#[test]
fn slow_commands_and_long_replies_count_as_work() {
    let mut replica = Replica::new();
    assert!(replica.work(&[&["eval", "while true do end", "0"]]) > 3_000_000);
    // A small amount of data can produce a long reply.
    replica.work(&[&["hset", "h", "field", &"x".repeat(10_000)]]);
    let much = ["hrandfield", "h", "-100000", "withvalues"];
    assert!(!replica.fits(1 << 20, &[&["set", "a", "1"], &much]));
    assert!(replica.fits(1 << 20, &[&["get", "a"]]));
    let pattern = "*a".repeat(50_000);
    replica.work(&[&["set", &"a".repeat(50_000), "1"]]);
    assert!(replica.work(&[&["keys", &pattern]]) > 4_000_000);
}
