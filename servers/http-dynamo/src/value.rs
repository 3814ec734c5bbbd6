//! Values in JSON, with the names that [`change`](super::change) uses.
//!
//! ```text
//! register  {"value": "text"}      several: {"siblings": [{"value": "one"}, {"value": "other"}]}
//! counter   {"value": 2}
//! set       {"elements": ["a", "b"]}
//! map       {"fields": {"apples": {"counter": {"value": 2}}}}
//! ```

use api::dynamo::{Content, Sibling};
use api::{base64_if_binary, text};
use dynamo::{Kind, Value};

/// The fields that describe a value.
pub(super) fn describe(value: &Value) -> Content {
    let mut content = Content::default();
    match value {
        Value::Register(siblings) => {
            let siblings = siblings
                .values()
                .map(|bytes| Sibling { value: text(bytes), value_base64: base64_if_binary(bytes) });
            match <[Sibling; 1]>::try_from(Vec::from_iter(siblings)) {
                Ok([only]) => {
                    content.value = Some(only.value.into());
                    content.value_base64 = only.value_base64;
                }
                Err(siblings) => content.siblings = Some(siblings),
            }
        }
        Value::Counter(_) => content.value = Some(value.sum().into()),
        Value::Set(elements) => {
            content.elements = Some(elements.keys().map(|element| text(element)).collect());
        }
        Value::Map(fields) => {
            let names = content.fields.insert(Default::default());
            for (field, value) in fields {
                let values = names.entry(text(&field.name)).or_default();
                let of_kind = match field.kind {
                    Kind::Register => &mut values.register,
                    Kind::Counter => &mut values.counter,
                    Kind::Set => &mut values.set,
                    Kind::Map => &mut values.map,
                };
                *of_kind = Some(describe(value));
            }
        }
    }
    content
}
