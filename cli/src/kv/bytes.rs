//! Keys and values in JSON: as text if they are UTF-8, otherwise in base64.

use base64::{Engine, prelude::BASE64_STANDARD};
use client::Value;
use command::table::escape_line;
use serde_json::json;

/// A field and its base64 variant, for display in one line.
pub(super) fn escape_field(text: &str, base64: Option<&str>) -> String {
    escape(&api::exact_bytes(text, base64))
}

/// Bytes for display in one line. Those that are not UTF-8 are escaped.
pub(super) fn escape(bytes: &[u8]) -> String {
    let escape_chunk = |chunk: std::str::Utf8Chunk<'_>| {
        let invalid: String = chunk.invalid().iter().map(|byte| format!("\\x{byte:02x}")).collect();
        escape_line(chunk.valid()) + &invalid
    };
    bytes.utf8_chunks().map(escape_chunk).collect()
}

/// Bytes as etcd's JSON gateway expects them.
pub(super) fn to_base64(bytes: &[u8]) -> Value {
    json!(BASE64_STANDARD.encode(bytes))
}

/// Bytes as etcd's JSON gateway returns them.
pub(super) fn from_base64(value: &Value) -> Vec<u8> {
    BASE64_STANDARD.decode(value.as_str().unwrap_or_default()).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::escape;

    #[test]
    fn bytes_are_kept_exactly_in_json_and_escaped_for_people() {
        for bytes in [&b"a \xff\n"[..], "é".as_bytes()] {
            let base64 = api::base64_if_binary(bytes);
            assert_eq!(api::exact_bytes(&api::text(bytes), base64.as_deref()), bytes);
        }
        assert_eq!(escape(b"a\xff\xfeb\n"), "a\\xff\\xfeb\\n");
    }
}
