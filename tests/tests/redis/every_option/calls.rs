//! Generates requests for each command from the argument descriptions in Redis' `COMMAND DOCS`: each option alone, all
//! options together, and invalid arguments.

use std::collections::BTreeSet;

use crate::redis::{differential::Request, resp::Reply};

/// Commands that are not about keys, or whose requests would disturb others.
const SKIPPED: &str = "acl asking auth bgrewriteaof bgsave client cluster command config debug discard exec failover \
    flushall flushdb function hello info lastsave latency lolwut memory migrate module monitor multi object pfdebug \
    pfselftest psubscribe psync pubsub punsubscribe quit readonly readwrite replconf replicaof reset restore-asking \
    role save script select shutdown slaveof slowlog ssubscribe subscribe sunsubscribe swapdb sync time unsubscribe \
    wait waitaof watch";

/// Arguments that are wrong in most places.
const WRONG: [&str; 8] =
    ["abc", "-1", "0", "1.5", "99999999999999999999", "missing", "list", "str"];

/// The values of arguments by their names.
const VALUES: &str = "bit=1 consumer=c count=2 cursor=0 db=15 decrement=3 destination-db=15 element=a encoding=u8 \
    end=-1 entries-added=5 field=a function=f group=g height=400 id=1-1 increment=3 index=1 last-id=9-9 lastid=1-1 \
    latitude=38 longitude=14 max=3 max-deleted-id=1-1 member=a milliseconds=100000 min-idle-time=0 min=1 ms=10 \
    numkeys=1 offset=1 pattern=* pivot=b radius=200 score=4 seconds=100 serialized-value=x start-id=0 start=0 stop=-1 \
    threshold=1 timeout=0.01 ttl=0 unit=km unix-time-milliseconds=9999999999 99  unix-time-seconds=99999999999 value=5 \
    weight=2 width=400 numfields=1 numids=1 ifeq-value=42 ifne-value=42 ifdeq-digest=0123456789abcdef";

/// An argument, or several that belong together.
struct Argument {
    name: String,
    kind: String,
    token: Option<String>,
    is_optional: bool,
    is_repeated: bool,
    parts: Vec<Self>,
}

fn text(reply: &Reply) -> String {
    match reply {
        Reply::Bulk(text) | Reply::Status(text) => text.clone(),
        other => panic!("{other:?} is no text"),
    }
}

fn list(reply: &Reply) -> &[Reply] {
    match reply {
        Reply::List(items) => items,
        other => panic!("{other:?} is no list"),
    }
}

/// The value of a field in a list of names and values.
fn field<'a>(reply: &'a Reply, name: &str) -> Option<&'a Reply> {
    list(reply).chunks(2).find(|pair| text(&pair[0]) == name).map(|pair| &pair[1])
}

impl Argument {
    fn read(reply: &Reply) -> Self {
        let flags: Vec<String> =
            field(reply, "flags").map_or(&[][..], list).iter().map(text).collect();
        Self {
            name: field(reply, "name").map(text).unwrap_or_default(),
            kind: field(reply, "type").map(text).unwrap_or_default(),
            token: field(reply, "token").map(text),
            is_optional: flags.iter().any(|flag| flag == "optional"),
            is_repeated: flags.iter().any(|flag| flag == "multiple"),
            parts: field(reply, "arguments").map_or(&[][..], list).iter().map(Self::read).collect(),
        }
    }

    /// All the ways to write this argument.
    fn variants(&self, command: &str, key: &str) -> Vec<Vec<String>> {
        let token: Vec<String> = self.token.iter().cloned().collect();
        let with_token = |rest: Vec<String>| [&token[..], &rest].concat();
        match self.kind.as_str() {
            "pure-token" => vec![token],
            "oneof" => {
                let all = self.parts.iter().flat_map(|part| part.variants(command, key));
                all.map(with_token).collect()
            }
            "block" => {
                combinations(&self.parts, command, key).into_iter().map(with_token).collect()
            }
            "key" if matches!(&self.name[..], "destination" | "destkey" | "dst" | "newkey") => {
                vec![with_token(vec!["dest".to_owned()])]
            }
            "key" => vec![with_token(vec![key.to_owned()])],
            _ => vec![with_token(vec![value(command, &self.name)])],
        }
    }
}

fn value(command: &str, name: &str) -> String {
    let special = match (command, name) {
        ("xrange" | "xrevrange" | "xpending", "start") => "-",
        ("xrange" | "xrevrange" | "xpending", "end") => "+",
        ("xautoclaim", "start") | ("xread", "id") => "0",
        ("xadd", "id") => "5-5",
        ("xreadgroup", "id") => ">",
        (command, "min") if command.contains("lex") => "[a",
        (command, "max") if command.contains("lex") => "[b",
        _ => "",
    };
    let mut values = VALUES.split_whitespace().filter_map(|pair| pair.split_once('='));
    match values.find(|(known, _)| *known == name) {
        _ if !special.is_empty() => special.to_owned(),
        Some((_, value)) => value.to_owned(),
        None => "x".to_owned(),
    }
}

/// The required arguments, then each other choice by itself, then all of them together.
fn combinations(arguments: &[Argument], command: &str, key: &str) -> Vec<Vec<String>> {
    let mut base = Vec::new();
    let mut others = Vec::new();
    for (index, argument) in arguments.iter().enumerate() {
        let mut variants = argument.variants(command, key);
        if argument.is_repeated {
            variants.push([&variants[0][..], &variants[0]].concat());
        }
        base.push(if argument.is_optional { Vec::new() } else { variants.remove(0) });
        others.extend(variants.into_iter().map(|variant| (index, variant)));
    }
    let mut all = vec![base.concat()];
    for (index, variant) in &others {
        let mut arguments = base.clone();
        arguments[*index].clone_from(variant);
        all.push(arguments.concat());
    }
    for (index, variant) in others.into_iter().rev() {
        base[index] = variant;
    }
    all.push(base.concat());
    all
}

/// The keys that hold values of the type on which a command group operates.
fn keys_of(group: &str) -> &'static [&'static str] {
    match group {
        "list" => &["list"],
        "hash" => &["hash"],
        "set" => &["set"],
        "sorted-set" => &["zset"],
        "geo" => &["geo"],
        "stream" => &["stream"],
        "hyperloglog" => &["hll"],
        "generic" => &["str", "zset"],
        _ => &["str", "num"],
    }
}

/// The valid requests, plus invalid requests that are derived from the first valid request.
pub(super) fn with_mistakes(words: usize, valid: Vec<Request>) -> Vec<Request> {
    let first = valid[0].clone();
    let mut all = valid;
    for count in 1..first.len() {
        all.push(first[..count].to_vec());
    }
    for surplus in [&["surplus"][..], &["surplus", "1", "2"]] {
        let surplus = surplus.iter().map(|arg| (*arg).to_owned());
        all.push(first.iter().cloned().chain(surplus).collect());
    }
    for index in words..first.len() {
        for wrong in WRONG {
            let mut request = first.clone();
            wrong.clone_into(&mut request[index]);
            all.push(request);
        }
    }
    all
}

/// The requests for the `known` key commands. `docs` is the reply to `COMMAND DOCS`. `vary` derives the requests from
/// the number of words in a command's name and its valid requests.
pub(super) fn all(
    docs: &Reply,
    known: &[Reply],
    vary: fn(usize, Vec<Request>) -> Vec<Request>,
) -> BTreeSet<Request> {
    let mut all = BTreeSet::new();
    for pair in list(docs).chunks(2) {
        let name = text(&pair[0]);
        let docs = &pair[1];
        if SKIPPED.split_whitespace().any(|skipped| skipped == name) || !known.contains(&pair[0]) {
            continue;
        }
        let group = field(docs, "group").map(text).unwrap_or_default();
        let subcommands = field(docs, "subcommands").map_or(&[][..], list);
        let own = [pair[0].clone(), pair[1].clone()];
        for pair in if subcommands.is_empty() { &own } else { subcommands }.chunks(2) {
            let words: Request = text(&pair[0]).split('|').map(str::to_owned).collect();
            let arguments: Vec<Argument> = field(&pair[1], "arguments")
                .map_or(&[][..], list)
                .iter()
                .map(Argument::read)
                .collect();
            for key in keys_of(&group) {
                let calls = combinations(&arguments, &name, key);
                let valid = calls.into_iter().map(|rest| [&words[..], &rest].concat()).collect();
                all.extend(vary(words.len(), valid));
            }
        }
    }
    all
}
