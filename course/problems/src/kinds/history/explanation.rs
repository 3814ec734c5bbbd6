//! Explains why a history satisfies or violates each model: with an order, or with constraints that no order can meet.

use node_tester::{language::Language, translate};

use super::{
    Operation,
    constraints::{Constraints, Reason},
    request_name,
};
use crate::wording::{PEOPLE, joined};

const CAUSAL: &[Reason] = &[Reason::SameClient, Reason::ReadsFrom];
const SEQUENTIAL: &[Reason] = &[Reason::SameClient, Reason::ReadsFrom, Reason::Misses];
const LINEARIZABLE: &[Reason] =
    &[Reason::SameClient, Reason::ReadsFrom, Reason::Misses, Reason::RealTime];

/// The reason why a model holds, or why it is violated.
type Finding = Result<String, String>;

/// A paragraph for each model, in the order of the choices.
pub(super) fn explain(operations: &[Operation], language: Language) -> Vec<String> {
    let constraints = |reasons| Constraints { operations, reasons };
    let findings = [
        (["Linearizable", "Linéarisable"], find_order(&constraints(LINEARIZABLE), language)),
        (["Sequential", "Séquentiel"], find_order(&constraints(SEQUENTIAL), language)),
        (["Causal", "Causal"], check_causes(operations, language)),
        (
            ["Read your writes", "Lecture de ses écritures"],
            check_session(operations, true, language),
        ),
        (["Monotonic reads", "Lectures monotones"], check_session(operations, false, language)),
    ];
    let paragraph = |(model, finding): ([&'static str; 2], Finding)| {
        let model = language.choose(model);
        match finding {
            Ok(reason) => translate!(language, "{model}: yes. {reason}", "{model} : oui. {reason}"),
            Err(reason) => translate!(language, "{model}: no. {reason}", "{model} : non. {reason}"),
        }
    };
    findings.map(paragraph).into()
}

fn find_order(constraints: &Constraints<'_>, language: Language) -> Finding {
    match constraints.order() {
        Ok(order) => {
            let order = joined(order.into_iter().map(request_name), ", ");
            Ok(translate!(
                language,
                "The order {order} explains every read.",
                "L'ordre {order} explique chaque lecture."
            ))
        }
        Err(cycle) => {
            let chain = describe_chain(constraints, &cycle, language);
            Err(translate!(
                language,
                "No order can have all of these: {chain}.",
                "Aucun ordre ne peut placer à la fois {chain}."
            ))
        }
    }
}

fn check_causes(operations: &[Operation], language: Language) -> Finding {
    let causes = Constraints { operations, reasons: CAUSAL };
    let misses = Constraints { operations, reasons: &[Reason::Misses] };
    let missed = pairs(operations).filter(|(write, read)| misses.reason(*read, *write).is_some());
    let paths = missed.filter_map(|(write, read)| causes.path(write, read));
    let Some(path) = paths.min_by_key(Vec::len) else {
        return Ok(translate!(
            language,
            "No read misses a write among its causes.",
            "Aucune lecture ne manque une écriture qui est parmi ses causes."
        ));
    };
    let chain = describe_chain(&causes, &path, language);
    let [write, read] = [path[0], path[path.len() - 1]].map(request_name);
    Err(translate!(
        language,
        "{read} misses {write}, which is among its causes: {chain}.",
        "{read} manque {write}, qui est parmi ses causes : {chain}."
    ))
}

/// Looks for a read that returns an older value than its client has written before, or has read before.
fn check_session(operations: &[Operation], is_after_write: bool, language: Language) -> Finding {
    let goes_back = |(earlier, later): &(usize, usize)| {
        let first = operations[*earlier];
        let second = operations[*later];
        earlier < later
            && (first.client, first.key) == (second.client, second.key)
            && first.is_write == is_after_write
            && !second.is_write
            && second.value < first.value
    };
    let Some((earlier, later)) = pairs(operations).find(goes_back) else {
        let reason = language.choose(if is_after_write {
            ["No client misses a write of its own.", "Aucun client ne manque une de ses écritures."]
        } else {
            [
                "No client's reads of a key go backwards.",
                "Aucun client ne voit une clé revenir en arrière.",
            ]
        });
        return Ok(reason.to_owned());
    };
    let Operation { client, key, value, .. } = operations[earlier];
    let client = PEOPLE[client];
    let verb =
        language.choose(if is_after_write { ["writes", "écrit"] } else { ["reads", "lit"] });
    let older = operations[later].value;
    let [first, second] = [earlier, later].map(request_name);
    Err(translate!(
        language,
        "{client} {verb} {key} = {value} in {first}, and then reads {older} in {second}.",
        "{client} {verb} {key} = {value} en {first}, puis lit {older} en {second}."
    ))
}

fn pairs(operations: &[Operation]) -> impl Iterator<Item = (usize, usize)> {
    let count = operations.len();
    (0..count).flat_map(move |first| (0..count).map(move |second| (first, second)))
}

fn describe_chain(constraints: &Constraints<'_>, chain: &[usize], language: Language) -> String {
    let describe = |link: &[usize]| {
        let [first, second] = [link[0], link[1]].map(request_name);
        let client = PEOPLE[constraints.operations[link[0]].client];
        let reason =
            match constraints.reason(link[0], link[1]).expect("a chain follows constraints") {
                Reason::SameClient => {
                    translate!(
                        language,
                        "{client} sends them in this order",
                        "{client} les envoie dans cet ordre"
                    )
                }
                Reason::ReadsFrom => {
                    translate!(
                        language,
                        "{second} returns the value of {first}",
                        "{second} renvoie la valeur de {first}"
                    )
                }
                Reason::Misses => translate!(
                    language,
                    "{first} returns an older value",
                    "{first} renvoie une valeur plus ancienne"
                ),
                Reason::RealTime => translate!(
                    language,
                    "{first} ends before {second} begins",
                    "{first} finit avant le début de {second}"
                ),
            };
        translate!(
            language,
            "{first} before {second} ({reason})",
            "{first} avant {second} ({reason})"
        )
    };
    joined(chain.windows(2).map(describe), ", ")
}
