//! Reads and validates libraries of Redis functions.

use std::collections::BTreeSet;

use bytes::Bytes;
use command::exit::CommandResult;
use kernel::{FormatVersion, Wire};
use resp::Reply;
use standalone::SingleReplica;
use store::{Batch, Command, CommandArgs, StoreMachine};

use crate::target::{Target, args};

/// The code of each library.
pub(crate) type Libraries = BTreeSet<Bytes>;

/// Reads all libraries of a server. The inner error explains why the server did not return them.
pub(crate) async fn read(server: &mut Target) -> CommandResult<Result<Libraries, String>> {
    Ok(match server.call(args(&["function", "dump"])).await? {
        Reply::Bytes(payload) => rdb::unseal(&payload, rdb::Versions::Any)
            .and_then(|(content, _)| rdb::decode_libraries(&content, usize::MAX).ok())
            .map(Libraries::from_iter)
            .ok_or_else(|| "their payload cannot be decoded".to_owned()),
        // Redis 6 has no functions.
        Reply::Error(text) if text.contains("unknown command") => Ok(Libraries::new()),
        other => Err(other.error().unwrap_or("an unexpected reply").to_owned()),
    })
}

/// Checks that the store accepts a library, by loading it into an empty in-process store.
pub(crate) fn check(code: &Bytes) -> Result<(), String> {
    let mut store = SingleReplica::<StoreMachine>::of_format(FormatVersion::LATEST);
    store.applies_twice = false;
    let commands = vec![CommandArgs(vec!["function".into(), "load".into(), code.clone()])];
    let reply =
        store.apply_command(&Command::Batch(Batch { commands, ..Batch::default() }).to_bytes());
    match reply.map_err(|error| error.to_string())?.strip_prefix(b"-") {
        Some(text) => Err(String::from_utf8_lossy(text.trim_ascii_end()).into_owned()),
        None => Ok(()),
    }
}

/// The first line of a library's code, such as `#!lua name=mylib`.
pub(crate) fn first_line(code: &[u8]) -> &[u8] {
    code.split(|byte| *byte == b'\n').next().unwrap_or_default()
}

pub(crate) fn name(code: &Bytes) -> Bytes {
    let mut words = first_line(code).split(u8::is_ascii_whitespace);
    code.slice_ref(words.find_map(|word| word.strip_prefix(b"name=")).unwrap_or_default())
}
