//! Keys and values in JSON: as text if they are UTF-8, otherwise in base64.

use command::table::escape_line;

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
