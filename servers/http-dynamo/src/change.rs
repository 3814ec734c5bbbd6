//! Changes in JSON. A change has the same fields in a request for its key and inside a map.
//!
//! ```text
//! register  {"value": "text"} or {"valueBase64": "..."}
//! counter   {"add": 2}
//! set       {"insert": ["a", "b"]} or {"remove": ["a"]}
//! map       {"fields": {"apples": {"counter": {"add": 2}}, "note": {"register": {"delete": true}}}}
//! ```

use api::Input;
use api::dynamo::{CounterChange, MapChange, RegisterChange, SetChange};
use base64::{Engine, prelude::BASE64_STANDARD};
use bytes::Bytes;
use dynamo::{Change, Field, Kind};
use framework::error::ApiError;
use serde_json::{Map, Value};

/// The kinds of values and their names in paths and JSON.
pub(super) const KINDS: [(Kind, &str); 4] = [
    (Kind::Register, "register"),
    (Kind::Counter, "counter"),
    (Kind::Set, "set"),
    (Kind::Map, "map"),
];

/// The kind with this name.
pub(super) fn kind_of(name: &str) -> Option<Kind> {
    KINDS.iter().find(|(_, known)| *known == name).map(|(kind, _)| *kind)
}

/// Reads the change of a value of this kind, and the context that comes with it.
pub(super) fn parse(
    kind: Kind,
    object: Map<String, Value>,
) -> Result<(Change, Option<String>), ApiError> {
    let error = |field: &api::Field| {
        if field.name == "context" { super::context::invalid_context() } else { invalid(kind) }
    };
    let (change, context) = match kind {
        Kind::Register => {
            let body = RegisterChange::from_object(object).map_err(error)?;
            let bytes = match (body.value, body.value_base64) {
                (Some(text), None) => Some(text.into_bytes()),
                (None, Some(text)) => BASE64_STANDARD.decode(text).ok(),
                _ => None,
            };
            (bytes.map(|bytes| Change::Write(bytes.into())), body.context)
        }
        Kind::Counter => {
            let body = CounterChange::from_object(object).map_err(error)?;
            (Some(Change::Add(body.add)), body.context)
        }
        Kind::Set => {
            let body = SetChange::from_object(object).map_err(error)?;
            let bytes = |elements: Vec<String>| elements.into_iter().map(Bytes::from).collect();
            let change = match (body.insert, body.remove) {
                (Some(elements), None) if !elements.is_empty() => {
                    Some(Change::Insert(bytes(elements)))
                }
                (None, Some(elements)) if !elements.is_empty() => {
                    Some(Change::Remove(bytes(elements)))
                }
                _ => None,
            };
            (change, body.context)
        }
        Kind::Map => {
            let body = MapChange::from_object(object).map_err(error)?;
            (Some(Change::Fields(parse_fields(body.fields)?)), body.context)
        }
    };
    let change = change.ok_or_else(|| invalid(kind))?;
    change
        .check(kind)
        .map_err(|error| ApiError::bad_request("bad_change", format!("Not done: {error}.")))?;
    Ok((change, context))
}

fn parse_fields(fields: Map<String, Value>) -> Result<Vec<(Field, Change)>, ApiError> {
    let mut changes = Vec::new();
    for (name, kinds) in fields {
        let Value::Object(kinds) = kinds else { return Err(invalid(Kind::Map)) };
        for (kind, change) in kinds {
            let kind = kind_of(&kind).ok_or_else(|| invalid(Kind::Map))?;
            let Value::Object(change) = change else { return Err(invalid(kind)) };
            let field = Field { name: Bytes::copy_from_slice(name.as_bytes()), kind };
            let is_deletion = change.len() == 1 && change.get("delete") == Some(&Value::Bool(true));
            if !is_deletion && change.len() != 1 {
                return Err(invalid(kind));
            }
            changes
                .push((field, if is_deletion { Change::Delete } else { parse(kind, change)?.0 }));
        }
    }
    if changes.is_empty() { Err(invalid(Kind::Map)) } else { Ok(changes) }
}

fn invalid(kind: Kind) -> ApiError {
    let example = match kind {
        Kind::Register => r#"{"value": "text"}, or bytes in base64 as "valueBase64""#,
        Kind::Counter => r#"{"add": 2} with a whole number"#,
        Kind::Set => r#"{"insert": ["a"]} or {"remove": ["a"]}, with at least one string"#,
        Kind::Map => {
            "{\"fields\": {\"apples\": {\"counter\": {\"add\": 2}}}}: for each field its kind (register, counter, set \
             or map) and one change, or {\"delete\": true}"
        }
    };
    ApiError::bad_request(
        "bad_change",
        format!("This is not a valid change of a {kind}. Send {example}."),
    )
}

#[cfg(test)]
mod tests {
    use dynamo::{Change, Kind};
    use serde_json::json;

    use super::{KINDS, parse};

    #[test]
    fn each_kind_of_value_accepts_its_own_kind_of_change() {
        let cart = json!({ "fields": {
            "apples": { "counter": { "add": 2 } },
            "note": { "register": { "delete": true }, "set": { "insert": ["ring twice"] } },
        } });
        let Ok((Change::Fields(fields), _)) = parse(Kind::Map, cart.as_object().unwrap().clone())
        else {
            panic!("a map has fields");
        };
        let changes: Vec<_> = fields.into_iter().map(|(_, change)| change).collect();
        assert_eq!(
            changes,
            [Change::Add(2), Change::Delete, Change::Insert(vec!["ring twice".into()])]
        );
        let bytes =
            parse(Kind::Register, json!({ "valueBase64": "AP8=" }).as_object().unwrap().clone());
        assert_eq!(bytes.unwrap().0, Change::Write(vec![0, 255].into()));
    }

    #[test]
    fn malformed_changes_are_refused() {
        for wrong in [
            json!({}),
            json!({ "value": 1 }),
            json!({ "valueBase64": "?" }),
            json!({ "value": "a", "valueBase64": "AP8=" }),
            json!({ "add": 1.5 }),
            json!({ "add": "1" }),
            json!({ "insert": [] }),
            json!({ "insert": [1] }),
            json!({ "insert": ["a"], "remove": ["b"] }),
            json!({ "fields": {} }),
            json!({ "fields": { "a": { "list": { "add": 1 } } } }),
            json!({ "fields": { "a": { "counter": { "add": 1, "delete": true } } } }),
            json!({ "fields": { "a": { "counter": { "insert": ["a"] } } } }),
        ] {
            for (kind, _) in KINDS {
                assert!(
                    parse(kind, wrong.as_object().unwrap().clone()).is_err(),
                    "{kind}: {wrong}"
                );
            }
        }
    }

    #[test]
    fn the_nesting_depth_of_maps_is_limited() {
        let mut change = json!({ "fields": { "a": { "counter": { "add": 1 } } } });
        for _ in 0..100 {
            change = json!({ "fields": { "a": { "map": change } } });
        }
        assert!(parse(Kind::Map, change.as_object().unwrap().clone()).is_err());
    }
}
