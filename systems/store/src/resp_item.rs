//! [`RespItem`]: decodes replies, for scripts and for the servers of other protocols.

/// The next element of a reply. The items of a list follow it.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum RespItem<'r> {
    /// A status, such as `OK`.
    Status(&'r [u8]),
    /// An error.
    Error(&'r [u8]),
    /// An integer.
    Integer(i64),
    /// A float as text.
    Float(&'r [u8]),
    /// A bulk string.
    Bytes(&'r [u8]),
    /// Null in RESP2.
    Nothing,
    /// Null in RESP3.
    Null,
    /// The header of a list, with its length.
    List(usize),
    /// The header of a set, with its length.
    Set(usize),
    /// The header of a map, with its number of pairs.
    Map(usize),
}

impl<'r> RespItem<'r> {
    /// Removes the next element from the front of a reply.
    ///
    /// # Panics
    /// If the reply is incomplete.
    pub fn next(rest: &mut &'r [u8]) -> Self {
        const WHOLE: &str = "a reply is whole";
        let end = rest.iter().position(|byte| *byte == b'\r').expect(WHOLE);
        let (kind, line) = rest[..end].split_first().expect(WHOLE);
        *rest = &rest[end + 2..];
        let number = || core::str::from_utf8(line).ok().and_then(|text| text.parse().ok());
        let number: i64 =
            if matches!(kind, b'+' | b'-' | b',') { 0 } else { number().unwrap_or(-1) };
        let count = usize::try_from(number);
        match (kind, count) {
            (b'+', _) => Self::Status(line),
            (b'-', _) => Self::Error(line),
            (b',', _) => Self::Float(line),
            (b':', _) => Self::Integer(number),
            (b'$' | b'=', Ok(length)) => {
                let (bytes, after) = rest.split_at(length);
                *rest = &after[2..];
                Self::Bytes(bytes)
            }
            (b'*', Ok(count)) => Self::List(count),
            (b'~', Ok(count)) => Self::Set(count),
            (b'%', Ok(count)) => Self::Map(count),
            (b'_', _) => Self::Null,
            _ => Self::Nothing,
        }
    }
}

impl RespItem<'_> {
    /// Removes the next reply from the front, with all its items.
    ///
    /// # Panics
    /// If the reply is incomplete.
    pub fn skip(rest: &mut &[u8]) {
        let mut items = 1;
        while items > 0 {
            items -= 1;
            items += match RespItem::next(rest) {
                RespItem::List(count) | RespItem::Set(count) => count,
                RespItem::Map(count) => 2 * count,
                _ => 0,
            };
        }
    }
}

#[cfg(test)]
mod tests {
    use super::RespItem;
    use crate::reply::{ProtocolVersion, Reply};

    #[test]
    fn replies_are_parsed_back() {
        let mut reply = Reply::new(ProtocolVersion::Resp3);
        reply.ok();
        reply.error(b"ERR no");
        reply.integer(-7);
        reply.bulk(b"a\r\nb");
        reply.null();
        reply.map(1);
        reply.float(1.5);
        let mut rest = &reply.bytes[..];
        let items: [RespItem<'_>; 7] = core::array::from_fn(|_| RespItem::next(&mut rest));
        let expected = [
            RespItem::Status(b"OK"),
            RespItem::Error(b"ERR no"),
            RespItem::Integer(-7),
            RespItem::Bytes(b"a\r\nb"),
            RespItem::Null,
            RespItem::Map(1),
            RespItem::Float(b"1.5"),
        ];
        assert_eq!((items, rest), (expected, &b""[..]));
    }
}
