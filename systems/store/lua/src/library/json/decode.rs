//! `cjson.decode`. Like Redis, it also accepts hexadecimal numbers, infinity and NaN.

use alloc::{format, vec::Vec};

use crate::{
    Error,
    machine::{Call, ReturnValues},
    number,
    value::{TableId, Value},
};

/// A token.
#[derive(Clone, Copy, Debug)]
enum Token {
    ObjectBegin,
    ObjectEnd,
    ArrayBegin,
    ArrayEnd,
    /// A string, which is in `Reader::string`.
    Text,
    Value(Value),
    Colon,
    Comma,
    End,
    Wrong(&'static str),
}

impl Token {
    /// The name in error messages.
    const fn name(self) -> &'static str {
        match self {
            Self::ObjectBegin => "T_OBJ_BEGIN",
            Self::ObjectEnd => "T_OBJ_END",
            Self::ArrayBegin => "T_ARR_BEGIN",
            Self::ArrayEnd => "T_ARR_END",
            Self::Text => "T_STRING",
            Self::Value(Value::Number(_)) => "T_NUMBER",
            Self::Value(Value::Boolean(_)) => "T_BOOLEAN",
            Self::Value(_) => "T_NULL",
            Self::Colon => "T_COLON",
            Self::Comma => "T_COMMA",
            Self::End => "T_END",
            Self::Wrong(reason) => reason,
        }
    }
}

/// An array or object that is being read.
struct Level {
    table: TableId,
    is_object: bool,
    /// The key of the next value, in an object.
    key: Value,
}

struct Reader {
    text: Vec<u8>,
    offset: usize,
    /// The offset of the last token, or of the error in it.
    start: usize,
    /// The last string, with its escapes decoded.
    string: Vec<u8>,
    takes_invalid_numbers: bool,
}

pub(super) fn decode(call: &mut Call<'_>) -> Result<ReturnValues, Error> {
    if call.count() != 1 {
        return Err(call.bad_argument(0, "expected 1 argument"));
    }
    let string = call.string(0)?;
    let text = call.bytes(string).to_vec();
    if let [0, _, ..] | [_, 0, ..] = text[..] {
        return Err(call.error("JSON parser does not support UTF-16 or UTF-32"));
    }
    call.lua.heap.charge(text.len() as u64 / 2)?;
    let takes_invalid_numbers = call.lua.settings.json.decodes_invalid;
    let mut reader =
        Reader { text, offset: 0, start: 0, string: Vec::new(), takes_invalid_numbers };
    let value = reader.value(call)?;
    match reader.next() {
        Token::End => Ok(value.into()),
        other => Err(reader.expected(call, "the end", other)),
    }
}

impl Reader {
    fn expected(&self, call: &mut Call<'_>, what: &str, found: Token) -> Error {
        let found = found.name();
        let position = self.start + 1;
        call.error(&format!("Expected {what} but found {found} at character {position}"))
    }

    /// Reads a whole value, with all nested ones.
    fn value(&mut self, call: &mut Call<'_>) -> Result<Value, Error> {
        let mut levels: Vec<Level> = Vec::new();
        loop {
            let token = self.next();
            let mut value = match token {
                Token::Text => call.lua.heap.string(&self.string)?,
                Token::Value(value) => value,
                Token::ObjectBegin | Token::ArrayBegin => {
                    let is_object = matches!(token, Token::ObjectBegin);
                    self.check_depth(call, levels.len() + 1)?;
                    let table = call.lua.heap.table(0, 0)?;
                    if !self.skip_empty_end(is_object) {
                        levels.push(Level { table, is_object, key: Value::Nil });
                        self.key(call, &mut levels)?;
                        continue;
                    }
                    Value::Table(table)
                }
                other => return Err(self.expected(call, "value", other)),
            };
            // A value may complete its table, which is then added to the next outer table.
            loop {
                let Some(level) = levels.last() else { return Ok(value) };
                let table = level.table;
                let is_object = level.is_object;
                if is_object {
                    call.lua.heap.set(table, level.key, value)?;
                } else {
                    call.lua.heap.push(table, value)?;
                }
                match self.next() {
                    Token::Comma => break,
                    Token::ObjectEnd if is_object => {}
                    Token::ArrayEnd if !is_object => {}
                    other if is_object => {
                        return Err(self.expected(call, "comma or object end", other));
                    }
                    other => return Err(self.expected(call, "comma or array end", other)),
                }
                levels.pop();
                value = Value::Table(table);
            }
            self.key(call, &mut levels)?;
        }
    }

    fn check_depth(&self, call: &mut Call<'_>, depth: usize) -> Result<(), Error> {
        if depth as i64 <= call.lua.settings.json.decode_depth {
            return Ok(());
        }
        let position = self.offset;
        Err(call.error(&format!(
            "Found too many nested data structures ({depth}) at character {position}"
        )))
    }

    /// Skips the closing bracket of an empty array or object, and returns true if there was one.
    fn skip_empty_end(&mut self, is_object: bool) -> bool {
        self.skip_space();
        let is_empty = self.text.get(self.offset) == Some(if is_object { &b'}' } else { &b']' });
        self.offset += usize::from(is_empty);
        is_empty
    }

    /// Reads the key and the colon in front of a value, if the innermost level is an object.
    fn key(&mut self, call: &mut Call<'_>, levels: &mut [Level]) -> Result<(), Error> {
        let Some(level) = levels.last_mut().filter(|level| level.is_object) else {
            return Ok(());
        };
        match self.next() {
            Token::Text => level.key = Value::String(call.lua.heap.name(&self.string)?),
            other => return Err(self.expected(call, "object key string", other)),
        }
        match self.next() {
            Token::Colon => Ok(()),
            other => Err(self.expected(call, "colon", other)),
        }
    }

    fn skip_space(&mut self) {
        while matches!(self.text.get(self.offset), Some(b' ' | b'\t' | b'\n' | b'\r')) {
            self.offset += 1;
        }
    }

    fn next(&mut self) -> Token {
        self.skip_space();
        self.start = self.offset;
        let rest = &self.text[self.offset..];
        let (token, length) = match rest.first() {
            None | Some(0) => return Token::End,
            Some(b'{') => (Token::ObjectBegin, 1),
            Some(b'}') => (Token::ObjectEnd, 1),
            Some(b'[') => (Token::ArrayBegin, 1),
            Some(b']') => (Token::ArrayEnd, 1),
            Some(b',') => (Token::Comma, 1),
            Some(b':') => (Token::Colon, 1),
            Some(b'"') => return self.string(),
            Some(b'-' | b'0'..=b'9') => return self.number(),
            _ if rest.starts_with(b"true") => (Token::Value(Value::Boolean(true)), 4),
            _ if rest.starts_with(b"false") => (Token::Value(Value::Boolean(false)), 5),
            _ if rest.starts_with(b"null") => (Token::Value(Value::Null), 4),
            Some(b'i' | b'I' | b'n' | b'N' | b'+')
                if self.takes_invalid_numbers && is_invalid_number(rest) =>
            {
                return self.number();
            }
            _ => (Token::Wrong("invalid token"), 0),
        };
        self.offset += length;
        token
    }

    fn wrong(&mut self, reason: &'static str) -> Token {
        self.start = self.offset;
        Token::Wrong(reason)
    }

    fn number(&mut self) -> Token {
        let rest = &self.text[self.offset..];
        if !self.takes_invalid_numbers && is_invalid_number(rest) {
            return self.wrong("invalid number");
        }
        match number::parse_front(rest) {
            Some((number, length)) => {
                self.offset += length;
                Token::Value(Value::Number(number))
            }
            None => self.wrong("invalid number"),
        }
    }

    fn string(&mut self) -> Token {
        self.offset += 1;
        self.string.clear();
        loop {
            let rest = &self.text[self.offset..];
            let plain = rest.iter().take_while(|byte| !matches!(byte, b'"' | b'\\' | 0)).count();
            self.string.extend_from_slice(&rest[..plain]);
            self.offset += plain;
            match self.text.get(self.offset) {
                Some(b'"') => {
                    self.offset += 1;
                    return Token::Text;
                }
                Some(b'\\') => {
                    if let Err(reason) = self.escape() {
                        return self.wrong(reason);
                    }
                }
                _ => return self.wrong("unexpected end of string"),
            }
        }
    }

    fn escape(&mut self) -> Result<(), &'static str> {
        let byte = match self.text.get(self.offset + 1) {
            Some(byte @ (b'"' | b'\\' | b'/')) => *byte,
            Some(b'b') => 8,
            Some(b't') => b'\t',
            Some(b'n') => b'\n',
            Some(b'f') => 12,
            Some(b'r') => b'\r',
            Some(b'u') => return self.unicode().ok_or("invalid unicode escape code"),
            _ => return Err("invalid escape code"),
        };
        self.string.push(byte);
        self.offset += 2;
        Ok(())
    }

    /// Decodes `\u` and four digits, or a surrogate pair of two such escapes.
    fn unicode(&mut self) -> Option<()> {
        let first = self.hexadecimal(self.offset + 2)?;
        let (code, length) = if first & 0xf800 == 0xd800 {
            let second = self.hexadecimal(self.offset + 8)?;
            let is_pair = first & 0x400 == 0
                && self.text[self.offset + 6..].starts_with(b"\\u")
                && second & 0xfc00 == 0xdc00;
            is_pair.then_some((0x1_0000 + ((first & 0x3ff) << 10 | second & 0x3ff), 12))?
        } else {
            (first, 6)
        };
        let character = char::from_u32(code)?;
        self.string.extend_from_slice(character.encode_utf8(&mut [0; 4]).as_bytes());
        self.offset += length;
        Some(())
    }

    fn hexadecimal(&self, position: usize) -> Option<u32> {
        let digits = self.text.get(position..position + 4)?;
        digits.iter().try_fold(0, |code, digit| Some(code << 4 | char::from(*digit).to_digit(16)?))
    }
}

/// True for numbers that C accepts and JSON does not: with a plus sign, hexadecimal, with leading zeros, infinite or
/// NaN.
fn is_invalid_number(text: &[u8]) -> bool {
    let rest = text.strip_prefix(b"-").unwrap_or(text);
    let starts =
        |word: &[u8]| rest.get(..word.len()).is_some_and(|front| front.eq_ignore_ascii_case(word));
    match rest {
        [b'+', ..] => true,
        [b'0', b'x' | b'X' | b'0'..=b'9', ..] => true,
        _ => starts(b"inf") || starts(b"nan"),
    }
}
