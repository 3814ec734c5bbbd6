//! [`Content`]: what one side has under a key, in a form that is the same for all versions, and how two of them differ.

use bytes::Bytes;
use command::exit::CommandResult;
use rdb::{Group, HashField, Stream, StreamId, Value};
use resp::Reply;

use crate::{
    target::{Target, select},
    value::{SourceValue, command},
};

/// By how much two times to live may differ, if the source does not tell the date.
const TTL_TOLERANCE_MS: u64 = 10_000;

/// The length of the header of a HyperLogLog.
const SKETCH_HEADER_BYTES: usize = 16;

pub(crate) const ONLY_IN_TARGET: &str = "only the Redis-compatible store has it";
pub(crate) const ONLY_IN_SOURCE: &str = "only the source has it";

/// What a key has: its decoded value, and when it expires.
#[derive(Debug)]
pub(crate) enum Content {
    Nothing,
    Value(Value, Expiry),
    /// A stream of Redis 6, which does not count the entries that were added, deleted and read.
    UncountedStream(Stream, Expiry),
    /// It is too large for a payload, or of a module.
    Unknown(String, Expiry),
}

/// When a key expires, in milliseconds; -1 for never. Redis 6 tells no date.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Expiry {
    date: Option<i64>,
    ttl: Option<i64>,
}

/// How a key differs.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Difference {
    /// The consumer groups of a stream have gone on in the source.
    GroupsBehind,
    /// They have gone on in the store, so its clients use them.
    GroupsAhead,
    /// Only the time of expiry. Redis 6 sends times to live, which end later by the delay of the import.
    Expiry,
    Other(String),
}

pub(crate) fn difference(source: &Content, target: &Content) -> Option<Difference> {
    let text = match (source, target) {
        (Content::Nothing, Content::Nothing) => return None,
        (Content::Nothing, _) => ONLY_IN_TARGET,
        (_, Content::Nothing) => ONLY_IN_SOURCE,
        (Content::Unknown(reason, _), _) | (_, Content::Unknown(reason, _)) => {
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

/// True if something was read, claimed or acknowledged in a stream that was not in the other one.
fn is_ahead(stream: &Stream, other: &Stream) -> bool {
    // Unlike Redis 6, the store forgets a pending entry that is claimed after its message was deleted.
    let exists = |id| stream.entries.binary_search_by_key(&id, |entry| entry.id).is_ok();
    let is_group_ahead = |group: &Group| {
        let Some(other) = other.groups.iter().find(|other| other.name == group.name) else {
            return true;
        };
        let mut delivered =
            other.pending.iter().filter(|entry| entry.id <= group.last_id && exists(entry.id));
        group.last_id > other.last_id
            || delivered.any(|entry| {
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
                (one == -1) == (other == -1) && one.abs_diff(other) <= TTL_TOLERANCE_MS
            }
            (None, None) => false,
        }
    }
}

/// Reads some keys. `expected` has their contents on the other side, if these are known: a string is then read with
/// `GET`, because the store executes each `DUMP` by itself, and short reads together.
pub(crate) async fn contents(
    side: &mut Target,
    (database, names): (u64, &[Bytes]),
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
            return Content::Value(in_order(Value::String(text.clone())), expires);
        }
        Reply::Nothing => return Content::Nothing,
        Reply::Bytes(payload) => SourceValue::of_payload(payload),
        other => Err(other.error().unwrap_or("an unexpected reply").to_owned()),
    };
    match value.map(|value| (value.lacks_counters(), in_order(value.value))) {
        Ok((true, Value::Stream(stream))) => Content::UncountedStream(stream, expires),
        // The two sides remove expired fields at different moments.
        Ok((_, Value::Hash(mut fields))) => {
            fields.retain(|field| field.expires_ms.is_none_or(|ms| ms > now_ms));
            if fields.is_empty() {
                Content::Nothing
            } else {
                Content::Value(Value::Hash(fields), expires)
            }
        }
        Ok((_, value)) => Content::Value(value, expires),
        Err(reason) => Content::Unknown(reason, expires),
    }
}

/// Sorts what has no order of its own, and removes what changes with each read: when a consumer was seen, and the
/// cached count of a HyperLogLog.
fn in_order(value: Value) -> Value {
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
                let names: Vec<Bytes> =
                    group.consumers.iter().map(|consumer| consumer.name.clone()).collect();
                // The store keeps the consumer that stands for `XNACK` when its entries are claimed.
                let has_released =
                    group.pending.iter().any(|entry| names[entry.consumer].is_empty());
                group.consumers.retain(|consumer| has_released || !consumer.name.is_empty());
                group.consumers.sort_unstable_by(|one, other| one.name.cmp(&other.name));
                for consumer in &mut group.consumers {
                    consumer.seen_ms = 0;
                    consumer.active_ms = None;
                }
                for entry in &mut group.pending {
                    let name = &names[entry.consumer];
                    let position =
                        group.consumers.iter().position(|consumer| consumer.name == *name);
                    entry.consumer = position.expect("consumers with pending entries are kept");
                }
            }
            Value::Stream(stream)
        }
        other => other,
    }
}

#[cfg(test)]
mod tests {
    use rdb::{Group, Pending, Stream, Value};

    use super::{Content, Difference, Expiry, ONLY_IN_TARGET, difference, in_order};

    fn set(members: [&'static str; 2], date: Option<i64>, ttl: i64) -> Content {
        let value = in_order(Value::Set(members.map(Into::into).to_vec()));
        Content::Value(value, Expiry { date, ttl: Some(ttl) })
    }

    #[test]
    fn the_order_of_a_set_is_no_difference() {
        let set = |members| set(members, Some(-1), -1);
        let other = |text: &str| Some(Difference::Other(text.into()));
        assert_eq!(difference(&set(["a", "b"]), &set(["b", "a"])), None);
        assert_eq!(difference(&set(["a", "b"]), &set(["a", "c"])), other("the value differs"));
        assert_eq!(difference(&Content::Nothing, &set(["a", "c"])), other(ONLY_IN_TARGET));
    }

    #[test]
    fn a_source_without_dates_is_compared_by_times_to_live() {
        for (ttl, stored, is_equal) in
            [(-1, -1, true), (60_000, 59_900, true), (5, -1, false), (60_000, 9, false)]
        {
            let found = difference(&set(["a", "b"], None, ttl), &set(["a", "b"], Some(7), stored));
            assert_eq!(found.is_none(), is_equal, "{ttl} {stored}");
        }
    }

    #[test]
    fn a_stream_of_redis_6_has_no_counters_and_keeps_deleted_entries_pending() {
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
        let unknown = || Content::Unknown("refused".to_owned(), Expiry::default());
        assert!(difference(&unknown(), &unknown()).is_some());
    }
}
