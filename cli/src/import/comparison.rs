//! Compares all keys of the source with those of the target, by their decoded payloads and their dates of expiry.
//!
//! Clients may still write. A key that differs is compared again a few times, since its change may be on its way.

use std::{collections::BTreeMap, time::Duration};

use bytes::Bytes;
use rdb::Value;
use store::DATABASES;
use tokio::time::sleep;

use super::{
    reply::Reply,
    report::Report,
    server::Server,
    target::{Args, Target, args},
};
use crate::exit::CommandResult;

/// How often a key that differs is compared again, and after which pause.
const ROUNDS: u32 = 5;
const PAUSE: Duration = Duration::from_millis(500);

/// The length of the header of a HyperLogLog.
const SKETCH_HEADER_BYTES: usize = 16;

const ONLY_IN_TARGET: &str = "only the replicated store has it";

/// What a key has: its decoded value, and when it expires.
#[derive(Debug, PartialEq)]
enum Content {
    Nothing,
    Value(Value, i64),
    /// It is too large for a payload, or of a module.
    Unknown(String),
}

/// Compares both sides.
pub(super) struct Comparison<'i> {
    source: Target,
    target: Target,
    report: &'i Report,
    only_database: Option<u64>,
}

impl<'i> Comparison<'i> {
    /// Both servers get connections of their own.
    pub(super) fn new(
        source: Server,
        target: Vec<Server>,
        report: &'i Report,
        only_database: Option<u64>,
    ) -> Self {
        Self {
            source: Target::new(vec![source]),
            target: Target::new(target),
            report,
            only_database,
        }
    }

    /// Compares all keys, and adds what differs to the report. The source has keys in `databases`.
    pub(super) async fn run(&mut self, databases: &[u64]) -> CommandResult<()> {
        let mut compared = 0;
        for database in 0..u64::from(DATABASES) {
            if self.only_database.is_some_and(|only| only != database) {
                continue;
            }
            let mut different = BTreeMap::new();
            if databases.contains(&database) {
                compared += self.compare_all(database, false, &mut different).await?;
                self.compare_all(database, true, &mut different).await?;
                for _ in 0..ROUNDS {
                    if different.is_empty() {
                        break;
                    }
                    sleep(PAUSE).await;
                    let names = different.into_keys().collect();
                    different = self.differences(database, names, false).await?;
                }
            } else {
                self.add_all(database, &mut different).await?;
            }
            let mut numbers = self.report.numbers.borrow_mut();
            for (name, reason) in different {
                numbers.different.add(database, &name, reason);
            }
        }
        self.report.numbers.borrow_mut().compared = Some(compared);
        Ok(())
    }

    /// Compares the keys of the source, or finds those that only the target has. Returns how many there are.
    async fn compare_all(
        &mut self,
        database: u64,
        from_target: bool,
        different: &mut BTreeMap<Bytes, String>,
    ) -> CommandResult<u64> {
        let (mut cursor, mut count) = ("0".to_owned(), 0);
        loop {
            let (next, names) = self.scan(database, &cursor, from_target).await?;
            count += names.len() as u64;
            self.report.show(&format!("keys are copied, {count} compared"), 0);
            different.extend(self.differences(database, names, from_target).await?);
            if next == "0" {
                return Ok(count);
            }
            cursor = next;
        }
    }

    /// Adds all keys of a database that is empty in the source.
    async fn add_all(
        &mut self,
        database: u64,
        different: &mut BTreeMap<Bytes, String>,
    ) -> CommandResult<()> {
        let mut cursor = "0".to_owned();
        loop {
            let (next, names) = self.scan(database, &cursor, true).await?;
            let extra = names.into_iter().map(|name| (name, ONLY_IN_TARGET.to_owned()));
            different.extend(extra);
            if next == "0" {
                return Ok(());
            }
            cursor = next;
        }
    }

    async fn scan(
        &mut self,
        database: u64,
        cursor: &str,
        from_target: bool,
    ) -> CommandResult<(String, Vec<Bytes>)> {
        let side = if from_target { &mut self.target } else { &mut self.source };
        side.scan(database, cursor).await
    }

    /// The keys that differ, each with the difference. With `only_missing`, only keys that the source does not have.
    async fn differences(
        &mut self,
        database: u64,
        names: Vec<Bytes>,
        only_missing: bool,
    ) -> CommandResult<BTreeMap<Bytes, String>> {
        if only_missing {
            let command = |name: &Bytes| vec!["exists".into(), name.clone()];
            let mut commands = vec![args(&["select", &database.to_string()])];
            commands.extend(names.iter().map(command));
            let replies = self.source.call_all(&commands).await?;
            let found = names.into_iter().zip(replies.into_iter().skip(1));
            let missing = found.filter(|(_, reply)| *reply == Reply::Integer(0));
            return Ok(missing.map(|(name, _)| (name, String::new())).collect());
        }
        let source = contents(&mut self.source, database, &names).await?;
        let target = contents(&mut self.target, database, &names).await?;
        let pairs = names.into_iter().zip(source.into_iter().zip(target));
        Ok(pairs
            .filter_map(|(name, (source, target))| Some((name, difference(&source, &target)?)))
            .collect())
    }
}

fn difference(source: &Content, target: &Content) -> Option<String> {
    let text = match (source, target) {
        (source, target) if source == target => return None,
        (Content::Nothing, _) => ONLY_IN_TARGET,
        (_, Content::Nothing) => "only the source has it",
        (Content::Unknown(reason), _) | (_, Content::Unknown(reason)) => {
            return Some(format!("it cannot be compared: {reason}"));
        }
        (Content::Value(one, _), Content::Value(other, _)) if one == other => {
            "it expires at another time"
        }
        _ => "the value differs",
    };
    Some(text.to_owned())
}

async fn contents(
    side: &mut Target,
    database: u64,
    names: &[Bytes],
) -> CommandResult<Vec<Content>> {
    let mut commands: Vec<Args> = vec![args(&["select", &database.to_string()])];
    for name in names {
        commands.push(vec!["dump".into(), name.clone()]);
        commands.push(vec!["pexpiretime".into(), name.clone()]);
    }
    let replies = side.call_all(&commands).await?;
    let (pairs, _) = replies[1..].as_chunks::<2>();
    Ok(pairs.iter().map(|[payload, expires]| content(payload, expires)).collect())
}

fn content(payload: &Reply, expires: &Reply) -> Content {
    // Redis 6 does not tell the date, so only values are compared.
    let expires = if let Reply::Integer(ms) = expires { *ms } else { 0 };
    match payload {
        Reply::Nothing => Content::Nothing,
        Reply::Bytes(payload) => {
            match rdb::unseal(payload).map(|content| rdb::decode(&content, usize::MAX)) {
                Some(Ok(value)) => Content::Value(in_order(value), expires),
                Some(Err(error)) => Content::Unknown(error.to_string()),
                None => Content::Unknown("its payload is of a later version".to_owned()),
            }
        }
        other => Content::Unknown(other.error().unwrap_or("an unexpected reply").to_owned()),
    }
}

/// Sorts what has no order of its own, and removes what Redis does not send to replicas: how many entries a group has
/// read, and when a consumer was seen.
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
        Value::Hash(mut pairs) => {
            pairs.sort_unstable();
            Value::Hash(pairs)
        }
        Value::SortedSet(mut members) => {
            members.sort_unstable_by(|one, other| one.0.cmp(&other.0));
            Value::SortedSet(members)
        }
        Value::Stream(mut stream) => {
            stream.groups.sort_unstable_by(|one, other| one.name.cmp(&other.name));
            for group in &mut stream.groups {
                group.entries_read = None;
                let names: Vec<Bytes> =
                    group.consumers.iter().map(|consumer| consumer.name.clone()).collect();
                group.consumers.sort_unstable_by(|one, other| one.name.cmp(&other.name));
                for consumer in &mut group.consumers {
                    (consumer.seen_ms, consumer.active_ms) = (0, None);
                }
                for entry in &mut group.pending {
                    let name = &names[entry.consumer];
                    let position =
                        group.consumers.iter().position(|consumer| consumer.name == *name);
                    entry.consumer = position.expect("consumers were only sorted");
                }
            }
            Value::Stream(stream)
        }
        other => other,
    }
}

#[cfg(test)]
mod tests {
    use rdb::Value;

    use super::{Content, difference, in_order};

    #[test]
    fn the_order_of_a_set_is_no_difference() {
        let set = |members: [&'static str; 2]| {
            Content::Value(in_order(Value::Set(members.map(Into::into).to_vec())), -1)
        };
        assert_eq!(difference(&set(["a", "b"]), &set(["b", "a"])), None);
        assert!(difference(&set(["a", "b"]), &set(["a", "c"])).unwrap().contains("value"));
        assert!(difference(&Content::Nothing, &set(["a", "c"])).unwrap().contains("only"));
    }
}
