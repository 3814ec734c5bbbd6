//! Keys and values in JSON, whose strings must be valid UTF-8. Other bytes need a second field: `value` is then a
//! readable approximation, and `valueBase64` holds the exact bytes.

use api::kv::Pair;
use api::{Field, base64_if_binary, text};
use base64::{Engine, prelude::BASE64_STANDARD};
use bytes::Bytes;

use framework::error::ApiError;

/// A key and its value.
pub(super) fn pair(key: &[u8], value: &[u8]) -> Pair {
    let key_base64 = base64_if_binary(key);
    let value_base64 = base64_if_binary(value);
    Pair { key: text(key), key_base64, value: text(value), value_base64 }
}

/// The error for a field of a body.
pub(super) fn invalid_field(field: &Field) -> ApiError {
    match &*field.name {
        "key" => no_string("key", "bad_key"),
        "value" | "valueBase64" => no_string(&field.name, "bad_value"),
        "expect" => super::expect::invalid_expect(),
        _ => framework::fields::invalid(field),
    }
}

fn no_string(name: &str, code: &'static str) -> ApiError {
    let example = r#"{"key": "...", "value": "..."}"#;
    let message = format!(
        "The field {name:?} is missing or is not a string; send {example}, with numbers and objects as strings."
    );
    ApiError::bad_request(code, message)
}

/// The bytes of a value, which a client sends as a string or in base64.
pub(super) fn value_bytes(text: Option<String>, base64: Option<String>) -> Result<Bytes, ApiError> {
    match (text, base64) {
        (Some(text), None) => Ok(text.into()),
        (None, Some(text)) => decode_base64(&text, "valueBase64", "bad_value"),
        (None, None) => Err(no_string("value", "bad_value")),
        (Some(_), Some(_)) => Err(ApiError::bad_request(
            "bad_value",
            "Send either \"value\" as a string or \"valueBase64\" in base64, not both.",
        )),
    }
}

/// Decodes base64.
pub(super) fn decode_base64(text: &str, name: &str, code: &'static str) -> Result<Bytes, ApiError> {
    let bytes = BASE64_STANDARD.decode(text).map_err(|error| {
        ApiError::bad_request(
            code,
            format!("The field {name:?} must be base64 with padding: {error}."),
        )
    })?;
    Ok(bytes.into())
}

#[cfg(test)]
mod tests {
    use super::{Bytes, pair, value_bytes};
    use api::{Input, kv::PutValue};
    use serde_json::{Value, json};

    fn read(body: &Value) -> Option<Bytes> {
        let body = PutValue::from_object(body.as_object()?.clone()).ok()?;
        value_bytes(body.value, body.value_base64).ok()
    }

    #[test]
    fn bytes_survive_the_round_trip() {
        for bytes in [&b"a b"[..], &[0, 255, 254], &[]] {
            let pair = pair(b"k", bytes);
            let text = pair.value_base64.is_none().then_some(pair.value);
            assert_eq!(value_bytes(text, pair.value_base64).unwrap(), bytes);
        }
    }

    #[test]
    fn a_field_that_is_missing_or_given_twice_is_refused() {
        for wrong in [
            json!({}),
            json!({ "value": 1 }),
            json!({ "valueBase64": "a" }),
            json!({ "valueBase64": null }),
            json!({ "value": "a", "valueBase64": "YQ==" }),
        ] {
            assert!(read(&wrong).is_none(), "{wrong}");
        }
    }
}
