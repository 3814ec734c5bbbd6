//! Sequential consistency of histories that write each value once: exact on small ones, and decided on large ones.

use std::collections::BTreeMap;

use crate::support::{TestRng, models::satisfies, perform, push};
use archipel_history_checker::{
    Consistency::{Linearizable, Sequential},
    ConsistencyReport, EventKind, History, Limits, ModelResult, OpInput, OpOutput,
};

type Value = Option<Vec<u8>>;

/// A store whose writes are linearizable, and whose clients read from copies that lag.
struct Store {
    /// The values of each key, with their positions in the log.
    versions: BTreeMap<u8, Vec<(usize, Value)>>,
    log_len: usize,
    /// The inverse probabilities that a request sees an arbitrary old state, and that its outcome is unknown.
    mistake_interval: usize,
    unknown_interval: usize,
}

struct Client {
    process: u64,
    /// The position in the log that it has seen.
    position: usize,
    request: Option<(u8, OpInput)>,
    response: Option<EventKind>,
}

impl Store {
    fn value_at(&self, key: u8, position: usize) -> Value {
        let mut versions = self.versions.get(&key)?.iter().rev();
        versions.find(|(at, _)| *at <= position)?.1.clone()
    }

    fn execute(&mut self, rng: &mut TestRng, seen: &mut usize, key: u8, op: &OpInput) -> EventKind {
        let is_unknown = rng.one_in(self.unknown_interval);
        if is_unknown && rng.one_in(2) {
            return EventKind::Info;
        }
        let lag = if *op == OpInput::Read { rng.below(12) } else { 0 };
        *seen = self.log_len.saturating_sub(lag).max(*seen);
        let is_mistake = rng.one_in(self.mistake_interval);
        let mut value = self.value_at(key, if is_mistake { rng.below(*seen + 1) } else { *seen });
        let output = perform(&mut value, op);
        if output == OpOutput::Written {
            self.log_len += 1;
            *seen = self.log_len;
            self.versions.entry(key).or_default().push((self.log_len, value));
        }
        if is_unknown { EventKind::Info } else { EventKind::Ok(output) }
    }

    /// Each request is invoked, executed and answered in three steps, which interleave with the steps of other clients.
    fn run(mut self, rng: &mut TestRng, count: usize, client_count: u64, keys: usize) -> History {
        let mut history = History::default();
        let client = |process| Client { process, position: 0, request: None, response: None };
        let mut clients: Vec<Client> = (0..client_count).map(client).collect();
        while history.operations().len() < count {
            let client = &mut clients[rng.below(client_count as usize)];
            if let Some(response) = client.response.take() {
                let is_ended = response == EventKind::Info;
                push(&mut history, client.process, response);
                client.process += if is_ended { client_count } else { 0 };
            } else if let Some((key, op)) = client.request.take() {
                client.response = Some(self.execute(rng, &mut client.position, key, &op));
            } else {
                let key = rng.below(keys) as u8;
                let new = history.events().len().to_string().into();
                let expected = self.value_at(key, self.log_len.saturating_sub(rng.below(4)));
                let op = match rng.below(5) {
                    0 | 1 => OpInput::Read,
                    2 | 3 => OpInput::Write(new),
                    _ => OpInput::CompareAndSet { expected, new },
                };
                client.request = Some((key, op.clone()));
                push(&mut history, client.process, EventKind::Invoke { key: vec![key], op });
            }
        }
        history
    }
}

const fn store(mistake_interval: usize, unknown_interval: usize) -> Store {
    Store { versions: BTreeMap::new(), log_len: 0, mistake_interval, unknown_interval }
}

fn check(history: &History) -> ConsistencyReport {
    ConsistencyReport::check(history, Limits { steps_max: 2_000_000, memory_bytes_max: 32 << 20 })
}

#[test]
fn small_histories_with_mismatches_and_unknown_outcomes_agree_with_the_definition() {
    let mut rng = TestRng(3);
    let mut counts = [0; 2];
    for round in 0..3_000 {
        let history = store(2, 6).run(&mut rng, 7 + round % 4, 3, 1 + round % 2);
        let holds = satisfies(&history, Sequential);
        let report = check(&history);
        let result = report.result(Sequential);
        assert!(
            matches!(
                (result, holds),
                (ModelResult::Holds, true) | (ModelResult::Violated(_), false)
            ),
            "{result:?}: {:#?}",
            history.operations()
        );
        counts[usize::from(holds)] += 1;
    }
    assert!(counts.iter().all(|count| *count > 300), "{counts:?}");
}

#[test]
fn thousands_of_reads_that_lag_are_sequential() {
    for (seed, clients, keys) in [(1, 5, 3), (2, 20, 10), (3, 40, 100), (4, 10, 30)] {
        let report = check(&store(usize::MAX, 20).run(&mut TestRng(seed), 3_000, clients, keys));
        assert!(matches!(report.result(Linearizable), ModelResult::Violated(_)), "{seed}");
        assert_eq!(report.result(Sequential), &ModelResult::Holds, "{seed}");
    }
}

/// Dekker's pattern is causally consistent, so only the check for sequential consistency can find it.
#[test]
fn two_clients_that_miss_each_other_are_found_among_thousands_of_operations() {
    let mut history = store(usize::MAX, 20).run(&mut TestRng(5), 3_000, 10, 30);
    for (process, own, other) in [(1 << 40, 200, 201), (1 << 41, 201, 200)] {
        let steps = [
            (own, OpInput::Write(vec![1]), OpOutput::Written),
            (other, OpInput::Read, OpOutput::Found(None)),
        ];
        for (key, op, output) in steps {
            push(&mut history, process, EventKind::Invoke { key: vec![key], op });
            push(&mut history, process, EventKind::Ok(output));
        }
    }
    let report = check(&history);
    let ModelResult::Violated(evidence) = report.result(Sequential) else { panic!("{report:?}") };
    assert_eq!(evidence.operations, [3_000, 3_001, 3_002, 3_003]);
}
