//! `unique-ids`: no id is generated twice. An id is any JSON value.

use std::collections::BTreeMap;

use kernel::Rng;
use serde_json::{Value, json};

use super::{
    Workload, WorkloadKind,
    replies::{reply, show},
};
use crate::{
    history::Operation,
    language::Language,
    message::{canonical_text, node_name},
    translate,
    verdict::{Verdict, Violation},
};

pub(super) struct UniqueIds(pub(super) Language);

impl Workload for UniqueIds {
    fn request(&mut self, _number: u64, _client: usize, _rng: &mut Rng) -> Value {
        json!({ "type": "generate" })
    }

    fn check(&self, history: &[Operation], _server_messages: u64) -> Verdict {
        let mut verdict = Verdict::default();
        let mut first_uses = BTreeMap::new();
        for (index, operation) in history.iter().enumerate() {
            let Some(body) = reply(WorkloadKind::UniqueIds, operation) else { continue };
            let Some(first) = first_uses.insert(canonical_text(&body["id"]), index) else {
                continue;
            };
            if !is_rounded(&body["id"]) {
                verdict.violation = Some(duplicate(history, first, index, &body["id"], self.0));
                break;
            }
            verdict.undecided = Some(translate!(
                self.0,
                "Some ids are numbers of more than 64 bits whose first 16 digits are equal, and the lab cannot \
                 compare the other digits. Send such ids as strings.",
                "Certains identifiants sont des nombres de plus de 64 bits dont les 16 premiers chiffres sont égaux, \
                 et le TP ne peut pas comparer les autres. Envoyez-les sous forme de chaînes."
            ));
        }
        verdict
    }
}

/// True if an id contains a number that was too large to be parsed exactly, so that different ids may look equal.
fn is_rounded(id: &Value) -> bool {
    match id {
        Value::Number(number) => {
            number.is_f64() && number.as_f64().is_some_and(|number| number.abs() > 9e18)
        }
        Value::Array(items) => items.iter().any(is_rounded),
        Value::Object(fields) => fields.values().any(is_rounded),
        _ => false,
    }
}

fn duplicate(
    history: &[Operation],
    first: usize,
    second: usize,
    id: &Value,
    language: Language,
) -> Violation {
    let one = node_name(history[first].node);
    let other = node_name(history[second].node);
    let id = show(id);
    let remark = language.choose(["it is the same id", "c'est le même identifiant"]);
    Violation {
        rule: "duplicate-id",
        guarantee: translate!(
            language,
            "No id may be generated twice, by one node or by different ones.",
            "Aucun identifiant ne doit être généré deux fois, ni par un même nœud, ni par deux nœuds différents."
        ),
        summary: if one == other {
            translate!(
                language,
                "{one} generated the id {id} twice.",
                "{one} a généré deux fois l'identifiant {id}."
            )
        } else {
            translate!(
                language,
                "Both {one} and {other} generated the id {id}.",
                "{one} et {other} ont tous deux généré l'identifiant {id}."
            )
        },
        evidence: vec![(first, String::new()), (second, remark.to_owned())],
        ..Violation::default()
    }
}
