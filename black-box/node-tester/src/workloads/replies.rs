//! What a well-formed reply is, and what an outcome says about the effect of a request.
//!
//! As in Maelstrom, a reply has exactly the fields of its type. Any other reply leaves the outcome unknown.

use serde_json::Value;

use super::WorkloadKind;
use crate::{
    history::{Operation, Outcome},
    language::Language,
    message::{abbreviate, code},
    translate,
};

/// Whether a request has taken effect.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Status<'a> {
    /// The request has taken effect, and got this well-formed reply.
    Ok(&'a Value),
    /// A definite failure: the request has not taken effect, and never will.
    Failed,
    /// The request may have taken effect, or may still do so.
    Unknown,
}

/// Classifies the outcome of an operation.
pub fn status(workload: WorkloadKind, operation: &Operation) -> Status<'_> {
    match &operation.outcome {
        Outcome::Reply(body) if malformation(workload, operation, Language::English).is_none() => {
            Status::Ok(body)
        }
        Outcome::Error { code, .. } if code::is_definite(*code) => Status::Failed,
        _ => Status::Unknown,
    }
}

/// The reply to an operation, if it is well formed and not an error.
pub fn reply(workload: WorkloadKind, operation: &Operation) -> Option<&Value> {
    match status(workload, operation) {
        Status::Ok(body) => Some(body),
        Status::Failed | Status::Unknown => None,
    }
}

/// What is wrong with the reply of an operation, as a clause: "it lacks the field `id`".
pub(super) fn malformation(
    workload: WorkloadKind,
    operation: &Operation,
    language: Language,
) -> Option<String> {
    let Outcome::Reply(body) = &operation.outcome else { return None };
    let kind = operation.kind();
    if body["type"].as_str().and_then(|name| name.strip_suffix("_ok")) != Some(kind) {
        let found = show(&body["type"]);
        return Some(translate!(
            language,
            "its `type` is {found}, not \"{kind}_ok\"",
            "son `type` est {found}, et non \"{kind}_ok\""
        ));
    }

    let own = match workload {
        WorkloadKind::Custom(custom) => match custom.reply_fields {
            ReplyFields::Any => return None,
            ReplyFields::Only(fields) => fields.iter().find(|(request, ..)| *request == kind),
        },
        _ => None,
    };
    let field =
        own.map(|(_, name, field_type)| (*name, *field_type)).or_else(|| field_of(workload, kind));
    if let Some((name, field_type)) = field {
        let Some(value) = body.get(name) else {
            return Some(translate!(
                language,
                "it lacks the field `{name}`",
                "il lui manque le champ `{name}`"
            ));
        };
        if !field_type.fits(value) {
            let found = show(value);
            let expected = language.choose(field_type.description());
            return Some(translate!(
                language,
                "its `{name}` is {found}, but must be {expected}",
                "son champ `{name}` vaut {found}, mais doit être {expected}"
            ));
        }
    }

    let is_expected = |name: &str| name == "type" || field.is_some_and(|(field, _)| field == name);
    let extra = show(&body.as_object()?.keys().find(|name| !is_expected(name))?.as_str().into());
    Some(translate!(
        language,
        "it has the field {extra}, which `{kind}_ok` must not have",
        "elle a le champ {extra}, que `{kind}_ok` ne doit pas avoir"
    ))
}

/// The name and type of the single field that a reply has besides `type`, in Maelstrom's workloads.
fn field_of(workload: WorkloadKind, kind: &str) -> Option<(&'static str, FieldType)> {
    Some(match (workload, kind) {
        (_, "echo") => ("echo", FieldType::Any),
        (_, "generate") => ("id", FieldType::Any),
        (WorkloadKind::Broadcast, "read") => ("messages", FieldType::List),
        (WorkloadKind::GSet, "read") => ("value", FieldType::List),
        (WorkloadKind::GCounter | WorkloadKind::PnCounter, "read") => ("value", FieldType::Integer),
        (_, "read") => ("value", FieldType::Any),
        (_, "send") => ("offset", FieldType::Integer),
        (_, "poll") => ("msgs", FieldType::Messages),
        (_, "list_committed_offsets") => ("offsets", FieldType::Offsets),
        (_, "txn") => ("txn", FieldType::List),
        _ => return None,
    })
}

/// The fields that the replies of a custom workload contain besides `type`.
#[derive(Clone, Copy, Debug)]
pub enum ReplyFields {
    /// Any fields. The checker examines those that it needs.
    Any,
    /// Each entry gives a request type, and the name and type of its reply's only field. Other requests are answered as
    /// in Maelstrom.
    Only(&'static [(&'static str, &'static str, FieldType)]),
}

/// What the field of a reply must be.
#[derive(Clone, Copy, Debug)]
pub enum FieldType {
    /// Any JSON.
    Any,
    /// An integer.
    Integer,
    /// A list.
    List,
    /// An object with an integer for each key.
    Offsets,
    /// An object that maps each key to a list of `[offset, message]` pairs.
    Messages,
}

impl FieldType {
    /// True if `value` has this type. Lists and maps may be `null`, which is how Go encodes nil slices and maps.
    fn fits(self, value: &Value) -> bool {
        let is_map_of = |fits: &dyn Fn(&Value) -> bool| {
            value.is_null() || value.as_object().is_some_and(|map| map.values().all(fits))
        };
        let is_pair = |pair: &Value| matches!(items(pair), [offset, _] if offset.is_i64());
        match self {
            Self::Any => true,
            Self::Integer => value.is_i64(),
            Self::List => value.is_array() || value.is_null(),
            Self::Offsets => is_map_of(&Value::is_i64),
            Self::Messages => {
                is_map_of(&|list| Self::List.fits(list) && items(list).iter().all(is_pair))
            }
        }
    }

    const fn description(self) -> [&'static str; 2] {
        match self {
            Self::Any => ["JSON", "du JSON"],
            Self::Integer => ["an integer", "un entier"],
            Self::List => ["a list", "une liste"],
            Self::Offsets => {
                ["an object with an integer for each key", "un objet avec un entier par clé"]
            }
            Self::Messages => [
                "an object with a list of [offset, message] pairs for each key",
                "un objet avec une liste de paires [offset, message] par clé",
            ],
        }
    }
}

/// The items of a JSON array; empty for any other value.
pub fn items(list: &Value) -> &[Value] {
    list.as_array().map_or(&[], Vec::as_slice)
}

/// Converts a JSON number to an integer, even if it is written as `5.0`.
pub fn integer(value: &Value) -> Option<i64> {
    let is_whole = |number: &f64| number.fract() == 0.0 && number.abs() < 1e15;
    value.as_i64().or_else(|| value.as_f64().filter(is_whole).map(|number| number as i64))
}

/// Formats a value from a program, shortened to fit into a sentence.
pub fn show(value: &Value) -> String {
    abbreviate(value, 60)
}

/// A number with its noun: "1 read", "2 reads".
pub(super) fn counted(count: usize, noun: &str) -> String {
    format!("{count} {noun}{}", if count == 1 { "" } else { "s" })
}

/// How an operation without a well-formed reply ended, as a clause.
pub(super) fn describe_failure(
    workload: WorkloadKind,
    operation: &Operation,
    language: Language,
) -> String {
    match (&operation.outcome, malformation(workload, operation, language)) {
        (_, Some(clause)) => {
            translate!(
                language,
                "the reply is malformed: {clause}",
                "la réponse est mal formée : {clause}"
            )
        }
        (Outcome::Error { code, .. }, _) => {
            translate!(language, "the reply is error {code}", "la réponse est l'erreur {code}")
        }
        _ => translate!(language, "no reply came in time", "aucune réponse n'est arrivée à temps"),
    }
}
