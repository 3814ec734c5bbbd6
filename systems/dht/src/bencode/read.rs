//! Decodes bencode: one pass validates it, after which [`Raw`] reads values without copying them.

/// The error for bytes that are not exactly one value in canonical bencode.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Malformed;

/// The deepest nesting of lists and dictionaries. No valid message needs more.
const DEPTH_MAX: u32 = 32;

/// An encoded value that was validated.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Raw<'a>(&'a [u8]);

impl<'a> Raw<'a> {
    /// Parses bytes that are exactly one value.
    ///
    /// # Errors
    /// [`Malformed`] if they are not canonical bencode, or if bytes are left over.
    pub fn parse(bytes: &'a [u8]) -> Result<Self, Malformed> {
        let (value, rest) = Self::first(bytes)?;
        if rest.is_empty() { Ok(value) } else { Err(Malformed) }
    }

    /// Parses the first value of `bytes`. Returns it with the remaining bytes.
    ///
    /// # Errors
    /// [`Malformed`] if there is no valid value.
    pub fn first(bytes: &'a [u8]) -> Result<(Self, &'a [u8]), Malformed> {
        let (value, rest) = bytes.split_at(end_of_value(bytes, 0, 0, Rules::Strict)?);
        Ok((Self(value), rest))
    }

    /// The encoded bytes.
    #[must_use]
    pub const fn bytes(self) -> &'a [u8] {
        self.0
    }

    /// The integer, if the value is one and fits in 64 bits.
    #[must_use]
    pub fn as_integer(self) -> Option<i64> {
        let digits = self.0.strip_prefix(b"i")?.strip_suffix(b"e")?;
        core::str::from_utf8(digits).ok()?.parse().ok()
    }

    /// The bytes of the string, if the value is one.
    #[must_use]
    pub fn as_string(self) -> Option<&'a [u8]> {
        let (start, end) = string_span(self.0, 0, Rules::Strict).ok()?;
        Some(&self.0[start..end])
    }

    /// The items of the list, if the value is one.
    #[must_use]
    pub fn as_list(self) -> Option<List<'a>> {
        Some(List { rest: self.0.strip_prefix(b"l")? })
    }

    /// The dictionary, if the value is one.
    #[must_use]
    pub fn as_dict(self) -> Option<Dict<'a>> {
        Some(Dict { rest: self.0.strip_prefix(b"d")? })
    }
}

/// The items of a list, in order.
#[derive(Clone, Copy, Debug)]
pub struct List<'a> {
    rest: &'a [u8],
}

impl<'a> Iterator for List<'a> {
    type Item = Raw<'a>;

    fn next(&mut self) -> Option<Raw<'a>> {
        take_value(&mut self.rest)
    }
}

/// A dictionary: finds the value of a key, or iterates over all entries in order.
#[derive(Clone, Copy, Debug)]
pub struct Dict<'a> {
    rest: &'a [u8],
}

impl<'a> Dict<'a> {
    /// The value of a key.
    #[must_use]
    pub fn get(mut self, wanted_key: &str) -> Option<Raw<'a>> {
        self.find(|(key, _)| *key == wanted_key.as_bytes()).map(|(_, value)| value)
    }

    /// The value of a key, if it is a string.
    #[must_use]
    pub fn string(self, key: &str) -> Option<&'a [u8]> {
        self.get(key)?.as_string()
    }

    /// The value of a key, if it is a string of exactly `BYTES` bytes.
    #[must_use]
    pub fn array<const BYTES: usize>(self, key: &str) -> Option<[u8; BYTES]> {
        self.string(key)?.try_into().ok()
    }

    /// The value of a key, if it is an integer.
    #[must_use]
    pub fn integer(self, key: &str) -> Option<i64> {
        self.get(key)?.as_integer()
    }

    /// The value of a key, if it is a dictionary.
    #[must_use]
    pub fn dict(self, key: &str) -> Option<Self> {
        self.get(key)?.as_dict()
    }

    /// The items of a key's list; none if there is no list.
    #[must_use]
    pub fn list(self, key: &str) -> List<'a> {
        self.get(key).and_then(Raw::as_list).unwrap_or(List { rest: &[] })
    }
}

impl<'a> Iterator for Dict<'a> {
    type Item = (&'a [u8], Raw<'a>);

    fn next(&mut self) -> Option<Self::Item> {
        let key = take_value(&mut self.rest)?.as_string()?;
        Some((key, take_value(&mut self.rest)?))
    }
}

/// Takes the first value from validated bytes; `None` at the closing `e`.
fn take_value<'a>(rest: &mut &'a [u8]) -> Option<Raw<'a>> {
    let (value, after) = Raw::first(rest).ok()?;
    *rest = after;
    Some(value)
}

/// Finds the string of a key in a dictionary that is not canonical, for example because its keys are not sorted. This
/// allows the node to respond to a malformed query with an error.
#[must_use]
pub fn string_in_malformed<'a>(bytes: &'a [u8], wanted_key: &str) -> Option<&'a [u8]> {
    let end = end_of_value(bytes, 0, 0, Rules::Loose).ok()?;
    let mut position = 1;
    let mut found = None;
    while end == bytes.len() && bytes[0] == b'd' && bytes[position] != b'e' {
        let (key_start, key_end) = string_span(bytes, position, Rules::Loose).ok()?;
        if &bytes[key_start..key_end] == wanted_key.as_bytes() {
            let (start, end) = string_span(bytes, key_end, Rules::Loose).ok()?;
            found = Some(&bytes[start..end]);
        }
        position = end_of_value(bytes, key_end, 0, Rules::Loose).ok()?;
    }
    found
}

/// Whether a value must be canonical.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Rules {
    Strict,
    Loose,
}

/// The position after the value that begins at `start`.
fn end_of_value(bytes: &[u8], start: usize, depth: u32, rules: Rules) -> Result<usize, Malformed> {
    if depth > DEPTH_MAX {
        return Err(Malformed);
    }
    match bytes.get(start).ok_or(Malformed)? {
        b'i' => end_of_integer(bytes, start + 1, rules),
        b'l' => end_of_list(bytes, start + 1, depth, rules),
        b'd' => end_of_dict(bytes, start + 1, depth, rules),
        _ => string_span(bytes, start, rules).map(|(_, end)| end),
    }
}

fn end_of_integer(bytes: &[u8], start: usize, rules: Rules) -> Result<usize, Malformed> {
    let length = bytes[start..].iter().position(|&byte| byte == b'e').ok_or(Malformed)?;
    let number = &bytes[start..start + length];
    let digits = number.strip_prefix(b"-").unwrap_or(number);
    let is_number = is_canonical(digits) && number != b"-0";
    if is_number || rules == Rules::Loose { Ok(start + length + 1) } else { Err(Malformed) }
}

fn end_of_list(bytes: &[u8], start: usize, depth: u32, rules: Rules) -> Result<usize, Malformed> {
    let mut position = start;
    while *bytes.get(position).ok_or(Malformed)? != b'e' {
        position = end_of_value(bytes, position, depth + 1, rules)?;
    }
    Ok(position + 1)
}

fn end_of_dict(bytes: &[u8], start: usize, depth: u32, rules: Rules) -> Result<usize, Malformed> {
    let mut position = start;
    let mut last: Option<&[u8]> = None;
    while *bytes.get(position).ok_or(Malformed)? != b'e' {
        let (key_start, key_end) = string_span(bytes, position, rules)?;
        let key = &bytes[key_start..key_end];
        if rules == Rules::Strict && last.is_some_and(|last| last >= key) {
            return Err(Malformed);
        }
        last = Some(key);
        position = end_of_value(bytes, key_end, depth + 1, rules)?;
    }
    Ok(position + 1)
}

/// The start and the exclusive end of the contents of the string that is encoded at `start`.
fn string_span(bytes: &[u8], start: usize, rules: Rules) -> Result<(usize, usize), Malformed> {
    let rest = bytes.get(start..).ok_or(Malformed)?;
    let colon = rest.iter().take(8).position(|&byte| byte == b':').ok_or(Malformed)?;
    let digits = &rest[..colon];
    let is_length = match rules {
        Rules::Strict => is_canonical(digits),
        Rules::Loose => !digits.is_empty() && digits.iter().all(u8::is_ascii_digit),
    };
    if !is_length {
        return Err(Malformed);
    }
    let length = digits.iter().fold(0, |sum, digit| sum * 10 + usize::from(digit - b'0'));
    let first = start + colon + 1;
    let end = first + length;
    if end <= bytes.len() { Ok((first, end)) } else { Err(Malformed) }
}

/// True if these are the digits of a number without leading zeros.
fn is_canonical(digits: &[u8]) -> bool {
    !digits.is_empty()
        && digits.iter().all(u8::is_ascii_digit)
        && (digits[0] != b'0' || digits.len() == 1)
}

#[cfg(test)]
mod tests {
    use alloc::vec::Vec;

    use super::{Malformed, Raw, string_in_malformed};

    #[test]
    fn a_message_is_read_without_copies() {
        let bytes = b"d1:ad2:id3:abce1:lli1e2:xxe1:ni-7ee";
        let dict = Raw::parse(bytes).unwrap().as_dict().unwrap();
        assert_eq!(dict.dict("a").unwrap().string("id"), Some(&b"abc"[..]));
        assert_eq!(dict.integer("n"), Some(-7));
        let items: Vec<&[u8]> = dict.list("l").map(Raw::bytes).collect();
        assert_eq!(items, [&b"i1e"[..], b"2:xx"]);
        assert_eq!(dict.get("zz"), None);
    }

    #[test]
    fn a_value_has_one_encoding() {
        let others: [&[u8]; 17] = [
            b"",
            b"i01e",
            b"i-0e",
            b"ie",
            b"i1",
            b"i-e",
            b"i+1e",
            b"03:abc",
            b"3:ab",
            b"-1:a",
            b"l",
            b"d1:ae",
            b"d1:bi1e1:ai1ee",
            b"d1:ai1e1:ai1ee",
            b"di1ei1ee",
            b"i1ei2e",
            b"99999999999999999999:a",
        ];
        for other in others {
            assert_eq!(Raw::parse(other), Err(Malformed), "{other:?}");
        }
    }

    #[test]
    fn a_string_is_found_in_a_malformed_dictionary() {
        let name = |bytes| string_in_malformed(bytes, "t");
        for bytes in
            [&b"d1:vi01e1:t2:aae"[..], b"d1:t2:aa1:ad1:bi-0e1:a03:abcee", b"d1:t1:a1:t2:aae"]
        {
            assert_eq!(name(bytes), Some(&b"aa"[..]), "{bytes:?}");
        }
        for bytes in
            [&b""[..], b"d", b"le", b"d1:t2:aa", b"d1:t2:aae1:x", b"d1:ti1ee", b"d1:t2:aa1:vi1"]
        {
            assert_eq!(name(bytes), None, "{bytes:?}");
        }
        assert_eq!(name(&[b'd'; 100_000]), None);
    }

    #[test]
    fn deep_nesting_is_refused() {
        assert!(Raw::parse(&[b'l'; 100_000]).is_err());
    }
}
