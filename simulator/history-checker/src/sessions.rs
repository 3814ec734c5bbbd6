//! The session guarantees of a process (Terry and others 1994, "Session guarantees for weakly consistent replicated
//! data"), key by key.
//!
//! A write is certainly newer than another one if the same process made it later. Read your writes: after its own
//! write, a process reads that value or one that is not older. Monotonic reads: a process never reads an older value
//! than before, so a value that it has seen replaced does not come back.

use alloc::{collections::BTreeMap, vec, vec::Vec};

use crate::{
    facts::{Fact, Part, Source},
    operation::Process,
};

/// Facts that together violate "read your writes", or `None`. They are as few as possible if no operation both reads
/// and writes.
pub(crate) fn find_missed_own_write(part: &Part<'_>) -> Option<Vec<usize>> {
    let mut last_own_writes: BTreeMap<(Process, usize), usize> = BTreeMap::new();
    let mut shortest = Shortest::default();
    for number in part.numbers() {
        let fact = part.get(*number);
        let session = (fact.process, fact.key);
        match (source_of_answered(&fact), last_own_writes.get(&session)) {
            (Some(Source::Missing), _) => shortest.consider(vec![*number]),
            (Some(Source::Initial), Some(own_write)) => {
                shortest.consider(vec![*own_write, *number]);
            }
            (Some(Source::Write(write)), Some(own_write))
                if part.get(write).process == fact.process && write < *own_write =>
            {
                shortest.consider(vec![write, *own_write, *number]);
            }
            _ => {}
        }
        if fact.writes.is_some() {
            last_own_writes.insert(session, *number);
        }
    }
    shortest.found
}

/// Facts that together violate monotonic reads, like [`find_missed_own_write`].
pub(crate) fn find_older_read(part: &Part<'_>) -> Option<Vec<usize>> {
    let mut sessions: BTreeMap<(Process, usize), SessionReads> = BTreeMap::new();
    let mut shortest = Shortest::default();
    for number in part.numbers() {
        let fact = part.get(*number);
        let session_reads = sessions.entry((fact.process, fact.key)).or_default();
        match source_of_answered(&fact) {
            Some(Source::Missing) => shortest.consider(vec![*number]),
            Some(Source::Initial) => {
                if let Some((write, read)) = session_reads.first {
                    shortest.consider(vec![write, read, *number]);
                }
            }
            Some(Source::Write(write)) => {
                let writer = part.get(write).process;
                session_reads.compare(writer, write, *number, &mut shortest);
                session_reads.add(writer, write, *number);
            }
            _ => {}
        }
    }
    shortest.found
}

fn source_of_answered(fact: &Fact) -> Option<Source> {
    fact.answered.and(fact.source)
}

/// What a process has read of a key so far, as pairs of a write and the read that saw it.
#[derive(Default)]
struct SessionReads {
    first: Option<(usize, usize)>,
    latest: Option<(usize, usize)>,
    /// For each writing process, its newest write that was read.
    newest: BTreeMap<Process, (usize, usize)>,
    /// For each write, the read that saw it, and the first later read that saw a different write.
    reads_of_write: BTreeMap<usize, (usize, Option<(usize, usize)>)>,
}

impl SessionReads {
    fn compare(&self, writer: Process, write: usize, read: usize, shortest: &mut Shortest) {
        if let Some((newer_write, read_before)) = self.newest.get(&writer)
            && *newer_write > write
        {
            shortest.consider(vec![write, *newer_write, *read_before, read]);
        } else if let Some((read_before, Some((other_write, read_between)))) =
            self.reads_of_write.get(&write)
        {
            shortest.consider(vec![write, *other_write, *read_before, *read_between, read]);
        }
    }

    fn add(&mut self, writer: Process, write: usize, read: usize) {
        self.first.get_or_insert((write, read));
        if let Some((before, _)) = self.latest
            && before != write
        {
            let (_, next) =
                self.reads_of_write.get_mut(&before).expect("each write that was read is known");
            next.get_or_insert((write, read));
        }
        self.latest = Some((write, read));
        self.reads_of_write.entry(write).or_insert((read, None));
        let newest = self.newest.entry(writer).or_insert((write, read));
        if write > newest.0 {
            *newest = (write, read);
        }
    }
}

#[derive(Default)]
struct Shortest {
    found: Option<Vec<usize>>,
}

impl Shortest {
    fn consider(&mut self, mut facts: Vec<usize>) {
        facts.sort_unstable();
        facts.dedup();
        if self.found.as_ref().is_none_or(|found| found.len() > facts.len()) {
            self.found = Some(facts);
        }
    }
}
