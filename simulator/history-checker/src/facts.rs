//! [`Facts`]: which value each operation read, and which it wrote.
//!
//! The consistency models below linearizability are checked with these facts. A value that was written once tells which
//! write a read has seen. Where several operations wrote the same value, the source of a read is ambiguous.

use alloc::{
    collections::{BTreeMap, BTreeSet},
    vec,
    vec::Vec,
};

use crate::{
    history::Operation,
    operation::{OpEnd, Process},
    register::{NOTHING, Step, Value, ValueNumbers, step_of},
};

/// What one operation read and wrote. Operations without a response and without an effect have no fact.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Fact {
    /// The operation's index in the history.
    pub(crate) index: usize,
    /// The process that invoked it.
    pub(crate) process: Process,
    /// The key, numbered from 0.
    pub(crate) key: usize,
    /// The positions of its invocation and of its response, if there was one.
    pub(crate) invoked: usize,
    pub(crate) answered: Option<usize>,
    /// The value that it read, if that is known. Without a response: the value that must have been there if the
    /// operation had an effect.
    pub(crate) reads: Option<Value>,
    /// The value that it wrote, if it changed something.
    pub(crate) writes: Option<Value>,
    /// True if its response says that there was some value, but not which.
    pub(crate) reads_vaguely: bool,
    /// Which write it read from.
    pub(crate) source: Option<Source>,
}

/// Where the value that an operation read came from.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Source {
    /// It is the initial state: no value.
    Initial,
    /// The operation of the fact with this number wrote it.
    Write(usize),
    /// No operation wrote it.
    Missing,
    /// One of several operations wrote it.
    Ambiguous,
}

/// All facts of a history in the order of invocation, numbered from 0.
#[derive(Debug)]
pub(crate) struct Facts {
    all: Vec<Fact>,
    keys_len: usize,
    groups: Vec<Group>,
    /// For each fact, the groups in which it is a writer, and those in which it is a reader.
    writer_groups: Vec<Vec<usize>>,
    reader_groups: Vec<Vec<usize>>,
}

/// The operations that wrote one value of a key, and the operations that read it. A second kind of group contains all
/// writers of a key, and the operations whose response says only that some value existed. A read keeps its meaning only
/// if all writers of its group are present.
#[derive(Debug, Default)]
struct Group {
    writers: Vec<usize>,
    readers: Vec<usize>,
}

/// A subset of the facts, which forms a history of its own.
#[derive(Clone, Debug)]
pub(crate) struct Part<'a> {
    facts: &'a Facts,
    numbers: Vec<usize>,
    /// The facts whose write counts but whose read is ignored.
    write_only: BTreeSet<usize>,
}

impl Part<'_> {
    /// The numbers of the facts, in order.
    pub(crate) fn numbers(&self) -> &[usize] {
        &self.numbers
    }

    /// The fact, without its read if only its write counts.
    pub(crate) fn get(&self, number: usize) -> Fact {
        let fact = self.facts.all[number];
        if !self.write_only.contains(&number) {
            return fact;
        }
        Fact { reads: None, source: None, reads_vaguely: false, ..fact }
    }

    /// The indexes of the operations in the history.
    pub(crate) fn operation_indexes(&self) -> Vec<usize> {
        self.numbers.iter().map(|number| self.facts.all[*number].index).collect()
    }

    /// The indexes of the operations whose write counts but whose read is ignored.
    pub(crate) fn write_only_indexes(&self) -> BTreeSet<usize> {
        self.write_only.iter().map(|number| self.facts.all[*number].index).collect()
    }
}

impl Facts {
    /// Collects the facts of `operations`.
    pub(crate) fn new(operations: &[Operation]) -> Self {
        let mut keys: BTreeMap<&[u8], (usize, ValueNumbers<'_>)> = BTreeMap::new();
        let mut all = Vec::new();
        for (index, operation) in operations.iter().enumerate() {
            let next = keys.len();
            let (key, values) =
                keys.entry(&operation.input.key).or_insert_with(|| (next, ValueNumbers::default()));
            all.extend(fact(index, operation, *key, values));
        }
        let keys_len = keys.len();
        let none = vec![Vec::new(); all.len()];
        let writer_groups = none.clone();
        let reader_groups = none;
        let mut facts = Self { all, keys_len, groups: Vec::new(), writer_groups, reader_groups };
        facts.group();
        facts.find_sources();
        facts
    }

    pub(crate) fn get(&self, number: usize) -> Fact {
        self.all[number]
    }

    pub(crate) const fn len(&self) -> usize {
        self.all.len()
    }

    pub(crate) const fn keys_len(&self) -> usize {
        self.keys_len
    }

    /// The numbers of all facts, key by key.
    pub(crate) fn by_key(&self) -> Vec<Vec<usize>> {
        let mut keys = vec![Vec::new(); self.keys_len];
        for (number, fact) in self.all.iter().enumerate() {
            keys[fact.key].push(number);
        }
        keys
    }

    /// The numbers of the facts of these operations, in order.
    pub(crate) fn at_operations(&self, indexes: &[usize]) -> Vec<usize> {
        let is_included = |number: &usize| indexes.binary_search(&self.all[*number].index).is_ok();
        (0..self.len()).filter(is_included).collect()
    }

    /// True if some operation both read and wrote a value.
    pub(crate) fn have_compare_and_sets(&self) -> bool {
        self.all.iter().any(|fact| fact.reads.is_some() && fact.writes.is_some())
    }

    /// True if the operation read something, as its response or its effect shows.
    pub(crate) fn is_read(&self, number: usize) -> bool {
        !self.reader_groups[number].is_empty()
    }

    /// The operations that wrote the value that fact `number` read.
    pub(crate) fn writers_of_read(&self, number: usize) -> impl Iterator<Item = usize> + '_ {
        let groups = self.reader_groups[number].iter();
        groups.flat_map(|group| self.groups[*group].writers.iter().copied())
    }

    /// The part that consists of these facts, in order. A read is kept only if the part contains all operations that
    /// wrote its value. Otherwise a read-only fact is dropped, and a fact that also writes keeps only its write. So a
    /// model that holds for the whole history holds for every part of it, except eventual consistency.
    pub(crate) fn part(&self, numbers: &[usize]) -> Part<'_> {
        let mut writer_counts: BTreeMap<usize, usize> = BTreeMap::new();
        for group in numbers.iter().flat_map(|number| &self.writer_groups[*number]) {
            *writer_counts.entry(*group).or_default() += 1;
        }
        let is_complete_group = |group: &usize| {
            self.groups[*group].writers.len()
                == writer_counts.get(group).copied().unwrap_or_default()
        };
        let mut part = Part { facts: self, numbers: Vec::new(), write_only: BTreeSet::new() };
        for number in numbers.iter().copied() {
            let is_complete = self.reader_groups[number].iter().all(is_complete_group);
            if is_complete || self.all[number].writes.is_some() {
                part.numbers.push(number);
            }
            if !is_complete {
                part.write_only.insert(number);
            }
        }
        part
    }

    /// The part with all facts.
    pub(crate) fn whole(&self) -> Part<'_> {
        Part { facts: self, numbers: (0..self.len()).collect(), write_only: BTreeSet::new() }
    }

    /// The first fact with an ambiguous source.
    pub(crate) fn ambiguous(&self) -> Option<Fact> {
        self.all.iter().copied().find(|fact| fact.source == Some(Source::Ambiguous))
    }

    fn group(&mut self) {
        // Groups by key and value. `None` stands for all writes of the key.
        let mut groups: BTreeMap<(usize, Option<Value>), Group> = BTreeMap::new();
        for (number, fact) in self.all.iter().enumerate() {
            if let Some(value) = fact.writes {
                groups.entry((fact.key, Some(value))).or_default().writers.push(number);
                groups.entry((fact.key, None)).or_default().writers.push(number);
            }
            if let Some(value) = fact.reads {
                groups.entry((fact.key, Some(value))).or_default().readers.push(number);
            }
            if fact.reads_vaguely {
                groups.entry((fact.key, None)).or_default().readers.push(number);
            }
        }
        self.groups = groups.into_values().collect();
        for (group_number, group) in self.groups.iter().enumerate() {
            group.writers.iter().for_each(|writer| self.writer_groups[*writer].push(group_number));
            group.readers.iter().for_each(|reader| self.reader_groups[*reader].push(group_number));
        }
    }

    fn find_sources(&mut self) {
        for number in 0..self.all.len() {
            let Fact { reads, reads_vaguely, .. } = self.all[number];
            assert!(reads.is_none() || !reads_vaguely, "a read names its value or is vague");
            self.all[number].source = reads.map(|value| {
                let group = &self.groups[self.reader_groups[number][0]];
                match group.writers.as_slice() {
                    [] if value == NOTHING => Source::Initial,
                    [] => Source::Missing,
                    [writer] if value != NOTHING => Source::Write(*writer),
                    _ => Source::Ambiguous,
                }
            });
        }
    }
}

/// The fact of one operation. `None` if it can have neither a response nor an effect.
fn fact<'a>(
    index: usize,
    operation: &'a Operation,
    key: usize,
    values: &mut ValueNumbers<'a>,
) -> Option<Fact> {
    let response = match &operation.end {
        OpEnd::Failed(_) => return None,
        OpEnd::Ok(at, response) => Some((*at, response)),
        OpEnd::Unknown => None,
    };
    let step = step_of(&operation.input.op, response.map(|(_, output)| output), values)?;
    let reads = match step {
        Step::MaybeSwap { expected, .. } => Some(expected),
        step => step.required_value(),
    };
    Some(Fact {
        index,
        process: operation.process,
        key,
        invoked: operation.invoked,
        answered: response.map(|(at, _)| at),
        reads,
        writes: step.written_value(),
        reads_vaguely: matches!(step, Step::Mismatch { .. } | Step::Delete { existed: true }),
        source: None,
    })
}
