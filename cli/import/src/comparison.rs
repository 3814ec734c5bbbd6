//! Verifies an import by comparing the source with the store: the decoded value and expiry time of every key, and the
//! function libraries.
//!
//! Clients may still be writing, so a key that differs is compared again a few times in case its change is in flight.
//! Keys that clients have written on the store do not count as differences. A stream whose consumer groups lag behind
//! is copied again, because Redis does not replicate every change to them.

use std::{collections::BTreeMap, time::Duration};

use bytes::Bytes;
use command::exit::CommandResult;
use resp::Reply;
use store::DATABASES;
use tokio::{sync::Mutex, time::sleep};

use crate::{
    content::{Content, Difference, ONLY_IN_SOURCE, ONLY_IN_TARGET, contents, difference},
    large_value::LargeValue,
    ledger::Key,
    libraries,
    report::Report,
    shards::Shard,
    stale::StaleKeys,
    target::{KEYS_PER_STEP, Target, select},
    writer::{Writer, is_bookmark},
};

/// How many times a differing key is compared again, and the pause before each round.
const ROUNDS: u32 = 5;
const PAUSE: Duration = Duration::from_millis(500);

type Differences = BTreeMap<Bytes, Difference>;

/// Compares the source with the store.
pub(crate) struct Comparison<'i, 'w> {
    pub(crate) source: Target,
    pub(crate) target: Target,
    pub(crate) writer: &'i Mutex<Writer<'w>>,
    pub(crate) stale: &'i StaleKeys,
    pub(crate) report: &'i Report,
    pub(crate) only_database: Option<u64>,
    /// True if other imports copy the other shards.
    pub(crate) is_one_shard: bool,
    /// The slots of the source, if this import copies several shards.
    pub(crate) shard: Option<&'i Shard>,
}

impl Comparison<'_, '_> {
    /// Compares all keys and libraries, and reports the differences. `databases` lists the source's non-empty
    /// databases.
    pub(crate) async fn run(&mut self, databases: &[u64]) -> CommandResult<()> {
        let mut compared = 0;
        for database in 0..u64::from(DATABASES) {
            if self.only_database.is_some_and(|only| only != database) {
                continue;
            }

            let mut different = Differences::new();
            if databases.contains(&database) {
                compared += self.compare_all(database, false, &mut different).await?;

                // When only one shard is imported, extra keys in the store may belong to other shards.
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
                    Difference::Expiry => {
                        numbers.different.add(database, &name, "it expires at a different time");
                    }
                    Difference::Other(reason) => numbers.different.add(database, &name, reason),
                }
            }
        }

        self.compare_libraries().await?;
        *self.report.numbers.borrow_mut().compared.get_or_insert(0) += compared;
        Ok(())
    }

    /// Compares the differing keys a few more times, and returns the keys that still differ.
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

            // A fresh copy of the key repairs these two kinds of difference.
            let behind = different.iter().filter(|(_, difference)| {
                matches!(difference, Difference::GroupsBehind | Difference::Expiry)
            });
            for (name, _) in behind {
                self.stale.add((database, name.clone()));
            }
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
        let changed: BTreeMap<_, _> = changed.map(|code| (libraries::name(code), code)).collect();
        for (name, code) in changed {
            let find = |all: &libraries::Libraries| {
                all.iter().find(|code| libraries::name(code) == name).cloned()
            };
            let reason = match (find(&in_source), find(&in_store)) {
                // A library that this source lacks is not a difference, because it may come from another shard.
                (None, _) if self.shard.is_some() => continue,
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

    /// Compares every key of the source or, with `from_target`, looks for keys that exist only in the store. Returns
    /// the number of keys scanned.
    async fn compare_all(
        &mut self,
        database: u64,
        from_target: bool,
        different: &mut Differences,
    ) -> CommandResult<u64> {
        let mut cursor = "0".to_owned();
        let mut count = 0;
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

    /// Records every key in a database of the store as a difference, because the source's database is empty.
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
        names.retain(|name| self.shard.is_none_or(|shard| shard.has_key(name)));
        Ok((next, names))
    }

    /// Compares the named keys. With `only_missing`, checks only whether they exist in the source.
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

        let now_ms = host_io::wall_ms();
        let mut different = Differences::new();
        let source = contents(&mut self.source, database, &names, &[], now_ms).await?;
        let target = contents(&mut self.target, database, &names, &source, now_ms).await?;
        for (name, (source, target)) in names.into_iter().zip(source.into_iter().zip(target)) {
            let found = match target {
                Content::TooLarge(expiry) => {
                    LargeValue { store: &mut self.target, database, name: &name, expiry }
                        .compare(&source)
                        .await?
                }
                target => difference(&source, &target),
            };
            different.extend(found.map(|found| (name, found)));
        }
        Ok(different)
    }
}
