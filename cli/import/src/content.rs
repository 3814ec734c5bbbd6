//! [`Content`]: the value and expiry of a key, normalized so that different servers and versions can be compared.

use bytes::Bytes;
use command::exit::CommandResult;
use rdb::{Group, HashField, Stream, StreamId, Value};
use resp::Reply;
use store::error_texts::PAYLOAD_TOO_LONG;

use crate::{
    error_reply::ErrorKind,
    target::{Target, select},
    value::{SourceValue, command},
};

/// How far two TTLs may differ and still count as equal. Used if the source cannot report absolute expiry times.
const TTL_TOLERANCE_MS: u64 = 10_000;

/// The length of the header of a HyperLogLog.
const SKETCH_HEADER_BYTES: usize = 16;

pub(crate) const ONLY_IN_TARGET: &str = "only the Redis-compatible store has it";
pub(crate) const ONLY_IN_SOURCE: &str = "only the source has it";

/// The decoded value of a key, and its expiry time.
#[derive(Debug)]
pub(crate) enum Content {
    Nothing,
    Value(Value, Expiry),
    /// A stream from Redis 6, which keeps no counters of added, deleted and read entries.
    UncountedStream(Stream, Expiry),
    /// The value is too large for the store's `DUMP`, so it must be read in pages.
    TooLarge(Expiry),
    /// The value cannot be read or decoded for this reason, for example because it belongs to a module.
    Unknown(String),
}

/// The expiry time and the TTL of a key that never expires.
const NEVER: i64 = -1;

/// When a key expires, in milliseconds, or [`NEVER`]. Redis 6 reports only the TTL.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Expiry {
    date: Option<i64>,
    ttl: Option<i64>,
}

/// How a key differs between the source and the store.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Difference {
    /// A stream's consumer groups have advanced further in the source than in the store.
    GroupsBehind,
    /// A stream's consumer groups have advanced further in the store, so the store's clients are using them.
    GroupsAhead,
    /// Only the expiry time differs. Redis 6 replicates relative TTLs, so replication lag postpones the expiry.
    Expiry,
    Other(String),
}

pub(crate) fn difference(source: &Content, target: &Content) -> Option<Difference> {
    let text = match (source, target) {
        (Content::Nothing, Content::Nothing) => return None,
        (Content::Nothing, _) => ONLY_IN_TARGET,
        (_, Content::Nothing) => ONLY_IN_SOURCE,
        (Content::TooLarge(_), _) | (_, Content::TooLarge(_)) => {
            return Some(Difference::Other(format!("it cannot be compared: {PAYLOAD_TOO_LONG}")));
        }
        (Content::Unknown(reason), _) | (_, Content::Unknown(reason)) => {
            return Some(Difference::Other(format!("it cannot be compared: {reason}")));
        }
        (Content::Value(one, expiry), Content::Value(other, other_expiry)) if one == other => {
            return (!expiry.matches(*other_expiry)).then_some(Difference::Expiry);
        }
        (
            Content::UncountedStream(one, expiry),
            Content::Value(Value::Stream(other), other_expiry),
        ) => {
            return difference(
                &without_counters(one, *expiry),
                &without_counters(other, *other_expiry),
            );
        }
        (Content::Value(Value::Stream(source), _), Content::Value(Value::Stream(target), _))
            if source.entries == target.entries =>
        {
            let is_ahead = is_ahead(target, source);
            return Some(if is_ahead { Difference::GroupsAhead } else { Difference::GroupsBehind });
        }
        _ => "the value differs",
    };
    Some(Difference::Other(text.to_owned()))
}

fn without_counters(stream: &Stream, expiry: Expiry) -> Content {
    let mut stream =
        Stream { entries_added: 0, max_deleted_id: StreamId::default(), ..stream.clone() };
    stream.groups.iter_mut().for_each(|group| group.entries_read = None);
    Content::Value(Value::Stream(stream), expiry)
}

/// True if an entry was added, read, claimed or acknowledged in `stream` but not in `other`.
fn is_ahead(stream: &Stream, other: &Stream) -> bool {
    // Ignore pending entries whose message was deleted. Unlike Redis 6, the store forgets such an entry when it is
    // claimed.
    let exists = |id| stream.entries.binary_search_by_key(&id, |entry| entry.id).is_ok();
    let is_group_ahead = |group: &Group| {
        let Some(other) = other.groups.iter().find(|other| other.name == group.name) else {
            return true;
        };
        let mut delivered =
            other.pending.iter().filter(|entry| entry.id <= group.last_id && exists(entry.id));
        group.last_id > other.last_id
            || delivered.any(|entry| {
                // An entry that is no longer pending was acknowledged. An entry with a later delivery time was claimed.
                let found = group.pending.binary_search_by_key(&entry.id, |own| own.id);
                found
                    .ok()
                    .is_none_or(|index| group.pending[index].delivered_ms > entry.delivered_ms)
            })
    };
    stream.last_id > other.last_id || stream.groups.iter().any(is_group_ahead)
}

impl Expiry {
    pub(crate) fn matches(self, other: Self) -> bool {
        match (self.date.zip(other.date), self.ttl.zip(other.ttl)) {
            (Some((one, other)), _) => one == other,
            (None, Some((one, other))) => {
                (one == NEVER) == (other == NEVER) && one.abs_diff(other) <= TTL_TOLERANCE_MS
            }
            (None, None) => false,
        }
    }
}

/// Reads the named keys from one server. `expected` holds their contents on the other server, if known. Expected
/// strings are read with `GET`, which is faster: the store batches short reads, but runs each `DUMP` separately.
pub(crate) async fn contents(
    side: &mut Target,
    database: u64,
    names: &[Bytes],
    expected: &[Content],
    now_ms: u64,
) -> CommandResult<Vec<Content>> {
    let is_string =
        |index| matches!(expected.get(index), Some(Content::Value(Value::String(_), _)));
    let read = |(index, name)| command(if is_string(index) { "get" } else { "dump" }, name, []);
    let mut commands = vec![select(database)];
    commands.extend(names.iter().enumerate().map(read));
    commands.extend(
        names.iter().flat_map(|name| ["pexpiretime", "pttl"].map(|verb| command(verb, name, []))),
    );

    let replies = side.call_all(&commands).await?;
    let (values, times) = replies[1..].split_at(names.len());
    let replies = values.iter().zip(times.as_chunks().0).enumerate();
    Ok(replies
        .map(|(index, (value, times))| content(value, is_string(index), times, now_ms))
        .collect())
}

fn content(value: &Reply, is_string: bool, [date, ttl]: &[Reply; 2], now_ms: u64) -> Content {
    let number = |reply: &Reply| if let Reply::Integer(ms) = reply { Some(*ms) } else { None };
    let expires = Expiry { date: number(date), ttl: number(ttl) };
    let value = match value {
        Reply::Bytes(text) if is_string => {
            return Content::Value(normalize(Value::String(text.clone())), expires);
        }
        Reply::Nothing => return Content::Nothing,
        Reply::Error(text) if ErrorKind::of(text) == ErrorKind::PayloadTooLong => {
            return Content::TooLarge(expires);
        }
        Reply::Bytes(payload) => SourceValue::of_payload(payload),
        other => Err(other.error().unwrap_or("an unexpected reply").to_owned()),
    };

    match value.map(|value| (value.lacks_counters(), normalize(value.value))) {
        Ok((true, Value::Stream(stream))) => Content::UncountedStream(stream, expires),
        // Ignore expired fields, because the source and the store remove them at different moments.
        Ok((_, Value::Hash(mut fields))) => {
            fields.retain(|field| field.expires_ms.is_none_or(|ms| ms > now_ms));
            if fields.is_empty() {
                Content::Nothing
            } else {
                Content::Value(Value::Hash(fields), expires)
            }
        }
        Ok((_, value)) => Content::Value(value, expires),
        Err(reason) => Content::Unknown(reason),
    }
}

/// Normalizes a value for comparison. Sorts unordered collections, and clears the state that reads modify: the
/// timestamps of stream consumers, and the cached count of a HyperLogLog.
fn normalize(value: Value) -> Value {
    match value {
        Value::String(text) if text.len() >= SKETCH_HEADER_BYTES && text.starts_with(b"HYLL") => {
            // The cached count of a HyperLogLog is in the second half of its header.
            let sketch = [&text[..SKETCH_HEADER_BYTES / 2], &text[SKETCH_HEADER_BYTES..]].concat();
            Value::String(sketch.into())
        }
        Value::Set(mut members) => {
            members.sort_unstable();
            Value::Set(members)
        }
        Value::Hash(mut fields) => {
            fields.sort_unstable();
            for field in &mut fields {
                field.expires_ms = field.expires_ms.map(|ms| ms.min(HashField::EXPIRES_MS_MAX));
            }
            Value::Hash(fields)
        }
        Value::SortedSet(mut members) => {
            members.sort_unstable_by(|one, other| one.0.cmp(&other.0));
            Value::SortedSet(members)
        }
        Value::Stream(mut stream) => {
            stream.has_idempotent_producers = false;
            stream.groups.sort_unstable_by(|one, other| one.name.cmp(&other.name));
            for group in &mut stream.groups {
                normalize_group(group);
            }
            Value::Stream(stream)
        }
        other => other,
    }
}

fn normalize_group(group: &mut Group) {
    let names: Vec<Bytes> = group.consumers.iter().map(|consumer| consumer.name.clone()).collect();

    // Entries released by `XNACK` belong to a consumer with an empty name. The store keeps that consumer even after all
    // its entries have been claimed, so it is compared only while it has entries.
    let has_released = group.pending.iter().any(|entry| names[entry.consumer].is_empty());
    group.consumers.retain(|consumer| has_released || !consumer.name.is_empty());
    group.consumers.sort_unstable_by(|one, other| one.name.cmp(&other.name));
    for consumer in &mut group.consumers {
        consumer.seen_ms = 0;
        consumer.active_ms = None;
    }

    // Pending entries refer to consumers by index, and sorting has changed the indexes.
    for entry in &mut group.pending {
        let name = &names[entry.consumer];
        let position = group.consumers.iter().position(|consumer| consumer.name == *name);
        entry.consumer = position.expect("consumers with pending entries are kept");
    }
}

#[cfg(test)]
mod tests {
    use rdb::{Group, Pending, Stream, Value};

    use super::{Content, Difference, Expiry, ONLY_IN_TARGET, difference, normalize};

    fn set(members: [&'static str; 2], date: Option<i64>, ttl: i64) -> Content {
        let value = normalize(Value::Set(members.map(Into::into).to_vec()));
        Content::Value(value, Expiry { date, ttl: Some(ttl) })
    }

    #[test]
    fn sets_are_compared_regardless_of_member_order() {
        let set = |members| set(members, Some(-1), -1);
        let other = |text: &str| Some(Difference::Other(text.into()));
        assert_eq!(difference(&set(["a", "b"]), &set(["b", "a"])), None);
        assert_eq!(difference(&set(["a", "b"]), &set(["a", "c"])), other("the value differs"));
        assert_eq!(difference(&Content::Nothing, &set(["a", "c"])), other(ONLY_IN_TARGET));
    }

    #[test]
    fn ttls_are_compared_if_the_source_reports_no_absolute_expiry_time() {
        for (ttl, stored, is_equal) in
            [(-1, -1, true), (60_000, 59_900, true), (5, -1, false), (60_000, 9, false)]
        {
            let found = difference(&set(["a", "b"], None, ttl), &set(["a", "b"], Some(7), stored));
            assert_eq!(found.is_none(), is_equal, "{ttl} {stored}");
        }
    }

    #[test]
    fn a_redis_6_stream_is_compared_by_its_pending_entries_but_not_its_counters() {
        let stream = |entries_added, pending| Stream {
            entries_added,
            groups: vec![Group { pending, ..Group::default() }],
            ..Stream::default()
        };
        let never = Expiry { date: None, ttl: Some(-1) };
        let stored = Content::Value(Value::Stream(stream(9, vec![])), never);
        let compare =
            |pending| difference(&Content::UncountedStream(stream(0, pending), never), &stored);
        assert_eq!(compare(vec![]), None);
        assert_eq!(compare(vec![Pending::default()]), Some(Difference::GroupsBehind));
    }

    #[test]
    fn values_that_cannot_be_read_are_not_equal() {
        let unknown = || Content::Unknown("refused".to_owned());
        assert!(difference(&unknown(), &unknown()).is_some());
    }
}
