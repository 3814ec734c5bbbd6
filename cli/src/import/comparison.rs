//! Compares all keys of the source with those of the target, by their decoded payloads and their dates of expiry, and
//! the libraries of functions.
//!
//! Clients may still write. A key that differs is compared again a few times, since its change may be on its way. What
//! clients have written on the store is no difference. A stream that differs is copied again: Redis does not tell all
//! changes of its consumer groups.

use std::{collections::BTreeMap, time::Duration};

use bytes::Bytes;
use rdb::{Group, Stream, Value};
use store::DATABASES;
use tokio::{sync::Mutex, time::sleep};

use super::{
    ledger::Key,
    libraries,
    reply::Reply,
    report::Report,
    stale::{self, StaleKeys},
    target::{KEYS_PER_STEP, Target, select},
    writer::{Writer, is_bookmark},
};
use crate::exit::CommandResult;

/// How often a key that differs is compared again, and after which pause.
const ROUNDS: u32 = 5;
const PAUSE: Duration = Duration::from_millis(500);

/// By how much two times to live may differ, if the source does not tell the date.
const TTL_TOLERANCE_MS: u64 = 10_000;

/// The length of the header of a HyperLogLog.
const SKETCH_HEADER_BYTES: usize = 16;

const ONLY_IN_TARGET: &str = "only the replicated store has it";
const ONLY_IN_SOURCE: &str = "only the source has it";

/// What a key has: its decoded value, and when it expires.
#[derive(Debug)]
enum Content {
    Nothing,
    Value(Value, Expiry),
    /// It is too large for a payload, or of a module.
    Unknown(String),
}

/// When a key expires, in milliseconds; -1 for never. Redis 6 tells no date.
#[derive(Clone, Copy, Debug, Default)]
struct Expiry {
    date: Option<i64>,
    ttl: Option<i64>,
}

/// How a key differs.
#[derive(Debug, PartialEq, Eq)]
enum Difference {
    /// The consumer groups of a stream have gone on in the source.
    GroupsBehind,
    /// They have gone on in the store, so its clients use them.
    GroupsAhead,
    Other(String),
}

type Differences = BTreeMap<Bytes, Difference>;

/// Compares both sides.
pub(super) struct Comparison<'i, 'w> {
    pub(super) source: Target,
    pub(super) target: Target,
    pub(super) writer: &'i Mutex<Writer<'w>>,
    pub(super) stale: &'i StaleKeys,
    pub(super) report: &'i Report,
    pub(super) only_database: Option<u64>,
    /// True if the store also has the keys of other shards.
    pub(super) is_one_shard: bool,
}

impl Comparison<'_, '_> {
    /// Compares everything, and adds what differs to the report. The source has keys in `databases`.
    pub(super) async fn run(&mut self, databases: &[u64]) -> CommandResult<()> {
        let mut compared = 0;
        for database in 0..u64::from(DATABASES) {
            if self.only_database.is_some_and(|only| only != database) {
                continue;
            }
            let mut different = Differences::new();
            if databases.contains(&database) {
                compared += self.compare_all(database, false, &mut different).await?;
                if !self.is_one_shard {
                    self.compare_all(database, true, &mut different).await?;
                }
                different = self.compare_again(database, different).await?;
            } else if !self.is_one_shard {
                self.add_all(database, &mut different).await?;
            }
            let different = self.without_client_writes(database, different, true).await?;
            let mut numbers = self.report.numbers.borrow_mut();
            for (name, difference) in different {
                match difference {
                    Difference::GroupsAhead => numbers.written_by_clients += 1,
                    Difference::GroupsBehind => {
                        numbers.different.add(database, &name, "its consumer groups differ");
                    }
                    Difference::Other(reason) => numbers.different.add(database, &name, reason),
                }
            }
        }
        self.compare_libraries().await?;
        self.report.numbers.borrow_mut().compared = Some(compared);
        Ok(())
    }

    /// Compares keys that differ a few more times. Returns those that still do.
    async fn compare_again(
        &mut self,
        database: u64,
        mut different: Differences,
    ) -> CommandResult<Differences> {
        for _ in 0..ROUNDS {
            different = self.without_client_writes(database, different, false).await?;
            if different.is_empty() {
                break;
            }
            let behind =
                different.iter().filter(|(_, difference)| **difference == Difference::GroupsBehind);
            behind.for_each(|(name, _)| self.stale.add((database, name.clone())));
            sleep(PAUSE).await;
            self.stale.wait_until_copied().await;
            let names: Vec<Bytes> = std::mem::take(&mut different).into_keys().collect();
            for names in names.chunks(KEYS_PER_STEP) {
                different.extend(self.differences(database, names.to_vec(), false).await?);
            }
        }
        Ok(different)
    }

    /// Leaves out the keys that clients have written on the store, and counts them.
    async fn without_client_writes(
        &self,
        database: u64,
        mut different: Differences,
        is_settled: bool,
    ) -> CommandResult<Differences> {
        let keys: Vec<Key> = different.keys().map(|name| (database, name.clone())).collect();
        for keys in keys.chunks(KEYS_PER_STEP) {
            let written = self.writer.lock().await.written_by_clients(keys, is_settled).await?;
            for ((_, name), _) in keys.iter().zip(written).filter(|(_, is_written)| *is_written) {
                different.remove(name);
                self.report.numbers.borrow_mut().written_by_clients += 1;
            }
        }
        Ok(different)
    }

    async fn compare_libraries(&mut self) -> CommandResult<()> {
        let in_source = libraries::read(&mut self.source).await?;
        let mut writer = self.writer.lock().await;
        let in_store = writer.read_libraries().await?;
        let mut numbers = self.report.numbers.borrow_mut();
        let in_source = match in_source {
            Ok(in_source) => in_source,
            Err(reason) => {
                numbers.has_uncompared_functions = true;
                self.report.warn(&format!("The functions are not compared: {reason}"));
                return Ok(());
            }
        };
        let changed = in_source.symmetric_difference(&in_store);
        for (name, code) in
            changed.map(|code| (libraries::name(code), code)).collect::<BTreeMap<_, _>>()
        {
            let find = |all: &libraries::Libraries| {
                all.iter().find(|code| libraries::name(code) == name).cloned()
            };
            let reason = match (find(&in_source), find(&in_store)) {
                (_, stored) if stored != find(&writer.libraries) => {
                    numbers.written_by_clients += 1;
                    continue;
                }
                (None, _) if self.is_one_shard => continue,
                (None, _) => ONLY_IN_TARGET,
                (_, None) => ONLY_IN_SOURCE,
                _ => "the code differs",
            };
            numbers.different.add(0, libraries::first_line(code), reason);
        }
        Ok(())
    }

    /// Compares the keys of the source, or finds those that only the target has. Returns how many there are.
    async fn compare_all(
        &mut self,
        database: u64,
        from_target: bool,
        different: &mut Differences,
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
    async fn add_all(&mut self, database: u64, different: &mut Differences) -> CommandResult<()> {
        let mut cursor = "0".to_owned();
        loop {
            let (next, names) = self.scan(database, &cursor, true).await?;
            let extra =
                names.into_iter().map(|name| (name, Difference::Other(ONLY_IN_TARGET.to_owned())));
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
        let (next, mut names) = side.scan(database, cursor).await?;
        names.retain(|name| !is_bookmark(&(database, name.clone())));
        Ok((next, names))
    }

    /// The keys that differ, each with the difference. With `only_missing`, only keys that the source does not have.
    async fn differences(
        &mut self,
        database: u64,
        names: Vec<Bytes>,
        only_missing: bool,
    ) -> CommandResult<Differences> {
        if only_missing {
            let command = |name: &Bytes| vec!["exists".into(), name.clone()];
            let mut commands = vec![select(database)];
            commands.extend(names.iter().map(command));
            let replies = self.source.call_all(&commands).await?;
            let found = names.into_iter().zip(replies.into_iter().skip(1));
            let missing = found.filter(|(_, reply)| *reply == Reply::Integer(0));
            return Ok(missing
                .map(|(name, _)| (name, Difference::Other(ONLY_IN_TARGET.to_owned())))
                .collect());
        }
        let source = contents(&mut self.source, database, &names).await?;
        let target = contents(&mut self.target, database, &names).await?;
        let pairs = names.into_iter().zip(source.into_iter().zip(target));
        Ok(pairs
            .filter_map(|(name, (source, target))| Some((name, difference(&source, &target)?)))
            .collect())
    }
}

fn difference(source: &Content, target: &Content) -> Option<Difference> {
    let text = match (source, target) {
        (Content::Nothing, Content::Nothing) => return None,
        (Content::Nothing, _) => ONLY_IN_TARGET,
        (_, Content::Nothing) => ONLY_IN_SOURCE,
        (Content::Unknown(reason), _) | (_, Content::Unknown(reason)) => {
            return Some(Difference::Other(format!("it cannot be compared: {reason}")));
        }
        (Content::Value(one, expiry), Content::Value(other, other_expiry)) if one == other => {
            if expiry.matches(*other_expiry) {
                return None;
            }
            "it expires at another time"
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

/// True if something was read, claimed or acknowledged in a stream that was not in the other one.
fn is_ahead(stream: &Stream, other: &Stream) -> bool {
    let is_group_ahead = |group: &Group| {
        let Some(other) = other.groups.iter().find(|other| other.name == group.name) else {
            return true;
        };
        let mut delivered = other.pending.iter().filter(|entry| entry.id <= group.last_id);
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
    fn matches(self, other: Self) -> bool {
        match (self.date.zip(other.date), self.ttl.zip(other.ttl)) {
            (Some((one, other)), _) => one == other,
            (None, Some((one, other))) => {
                (one == -1) == (other == -1) && one.abs_diff(other) <= TTL_TOLERANCE_MS
            }
            (None, None) => false,
        }
    }
}

async fn contents(
    side: &mut Target,
    database: u64,
    names: &[Bytes],
) -> CommandResult<Vec<Content>> {
    let mut commands = vec![select(database)];
    commands.extend(names.iter().flat_map(stale::reads));
    let replies = side.call_all(&commands).await?;
    Ok(replies[1..].as_chunks::<3>().0.iter().map(content).collect())
}

fn content([payload, date, ttl]: &[Reply; 3]) -> Content {
    let number = |reply: &Reply| if let Reply::Integer(ms) = reply { Some(*ms) } else { None };
    let expires = Expiry { date: number(date), ttl: number(ttl) };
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

    use super::{Content, Difference, Expiry, ONLY_IN_TARGET, difference, in_order};

    fn set(members: [&'static str; 2], date: Option<i64>, ttl: i64) -> Content {
        let value = in_order(Value::Set(members.map(Into::into).to_vec()));
        Content::Value(value, Expiry { date, ttl: Some(ttl) })
    }

    #[test]
    fn the_order_of_a_set_is_no_difference() {
        let (set, other) = (
            |members| set(members, Some(-1), -1),
            |text: &str| Some(Difference::Other(text.into())),
        );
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
    fn values_that_cannot_be_read_are_not_equal() {
        let unknown = || Content::Unknown("refused".to_owned());
        assert!(difference(&unknown(), &unknown()).is_some());
    }
}
