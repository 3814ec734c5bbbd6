//! Transactions that run exactly once and never undo a client's write.
//!
//! ```text
//!   WATCH keys, bookmark ─▶ REVISION of each ─▶ leave out clients' keys ─▶ MULTI changes, bookmark, REVISION, EXEC
//!     ▲                                                                                                         │
//!     └─────────────────────────── a client was faster, or the outcome is unknown ──────────────────────────────┘
//! ```
//! The bookmark shows whether a transaction with an unknown outcome took effect. Every attempt watches the bookmark, so
//! at most one attempt can commit.

use std::{collections::BTreeMap, fmt};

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

/// The maximum number of watched keys, which bounds the size of the log entry. Any further keys are checked just before
/// the transaction, but are not watched.
const WATCHED_MAX: usize = 4000;

/// After this many conflicts, keys that do not exist are no longer watched. Deleting an unrelated key can trigger the
/// watch on a missing key, so a steady stream of deletions would otherwise block the import forever.
const CONFLICTS_MAX: u32 = 3;

/// Why a change was not copied, or was copied only in part.
#[derive(Clone, Debug)]
pub(crate) enum Loss {
    /// A client has written one of the change's keys on the store.
    WrittenByClient,
    /// The change would replace a database or library that clients have written to.
    UndoesWrites,
    /// The change would flush or swap a database that may hold keys from elsewhere.
    AffectsOtherKeys,
    /// The store rejected the command with this error reply.
    Rejected(String),
}

impl fmt::Display for Loss {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(match self {
            Self::WrittenByClient => {
                "a client has written it on the Redis-compatible store, and that write is kept"
            }
            Self::UndoesWrites => {
                "it would undo what clients have written on the Redis-compatible store"
            }
            Self::AffectsOtherKeys => {
                "it could affect keys of the Redis-compatible store that are not from this source"
            }
            Self::Rejected(text) => text,
        })
    }
}

/// The state of the store just after `WATCH`.
struct Observation {
    states: Vec<KeyState>,
    bookmark_text: Option<String>,
    bookmark_revision: u64,
}

/// Maps each key to whether it may hold a stream.
type Keys = BTreeMap<Key, bool>;

/// One attempt to write changes.
#[derive(Debug, Default)]
struct Plan {
    /// For each change, the part that is sent to the store.
    sent: Vec<Option<Change>>,
    /// For each change, the reason why it is not fully copied, if any.
    losses: Vec<Option<Loss>>,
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
    /// Writes the changes and the replication position in one transaction. Returns one entry per change, which is
    /// `None` unless the change was lost.
    pub(crate) async fn write(
        &mut self,
        changes: &[Change],
        position: &str,
    ) -> CommandResult<Vec<Option<Loss>>> {
        let mut refused = self.refuse_broad_changes(changes).await?;
        let keys = self.keys_of(changes);
        let text = self.next_bookmark_text(position);
        let mut plan = Plan::default();
        let mut conflicts = 0;
        let deadline = Target::deadline();
        let mut watched: Vec<&Key> = keys.keys().collect();

        let (states, revision) = loop {
            let Observation { states, bookmark_text, bookmark_revision } =
                self.watch(&keys, &watched).await?;
            if bookmark_text.as_ref() == Some(&text) {
                // The previous attempt committed, and only its replies were lost.
                break (states, bookmark_revision);
            }
            if bookmark_text.is_some() && bookmark_text != self.bookmark_text {
                let message = "Another import is copying the same source into the Redis-compatible store. Wait for it \
                               to finish.";
                return Err(CommandError::new(Exit::Refused, message));
            }

            let lost = self.find_authors(&keys, &states).await?;
            plan = self.plan(changes, &refused, &lost);
            let (commands, indexes) = self.transaction(&plan, &keys, position, &text);
            match self.target.transact(commands, deadline).await? {
                Outcome::Done(replies) => {
                    break self.read_results(replies, &indexes, &keys, &mut plan)?;
                }
                Outcome::Refused(errors) => {
                    // Retry without the rejected changes. A rejected bookkeeping command ends the import.
                    for (index, reply) in errors {
                        let Some(change) = indexes.iter().position(|sent| *sent == Some(index))
                        else {
                            return Err(super::refusal(&reply));
                        };
                        refused[change] = reply.error().map(|text| Loss::Rejected(text.to_owned()));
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

        // Only a resumable import needs the revisions in its bookmark.
        if Position::parse(position).is_some() {
            self.continue_sweep(revision).await?;
        }
        Ok(plan.losses)
    }

    /// Returns, for each key that differs from the source, whether a client has written or deleted it. `is_settled`
    /// means that no change to these keys is in flight.
    pub(crate) async fn written_by_clients(
        &mut self,
        keys: &[Key],
        is_settled: bool,
    ) -> CommandResult<Vec<bool>> {
        let states = self.read_states(keys).await?;
        let removals = self.read_removals().await?;
        let has_evicted = removals.evicted != self.removals.evicted;
        // If the import has skipped nothing, then even keys that are missing from the ledger were copied.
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

    /// Builds the bookmark's next value. The process id and serial number make it unique to one transaction.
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

    /// Refuses flushes, swaps and `FUNCTION` commands that would destroy data that this import did not write.
    async fn refuse_broad_changes(
        &mut self,
        changes: &[Change],
    ) -> CommandResult<Vec<Option<Loss>>> {
        let mut refused = Vec::with_capacity(changes.len());
        for change in changes {
            let is_foreign = change.is(&["function"]) && self.meets_foreign_library(change).await?;
            let mut reason = is_foreign.then_some(Loss::UndoesWrites);
            for database in change.whole_databases() {
                if reason.is_none() && database <= BOOKMARK_DATABASE {
                    reason = self.find_reason_to_spare(database).await?;
                }
            }
            refused.push(reason);
        }
        Ok(refused)
    }

    /// Returns the reason why a database must not be flushed or swapped, or `None` if doing so is safe.
    async fn find_reason_to_spare(&mut self, database: u64) -> CommandResult<Option<Loss>> {
        // The import of another shard can write to any database at any time.
        if self.is_one_shard {
            return Ok(Some(Loss::AffectsOtherKeys));
        }

        let mut cursor = Some("0".to_owned());
        while let Some(mut keys) = self.next_page(database, &mut cursor).await? {
            keys.retain(|key| !is_bookmark(key));
            for (key, state) in keys.iter().zip(self.read_states(&keys).await?) {
                if self.ledger.author(key, state) == Author::Client {
                    return Ok(Some(Loss::UndoesWrites));
                }
                if self.has_earlier_keys && !self.ledger.contains(key) {
                    return Ok(Some(Loss::AffectsOtherKeys));
                }
            }
        }
        Ok(None)
    }

    /// Watches the keys in `watched` and the bookmark, and then reads the state of all `keys` and of the bookmark.
    async fn watch(&mut self, keys: &Keys, watched: &[&Key]) -> CommandResult<Observation> {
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
        let bookmark_text = replies.nth(1).map(|text| text.text()).filter(|text| !text.is_empty());
        let bookmark_revision = replies.next().map_or(0, |revision| revision.count());
        Ok(Observation { states, bookmark_text, bookmark_revision })
    }

    /// Records which keys clients have written. Returns the keys that may have expired or been evicted on the store.
    async fn find_authors<'k>(
        &mut self,
        keys: &'k Keys,
        states: &[KeyState],
    ) -> CommandResult<Vec<&'k Key>> {
        let mut lost = Vec::new();
        let mut removals_and_time = None;
        for (key, state) in keys.keys().zip(states) {
            let author = self.ledger.author(key, *state);

            // The store's counters and clock are read only if a key has disappeared, and at most once.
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

    /// Decides which part of each change to send. `lost` is the sorted result of [`Self::find_authors`].
    fn plan(&self, changes: &[Change], refused: &[Option<Loss>], lost: &[&Key]) -> Plan {
        let mut plan = Plan::default();
        for (change, refusal) in changes.iter().zip(refused) {
            if refusal.is_some() {
                plan.sent.push(None);
                plan.losses.push(refusal.clone());
            } else {
                let remainder = change.without_client_keys(|key| self.ledger.is_by_client(key));
                plan.sent.push(remainder.change);
                plan.losses.push(remainder.is_loss.then_some(Loss::WrittenByClient));
            }

            // A change that reads a missing or stale value gives a wrong result, so all its keys are copied again.
            let keys = change.keys();
            let is_stale = |key: &Key| lost.binary_search(&key).is_ok() || self.stale.contains(key);
            if !change.is_deletion() && !change.is(&["restore"]) && keys.iter().any(is_stale) {
                let is_new =
                    |key: &Key| !self.stale.contains(key) && !self.ledger.is_by_client(key);
                keys.into_iter().filter(is_new).for_each(|key| self.stale.add(key));
            }
        }
        plan
    }

    /// The commands of a transaction, and for each change the index of its command.
    fn transaction(
        &self,
        plan: &Plan,
        keys: &Keys,
        position: &str,
        text: &str,
    ) -> (Vec<Args>, Vec<Option<usize>>) {
        let mut commands = vec![args(&["importing", &super::KEEP_SECONDS.to_string(), position])];

        // `SWAPDB` could otherwise carry the bookmark into another database.
        if plan.sent.iter().flatten().any(|change| change.is(&["swapdb"])) {
            commands.extend([select(BOOKMARK_DATABASE), vec!["del".into(), self.bookmark.clone()]]);
        }

        let mut indexes = Vec::new();
        let mut selected = None;
        for change in &plan.sent {
            let Some(change) = change else {
                indexes.push(None);
                continue;
            };
            if selected.replace(change.database) != Some(change.database) {
                commands.push(select(change.database));
            }
            indexes.push(Some(commands.len()));
            commands.push(change.command.clone());
        }

        let mut bookmark = args(&["set", "", text, "ex", BOOKMARK_SECONDS]);
        bookmark[1] = self.bookmark.clone();
        commands.extend([select(BOOKMARK_DATABASE), bookmark, args(&["revision"])]);
        add_state_reads(keys, &mut commands);
        (commands, indexes)
    }

    /// Records the changes that the store rejected. Returns the states of the keys, and the revision of the
    /// transaction.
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

            // An error on a stale key does not matter, because the key will be copied again. The exception is an error
            // in the `RESTORE` that makes that copy.
            if change.is(&["restore"]) || !change.keys().iter().any(|key| self.stale.contains(key))
            {
                *loss = Some(Loss::Rejected(text.to_owned()));
            }
        }

        // The transaction ends with `REVISION` and the state reads.
        let mut reads = Vec::new();
        add_state_reads(keys, &mut reads);
        let mut last = replies.drain(replies.len().saturating_sub(reads.len() + 1)..);
        let revision = last.next().map_or(0, |revision| revision.count());
        Ok((self.parse_states(keys, &mut last), revision))
    }

    /// Records the effects of a committed transaction in the ledger.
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
            // If the replies were lost, the states were read later and may include a client's write.
            if state.revision > revision {
                self.ledger.record_client(key);
            }
            has_written |= state.revision == revision;
            has_merged |= state.revision == revision && self.ledger.is_by_client(key);
            self.ledger.record(key, state);
        }

        // If this transaction appended to a key that a client has written, its revision is not recorded as the import's
        // own. A resumed import would otherwise conclude that it may overwrite that key.
        if has_written && !has_merged {
            self.ledger.own.add(revision);
        }
    }

    /// Reads the states of keys, and returns them in the order of `keys`.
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

    /// Parses the replies to the commands of [`add_state_reads`].
    pub(super) fn parse_states(
        &self,
        keys: &Keys,
        replies: &mut impl Iterator<Item = Reply>,
    ) -> Vec<KeyState> {
        let mut selected = None;
        let state = |((database, _), may_be_stream): (&Key, &bool)| {
            if selected.replace(*database) != Some(*database) {
                // Skip the reply to `SELECT`.
                replies.next();
            }
            let revision = replies.next().map_or(0, |revision| revision.count());
            let expires_ms = replies.next().map_or(0, |date| date.count());
            let groups = if *may_be_stream { replies.next() } else { None };
            KeyState {
                revision,
                expires_ms,
                groups: groups.and_then(|groups| self.ledger.hash_groups(groups)),
            }
        };
        keys.iter().map(state).collect()
    }
}
