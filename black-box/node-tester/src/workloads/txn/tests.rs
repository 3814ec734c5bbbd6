//! Tests of the transaction checker, on anomalies from the literature and against brute-force searches.

use std::collections::BTreeMap;

use kernel::Rng;
use serde_json::{Value, json};

use super::{
    Txn, cycles,
    dependencies::{self, Graph, Kind},
    isolation::{Cycles, Isolation, Order},
    transaction::Transactions,
};
use crate::{
    history::{Operation, Outcome},
    options::ConsistencyModel::{self, *},
    verdict::Violation,
    workloads::{
        Workload,
        WorkloadKind::{self, TxnListAppend, TxnRwRegister},
        replies::items,
        tests::{NO_REPLY, Script, TXN_CONFLICT, any_order, error_reply},
    },
};

/// Parses transactions such as `r1=[2] a1=3`, where `r` reads, `a` appends and `w` writes. `|` separates concurrent
/// transactions, and `;` separates consecutive groups. Each transaction has its own client, and may end with `abort` or
/// `timeout`.
fn script(workload: WorkloadKind, text: &str) -> Script {
    let mut script = Script::new(workload);
    for (group, start) in text.split(';').zip((0..).step_by(10)) {
        for transaction in group.split('|') {
            let parse_step = |step: &str| {
                let (name, value) = step.split_once('=')?;
                let kind = name[..1].replace('a', "append");
                let key: u64 = name[1..].parse().unwrap();
                let value: Value = serde_json::from_str(value).unwrap();
                Some(json!([kind, key, value]))
            };
            let steps: Vec<Value> = transaction.split_whitespace().filter_map(parse_step).collect();
            let blank = |step: &Value| {
                if step[0] == "r" { json!(["r", step[1], null]) } else { step.clone() }
            };
            let request =
                json!({ "type": "txn", "txn": steps.iter().map(blank).collect::<Vec<_>>() });
            let reply = match transaction.split_whitespace().last() {
                Some("abort") => error_reply(TXN_CONFLICT),
                Some("timeout") => NO_REPLY,
                _ => json!({ "txn": steps }),
            };
            script.during(start..start + 1, script.history.len(), request, reply);
        }
    }
    script
}

fn judge(script: &mut Script, model: ConsistencyModel) -> Option<Violation> {
    script.options.consistency_models = vec![model];
    let verdict = Txn::new(&script.options).check(&script.history, 0);
    assert!(verdict.notes.iter().all(|note| !note.contains("limit")), "{:?}", verdict.notes);
    verdict.violation
}

/// Asserts that a history breaks `rule` under the model `forbidding`, and is valid under the model `allowing`.
#[track_caller]
fn assert_anomaly(
    text: &str,
    rule: &str,
    forbidding: ConsistencyModel,
    allowing: Option<ConsistencyModel>,
) -> Violation {
    let mut script = script(if text.contains('w') { TxnRwRegister } else { TxnListAppend }, text);
    assert_eq!(allowing.and_then(|model| judge(&mut script, model)), None);
    assert!(judge(&mut script, StrictSerializable).is_some());
    let violation = judge(&mut script, forbidding).expect("the model forbids the history");
    assert_eq!(violation.rule, rule, "{violation:#?}");
    violation
}

#[test]
fn each_list_anomaly_is_rejected_only_by_models_that_forbid_it() {
    assert_anomaly("a1=1 | r1=[1,1]", "duplicate-elements", ReadUncommitted, None);
    assert_anomaly("a1=1 a2=2 | a1=3 a2=4 | r1=[1,3] r2=[4,2]", "G0", ReadUncommitted, None);
    assert_anomaly("a1=1 abort | r1=[1]", "G1a", ReadCommitted, Some(ReadUncommitted));
    assert_anomaly("a1=1 a1=2 | r1=[1]", "G1b", ReadCommitted, Some(ReadUncommitted));
    assert_anomaly("a1=1 r2=[2] | a2=2 r1=[1]", "G1c", ReadCommitted, Some(ReadUncommitted));
    assert_anomaly(
        "a1=1 | a1=2 | r1=[1,2] | r1=[2]",
        "incompatible-order",
        ReadCommitted,
        Some(ReadUncommitted),
    );
    assert_anomaly("r1=[] a1=1 | r1=null a1=2", "lost-update", CursorStability, Some(ReadAtomic));
    assert_anomaly(
        "a1=1 a2=2 | r1=[1] r2=[]",
        "G-single",
        MonotonicAtomicView,
        Some(CursorStability),
    );
    assert_anomaly("a1=1 a2=2 | r2=[] r1=[1]", "G-single", ReadAtomic, Some(MonotonicAtomicView));
    assert_anomaly("a1=1 r1=[]", "internal", ReadAtomic, Some(ReadCommitted));
    assert_anomaly("r1=[1] a1=1", "internal", ReadAtomic, Some(ReadCommitted));
    assert_anomaly("a1=1 | r1=[] r1=[1]", "internal", ReadAtomic, Some(ReadCommitted));
    assert_anomaly("a1=1 a1=2 | r1=[2]", "internal", ReadAtomic, None);
    assert_anomaly(
        "a1=1 | r1=[1] a2=2 | r2=[2] r1=[]",
        "G-single",
        SnapshotIsolation,
        Some(ReadAtomic),
    );
    assert_anomaly(
        "a1=1 | a2=2 | r1=[1] r2=[] | r1=[] r2=[2]",
        "G-nonadjacent",
        SnapshotIsolation,
        Some(ReadAtomic),
    );
    assert_anomaly("r1=[] a2=1 | r2=[] a1=2", "G2", Serializable, Some(StrongSnapshotIsolation));
    assert_anomaly(
        "a1=1 ; r1=[]",
        "G-single-realtime",
        StrongSnapshotIsolation,
        Some(StrongSessionSerializable),
    );
    assert_anomaly("a1=1 ; a1=2 ; r1=[2,1]", "G0-realtime", StrictSerializable, Some(Serializable));
}

#[test]
fn each_register_anomaly_is_rejected_only_by_models_that_forbid_it() {
    assert_anomaly("w1=1 r2=4 w2=2 | r1=1 w1=3 w2=4", "G0", ReadUncommitted, None);
    assert_anomaly("w1=1 abort | r1=1", "G1a", ReadCommitted, Some(ReadUncommitted));
    assert_anomaly("w1=1 w1=2 | r1=1", "G1b", ReadCommitted, Some(ReadUncommitted));
    assert_anomaly("w1=1 r2=2 | w2=2 r1=1", "G1c", ReadCommitted, Some(ReadUncommitted));
    assert_anomaly("w1=1 r1=2 | w1=2", "internal", SnapshotIsolation, Some(ReadCommitted));
    assert_anomaly(
        "w1=1 | r1=1 w1=2 | r1=1 w1=3",
        "lost-update",
        SnapshotIsolation,
        Some(ReadCommitted),
    );
    assert_anomaly("r1=null w2=1 | r2=null w1=2", "G2", Serializable, Some(SnapshotIsolation));
    let overwritten = assert_anomaly(
        "w1=1 ; w1=2 ; r1=1",
        "G-single-realtime",
        StrictSerializable,
        Some(Serializable),
    );
    assert!(overwritten.stricter.is_some() && overwritten.evidence.len() == 3);
}

#[test]
fn a_fractured_read_is_found_although_no_read_shows_the_order_of_the_writes() {
    for model in [ReadAtomic, SnapshotIsolation, Serializable] {
        let text = "w1=1 w2=2 ; w1=3 w2=4 ; r1=1 r2=4";
        let violation = assert_anomaly(text, "fractured-read", model, Some(MonotonicAtomicView));
        assert!(
            violation.summary.starts_with(
                "T1 must come before T2, because T3 saw the value 1 that T1 wrote to key 1, but read key 2 as 4, \
                 written by T2. That write must therefore have replaced the value 2 that T1 wrote there."
            ),
            "{}",
            violation.summary
        );
    }
    let text = "a1=1 a2=2 | a1=3 | r1=[1,3] r2=[]";
    assert_anomaly(text, "G-single", MonotonicAtomicView, Some(ReadCommitted));
}

#[test]
fn a_history_is_invalid_if_both_orders_of_two_writes_have_a_cycle() {
    let text = "w1=1 w2=2 | w1=3 w3=4 | r2=2 w4=5 | r3=4 w5=6 | r5=6 r1=1 | r4=5 r1=3";
    let violation = assert_anomaly(text, "no-write-order", SnapshotIsolation, Some(ReadAtomic));
    assert!(violation.summary.contains("Both T1 and T2 wrote key 1."), "{}", violation.summary);
    assert_eq!(violation.evidence.len(), 6);
    // Both transactions append to key 3 without seeing each other, which only their reads of other keys reveal.
    assert_anomaly(
        "r1=[] a2=1 a3=2 | r2=[] a1=3 a3=4",
        "no-write-order",
        SnapshotIsolation,
        Some(ReadAtomic),
    );
}

#[test]
fn a_program_is_flagged_if_it_forgets_writes_or_refuses_them_or_never_replicates_them() {
    let verdict = |round: fn(u64) -> String, node_count: usize| {
        let mut script =
            script(TxnRwRegister, &(1..=20).map(round).collect::<Vec<_>>().join(" ; "));
        script.history.iter_mut().for_each(|operation| operation.node %= node_count);
        script.options.consistency_models = vec![ReadCommitted];
        script.verdict()
    };
    let forgetful = verdict(|key| format!("w{key}=1 ; r{key}=null"), 1);
    assert!(forgetful.undecided.unwrap().contains("seems to store nothing"));
    let refusing = verdict(|key| format!("w{key}=1 abort ; r{key}=null"), 1);
    assert!(refusing.undecided.unwrap().starts_with("No transaction that writes has succeeded"));
    let separate = verdict(|key| format!("w{key}=1 ; r{key}=null ; r{key}=1"), 2);
    assert!(separate.undecided.is_none() && separate.notes[0].contains("seem not to replicate"));
    let working = verdict(|key| format!("w{key}=1 ; r{key}=1"), 2);
    assert_eq!((working.violation, working.undecided, working.notes), (None, None, Vec::new()));
}

#[test]
fn a_cycle_is_explained_edge_by_edge() {
    let violation =
        assert_anomaly("a1=1 | r1=[1] a2=2 | r2=[2] r1=[]", "G-single", Serializable, None);
    assert_eq!(
        violation.summary,
        "T1 must come before T2, because T1 appended 1 to key 1, and T2 read that. T2 must come before T3, because T2 \
         appended 2 to key 2, and T3 read that. T3 must come before T1, because T3 read key 1 as [], without the 1 \
         that T1 appended. No order satisfies this cycle (G-single): a transaction missed a write that should come \
         before it."
    );
}

#[test]
fn missing_your_own_write_breaks_a_session_model_but_not_serializability() {
    let mut script = script(TxnListAppend, "a1=1 ; r1=[]");
    script.history[1].client = 0;
    assert_eq!(judge(&mut script, Serializable), None);
    assert_eq!(
        judge(&mut script, StrongSessionSnapshotIsolation).unwrap().rule,
        "G-single-process"
    );
}

#[test]
fn a_transaction_of_unknown_outcome_may_take_effect_late_or_never() {
    for text in ["a1=1 timeout ; r1=[]", "a1=1 timeout ; r1=[] ; a1=2 ; r1=[2,1]"] {
        assert_eq!(judge(&mut script(TxnListAppend, text), StrictSerializable), None);
    }
    assert_anomaly(
        "a1=1 a2=2 timeout ; r1=[1] r2=[]",
        "G-single",
        SnapshotIsolation,
        Some(ReadCommitted),
    );
}

#[test]
fn replies_with_invented_values_or_altered_steps_are_violations() {
    let invented = assert_anomaly("w1=1 | r2=0", "invented-value", ReadUncommitted, None);
    assert!(invented.summary.ends_with("reads as null."));
    assert_anomaly("r1=[1] ; a1=1", "invented-value", ReadUncommitted, None);
    assert_anomaly("a1=1 | r1=1", "wrong-steps", ReadUncommitted, None);
    for steps in [
        json!(null),
        json!([["w", 1, 2]]),
        json!([["w", "1", 1]]),
        json!([["r", 1, 1]]),
        json!([7]),
    ] {
        let mut script = script(TxnRwRegister, "w1=1");
        script.history[0].outcome = Outcome::Reply(json!({ "type": "txn_ok", "txn": steps }));
        assert!(script.assert_breaks("wrong-steps", &[0]).stricter.is_some());
    }
}

type State = BTreeMap<u64, Vec<Value>>;

/// Runs steps on a state, and returns them with the results of their reads.
fn execute(state: &mut State, steps: &Value) -> Value {
    let run = |step: &Value| {
        let values = state.entry(step[1].as_u64().unwrap()).or_default();
        if step[0] == "r" {
            return json!(["r", step[1], values]);
        }
        values.push(step[2].clone());
        step.clone()
    };
    items(steps).iter().map(run).collect()
}

/// For the register workload, replaces each list that was read by its last item.
fn for_workload(workload: WorkloadKind, mut steps: Value) -> Value {
    if workload != TxnRwRegister {
        return steps;
    }
    for step in steps.as_array_mut().unwrap().iter_mut().filter(|step| step[0] == "r") {
        step[2] = items(&step[2]).last().cloned().unwrap_or_default();
    }
    steps
}

/// Generates a few overlapping transactions on a faulty store. The store applies them in random order and serves stale
/// snapshots, sometimes a different snapshot for each key.
fn random_history(workload: WorkloadKind, rng: &mut Rng) -> Script {
    let count = rng.between(4, 5);
    let mut script = Script::new(workload);
    script.options.max_txn_length = 5;
    script.options.key_count = Some(rng.between(2, 3) as usize);
    let mut generator = Txn::new(&script.options);
    let requests: Vec<Value> = (0..count).map(|number| generator.request(number, 0, rng)).collect();
    let mut order: Vec<usize> = (0..requests.len()).collect();
    order.sort_by_cached_key(|index| *index as u64 + rng.below(3));

    let mut states = vec![State::new()];
    let mut replies = vec![NO_REPLY; requests.len()];
    for index in order {
        let mut newest = states.last().unwrap().clone();
        let mut snapshot =
            if rng.ratio(1, 4) { newest.clone() } else { rng.pick(&states).unwrap().clone() };
        if rng.ratio(1, 4) {
            for (key, values) in &mut snapshot {
                *values = rng.pick(&states).unwrap().get(key).cloned().unwrap_or_default();
            }
        }
        let steps = for_workload(workload, execute(&mut snapshot, &requests[index]["txn"]));
        replies[index] = if rng.ratio(1, 8) { NO_REPLY } else { json!({ "txn": steps }) };
        execute(&mut newest, &requests[index]["txn"]);
        states.push(newest);
    }

    // Each transaction goes to the first client that is idle at its start.
    let mut client_ends = BTreeMap::new();
    for ((request, reply), start) in requests.into_iter().zip(replies).zip(0..) {
        let client =
            (0..).find(|client| client_ends.get(client).is_none_or(|end| *end < start)).unwrap();
        let end = start + rng.below(4);
        client_ends.insert(client, end);
        script.during(start..end, client, request, reply);
    }
    script
}

/// True if some order of commits, with a snapshot for each transaction, explains the history.
fn is_possible(workload: WorkloadKind, history: &[Operation], isolation: Isolation) -> bool {
    let is_committed = |index: &usize| history[*index].outcome != Outcome::Timeout;
    let written =
        |index: usize| items(&history[index].request["txn"]).iter().filter(|step| step[0] != "r");
    let conflict =
        |one: usize, other: usize| written(one).any(|a| written(other).any(|b| a[1] == b[1]));
    let must_precede = |earlier: usize, later: usize| {
        let is_ordered = match isolation.order {
            Order::None => false,
            Order::Session => history[earlier].client == history[later].client,
            Order::RealTime => true,
        };
        is_ordered && is_committed(&earlier) && history[earlier].end < history[later].start
    };

    let may_follow = |order: &[usize], next: usize| {
        let shortest = if isolation.cycles == Cycles::All { order.len() } else { 0 };
        (shortest..=order.len()).any(|length| {
            let (seen, unseen) = order.split_at(length);
            let mut state = State::new();
            for index in seen {
                execute(&mut state, &history[*index].request["txn"]);
            }
            let steps = for_workload(workload, execute(&mut state, &history[next].request["txn"]));
            let sees_predecessors = (0..history.len())
                .all(|earlier| seen.contains(&earlier) || !must_precede(earlier, next));
            let has_conflict = unseen.iter().any(|other| conflict(*other, next));
            let has_wrong_reply =
                matches!(&history[next].outcome, Outcome::Reply(body) if body["txn"] != steps);
            sees_predecessors && !has_conflict && !has_wrong_reply
        })
    };
    any_order(history.len(), &may_follow, &|order| {
        (0..history.len()).filter(is_committed).all(|index| order.contains(&index))
    })
}

/// True if there is a commit order in which each read sees a prefix of the writes, and that prefix includes every
/// transaction that the reader has observed.
fn is_atomic(workload: WorkloadKind, history: &[Operation], isolation: Isolation) -> bool {
    let written = |index: usize, key: &Value| -> Vec<Value> {
        let steps = items(&history[index].request["txn"]).iter();
        steps.filter(|step| step[0] != "r" && step[1] == *key).map(|step| step[2].clone()).collect()
    };
    let may_follow = |order: &[usize], next: usize| {
        let Outcome::Reply(body) = &history[next].outcome else { return true };
        let steps = items(&body["txn"]);
        let has_found = |read: &Value, writer: usize| {
            let is_found = |value: &Value| read[2] == *value || items(&read[2]).contains(value);
            read[0] == "r" && written(writer, &read[1]).iter().any(is_found)
        };
        steps.iter().enumerate().filter(|(_, step)| step[0] == "r").all(|(position, read)| {
            let key = &read[1];
            let own = steps[..position].iter().filter(|step| step[0] != "r" && step[1] == *key);
            let own: Vec<Value> = own.map(|step| step[2].clone()).collect();
            let seeing =
                if isolation.cycles == Cycles::Fractured { steps } else { &steps[..position] };
            let is_due = |writer: &usize| {
                !written(*writer, key).is_empty()
                    && (!own.is_empty() || seeing.iter().any(|read| has_found(read, *writer)))
            };
            let length_min = order.iter().rposition(is_due).map_or(0, |last| last + 1);
            (length_min..=order.len()).any(|length| {
                let values = order[..length].iter().flat_map(|writer| written(*writer, key));
                let values: Vec<Value> = values.chain(own.clone()).collect();
                for_workload(workload, json!([["r", key, values]]))[0] == *read
            })
        })
    };
    let has_committed = |index: &usize| history[*index].outcome != Outcome::Timeout;
    any_order(history.len(), &may_follow, &|order| {
        (0..history.len()).filter(has_committed).all(|index| order.contains(&index))
    })
}

/// Asserts that the checker and brute force agree on `count` random histories for each model.
fn compare_with_brute_force(seed: u64, count: usize) {
    let mut rng = Rng::new(seed);
    for workload in [TxnListAppend, TxnRwRegister] {
        for model in ConsistencyModel::ALL.iter().filter(|model| **model >= MonotonicAtomicView) {
            let isolation = Isolation::of(*model);
            let mut impossible = 0;
            let brute_force = if *model >= SnapshotIsolation { is_possible } else { is_atomic };
            for _ in 0..count {
                let mut script = random_history(workload, &mut rng);
                let violation = judge(&mut script, *model);
                // Brute force does not detect a read of a write that has not been sent yet.
                if violation.as_ref().is_some_and(|violation| violation.rule == "invented-value") {
                    continue;
                }
                let is_valid = brute_force(workload, &script.history, isolation);
                let outcomes = || {
                    script.history.iter().map(|operation| (&operation.request, &operation.outcome))
                };
                assert_eq!(
                    violation.is_none(),
                    is_valid,
                    "{model:?} {violation:?} {:?}",
                    Vec::from_iter(outcomes())
                );
                impossible += usize::from(!is_valid);
            }
            println!("{workload:?} {model:?}: {impossible} of {count} are invalid");
            assert!((1..count).contains(&impossible));
        }
    }
}

#[test]
fn the_checker_agrees_with_brute_force_on_random_histories() {
    compare_with_brute_force(1, 150);
}

#[test]
#[ignore = "long: `cargo xtask ci --only models` runs it"]
fn the_checker_agrees_with_brute_force_on_many_more_histories() {
    compare_with_brute_force(2, 1_500);
}

/// Generates a history of a correct store with concurrent clients. Each transaction takes a snapshot at a random time
/// and commits later, unless there is a write conflict. Without `has_snapshots`, it reads and commits at the same time.
fn overlapping_history(
    count: u64,
    client_count: u64,
    has_snapshots: bool,
    rng: &mut Rng,
) -> Script {
    let mut script = Script::new(TxnRwRegister);
    let mut generator = Txn::new(&script.options);
    let requests: Vec<Value> = (0..count).map(|number| generator.request(number, 0, rng)).collect();

    let mut events = Vec::new();
    for number in 0..count {
        let snapshot = number + rng.below(client_count);
        let commit =
            if has_snapshots { rng.between(snapshot, number + client_count - 1) } else { snapshot };
        events.extend([(snapshot, number as usize, false), (commit, number as usize, true)]);
    }
    events.sort_unstable();

    let mut state = State::new();
    let mut replies = vec![NO_REPLY; requests.len()];
    let mut snapshots = BTreeMap::new();
    for (_, index, is_commit) in events {
        let steps = &requests[index]["txn"];
        let key = |step: &Value| step[1].as_u64().unwrap();
        let part = items(steps)
            .iter()
            .map(|step| (key(step), state.get(&key(step)).cloned().unwrap_or_default()));
        let current: State = part.collect();
        let snapshot = snapshots.entry(index).or_insert_with(|| current.clone());
        if !is_commit {
            continue;
        }
        if items(steps)
            .iter()
            .any(|step| step[0] == "w" && snapshot[&key(step)] != current[&key(step)])
        {
            replies[index] = error_reply(TXN_CONFLICT);
        } else {
            let reply = json!({ "txn": for_workload(TxnRwRegister, execute(snapshot, steps)) });
            replies[index] = if rng.ratio(1, 50) { NO_REPLY } else { reply };
            execute(&mut state, steps);
        }
    }

    for ((request, reply), start) in requests.into_iter().zip(replies).zip(0..) {
        let client = (start % client_count) as usize;
        script.during(start..start + client_count - 1, client, request, reply);
    }
    script
}

fn assert_overlapping_histories_are_valid(count: u64, client_count: u64, rng: &mut Rng) {
    for has_snapshots in [true, false] {
        let mut script = overlapping_history(count, client_count, has_snapshots, rng);
        let strongest = if has_snapshots { StrongSnapshotIsolation } else { StrictSerializable };
        for model in
            ConsistencyModel::ALL.iter().filter(|model| (ReadAtomic..=strongest).contains(*model))
        {
            println!("{count} by {client_count} clients, snapshots: {has_snapshots}, {model:?}");
            assert_eq!(judge(&mut script, *model), None);
        }
    }
}

#[test]
fn a_valid_write_order_is_found_for_a_correct_store_with_concurrent_clients() {
    let mut rng = Rng::new(1);
    for client_count in [3, 10, 30] {
        assert_overlapping_histories_are_valid(300, client_count, &mut rng);
    }
}

#[test]
#[ignore = "measures time"]
fn benchmark_the_order_of_20_000_overlapping_transactions_is_found() {
    let start = std::time::Instant::now();
    assert_overlapping_histories_are_valid(20_000, 10, &mut Rng::new(1));
    assert!(start.elapsed().as_secs() < 120);
}

#[derive(Clone, Copy, Debug, PartialEq)]
struct Edge {
    from: usize,
    to: usize,
    kind: Kind,
}

impl Edge {
    const fn of(dependency: &dependencies::Dependency<'_>) -> Self {
        Self { from: dependency.from, to: dependency.to, kind: dependency.kind }
    }
}

/// Finds by brute force the length of the shortest forbidden cycle that begins with `path`.
fn shortest_by_all_paths(edges: &[Edge], cycles: Cycles, path: &mut Vec<Edge>) -> Option<usize> {
    if path.last().is_some_and(|last| last.to == path[0].from) {
        let is_anti = |position: usize| path[position % path.len()].kind == Kind::ReadWrite;
        let has_adjacent =
            (0..path.len()).any(|position| is_anti(position) && is_anti(position + 1));
        return (cycles == Cycles::All || !has_adjacent).then_some(path.len());
    }

    let mut shortest = None;
    for edge in edges {
        if path.last().is_none_or(|last| last.to == edge.from)
            && path.iter().all(|taken| taken.to != edge.to)
        {
            path.push(*edge);
            shortest = shortest_by_all_paths(edges, cycles, path).into_iter().chain(shortest).min();
            path.pop();
        }
    }
    shortest
}

#[test]
fn the_search_finds_a_shortest_forbidden_cycle_in_random_graphs() {
    let mut rng = Rng::new(1);
    let mut lengths = BTreeMap::<Option<usize>, usize>::new();
    for _ in 0..1500 {
        let count = rng.between(3, 8) as usize;
        let mut script = Script::new(TxnListAppend);
        for start in 0..count as u64 {
            script.during(
                start..start + rng.between(1, 9),
                0,
                json!({ "type": "txn" }),
                json!({ "txn": [] }),
            );
        }
        let transactions = Transactions::parse(TxnListAppend, &script.history);

        let mut graph: Graph<'_> = vec![Vec::new(); count];
        for from in (0..count).chain([0, count - 1]) {
            let to = (from + 1 + rng.below(2) as usize) % count;
            let kind = *rng
                .pick(&[Kind::WriteWrite, Kind::WriteRead, Kind::ReadWrite, Kind::ReadWrite])
                .unwrap();
            graph[from].push(dependencies::Dependency { from, to, kind, reason: None });
        }

        let models = [SnapshotIsolation, StrongSnapshotIsolation, Serializable, StrictSerializable];
        let isolation = Isolation::of(*rng.pick(&models).unwrap());
        let mut edges: Vec<_> = graph.iter().flatten().map(Edge::of).collect();
        if isolation.order == Order::RealTime {
            let pairs = (0..count)
                .flat_map(|from| (0..count).map(move |to| Edge { from, to, kind: Kind::RealTime }));
            edges.extend(pairs.filter(|edge| transactions.precedes(edge.from, edge.to)));
        }

        let cycle = cycles::shortest_forbidden(&transactions, &graph, isolation);
        let length = cycle.as_ref().map(Vec::len);
        assert_eq!(
            length,
            shortest_by_all_paths(&edges, isolation.cycles, &mut Vec::new()),
            "{edges:?}"
        );
        let found: Vec<_> = cycle.iter().flatten().map(Edge::of).collect();
        assert!(found.iter().all(|edge| edges.contains(edge)));
        assert_eq!(shortest_by_all_paths(&found, isolation.cycles, &mut Vec::new()), length);
        *lengths.entry(length).or_default() += 1;
    }
    assert!(
        [None, Some(2), Some(3), Some(5)].iter().all(|length| lengths[length] > 10),
        "{lengths:?}"
    );
}

/// Generates 30,000 sequential transactions. Read-only transactions see a state that is `lag` transactions old.
fn long_history(workload: WorkloadKind, lag: usize) -> Script {
    let mut rng = Rng::new(1);
    let mut script = Script::new(workload);
    let mut generator = Txn::new(&script.options);
    let mut state = State::new();
    let mut old_state = State::new();
    for number in 0..30_000_usize {
        let request = generator.request(number as u64, 0, &mut rng);
        if let Some(old) = number.checked_sub(lag + 1) {
            execute(&mut old_state, &script.history[old].request["txn"]);
        }
        let only_reads = items(&request["txn"]).iter().all(|step| step[0] == "r");
        let steps = execute(if only_reads { &mut old_state } else { &mut state }, &request["txn"]);
        script.then(number % 4, request, json!({ "txn": for_workload(workload, steps) }));
    }
    assert!(state.values().all(|values| values.len() <= 16));
    script
}

#[test]
#[ignore = "measures time"]
fn benchmark_30_000_transactions_are_checked_in_seconds() {
    for (workload, lag) in
        [(TxnListAppend, 0), (TxnListAppend, 50), (TxnRwRegister, 0), (TxnRwRegister, 50)]
    {
        let mut script = long_history(workload, lag);
        for model in [Serializable, StrongSessionSnapshotIsolation, StrictSerializable] {
            let start = std::time::Instant::now();
            let violation = judge(&mut script, model);
            println!("{workload:?}, lag {lag}, {model:?}: {:?}", start.elapsed());
            assert!(start.elapsed().as_secs() < 20);
            assert_eq!(violation.is_some(), lag > 0 && model != Serializable);
        }
    }
}
