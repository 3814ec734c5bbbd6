//! Compares every kind of value with a reference model, in long random histories of one key on three replicas.
//!
//! The model keeps all operations for ever. A replica is the set of operations that it has received, and a removal
//! lists the operations that its client has seen. The model has no version vectors, no running totals and nothing to
//! prune.

use alloc::{
    collections::{BTreeMap, BTreeSet},
    format,
    string::String,
    vec,
    vec::Vec,
};

use bytes::Bytes;
use kernel::{NodeId, Rng, Wire};

use super::{Change, Field, Kind, Rules, Value};
use crate::{
    context::Context,
    object::Object,
    prune::REMNANTS_MAX,
    version_vector::{Actor, RowNumber},
};

const REPLICAS: usize = 3;
const STEPS: usize = 400;

/// Operations by their numbers, which are also their times.
type Ids = BTreeSet<usize>;

/// For each register its values, for each set its elements, and for each counter its sum.
type Shown = BTreeMap<Vec<Field>, Vec<String>>;

/// A change of one field, which is not [`Change::Fields`].
#[derive(Debug)]
struct Operation {
    path: Vec<Field>,
    change: Change,
    /// The additions, insertions and writes that its client has seen.
    seen: Ids,
}

struct Model {
    operations: Vec<Operation>,
    is_last_write_wins: bool,
}

impl Model {
    /// True if operation `by` removes or replaces what `id` has added.
    fn removes(&self, by: usize, id: usize) -> bool {
        let later = &self.operations[by];
        let added = &self.operations[id];
        if by <= id || !later.path.iter().eq(added.path.iter().take(later.path.len())) {
            return false;
        }
        let is_timed = self.is_last_write_wins && matches!(added.change, Change::Write(_));
        let has_seen = is_timed || later.seen.contains(&id);
        match (&later.change, &added.change) {
            (Change::Delete | Change::Write(_), _) => has_seen,
            (Change::Remove(one) | Change::Insert(one), Change::Insert(other)) => {
                has_seen && one == other
            }
            _ => false,
        }
    }

    /// Among the operations that a replica has received, returns the ones whose additions, elements or values have not
    /// been removed.
    fn remaining(&self, received: &Ids) -> Ids {
        let adds =
            |id: &usize| !matches!(self.operations[*id].change, Change::Delete | Change::Remove(_));
        let remains = |id: &usize| !received.range(id..).any(|by| self.removes(*by, *id));
        received.iter().copied().filter(adds).filter(remains).collect()
    }

    fn shown(&self, remaining: &Ids) -> Shown {
        let mut sums: BTreeMap<Vec<Field>, i64> = BTreeMap::new();
        let mut texts: BTreeMap<Vec<Field>, BTreeSet<String>> = BTreeMap::new();
        for Operation { path, change, .. } in remaining.iter().map(|id| &self.operations[*id]) {
            match change {
                Change::Add(number) => *sums.entry(path.clone()).or_default() += number,
                Change::Write(bytes) => {
                    texts.entry(path.clone()).or_default().extend([text(bytes)]);
                }
                Change::Insert(all) => {
                    texts.entry(path.clone()).or_default().extend(all.iter().map(text));
                }
                other => panic!("{other:?} adds nothing"),
            }
        }
        let sums = sums.into_iter().map(|(path, sum)| (path, vec![format!("{sum}")]));
        sums.chain(texts.into_iter().map(|(path, all)| (path, all.into_iter().collect()))).collect()
    }
}

fn text(bytes: &Bytes) -> String {
    String::from_utf8_lossy(bytes).into_owned()
}

fn show(value: &Value, path: &[Field], shown: &mut Shown) {
    let mut texts: Vec<String> = match value {
        Value::Register(siblings) => siblings.values().map(text).collect(),
        Value::Counter(_) => vec![format!("{}", value.sum())],
        Value::Set(elements) => elements.keys().map(text).collect(),
        Value::Map(fields) => {
            for (field, value) in fields {
                assert!(!value.is_empty(), "a map has no empty fields");
                show(value, &[path, core::slice::from_ref(field)].concat(), shown);
            }
            return;
        }
    };
    texts.sort();
    if !value.is_empty() {
        shown.insert(path.to_vec(), texts);
    }
}

#[derive(Clone)]
struct Replica {
    object: Object,
    received: Ids,
}

/// What a client has read.
struct Read {
    context: Context,
    shown: Ids,
    replica: Replica,
}

struct Run {
    rng: Rng,
    kind: Kind,
    model: Model,
    replicas: Vec<Replica>,
    actors: Vec<Actor>,
    reads: Vec<Read>,
    pruned: usize,
}

impl Run {
    fn new(seed: u64, kind: Kind, is_last_write_wins: bool) -> Self {
        let actor = |node| Actor { node: NodeId(node as u64), row: RowNumber(0) };
        Self {
            rng: Rng::new(seed),
            kind,
            model: Model { operations: Vec::new(), is_last_write_wins },
            replicas: vec![Replica { object: Object::new(kind), received: Ids::new() }; REPLICAS],
            actors: (0..REPLICAS).map(actor).collect(),
            reads: Vec::new(),
            pruned: 0,
        }
    }

    fn step(&mut self) {
        let [at, other] = [(); 2].map(|()| *self.rng.pick(&[0, 1, 2]).unwrap());
        match self.rng.below(100) {
            0..65 => self.change(at),
            65..80 => self.receive(at, &self.replicas[other].clone()),
            80..90 => self.read(at),
            // A message arrives late.
            90..93 => {
                let late = self.rng.pick(&self.reads).map(|read| read.replica.clone());
                late.inspect(|late| self.receive(at, late));
            }
            // The node restarts.
            93..99 => self.actors[at].row.0 += 1,
            _ => self.prune(at),
        }
    }

    fn receive(&mut self, at: usize, other: &Replica) {
        let object = Object::from_bytes(other.object.to_bytes()).unwrap();
        self.replicas[at].object.join(&object);
        self.replicas[at].received.extend(&other.received);
    }

    /// Compares a replica with the model, and keeps the context for later changes.
    fn read(&mut self, at: usize) {
        let replica = self.replicas[at].clone();
        let mut object = replica.object.clone();
        let mut actual = Shown::new();
        if self.model.is_last_write_wins {
            object.keep_last_write();
        }
        show(&object.value, &[], &mut actual);
        let shown = self.model.remaining(&replica.received);
        assert_eq!(actual, self.model.shown(&shown));
        let context = Context::from_bytes(object.context().to_bytes()).unwrap();
        self.reads.push(Read { context, shown, replica });
    }

    fn change(&mut self, at: usize) {
        let id = self.model.operations.len();
        let (path, leaf) = self.draw(id);
        let wrap = |change, field: &Field| Change::Fields(vec![(field.clone(), change)]);
        let change = path.iter().rev().fold(leaf.clone(), wrap);
        let recent = &self.reads[self.reads.len().saturating_sub(4)..];
        let read = match self.rng.pick(recent) {
            Some(read) if !change.only_adds() && self.rng.ratio(2, 3) => Some(read),
            _ => None,
        };
        let read =
            read.map(|read| (read.context.clone(), read.shown.clone(), read.replica.clone()));
        let (context, seen) = match read {
            Some((context, shown, replica)) => {
                self.receive(at, &replica);
                (Some(context), shown)
            }
            None if matches!(change, Change::Write(_)) => (None, Ids::new()),
            None => (None, self.replicas[at].received.clone()),
        };
        let is_last_write_wins = self.model.is_last_write_wins;
        let rules = Rules { is_last_write_wins, is_format_10: true };
        let replica = &mut self.replicas[at];
        replica.object.change(&change, context.as_ref(), self.actors[at], 1 + id as u64, rules);
        if is_last_write_wins && self.rng.ratio(1, 2) {
            replica.object.keep_last_write();
        }
        replica.received.insert(id);
        self.model.operations.push(Operation { path, change: leaf, seen });
    }

    /// A field and its change. Deletions are so rare that counters get running totals.
    fn draw(&mut self, id: usize) -> (Vec<Field>, Change) {
        let mut path = Vec::new();
        let mut kind = self.kind;
        loop {
            let element = vec![Bytes::from(format!("{}", self.rng.below(4)))];
            let change = match kind {
                _ if self.rng.ratio(1, if kind == Kind::Register { 4 } else { 40 }) => {
                    Change::Delete
                }
                Kind::Register => Change::Write(format!("{id}").into()),
                Kind::Counter => Change::Add(self.rng.below(1_000).cast_signed() - 300),
                Kind::Set if self.rng.ratio(1, 2) => Change::Insert(element),
                Kind::Set => Change::Remove(element),
                Kind::Map => {
                    let kinds =
                        [Kind::Counter, Kind::Counter, Kind::Register, Kind::Set, Kind::Map];
                    kind = *self.rng.pick(&kinds[..kinds.len() - path.len()]).unwrap();
                    path.push(Field { name: Bytes::from_static(b"field"), kind });
                    continue;
                }
            };
            return (path, change);
        }
    }

    /// After a review, all replicas are equal and no old message is in flight. One replica may miss the instruction to
    /// prune.
    fn prune(&mut self, missing: usize) {
        for (at, from) in [(0, 1), (0, 2), (1, 0), (2, 0)] {
            self.receive(at, &self.replicas[from].clone());
        }
        assert!(self.replicas.iter().all(|replica| replica.object == self.replicas[0].object));
        self.reads.iter_mut().for_each(|read| read.replica = self.replicas[0].clone());
        for at in (0..REPLICAS).filter(|at| *at != missing || missing == 0) {
            let object = &mut self.replicas[at].object;
            let before = object.clone();
            object.prune();
            self.pruned += usize::from(*object != before);
            if !object.included.has_actor(self.actors[at]) {
                self.actors[at].row.0 += 1;
            }
        }
    }
}

#[test]
fn every_kind_of_value_behaves_like_its_model() {
    for kind in [Kind::Register, Kind::Counter, Kind::Set, Kind::Map] {
        let mut pruned = 0;
        let mut totals = 0;
        for seed in 0..20 {
            let mut run = Run::new(seed, kind, seed % 2 == 1);
            (0..STEPS).for_each(|_| run.step());
            run.prune(0);
            run.read(0);
            pruned += run.pruned;
            totals += usize::from(!run.replicas[0].object.totals.is_empty());
        }
        assert!(pruned > 0, "no {kind} was pruned");
        assert_eq!(totals > 0, matches!(kind, Kind::Counter | Kind::Map), "{kind}");
    }
}

#[test]
fn pruning_leaves_few_actors_however_many_have_written() {
    let mut object = Object::new(Kind::Register);
    let rules = Rules { is_last_write_wins: false, is_format_10: true };
    for row in 0..1_000 {
        let seen = object.context();
        let actor = Actor { node: NodeId(1), row: RowNumber(row) };
        object.change(&Change::Write(Bytes::new()), Some(&seen), actor, row, rules);
    }
    (0..7).for_each(|_| object.prune());
    assert!(object.included.len() <= REMNANTS_MAX, "{} actors", object.included.len());
}
