//! Detects responses that have a success status but whose body does not look like a success. Their outcome must count
//! as unknown: a refusal that is mistaken for a success would be reported as a stale read or a lost write.

use serde_json::Value;

use super::Call;

/// Why a response was not understood.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Doubt {
    NoValue,
    NoNumber,
    NoBalance,
    ErrorForRead,
    ErrorForCas,
    ErrorForWrite,
}

impl Doubt {
    /// Tells the user which keys of `cluster.toml` to set so that the response is understood.
    pub(crate) const fn advice(self) -> &'static str {
        match self {
            Self::NoValue => {
                "The response contains no integer value. List the response under `not-done` if it is a refusal, or \
                 under `missing` if the key has no value. Otherwise set `fields.value` to the field that holds the \
                 value."
            }
            Self::NoNumber => {
                "The response contains no message number. List the response under `not-done` if it is a refusal. \
                 Otherwise set `fields.number` to the field that holds the number."
            }
            Self::NoBalance => {
                "The response contains no integer balance. List the response under `not-done` if it is a refusal. \
                 Otherwise set `fields.balance` to the field that holds the balance."
            }
            Self::ErrorForRead => {
                "The response looks like an error. List it under `not-done` if it is a refusal, or under `missing` \
                 if there is nothing to return."
            }
            Self::ErrorForCas => {
                "The response looks like an error. List it under `mismatch` if the comparison failed, under \
                 `not-done` if it is a refusal, or under `done` if it is a success."
            }
            Self::ErrorForWrite => {
                "The response looks like an error. List it under `not-done` if it is a refusal, or under `done` if \
                 it is a success."
            }
        }
    }
}

/// Returns a reason to distrust the `result` that was extracted from `body`. `body` is a string unless the response is
/// JSON.
pub(super) fn find(call: &Call, body: &Value, result: &Value) -> Option<Doubt> {
    let doubt = match call.kind() {
        "read" if call.request["key"].is_string() => {
            // The workload writes only integers, so any other value is probably an error message.
            let is_understood = result["value"]
                .as_str()
                .map_or_else(|| is_blank(body), |text| text.parse::<i64>().is_ok());
            return (!is_understood).then_some(Doubt::NoValue);
        }
        "read" if result["messages"].as_array().is_some_and(Vec::is_empty) => Doubt::ErrorForRead,
        "take" if result["task"].is_null() => Doubt::ErrorForRead,
        "cas" => Doubt::ErrorForCas,
        "write" | "put" | "complete" | "post" | "pay" => Doubt::ErrorForWrite,
        _ => return None,
    };
    reports_failure(body).then_some(doubt)
}

/// True if the value contains only nulls and empty strings.
fn is_blank(value: &Value) -> bool {
    match value {
        Value::Null => true,
        Value::String(text) => text.is_empty(),
        Value::Array(items) => items.iter().all(is_blank),
        Value::Object(fields) => fields.values().all(is_blank),
        Value::Bool(_) | Value::Number(_) => false,
    }
}

/// Guesses from common field names and phrases whether a response body describes an error.
fn reports_failure(body: &Value) -> bool {
    let in_field = |(name, value): (&String, &Value)| match name.to_lowercase().as_str() {
        "error" | "errors" | "err" => !is_blank(value) && !denies_error(value),
        "ok" | "success" => *value == false,
        "status" | "message" | "msg" | "result" | "reason" => reports_failure(value),
        _ => !value.is_string() && reports_failure(value),
    };
    match body {
        Value::String(text) => {
            let text = text.to_lowercase();
            let signs = [
                "error",
                "fail",
                "not ",
                "not_",
                "no leader",
                "unavailable",
                "timeout",
                "timed out",
            ];
            !denies_error(body) && signs.iter().any(|sign| text.contains(sign))
        }
        Value::Array(items) => items.iter().any(reports_failure),
        Value::Object(fields) => fields.iter().any(in_field),
        _ => false,
    }
}

/// True if the value of an error field means "no error", as `false` and `"ok"` do.
fn denies_error(value: &Value) -> bool {
    let text =
        value.as_str().map_or_else(|| value.to_string(), str::to_lowercase).replace([' ', '_'], "");
    ["false", "0", "ok", "none", "nil", "success", "noerror"].contains(&text.as_str())
}

/// Returns the words of a response that contain no digit. Every key contains a digit, so the result is the same for
/// responses that differ only in their key.
pub(crate) fn wording(response: &str) -> Vec<String> {
    let words = response.split(|character: char| !character.is_alphanumeric());
    words
        .filter(|word| !word.is_empty() && !word.contains(char::is_numeric))
        .map(str::to_owned)
        .collect()
}
