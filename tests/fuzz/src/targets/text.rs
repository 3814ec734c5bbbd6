//! Text that people write: the users file, transactions of `archipel kv txn`, and the values of options in a
//! configuration, such as peers, origins, levels, times and durations. Each may be in UTF-8 or UTF-16.

use std::{
    io::{Cursor, Read},
    path::Path,
};

use framework::{
    access::{Access, Users},
    level::ReadConsistency,
    origin::AllowedOrigin,
    parse_time, text_encoding,
};
use kernel::Bytes;
use node::Peer;
use parsers::txn_format;

/// The time from which relative times count, in milliseconds since 1970.
const NOW_MS: u64 = 1_800_000_000_000;

fn check_encoding(data: &[u8]) {
    let Ok(text) = text_encoding::decode(data.to_vec()) else { return };
    let mut streamed = String::new();
    let mut reader = text_encoding::utf8_reader(Cursor::new(data.to_vec())).expect("it is text");
    reader.read_to_string(&mut streamed).expect("it is text");
    assert_eq!(streamed, text, "a stream is decoded like a whole file");
}

/// The store checks the names that a script uses against `permitted_names`, and everything else with `is_allowed`.
fn check_users(data: &[u8]) {
    let Ok(users) = Users::parse(Path::new("users"), data.to_vec()) else { return };
    assert!(!users.key().is_empty(), "tokens have a key");
    for user in users.names() {
        let _ = users.level(&user);
        let everything = || vec![Bytes::from_static(b"*")];
        let (read, write) =
            users.permitted_names(&user).unwrap_or_else(|| (everything(), everything()));
        assert!(users.is_allowed(&user, Access::Read, &read), "listed names may be read");
        assert!(users.is_allowed(&user, Access::Write, &write), "listed names may be written");
    }
}

fn check_transaction(text: &str) {
    let Ok(request) = txn_format::transaction(text) else { return };
    let items = request.compare.len() + request.success.len() + request.failure.len();
    let lines = text.lines().filter(|line| !line.trim().is_empty()).count();
    assert_eq!(items, lines, "each line is one condition or operation");
}

fn check_option(text: &str) {
    if let Ok(Peer { name, host, client_port, peer_port, .. }) = text.parse() {
        let again = format!("{name}={host}:{client_port}/{peer_port}").parse::<Peer>();
        let again = again.map(|peer| (peer.name, peer.host, peer.client_port, peer.peer_port));
        assert_eq!(again, Ok((name, host, client_port, peer_port)), "a peer is kept");
    }
    if let Ok(origin) = text.parse::<AllowedOrigin>() {
        let _ = origin.to_string();
    }
    if let Ok(ms) = parse_time::parse_duration(text) {
        assert_eq!(parse_time::parse_duration(&format!("{ms}ms")), Ok(ms), "a duration is kept");
    }
    if let Ok(ms) = parse_time::parse_time(text, NOW_MS) {
        assert_eq!(parse_time::parse_time(&ms.to_string(), NOW_MS), Ok(ms), "a time is kept");
    }
    if let Some(level) = ReadConsistency::of(text) {
        assert_eq!(ReadConsistency::of(&level.to_string()), Some(level), "a level is kept");
    }
}

pub(super) fn run(data: &[u8]) {
    check_encoding(data);
    check_users(data);
    let Ok(text) = text_encoding::decode_lines(data.to_vec()) else { return };
    check_transaction(&text);
    text.lines().for_each(check_option);
}
