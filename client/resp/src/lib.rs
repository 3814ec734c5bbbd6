//! Redis' protocol for clients (RESP2 and RESP3): commands, replies, and a [`Connection`] over any stream.

mod blocking;
mod connection;

use std::{io, iter, str};

use bytes::Bytes;

pub use blocking::BlockingConnection;
pub use connection::Connection;

/// The deepest nesting of a reply.
const DEPTH_MAX: u32 = 32;

/// A reply.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Reply {
    /// Null: there is no value.
    Nothing,
    /// A simple string such as `OK`.
    Status(String),
    /// An error message.
    Error(String),
    /// An integer or a boolean.
    Integer(i64),
    /// A string of bytes.
    Bytes(Bytes),
    /// An array or a set.
    List(Vec<Self>),
    /// A floating-point number, as it was written.
    Float(String),
    /// A map, with its pairs in the order received.
    Pairs(Vec<(Self, Self)>),
    /// A message without a request, such as an invalidation: its kind, then its content.
    Push(Vec<Self>),
}

impl Reply {
    /// The text of an error; `None` for any other reply.
    pub fn error(&self) -> Option<&str> {
        match self {
            Self::Error(text) => Some(text),
            _ => None,
        }
    }

    /// A string as text; empty for other replies.
    pub fn text(&self) -> String {
        match self {
            Self::Bytes(bytes) => String::from_utf8_lossy(bytes).into_owned(),
            Self::Status(text) => text.clone(),
            _ => String::new(),
        }
    }

    /// A number that is not negative; 0 for other replies.
    pub fn count(&self) -> u64 {
        match self {
            Self::Integer(number) => u64::try_from(*number).unwrap_or(0),
            _ => 0,
        }
    }

    /// The items of a list; none for other replies.
    pub fn items(self) -> Vec<Self> {
        match self {
            Self::List(items) => items,
            _ => Vec::new(),
        }
    }
}

/// The bytes of a command.
pub fn encode<A: AsRef<[u8]>>(args: &[A]) -> Vec<u8> {
    let mut request = Vec::new();
    encode_into(args, &mut request);
    request
}

/// Appends a command to `request`.
pub fn encode_into<A: AsRef<[u8]>>(args: &[A], request: &mut Vec<u8>) {
    request.extend_from_slice(format!("*{}\r\n", args.len()).as_bytes());
    for arg in args {
        let arg = arg.as_ref();
        request.extend_from_slice(format!("${}\r\n", arg.len()).as_bytes());
        request.extend_from_slice(arg);
        request.extend_from_slice(b"\r\n");
    }
}

fn protocol_error() -> io::Error {
    io::Error::new(
        io::ErrorKind::InvalidData,
        "this is not Redis' protocol, so the port may be wrong",
    )
}

/// Takes a line; the inner error is the number of missing bytes.
pub fn take_line<'b>(rest: &mut &'b [u8]) -> Result<&'b [u8], usize> {
    let end = rest.iter().position(|byte| *byte == b'\n').ok_or(1_usize)?;
    let line = rest[..end].strip_suffix(b"\r").unwrap_or(&rest[..end]);
    *rest = &rest[end + 1..];
    Ok(line)
}

/// Parses a decimal integer.
pub fn parse_number(text: &[u8]) -> io::Result<i64> {
    let number = str::from_utf8(text).ok().and_then(|text| text.parse().ok());
    number.ok_or_else(protocol_error)
}

/// Takes a string whose length has already been read, and the line ending after it.
pub fn take_string<'b>(rest: &mut &'b [u8], length: usize) -> Result<&'b [u8], usize> {
    if rest.len() < length + 2 {
        return Err(length + 2 - rest.len());
    }
    let string = &rest[..length];
    *rest = &rest[length + 2..];
    Ok(string)
}

/// Takes a reply; the inner error is the number of missing bytes.
pub fn take_reply(rest: &mut &[u8]) -> io::Result<Result<Reply, usize>> {
    take_nested(rest, 0)
}

/// A value or the head of an aggregate, with the byte that names its type.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Token<'b> {
    /// Null, in any of its forms.
    Null,
    /// A string or a number.
    Scalar(u8, &'b [u8]),
    /// The header of an aggregate, with the number of values that follow; a map counts two per pair.
    Aggregate(u8, u64),
}

/// Takes a token; the inner error is the number of missing bytes.
pub fn take_token<'b>(rest: &mut &'b [u8]) -> io::Result<Result<Token<'b>, usize>> {
    let (&kind, content) = match take_line(rest) {
        Ok(line) => line.split_first().ok_or_else(protocol_error)?,
        Err(missing) => return Ok(Err(missing)),
    };
    let length = || usize::try_from(parse_number(content)?).map_err(|_| protocol_error());
    Ok(match kind {
        b'+' | b'-' | b':' | b'#' | b',' | b'(' => Ok(Token::Scalar(kind, content)),
        b'_' => Ok(Token::Null),
        b'$' | b'=' | b'*' if parse_number(content)? < 0 => Ok(Token::Null),
        b'$' | b'=' => take_string(rest, length()?).map(|string| Token::Scalar(kind, string)),
        b'*' | b'~' | b'>' => Ok(Token::Aggregate(kind, length()? as u64)),
        b'%' => Ok(Token::Aggregate(kind, length()? as u64 * 2)),
        _ => return Err(protocol_error()),
    })
}

fn take_nested(rest: &mut &[u8], depth: u32) -> io::Result<Result<Reply, usize>> {
    let token = match take_token(rest)? {
        Ok(_) if depth > DEPTH_MAX => return Err(protocol_error()),
        Ok(token) => token,
        Err(missing) => return Ok(Err(missing)),
    };
    let text = |content| String::from_utf8_lossy(content).into_owned();
    Ok(Ok(match token {
        Token::Null => Reply::Nothing,
        Token::Scalar(b'+', content) => Reply::Status(text(content)),
        Token::Scalar(b'-', content) => Reply::Error(text(content)),
        Token::Scalar(b':', content) => Reply::Integer(parse_number(content)?),
        Token::Scalar(b'#', content) => Reply::Integer((content == b"t").into()),
        Token::Scalar(b',', content) => Reply::Float(text(content)),
        Token::Scalar(_, content) => Reply::Bytes(Bytes::copy_from_slice(content)),
        Token::Aggregate(kind, count) => {
            let mut items = Vec::new();
            for _ in 0..count {
                match take_nested(rest, depth + 1)? {
                    Ok(item) => items.push(item),
                    Err(missing) => return Ok(Err(missing)),
                }
            }
            match kind {
                b'>' => Reply::Push(items),
                b'%' => {
                    let mut items = items.into_iter();
                    Reply::Pairs(iter::from_fn(|| items.next().zip(items.next())).collect())
                }
                _ => Reply::List(items),
            }
        }
    }))
}

#[cfg(test)]
mod tests {
    use super::{Reply, take_reply};

    #[test]
    fn a_reply_is_decoded_once_it_is_complete() {
        let text = b"*4\r\n$3\r\na\r\n\r\n:-7\r\n$-1\r\n-ERR no\r\n";
        for end in 0..text.len() {
            assert!(take_reply(&mut &text[..end]).unwrap().is_err());
        }
        let reply = take_reply(&mut &text[..]).unwrap().unwrap();
        let items = [
            Reply::Bytes("a\r\n".into()),
            Reply::Integer(-7),
            Reply::Nothing,
            Reply::Error("ERR no".to_owned()),
        ];
        assert_eq!(reply.items(), items);
        assert!(take_reply(&mut &b"HTTP/1.1 400\r\n"[..]).is_err());
    }

    #[test]
    fn a_map_is_incomplete_until_its_keys_have_fully_arrived() {
        let text = b"%1\r\n$4\r\na\r\nb\r\n:1\r\n";
        for end in 0..text.len() {
            assert!(take_reply(&mut &text[..end]).unwrap().is_err(), "{end}");
        }
        let pair = (Reply::Bytes("a\r\nb".into()), Reply::Integer(1));
        assert_eq!(take_reply(&mut &text[..]).unwrap(), Ok(Reply::Pairs(vec![pair])));
    }
}
