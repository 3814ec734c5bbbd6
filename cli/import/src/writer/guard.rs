//! Transactions that are executed exactly once, and undo no write of a client.
//!
//! ```text
//!   WATCH keys, bookmark ─▶ REVISION of each ─▶ leave out clients' keys ─▶ MULTI changes, bookmark, REVISION, EXEC
//!     ▲                                                                                                         │
//!     └─────────────────────────── a client was faster, or the outcome is unknown ──────────────────────────────┘
//! ```
//! The bookmark says whether a transaction with an unknown outcome took effect. Since it is watched, only one of two
//! attempts can.

use std::collections::BTreeMap;

use command::exit::{CommandError, CommandResult, Exit};
use resp::Reply;

use super::{BOOKMARK_DATABASE, BOOKMARK_SECONDS, Removals, Writer, is_bookmark};
use crate::{
    change::Change,
    ledger::{Author, Key, KeyState},
    replica::Position,
    snapshot::check_has_room,
    target::{Args, Outcome, Target, args, select},
};

/// How many keys are watched at most, since all of them are in the log entry. The rest are only checked before.
const WATCHED_MAX: usize = 4000;

/// After so many conflicts, missing keys are only checked before. The deletion of other keys can cause a conflict for
/// them, and with many deletions it always would.
const CONFLICTS_MAX: u32 = 3;

pub(crate) const WRITTEN_BY_CLIENT: &str =
    "a client has written it on the Redis-compatible store, and that write is kept";

const UNDOES_WRITES: &str = "it would undo writes of clients on the Redis-compatible store";
const AFFECTS_OTHER_KEYS: &str =
    "it could affect keys of the Redis-compatible store that are not from this source";

/// Keys, each with whether it may be a stream.
type Keys = BTreeMap<Key, bool>;

/// One attempt to write changes.
#[derive(Debug, Default)]
struct Plan {
    /// What is sent of each change.
    sent: Vec<Option<Change>>,
    /// Why a change is not copied, or not all of it.
    losses: Vec<Option<String>>,
}

/// Adds the commands that read the states of keys.
pub(super) fn add_state_reads(keys: &Keys, commands: &mut Vec<Args>) {
    let mut selected = None;
    for ((database, name), may_be_stream) in keys {
        if selected.replace(*database) != Some(*database) {
            commands.push(select(*database));
        }
        commands.extend(["revision", "pexpiretime"].map(|read| vec![read.into(), name.clone()]));
        if *may_be_stream {
            commands.push(vec!["xinfo".into(), "groups".into(), name.clone()]);
        }
    }
}

impl Writer<'_> {
    /// Writes changes in one transaction, and stores the position with them. Returns for each change why it was not
    /// copied, if so.
    pub(crate) async fn write(
        &mut self,
        changes: &[Change],
        position: &str,
    ) -> CommandResult<Vec<Option<String>>> {
        let mut refused = self.refuse_broad_changes(changes).await?;
        let keys = self.keys_of(changes);
        let text = self.next_bookmark_text(position);
        let mut plan = Plan::default();
        let mut conflicts = 0;
        let deadline = Target::deadline();
        let mut watched: Vec<&Key> = keys.keys().collect();
        let (states, revision) = loop {
            let (states, stored, revision) = self.watch(&keys, &watched).await?;
            if stored.as_ref() == Some(&text) {
                // Only the replies are lost.
                break (states, revision);
            }
            if stored.is_some() && stored != self.bookmark_text {
                let message = "Another import copies the same source into the Redis-compatible store. Wait for it.";

                return Err(CommandError::new(Exit::Refused, message));
            }
            let lost = self.find_authors(&keys, &states).await?;
            plan = self.plan(changes, &refused, &lost);
            let (commands, indexes) = self.transaction(&plan, &keys, (position, &text));
            match self.target.transact(commands, deadline).await? {
                Outcome::Done(replies) => {
                    break self.read_results(replies, &indexes, &keys, &mut plan)?;
                }
                Outcome::Refused(errors) => {
                    for (index, reply) in errors {
                        let Some(change) = indexes.iter().position(|it| *it == Some(index)) else {
                            return Err(super::refusal(&reply));
                        };
                        refused[change] = reply.error().map(str::to_owned);
                    }
                }
                Outcome::Conflict => conflicts += 1,
                Outcome::Unknown => {}
            }
            let is_watched = |(key, state): &(&Key, KeyState)| {
                !self.ledger.is_by_client(key) && (conflicts < CONFLICTS_MAX || state.revision > 0)
            };
            watched = keys.keys().zip(states).filter(is_watched).map(|(key, _)| key).collect();
        };
        self.bookmark_text = Some(text);
        self.position = position.to_owned();
        self.record(&plan, keys.keys().zip(states), revision);
        self.record_libraries(changes, &mut plan.losses).await?;
        // Only an import that can continue needs the revisions in its bookmark.
        if Position::parse(position).is_some() {
            self.continue_sweep(revision).await?;
        }
        Ok(plan.losses)
    }

    /// For each key that differs from the source, whether a client has written or deleted it. `is_settled` says that no
    /// change of these keys is on its way.
    pub(crate) async fn written_by_clients(
        &mut self,
        keys: &[Key],
        is_settled: bool,
    ) -> CommandResult<Vec<bool>> {
        let states = self.read_states(keys).await?;
        let removals = self.read_removals().await?;
        let has_evicted = removals.evicted != self.removals.evicted;
        // A key of which there is no record was copied all the same, if the import has left out nothing.
        let was_copied =
            is_settled && self.ledger.is_partial && self.has_no_gaps() && removals == self.removals;
        let is_by_client = |(key, state): (&Key, KeyState)| match self.ledger.author(key, state) {
            Author::Client => true,
            Author::Remover => !has_evicted,
            Author::Import => state.revision == 0 && was_copied,
        };
        Ok(keys.iter().zip(states).map(is_by_client).collect())
    }

    fn has_no_gaps(&self) -> bool {
        !self.has_inherited_gaps
            && !self.report.has_skipped()
            && !self.is_catching_up
            && self.stale.is_empty()
    }

    fn next_bookmark_text(&mut self, position: &str) -> String {
        self.serial += 1;
        let process = std::process::id();
        let serial = self.serial;
        let own = &self.ledger.own;
        let has_no_gaps = self.has_no_gaps();
        let has_earlier_keys = self.has_earlier_keys;
        let evicted = self.removals.evicted;
        format!("{position}|{own}|{has_no_gaps}|{has_earlier_keys}|{evicted}|{process}-{serial}")
    }

    fn keys_of(&self, changes: &[Change]) -> Keys {
        let mut keys = Keys::new();
        for change in changes {
            for key in change.keys().into_iter().filter(|key| key.0 <= BOOKMARK_DATABASE) {
                let may_be_stream = change.may_write_stream() || self.ledger.is_stream(&key);
                *keys.entry(key).or_default() |= may_be_stream;
            }
        }
        keys
    }

    /// Refuses changes of whole databases and of functions where others have written.
    async fn refuse_broad_changes(
        &mut self,
        changes: &[Change],
    ) -> CommandResult<Vec<Option<String>>> {
        let mut refused = Vec::with_capacity(changes.len());
        for change in changes {
            let is_foreign = change.is(&["function"]) && self.meets_foreign_library(change).await?;
            let mut reason = is_foreign.then_some(UNDOES_WRITES);
            for database in change.whole_databases() {
                if reason.is_none() && database <= BOOKMARK_DATABASE {
                    reason = self.find_reason_to_spare(database).await?;
                }
            }
            refused.push(reason.map(str::to_owned));
        }
        Ok(refused)
    }

    /// Why a database must not be emptied or swapped, if so.
    async fn find_reason_to_spare(&mut self, database: u64) -> CommandResult<Option<&'static str>> {
        // The import of another shard can write to any database at any time.
        if self.is_one_shard {
            return Ok(Some(AFFECTS_OTHER_KEYS));
        }
        let mut cursor = Some("0".to_owned());
        while let Some(mut keys) = self.next_page(database, &mut cursor).await? {
            keys.retain(|key| !is_bookmark(key));
            for (key, state) in keys.iter().zip(self.read_states(&keys).await?) {
                if self.ledger.author(key, state) == Author::Client {
                    return Ok(Some(UNDOES_WRITES));
                }
                if self.has_earlier_keys && !self.ledger.contains(key) {
                    return Ok(Some(AFFECTS_OTHER_KEYS));
                }
            }
        }
        Ok(None)
    }

    /// Watches some keys and the bookmark. Returns the states of all keys, and the bookmark with its revision.
    async fn watch(
        &mut self,
        keys: &Keys,
        watched: &[&Key],
    ) -> CommandResult<(Vec<KeyState>, Option<String>, u64)> {
        let bookmark = (BOOKMARK_DATABASE, self.bookmark.clone());
        let watched = watched.iter().copied().filter(|key| !self.ledger.is_by_client(key));
        let watched: Vec<&Key> = watched.take(WATCHED_MAX).chain([&bookmark]).collect();
        let mut commands = vec![args(&["unwatch"])];
        for keys in watched.chunk_by(|one, other| one.0 == other.0) {
            commands.push(select(keys[0].0));
            commands.push(
                ["watch".into()].into_iter().chain(keys.iter().map(|key| key.1.clone())).collect(),
            );
        }
        let watches = commands.len();
        add_state_reads(keys, &mut commands);
        // The bookmark is read last, so that it is at least as new as the states.
        commands.push(select(BOOKMARK_DATABASE));
        commands.extend(["get", "revision"].map(|name| vec![name.into(), bookmark.1.clone()]));
        let replies = self.target.call_all(&commands).await?;
        if let Some(reply) = replies[..watches].iter().find(|reply| reply.error().is_some()) {
            return Err(super::refusal(reply));
        }
        let mut replies = replies.into_iter().skip(watches);
        let states = self.parse_states(keys, &mut replies);
        let text = replies.nth(1).map(|text| text.text()).filter(|text| !text.is_empty());
        Ok((states, text, replies.next().map_or(0, |revision| revision.count())))
    }

    /// Records which keys clients have written. Returns the keys that the store may have removed by itself.
    async fn find_authors<'k>(
        &mut self,
        keys: &'k Keys,
        states: &[KeyState],
    ) -> CommandResult<Vec<&'k Key>> {
        let mut lost = Vec::new();
        let mut removals_and_time = None;
        for (key, state) in keys.keys().zip(states) {
            let author = self.ledger.author(key, *state);
            if author == Author::Remover && removals_and_time.is_none() {
                removals_and_time = Some((self.read_removals().await?, self.read_time_ms().await?));
            }
            let is_removed_by_store = |(removals, now_ms): (Removals, u64)| {
                removals.evicted != self.removals.evicted
                    || removals.expired != self.removals.expired && self.ledger.is_due(key, now_ms)
            };
            match author {
                Author::Remover if removals_and_time.is_some_and(is_removed_by_store) => {
                    lost.push(key);
                }
                Author::Remover | Author::Client => self.ledger.record_client(key),
                Author::Import if self.is_catching_up && state.revision == 0 => lost.push(key),
                Author::Import => {}
            }
        }
        Ok(lost)
    }

    /// Decides what is sent. `lost` is sorted.
    fn plan(&self, changes: &[Change], refused: &[Option<String>], lost: &[&Key]) -> Plan {
        let mut plan = Plan::default();
        for (change, refusal) in changes.iter().zip(refused) {
            let (sent, is_loss) = match refusal {
                Some(_) => (None, false),
                None => change.sparing(|key| self.ledger.is_by_client(key)),
            };
            // What is computed from a missing value is wrong, so all keys of the change are copied again.
            let keys = change.keys();
            let is_stale = |key: &Key| lost.binary_search(&key).is_ok() || self.stale.contains(key);
            if !change.is_deletion() && !change.is(&["restore"]) && keys.iter().any(is_stale) {
                let is_new =
                    |key: &Key| !self.stale.contains(key) && !self.ledger.is_by_client(key);
                keys.into_iter().filter(is_new).for_each(|key| self.stale.add(key));
            }
            plan.sent.push(sent);
            plan.losses
                .push(refusal.clone().or_else(|| is_loss.then(|| WRITTEN_BY_CLIENT.to_owned())));
        }
        plan
    }

    /// The commands of a transaction, and for each change the index of its command.
    fn transaction(
        &self,
        plan: &Plan,
        keys: &Keys,
        (position, text): (&str, &str),
    ) -> (Vec<Args>, Vec<Option<usize>>) {
        let mut commands = vec![args(&["importing", &super::KEEP_SECONDS.to_string(), position])];
        if plan.sent.iter().flatten().any(|change| change.is(&["swapdb"])) {
            commands.extend([select(BOOKMARK_DATABASE), vec!["del".into(), self.bookmark.clone()]]);
        }
        let mut indexes = Vec::new();
        let mut selected = None;
        for change in &plan.sent {
            indexes.push(change.as_ref().map(|change| {
                if selected.replace(change.database) != Some(change.database) {
                    commands.push(select(change.database));
                }
                commands.push(change.command.clone());
                commands.len() - 1
            }));
        }
        let mut bookmark = args(&["set", "", text, "ex", BOOKMARK_SECONDS]);
        bookmark[1] = self.bookmark.clone();
        commands.extend([select(BOOKMARK_DATABASE), bookmark, args(&["revision"])]);
        add_state_reads(keys, &mut commands);
        (commands, indexes)
    }

    /// Notes the changes that have failed. Returns the states of the keys, and the revision of the transaction.
    fn read_results(
        &self,
        mut replies: Vec<Reply>,
        indexes: &[Option<usize>],
        keys: &Keys,
        plan: &mut Plan,
    ) -> CommandResult<(Vec<KeyState>, u64)> {
        for ((index, change), loss) in indexes.iter().zip(&plan.sent).zip(&mut plan.losses) {
            let Some((text, change)) =
                index.and_then(|index| replies.get(index)?.error()).zip(change.as_ref())
            else {
                continue;
            };
            check_has_room(text)?;
            if change.is(&["restore"]) || !change.keys().iter().any(|key| self.stale.contains(key))
            {
                *loss = Some(text.to_owned());
            }
        }
        let mut reads = Vec::new();
        add_state_reads(keys, &mut reads);
        let mut last = replies.drain(replies.len().saturating_sub(reads.len() + 1)..);
        let revision = last.next().map_or(0, |revision| revision.count());
        Ok((self.parse_states(keys, &mut last), revision))
    }

    /// Records in the ledger what a transaction has left.
    fn record<'k>(
        &mut self,
        plan: &Plan,
        states: impl Iterator<Item = (&'k Key, KeyState)>,
        revision: u64,
    ) {
        let mut has_written = false;
        let mut has_merged = false;
        let done = plan.sent.iter().zip(&plan.losses).filter(|(_, loss)| loss.is_none());
        for change in done.flat_map(|(change, _)| change) {
            for database in change.whole_databases() {
                has_written = true;
                if change.is(&["swapdb"]) {
                    self.ledger.record_swap(database, revision);
                } else {
                    self.ledger.record_flush(database);
                }
            }
        }
        for (key, state) in states {
            // The states are later than the transaction if its replies were lost.
            if state.revision > revision {
                self.ledger.record_client(key);
            }
            has_written |= state.revision == revision;
            has_merged |= state.revision == revision && self.ledger.is_by_client(key);
            self.ledger.record(key, state);
        }
        if has_written && !has_merged {
            self.ledger.own.add(revision);
        }
    }

    /// The states of some keys, in their order.
    pub(super) async fn read_states(&mut self, keys: &[Key]) -> CommandResult<Vec<KeyState>> {
        let sorted: Keys =
            keys.iter().map(|key| (key.clone(), self.ledger.is_stream(key))).collect();
        let mut commands = Vec::new();
        add_state_reads(&sorted, &mut commands);
        let replies = self.target.call_all(&commands).await?;
        let states: BTreeMap<&Key, KeyState> =
            sorted.keys().zip(self.parse_states(&sorted, &mut replies.into_iter())).collect();
        Ok(keys.iter().map(|key| states[key]).collect())
    }

    /// Takes the replies to the commands of [`add_state_reads`].
    pub(super) fn parse_states(
        &self,
        keys: &Keys,
        replies: &mut impl Iterator<Item = Reply>,
    ) -> Vec<KeyState> {
        let mut selected = None;
        let state = |((database, _), may_be_stream): (&Key, &bool)| {
            if selected.replace(*database) != Some(*database) {
                replies.next();
            }
            let revision = replies.next().map_or(0, |revision| revision.count());
            let expires_ms = replies.next().map_or(0, |date| date.count());
            let groups = may_be_stream.then(|| replies.next()).flatten();
            KeyState {
                revision,
                expires_ms,
                groups: groups.and_then(|groups| self.ledger.hash_groups(groups)),
            }
        };
        keys.iter().map(state).collect()
    }
}
