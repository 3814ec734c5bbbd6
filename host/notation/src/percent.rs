//! Percent-encoding (RFC 3986 §2.1): keys are part of paths and may contain any text.

use std::borrow::Cow;

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, percent_decode_str, utf8_percent_encode};

/// All but the unreserved characters (RFC 3986 §2.3).
const ESCAPED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~');
const ESCAPED_IN_LISTS: &AsciiSet = &ESCAPED.remove(b':').remove(b',');

/// Percent-encodes a text for a path or a query string.
#[must_use]
pub fn encode(text: &str) -> String {
    utf8_percent_encode(text, ESCAPED).collect()
}

/// Like [`encode`], but keeps a list such as `c0:Ada,c1:Ben` readable.
#[must_use]
pub fn encode_list(text: &str) -> String {
    utf8_percent_encode(text, ESCAPED_IN_LISTS).collect()
}

/// Decodes a text; `None` if an escape is invalid or the result is not UTF-8.
#[must_use]
pub fn decode(encoded: &str) -> Option<Cow<'_, str>> {
    let escapes = encoded.matches('%').count();
    if escapes == 0 {
        return Some(Cow::Borrowed(encoded));
    }
    let decoded = percent_decode_str(encoded).decode_utf8().ok()?;
    // Decoding shortens each valid escape by two bytes, and leaves an invalid escape unchanged.
    (decoded.len() + 2 * escapes == encoded.len()).then_some(decoded)
}

/// Like [`decode`], but keeps invalid escapes, and replaces what is not UTF-8.
#[must_use]
pub fn decode_lossy(encoded: &str) -> Cow<'_, str> {
    percent_decode_str(encoded).decode_utf8_lossy()
}

#[cfg(test)]
mod tests {
    use super::{decode, decode_lossy, encode, encode_list};

    #[test]
    fn every_text_is_decoded_as_it_was_encoded() {
        for text in ["foo", "a/b", "a b+c", "50%", "%41", "clé", "鍵", "?&=#", "\0\n"] {
            assert_eq!(decode(&encode(text)).as_deref(), Some(text));
        }
        assert_eq!(encode("-._~:,é"), "-._~%3A%2C%C3%A9");
        assert_eq!(encode_list("c0:Zoé,c1:A&B"), "c0:Zo%C3%A9,c1:A%26B");
    }

    #[test]
    fn invalid_escapes_and_invalid_utf8_are_refused() {
        for broken in ["%", "%4", "%zz", "%ff", "a%2", "%%41", "%+1"] {
            assert_eq!(decode(broken), None, "{broken}");
        }
        assert_eq!(decode_lossy("%%41%ff"), "%A\u{fffd}");
    }
}
