//! Decodes text as editors, shells and spreadsheets save it, and finds what a program imports.

use std::collections::BTreeSet;

/// The characters from 0x80 to 0x9f in Windows-1252. All other bytes equal their Unicode code points.
const WINDOWS_1252: &str = "€\u{81}‚ƒ„…†‡ˆ‰Š‹Œ\u{8d}Ž\u{8f}\u{90}‘’“”•–—˜™š›œ\u{9d}žŸ";

/// Decodes text, removes its byte order mark, and normalizes line endings to `\n`. The input is UTF-8, the UTF-16 of
/// Windows PowerShell and Excel, or else Windows-1252.
#[must_use]
pub fn decode(bytes: &[u8]) -> String {
    let from_windows = |byte: &u8| {
        let special = byte.checked_sub(0x80).and_then(|at| WINDOWS_1252.chars().nth(at.into()));
        special.unwrap_or_else(|| char::from(*byte))
    };
    let bytes = bytes.strip_prefix(b"\xef\xbb\xbf").unwrap_or(bytes);
    let text = decode_utf16(bytes)
        .or_else(|| String::from_utf8(bytes.to_vec()).ok())
        .unwrap_or_else(|| bytes.iter().map(from_windows).collect());
    text.trim_start_matches('\u{feff}')
        .replace("\r\r\n", "\n")
        .replace("\r\n", "\n")
        .replace('\r', "\n")
}

/// The text, if a byte order mark or the zeros between its first letters show that it is in UTF-16.
#[must_use]
pub fn decode_utf16(bytes: &[u8]) -> Option<String> {
    let to_unit = match bytes {
        [0xff, 0xfe, ..] | [1..=0xff, 0, 1..=0xff, 0, ..] => u16::from_le_bytes,
        [0xfe, 0xff, ..] | [0, 1..=0xff, 0, 1..=0xff, ..] => u16::from_be_bytes,
        _ => return None,
    };
    let units: Vec<u16> = bytes.as_chunks().0.iter().map(|pair| to_unit(*pair)).collect();
    Some(String::from_utf16_lossy(&units).trim_start_matches('\u{feff}').to_owned())
}

/// The words in those lines of a program that import something. The names of its modules are among them.
#[must_use]
pub fn imported_words(program: &str) -> BTreeSet<&str> {
    let is_import =
        |line: &&str| ["import", "require(", "} from "].iter().any(|word| line.contains(word));
    let is_separator = |character: char| !character.is_alphanumeric() && !"_-".contains(character);
    program.lines().filter(is_import).flat_map(|line| line.split(is_separator)).collect()
}

#[cfg(test)]
mod tests {
    use super::decode;

    #[test]
    fn every_usual_encoding_gives_the_same_text() {
        let utf16 = |text: &str, to_bytes: fn(u16) -> [u8; 2]| -> Vec<u8> {
            text.encode_utf16().flat_map(to_bytes).collect()
        };
        for bytes in [
            "\u{feff}Zoé’s\r\ncœur".into(),
            b"Zo\xe9\x92s\rc\x9cur".to_vec(),
            utf16("\u{feff}Zoé’s\r\ncœur", u16::to_be_bytes),
            utf16("Zoé’s\ncœur", u16::to_le_bytes),
        ] {
            assert_eq!(decode(&bytes), "Zoé’s\ncœur");
        }
    }
}
