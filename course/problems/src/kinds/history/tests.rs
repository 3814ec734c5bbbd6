//! Compares the models of the generated histories with a search through all orders.

use node_tester::language::Language;

use super::{
    ClientHistory, LINEARIZABLE, MODELS, OPERATIONS, Operation, explanation::explain, request_name,
};
use crate::sample::Sample;

/// True if the request can follow those in `order`: a read must return the last value that they have written.
fn fits(operations: &[Operation], order: &[usize], next: usize) -> bool {
    let Operation { key, is_write, value, .. } = operations[next];
    let mut earlier = order.iter().map(|position| operations[*position]);
    is_write
        || earlier.rfind(|one| one.is_write && one.key == key).map_or(0, |one| one.value) == value
}

/// True if `order` can be continued with all of `remaining`.
fn has_order(
    operations: &[Operation],
    order: &[usize],
    remaining: &[usize],
    precedes: &dyn Fn(usize, usize) -> bool,
) -> bool {
    let can_be_next = |next: &usize| {
        let others: Vec<usize> = remaining.iter().copied().filter(|other| other != next).collect();
        fits(operations, order, *next)
            && !others.iter().any(|other| precedes(*other, *next))
            && has_order(operations, &[order, &[*next]].concat(), &others, precedes)
    };
    remaining.is_empty() || remaining.iter().any(can_be_next)
}

fn is_cause(operations: &[Operation], cause: usize, effect: usize) -> bool {
    let first = operations[cause];
    let is_direct = |second: Operation| {
        let is_read_from = first.is_write
            && !second.is_write
            && (first.key, first.value) == (second.key, second.value);
        is_read_from || first.client == second.client && first.end < second.begin
    };
    (0..OPERATIONS).any(|next| {
        is_direct(operations[next]) && (next == effect || is_cause(operations, next, effect))
    })
}

fn solve(ClientHistory { operations }: &ClientHistory) -> Vec<usize> {
    let all: Vec<usize> = (0..OPERATIONS).collect();
    let in_real_time =
        |first: usize, second: usize| operations[first].end < operations[second].begin;
    let in_client = |first: usize, second: usize| {
        operations[first].client == operations[second].client && first < second
    };
    // Causal memory: each client can order all writes and its own reads, with causes before effects.
    let is_causal_for = |client: usize| {
        let is_seen = |position: &usize| {
            operations[*position].is_write || operations[*position].client == client
        };
        let seen: Vec<usize> = all.iter().copied().filter(is_seen).collect();
        has_order(operations, &[], &seen, &|cause, effect| is_cause(operations, cause, effect))
    };
    let never_goes_back = |is_write: bool| {
        operations.iter().filter(|read| !read.is_write).all(|read| {
            let own =
                operations.iter().filter(|one| one.client == read.client && one.end < read.begin);
            own.filter(|one| one.key == read.key && one.is_write == is_write)
                .all(|one| one.value <= read.value)
        })
    };
    let holds = [
        has_order(operations, &[], &all, &in_real_time),
        has_order(operations, &[], &all, &in_client),
        (0..3).all(is_causal_for),
        never_goes_back(true),
        never_goes_back(false),
    ];
    (0..MODELS.len()).filter(|model| holds[*model]).collect()
}

/// The explanation has the verdicts of the key, and the order that it gives for linearizability is one.
fn assert_is_explained(history: &ClientHistory) {
    let operations = &history.operations;
    let why = explain(operations, Language::English);
    let affirmed: Vec<usize> =
        (0..why.len()).filter(|model| why[*model].contains(": yes.")).collect();
    assert_eq!(affirmed, solve(history), "{why:?}");
    let Some((_, rest)) = why[0].split_once("The order ") else { return };
    let names = rest.chars().filter(char::is_ascii_uppercase);
    let order: Vec<usize> =
        names.map(|name| (0..OPERATIONS).find(|one| request_name(*one) == name).unwrap()).collect();
    assert_eq!(order.len(), OPERATIONS);
    for (count, next) in order.iter().enumerate() {
        assert!(fits(operations, &order[..count], *next), "{why:?}");
        assert!(
            order[..count].iter().all(|earlier| operations[*earlier].begin < operations[*next].end)
        );
    }
}

#[test]
fn the_models_and_their_explanations_match_brute_force_and_cannot_be_guessed() {
    let sample = Sample::<ClientHistory>::draw();
    sample.assert_agrees_with(|history| vec![solve(history)]);
    sample.variants.iter().for_each(assert_is_explained);
    sample.assert_best_guess_at_most(30);
    sample.assert_rule_fails("only missing a finished write is forbidden", 0, 15, |history| {
        if history.misses_finished_write() { solve(history) } else { LINEARIZABLE.to_vec() }
    });
    sample.assert_rule_fails(
        "requests take effect in the order in which they begin",
        0,
        70,
        |history| {
            let order: Vec<usize> = (0..OPERATIONS).collect();
            let is_in_order =
                order.iter().all(|next| fits(&history.operations, &order[..*next], *next));
            (usize::from(!is_in_order)..MODELS.len()).collect()
        },
    );
}
