//! Displays tasks for people.

use std::collections::BTreeMap;

use command::table::escape_line;
use serde_json::{Value, value::RawValue};

/// The maximum length of a payload or an error in a table, in characters.
const LINE_CHARACTERS_MAX: usize = 60;

/// Returns `text` unchanged if it is valid JSON, so that every byte is preserved, and otherwise as a JSON string.
pub(super) fn as_json(text: &str) -> String {
    let is_json = serde_json::from_str::<Value>(text).is_ok();
    if is_json { text.to_owned() } else { Value::from(text).to_string() }
}

/// A value in one short line.
pub(super) fn one_line(value: &Value) -> String {
    shorten(&exact_text(value, None))
}

fn shorten(text: &str) -> String {
    let text = escape_line(text);
    if text.chars().count() <= LINE_CHARACTERS_MAX {
        return text;
    }
    let start: String = text.chars().take(LINE_CHARACTERS_MAX).collect();
    format!("{start}…")
}

/// The text of a value. `json` is its original form, because some numbers have more digits than a [`Value`] keeps.
fn exact_text(value: &Value, json: Option<&&RawValue>) -> String {
    match (value, json) {
        (Value::String(text), _) => text.clone(),
        (_, Some(json)) => json.get().to_owned(),
        (value, None) => value.to_string(),
    }
}

/// The field `name` of a JSON object, in one short line.
pub(super) fn field_line(text: &RawValue, name: &str) -> String {
    let fields: BTreeMap<String, &RawValue> = serde_json::from_str(text.get()).unwrap_or_default();
    let Some(field) = fields.get(name) else {
        return Value::Null.to_string();
    };
    let value = serde_json::from_str(field.get()).unwrap_or_default();
    shorten(&exact_text(&value, Some(field)))
}

/// Prints the fields of a task, one per line. `text` is its original JSON.
pub(super) fn print(task: &Value, text: &str) {
    let Some(fields) = task.as_object() else {
        return;
    };
    let raw_fields: BTreeMap<String, &RawValue> = serde_json::from_str(text).unwrap_or_default();
    for (name, value) in fields {
        match value {
            Value::Null => {}
            // The status is only a coarser version of the state, so it is left out.
            _ if name == "status" && fields.contains_key("state") => {}
            _ if name == "state" && value == "buried" => println!("state: dead"),
            _ if name == "maxRetries" => println!("maxAttempts: {}", one_line(value)),
            Value::Array(attempts) => {
                for attempt in attempts {
                    let api::queue::EndedAttempt { delivery, end, error, .. } = api::read(attempt);
                    println!("attempt {delivery}: {} {}", shorten(&end), shorten(&error));
                }
            }
            value => println!("{name}: {}", escape_line(&exact_text(value, raw_fields.get(name)))),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{field_line, one_line};
    use serde_json::{json, value::RawValue};

    #[test]
    fn strings_are_displayed_without_quotes() {
        assert_eq!(one_line(&json!("a b")), "a b");
        assert_eq!(one_line(&json!({"a": 1})), "{\"a\":1}");
        let task = RawValue::from_string("{\"payload\": 1.10}".to_owned()).unwrap();
        assert_eq!(
            (field_line(&task, "payload").as_str(), field_line(&task, "type").as_str()),
            ("1.10", "null")
        );
        assert_eq!(one_line(&json!("a\u{1b}[2J")), "a\\u{1b}[2J");
        assert!(one_line(&json!("x".repeat(99))).ends_with('…'));
    }
}
