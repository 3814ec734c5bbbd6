//! Removes the parts of replies that may differ between two servers, and explains why.

use std::time::Duration;

use super::Request;
use crate::redis::resp::Reply;

/// Commands whose replies have no specified order. In Redis the order depends on the history of a value, and in our
/// store on a hash.
const WITHOUT_ORDER: [&str; 11] = [
    "hgetall", "hkeys", "hvals", "keys", "sdiff", "sinter", "smembers", "sunion", "config",
    "pubsub", "spop",
];

/// Fields of `XINFO` about `XADD IDMP` and `XNACK`.
const UNSUPPORTED_FIELDS: [&str; 7] = [
    "idmp-duration",
    "idmp-maxsize",
    "pids-tracked",
    "iids-tracked",
    "iids-added",
    "iids-duplicates",
    "nacked-count",
];

/// The comparable part of a reply.
pub(crate) fn comparable(request: &Request, reply: Reply) -> Reply {
    let name = request[0].to_lowercase();
    let reply = numbers(stream_times(reply));
    let reply = if request.iter().any(|arg| arg == "near") { distances(reply) } else { reply };
    match reply {
        Reply::List(mut items) if name == "hgetall" => {
            let mut pairs: Vec<_> = items.chunks(2).map(<[Reply]>::to_vec).collect();
            pairs.sort();
            items = pairs.concat();
            Reply::List(items)
        }
        Reply::List(mut items) if WITHOUT_ORDER.contains(&name.as_str()) => {
            items.sort();
            Reply::List(items)
        }
        Reply::List(items) if name.ends_with("scan") => match &items[..] {
            // Cursors differ. With a large count, one reply contains everything.
            [_, Reply::List(found)] => {
                let has_values = !request.iter().any(|arg| arg == "novalues");
                let step =
                    if matches!(name.as_str(), "hscan" | "zscan") && has_values { 2 } else { 1 };
                let mut found: Vec<_> = found.chunks(step).map(<[Reply]>::to_vec).collect();
                found.sort();
                Reply::List(found.concat())
            }
            _ => Reply::List(items),
        },
        // The replies within a transaction cannot be matched to their commands here.
        Reply::List(items) if name == "exec" => {
            Reply::List(items.into_iter().map(in_order).collect())
        }
        reply => reply,
    }
}

/// True if both replies are equal, or are times that differ by less than the duration of the requests plus the five
/// seconds that a leader change may add to the life of a key.
pub(crate) fn are_equal(
    request: &Request,
    redis: &Reply,
    archipel: &Reply,
    elapsed: Duration,
) -> bool {
    let seconds = 5 + elapsed.as_secs();
    let tolerance = match request[0].to_lowercase().as_str() {
        "ttl" | "expiretime" | "httl" | "hexpiretime" => seconds,
        "pttl" | "pexpiretime" | "hpttl" | "hpexpiretime" => seconds * 1000,
        _ => 0,
    };
    match (redis, archipel) {
        (Reply::Integer(one @ 0..), Reply::Integer(other @ 0..)) => {
            one.abs_diff(*other) <= tolerance
        }
        (Reply::List(one), Reply::List(other)) if tolerance > 0 && one.len() == other.len() => {
            one.iter().zip(other).all(|(one, other)| are_equal(request, one, other, elapsed))
        }
        _ => redis == archipel,
    }
}

/// Descriptions of a stream and its pending entries contain times, and the size of a tree that only Redis has.
fn stream_times(reply: Reply) -> Reply {
    let Reply::List(mut items) = reply else {
        return reply;
    };
    let is_unsupported = |item: &Reply| match item {
        Reply::Bulk(name) => UNSUPPORTED_FIELDS.contains(&name.as_str()),
        _ => false,
    };
    while let Some(index) = items.iter().position(is_unsupported) {
        items.drain(index..index + 2);
    }
    // Claimed entries are ordered by delivery time, and two deliveries may fall into the same millisecond on only one
    // of the servers.
    let are_claimed = items.iter().all(|item| {
        let Reply::List(entry) = item else { return false };
        matches!(entry[..], [Reply::Bulk(_), Reply::List(_), Reply::Integer(_), _])
    });
    if are_claimed {
        items.sort();
    }
    let is_id = |text: &str| text.split_once('-').is_some_and(|(ms, _)| ms.parse::<u64>().is_ok());
    match &mut items[..] {
        [
            Reply::Bulk(id),
            Reply::Bulk(_) | Reply::List(_),
            Reply::Integer(ms),
            Reply::Integer(_),
        ]
        | [Reply::Bulk(id), Reply::Integer(ms), Reply::Integer(_)]
            if is_id(id) =>
        {
            *ms = magnitude(*ms);
        }
        _ => {}
    }
    let mut is_time = false;
    for item in &mut items {
        match item {
            Reply::Integer(ms) if is_time => *ms = magnitude(*ms),
            Reply::Bulk(name) => {
                is_time = [
                    "idle",
                    "inactive",
                    "active-time",
                    "seen-time",
                    "radix-tree-keys",
                    "radix-tree-nodes",
                ]
                .contains(&name.as_str());
                continue;
            }
            _ => {}
        }
        is_time = false;
    }
    Reply::List(items.into_iter().map(stream_times).collect())
}

/// The number of digits of a time in milliseconds; 0 if it is less than an hour. -1 stands for never.
fn magnitude(ms: i64) -> i64 {
    if ms < 3_600_000 { ms.min(0) } else { ms.ilog10().into() }
}

/// Stored distances, without the last digits, which depend on the machine's trigonometric functions in Redis.
fn distances(reply: Reply) -> Reply {
    match reply {
        Reply::Bulk(text) => match text.parse::<f64>() {
            Ok(number) if text.contains('.') => Reply::Bulk(format!("{number:.6}")),
            _ => Reply::Bulk(text),
        },
        Reply::List(items) => Reply::List(items.into_iter().map(distances).collect()),
        reply => reply,
    }
}

/// The two servers are asked at slightly different times, on a busy machine some seconds apart, so only the number of
/// digits of a time is compared.
fn time(reply: Reply) -> Reply {
    match reply {
        Reply::Integer(time @ 100..) => Reply::Integer(time.ilog10().into()),
        reply => reply,
    }
}

fn in_order(reply: Reply) -> Reply {
    match reply {
        Reply::List(mut items) => {
            items = items.into_iter().map(in_order).collect();
            items.sort();
            Reply::List(items)
        }
        // The reply may be a time.
        reply => time(reply),
    }
}

/// Normalizes numbers: negative zero equals zero, and the servers switch to exponent notation at different magnitudes.
fn numbers(reply: Reply) -> Reply {
    match reply {
        Reply::Bulk(text) => {
            // Redis adds with 64 bits of precision, while our store adds exactly, so the results differ from the 19th
            // digit on.
            let has_point = text.contains('.') || text.contains('e') || text.len() > 18;
            match text.parse::<f64>() {
                Ok(number) if has_point && number.is_finite() => Reply::Bulk(number.to_string()),
                _ if text == "-0" => Reply::Bulk("0".to_owned()),
                _ => Reply::Bulk(text),
            }
        }
        Reply::List(items) => Reply::List(items.into_iter().map(numbers).collect()),
        Reply::Typed(kind, items) => Reply::Typed(kind, items.into_iter().map(numbers).collect()),
        reply => reply,
    }
}
