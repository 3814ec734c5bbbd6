//! [`StoreReply`]: a reply of the store, as programs see it.

use std::io;

use resp::Reply;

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
    /// A map, with its pairs in the order received.
    Pairs(Vec<(Self, Self)>),
}

fn protocol_error() -> io::Error {
    let what = "this is not Redis' protocol; is this the right port?";
    io::Error::new(io::ErrorKind::InvalidData, what)
}

pub(super) fn convert_all(items: Vec<Reply>) -> io::Result<Vec<StoreReply>> {
    items.into_iter().map(convert).collect()
}

pub(super) fn convert(reply: Reply) -> io::Result<StoreReply> {
    Ok(match reply {
        Reply::Nothing => StoreReply::Nothing,
        Reply::Status(text) => StoreReply::Status(text),
        // An error inside an array belongs to just one of several commands, so it is returned as a value.
        Reply::Error(text) => StoreReply::Status(format!("-{text}")),
        Reply::Integer(number) => StoreReply::Integer(number),
        Reply::Float(text) => StoreReply::Float(text.parse().map_err(|_| protocol_error())?),
        Reply::Bytes(bytes) => StoreReply::Bytes(bytes.into()),
        Reply::List(items) => StoreReply::List(convert_all(items)?),
        Reply::Pairs(pairs) => {
            let pairs =
                pairs.into_iter().map(|(name, value)| Ok((convert(name)?, convert(value)?)));
            StoreReply::Pairs(pairs.collect::<io::Result<_>>()?)
        }
        Reply::Push(_) => return Err(protocol_error()),
    })
}
