//! Reads text in the formats in which people and spreadsheets save it: UTF-8 or UTF-16, with or without a byte order
//! mark, with any line ends. Errors name the line.

use std::{
    fmt,
    io::{self, BufRead, BufReader, Cursor, Read},
};

const UTF8_MARK: &[u8] = b"\xef\xbb\xbf";

/// A line that cannot be read, and why.
#[derive(Debug, PartialEq, Eq)]
pub struct LineError {
    /// The line number, starting at 1.
    pub line: u64,
    /// The reason. It continues a sentence that names the line.
    pub reason: String,
}

impl fmt::Display for LineError {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "line {} {}", self.line, self.reason)
    }
}

/// Decodes a text and removes the byte order mark.
///
/// # Errors
/// The first line that is not valid text.
pub fn decode(bytes: Vec<u8>) -> Result<String, LineError> {
    if let Some(to_u16) = utf16_byte_order(&bytes) {
        return utf16(&bytes, to_u16);
    }
    let bytes = match bytes.strip_prefix(UTF8_MARK) {
        Some(rest) => rest.to_vec(),
        None => bytes,
    };
    String::from_utf8(bytes).map_err(|error| {
        let before = &error.as_bytes()[..error.utf8_error().valid_up_to()];
        let line = 1 + before.iter().filter(|byte| **byte == b'\n').count() as u64;
        LineError { line, reason: NOT_UTF8.to_owned() }
    })
}

/// As [`decode`], for a text whose lines matter: line ends of every kind become `\n`.
///
/// # Errors
/// The first line that is not valid text.
pub fn decode_lines(bytes: Vec<u8>) -> Result<String, LineError> {
    let text = decode(bytes)?;
    Ok(lines(&text).collect::<Vec<_>>().join("\n"))
}

/// The lines of a text without their line endings: `\n` or `\r\n`, or `\r` if the text uses no other line ending.
pub fn lines(text: &str) -> impl Iterator<Item = &str> {
    let end = if text.contains('\n') { '\n' } else { '\r' };
    text.split_terminator(end).map(|line| line.strip_suffix('\r').unwrap_or(line))
}

/// Converts a stream to UTF-8 without a byte order mark while it is read. The bytes are not validated. UTF-16 is read
/// completely first.
///
/// # Errors
/// The first line that is not valid UTF-16, or an error of `source`.
pub fn utf8_reader(mut source: impl Read + 'static) -> Result<Box<dyn BufRead>, LineError> {
    let failed =
        |error: io::Error| LineError { line: 1, reason: format!("cannot be read: {error}") };
    let mut head = Vec::new();
    while needs_more(&head) && source.by_ref().take(1).read_to_end(&mut head).map_err(failed)? > 0 {
    }
    if utf16_byte_order(&head).is_some() {
        source.read_to_end(&mut head).map_err(failed)?;
        return Ok(Box::new(Cursor::new(decode(head)?)));
    }
    let head = head.strip_prefix(UTF8_MARK).unwrap_or(&head).to_vec();
    Ok(Box::new(BufReader::new(Cursor::new(head).chain(source))))
}

/// True if more bytes are needed to detect the encoding. It asks for no more than necessary, because somebody may be
/// typing the text.
const fn needs_more(head: &[u8]) -> bool {
    matches!(head, [] | [_] | [0xef, 0xbb] | [0, _] | [_, 0] | [0, _, _] | [_, 0, _])
}

const NOT_UTF8: &str = "is not UTF-8; was the text saved in an older encoding? Save it as UTF-8, or send it through \
                       `iconv -f windows-1252 -t utf-8`";

/// The byte order if the text is UTF-16. Detects it by the byte order mark, or by the zeros between ASCII characters.
fn utf16_byte_order(bytes: &[u8]) -> Option<fn([u8; 2]) -> u16> {
    match bytes {
        [0xff, 0xfe, ..] => Some(u16::from_le_bytes),
        [0xfe, 0xff, ..] => Some(u16::from_be_bytes),
        [a, 0, b, 0, ..] if *a != 0 && *b != 0 => Some(u16::from_le_bytes),
        [0, a, 0, b, ..] if *a != 0 && *b != 0 => Some(u16::from_be_bytes),
        _ => None,
    }
}

fn utf16(bytes: &[u8], to_u16: fn([u8; 2]) -> u16) -> Result<String, LineError> {
    let (pairs, rest) = bytes.as_chunks::<2>();
    let mut text = String::with_capacity(pairs.len());
    let characters = char::decode_utf16(pairs.iter().map(|pair| to_u16(*pair)));
    let line = |text: &str| 1 + text.matches('\n').count() as u64;
    for character in characters {
        match character {
            Ok(character) => text.push(character),
            Err(_) => {
                return Err(LineError { line: line(&text), reason: "is not UTF-16".to_owned() });
            }
        }
    }
    if !rest.is_empty() {
        return Err(LineError {
            line: line(&text),
            reason: "ends in the middle of a UTF-16 character".to_owned(),
        });
    }
    Ok(match text.strip_prefix('\u{feff}') {
        Some(rest) => rest.to_owned(),
        None => text,
    })
}

#[cfg(test)]
mod tests {
    use std::io::{Cursor, Read};

    use super::{decode, decode_lines, lines, utf8_reader};

    #[test]
    fn every_kind_of_line_end_is_recognised() {
        for text in ["a\nb\n\nc", "a\r\nb\r\n\r\nc\r\n", "a\rb\r\rc", "a\rb\r\rc\r"] {
            assert_eq!(lines(text).collect::<Vec<_>>(), ["a", "b", "", "c"], "{text:?}");
            assert_eq!(decode_lines(text.as_bytes().to_vec()).unwrap(), "a\nb\n\nc");
        }
        assert_eq!(lines("50%\r100%\ndone").collect::<Vec<_>>(), ["50%\r100%", "done"]);
    }

    #[test]
    fn text_is_read_in_every_common_encoding() {
        let text = "eins\r\nzwei ü\r\n";
        let utf16 = |to_bytes: fn(u16) -> [u8; 2], mark: &str| -> Vec<u8> {
            [mark, text].concat().encode_utf16().flat_map(to_bytes).collect()
        };
        for bytes in [
            text.as_bytes().to_vec(),
            ["\u{feff}", text].concat().into_bytes(),
            utf16(u16::to_le_bytes, "\u{feff}"),
            utf16(u16::to_be_bytes, "\u{feff}"),
            utf16(u16::to_le_bytes, ""),
        ] {
            let mut while_it_comes = String::new();
            utf8_reader(Cursor::new(bytes.clone()))
                .unwrap()
                .read_to_string(&mut while_it_comes)
                .unwrap();
            assert_eq!((decode(bytes).unwrap().as_str(), while_it_comes.as_str()), (text, text));
        }
        assert!(utf8_reader(Cursor::new(b"\xff\xfea".to_vec())).is_err());
    }

    #[test]
    fn an_unreadable_line_is_reported_by_its_number() {
        assert_eq!(decode(b"a\nb\n\xff".to_vec()).unwrap_err().line, 3);
    }
}
