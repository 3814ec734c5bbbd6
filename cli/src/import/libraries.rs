//! The libraries of functions that a server has.

use std::collections::BTreeSet;

use bytes::Bytes;

use super::{
    reply::Reply,
    target::{Target, args},
};
use crate::exit::CommandResult;

/// The code of each library.
pub(super) type Libraries = BTreeSet<Bytes>;

/// Reads all libraries. The inner error is why the server does not tell them.
pub(super) async fn read(server: &mut Target) -> CommandResult<Result<Libraries, String>> {
    Ok(match server.call(args(&["function", "dump"])).await? {
        Reply::Bytes(payload) => rdb::unseal(&payload)
            .and_then(|content| rdb::decode_libraries(&content, usize::MAX).ok())
            .map(Libraries::from_iter)
            .ok_or_else(|| "their payload is of a later version".to_owned()),
        // Redis 6 has no functions.
        Reply::Error(text) if text.contains("unknown command") => Ok(Libraries::new()),
        other => Err(other.error().unwrap_or("an unexpected reply").to_owned()),
    })
}

/// The first line of a library, which has its name.
pub(super) fn first_line(code: &[u8]) -> &[u8] {
    code.split(|byte| *byte == b'\n').next().unwrap_or_default()
}

pub(super) fn name(code: &Bytes) -> Bytes {
    let mut words = first_line(code).split(u8::is_ascii_whitespace);
    code.slice_ref(words.find_map(|word| word.strip_prefix(b"name=")).unwrap_or_default())
}
