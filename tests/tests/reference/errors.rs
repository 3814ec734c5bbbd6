//! The page of the error codes. The codes, their statuses and the APIs that return them are extracted from the servers'
//! source; their meanings are in `examples/errors.txt`.

use std::{
    collections::{BTreeMap, BTreeSet},
    path::Path,
};

use hyper::StatusCode;

use super::{literals_after, read, sources, table};

/// The folders of the code that creates errors, and the name of their API on the page.
const SERVERS: [(&str, &str); 10] = [
    ("framework/src", "all"),
    ("http-kv/src", "kv"),
    ("http-queue/src", "queue"),
    ("http-store/src", "store"),
    ("http-chat/src", "chat"),
    ("system-access/src/chat", "chat"),
    ("http-shop/src", "shop"),
    ("http-bank/src", "bank"),
    ("http-dynamo/src", "dynamo"),
    ("../course/serve/src", "lab"),
];

/// The calls whose next argument is an error code, and the status that they imply.
const CONSTRUCTORS: [(&str, u16); 6] = [
    ("bad_request(", 400),
    ("conflict(", 409),
    ("(conflict,", 409),
    ("too_large(", 413),
    ("size_error(", 413),
    ("unavailable(", 503),
];

/// The error codes in a folder, with their statuses.
fn codes(server: &str) -> Vec<(String, u16)> {
    let mut prefixes: Vec<(String, u16)> =
        CONSTRUCTORS.iter().map(|&(call, status)| (call.to_owned(), status)).collect();
    for status in 400..600 {
        if let Some(reason) = StatusCode::from_u16(status).unwrap().canonical_reason() {
            let constant = reason.to_uppercase().replace(' ', "_");
            prefixes.push((format!("StatusCode::{constant},"), status));
        }
    }
    let code = sources(&Path::new("servers").join(server)).concat();
    let mut codes = Vec::new();
    for (prefix, status) in prefixes.iter().filter(|(prefix, _)| code.contains(prefix)) {
        codes.extend(literals_after(&code, prefix).into_iter().map(|code| (code, *status)));
    }
    // Some functions get the code for an invalid field as their last argument.
    let passed = literals_after(&code, ",").into_iter().filter(|name| name.starts_with("bad_"));
    let passed: Vec<_> = passed.filter(|name| codes.iter().all(|(code, _)| code != name)).collect();
    codes.extend(passed.into_iter().map(|code| (code, 400)));
    codes
}

/// A table of all codes, by status.
pub(super) fn page() -> String {
    let mut found: BTreeMap<(u16, String), Vec<&str>> = BTreeMap::new();
    for (server, api) in SERVERS {
        for (code, status) in codes(server) {
            let apis = found.entry((status, code)).or_default();
            if !apis.contains(&api) && !apis.contains(&"all") {
                apis.push(api);
            }
        }
    }
    let meanings = read("tests/tests/reference/examples/errors.txt");
    let meanings: BTreeMap<(u16, String), &str> = meanings
        .lines()
        .map(|line| {
            let mut words = line.splitn(3, ' ');
            let [status, code, meaning] = [(); 3].map(|()| words.next().unwrap());
            ((status.parse().unwrap(), code.to_owned()), meaning)
        })
        .collect();
    let in_code: BTreeSet<_> = found.keys().collect();
    let explained: BTreeSet<_> = meanings.keys().collect();
    let different: Vec<_> = in_code.symmetric_difference(&explained).collect();
    assert!(different.is_empty(), "only in the code or only in examples/errors.txt: {different:?}");
    let row = |(key, apis): (&(u16, String), &Vec<&str>)| {
        vec![key.0.to_string(), format!("`{}`", key.1), apis.join(", "), meanings[key].to_owned()]
    };
    let rows: Vec<_> = found.iter().map(row).collect();
    format!("## Codes\n\n{}", table(&["status", "code", "API", "meaning"], &rows))
}
