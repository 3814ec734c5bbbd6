//! [`StoreReply`]: a decoder for replies in Redis' protocol (RESP3).

use std::{io, str};

/// The deepest nesting of a reply.
const DEPTH_MAX: u32 = 32;

/// A reply to a command.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub enum StoreReply {
    /// Null: there is no value.
    Nothing,
    /// A simple string such as `OK`.
    Status(String),
    /// An integer or a boolean.
    Integer(i64),
    /// A floating-point number.
    Float(f64),
    /// A string of bytes.
    Bytes(Vec<u8>),
    /// An array or a set.
    List(Vec<Self>),
    /// A map, in its order.
    Pairs(Vec<(Self, Self)>),
}

/// A message from a node.
#[derive(Debug, PartialEq)]
pub(super) enum Frame {
    Reply(StoreReply),
    /// The error message of a command that was not carried out.
    Refusal(String),
    /// A message without a request, such as an invalidation: its kind, then its content.
    Push(Vec<StoreReply>),
}

/// Removes the next message from `received`; `None` if it is not complete.
pub(super) fn decode(received: &mut Vec<u8>) -> io::Result<Option<Frame>> {
    let mut rest = &received[..];
    let frame = match rest.first() {
        Some(b'-') => take_line(&mut rest).map(|line| Frame::Refusal(line[1..].to_owned())),
        Some(b'>') => take_items(&mut rest, 0)?.map(Frame::Push),
        _ => take_reply(&mut rest, 0)?.map(Frame::Reply),
    };
    let length = received.len() - rest.len();
    if frame.is_some() {
        received.drain(..length);
    }
    Ok(frame)
}

fn take_line(rest: &mut &[u8]) -> Option<String> {
    let end = rest.windows(2).position(|end| end == b"\r\n")?;
    let line = String::from_utf8_lossy(&rest[..end]).into_owned();
    *rest = &rest[end + 2..];
    Some(line)
}

fn protocol_error() -> io::Error {
    let what = "this is not Redis' protocol; is this the right port?";
    io::Error::new(io::ErrorKind::InvalidData, what)
}

fn parse_number<T: str::FromStr>(line: &str) -> io::Result<T> {
    line[1..].parse().map_err(|_| protocol_error())
}

fn take_items(rest: &mut &[u8], depth: u32) -> io::Result<Option<Vec<StoreReply>>> {
    let Some(line) = take_line(rest) else {
        return Ok(None);
    };
    let mut items = Vec::new();
    for _ in 0..parse_number::<u32>(&line)? {
        match take_reply(rest, depth + 1)? {
            Some(item) => items.push(item),
            None => return Ok(None),
        }
    }
    Ok(Some(items))
}

fn take_reply(rest: &mut &[u8], depth: u32) -> io::Result<Option<StoreReply>> {
    let kind = rest.first().copied();
    if depth > DEPTH_MAX {
        return Err(protocol_error());
    }
    if matches!(kind, Some(b'*' | b'~')) && rest.get(1) != Some(&b'-') {
        return Ok(take_items(rest, depth)?.map(StoreReply::List));
    }
    let Some(line) = take_line(rest) else {
        return Ok(None);
    };
    Ok(Some(match kind {
        Some(b'+') => StoreReply::Status(line[1..].to_owned()),
        // Inside an array this is the error of one of several commands.
        Some(b'-') => StoreReply::Status(line),
        Some(b':') => StoreReply::Integer(parse_number(&line)?),
        Some(b',') => StoreReply::Float(parse_number(&line)?),
        Some(b'#') => StoreReply::Integer((line == "#t").into()),
        Some(b'_' | b'*') => StoreReply::Nothing,
        Some(b'$' | b'=') => {
            let Ok(length) = usize::try_from(parse_number::<i64>(&line)?) else {
                return Ok(Some(StoreReply::Nothing));
            };
            let Some(bytes) = rest.get(..length).filter(|_| rest.len() >= length + 2) else {
                return Ok(None);
            };
            *rest = &rest[length + 2..];
            StoreReply::Bytes(bytes.to_vec())
        }
        Some(b'%') => {
            let mut pairs = Vec::new();
            for _ in 0..parse_number::<u32>(&line)? {
                let Some(name) = take_reply(rest, depth + 1)? else {
                    return Ok(None);
                };
                let Some(value) = take_reply(rest, depth + 1)? else {
                    return Ok(None);
                };
                pairs.push((name, value));
            }
            StoreReply::Pairs(pairs)
        }
        _ => return Err(protocol_error()),
    }))
}

#[cfg(test)]
mod tests {
    use super::{Frame, StoreReply, decode};

    #[test]
    fn a_frame_is_decoded_once_it_is_complete() {
        let text =
            b"*2\r\n$3\r\na\r\n\r\n:-7\r\n>2\r\n$10\r\ninvalidate\r\n*1\r\n$1\r\nk\r\n-ERR no\r\n";
        let (mut received, mut frames) = (Vec::new(), Vec::new());
        for byte in text {
            received.push(*byte);
            frames.extend(decode(&mut received).unwrap());
        }
        let bytes = |text: &str| StoreReply::Bytes(text.into());
        let list = StoreReply::List(vec![bytes("a\r\n"), StoreReply::Integer(-7)]);
        let push = vec![bytes("invalidate"), StoreReply::List(vec![bytes("k")])];
        assert_eq!(
            frames,
            [Frame::Reply(list), Frame::Push(push), Frame::Refusal("ERR no".to_owned())]
        );
        assert!(decode(&mut b"HTTP/1.1 400 Bad Request\r\n".to_vec()).is_err());
    }

    #[test]
    fn a_map_is_incomplete_while_one_of_its_names_is() {
        let text = b"%1\r\n$4\r\na\r\nb\r\n:1\r\n";
        for end in 0..text.len() {
            assert_eq!(decode(&mut text[..end].to_vec()).unwrap(), None, "{end}");
        }
        let pair = (StoreReply::Bytes("a\r\nb".into()), StoreReply::Integer(1));
        let map = Frame::Reply(StoreReply::Pairs(vec![pair]));
        assert_eq!(decode(&mut text.to_vec()).unwrap(), Some(map));
    }
}
