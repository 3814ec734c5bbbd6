//! [`Writer`]: performs all writes of an import to the store, including the cleanup.
//!
//! ```text
//!   inspect ─▶ begin ─▶ restore, write, renew ... ─▶ end, or abort
//!   reads only   └──── the store keeps expired keys ────┘
//! ```
//! `IMPORTING` suspends expiry on the store for only a few seconds at a time, so expiry resumes even if the import is
//! killed. The replication position must last longer, so it is saved in a key, the bookmark:
//!
//! ```text
//!   position | revisions in which only the import wrote | true if nothing is missing
//!            | true if the store has kept earlier keys | its evictions before the import | serial number
//! ```

mod functions;
mod guard;
mod sweep;

use std::{collections::BTreeMap, time::Duration};

use bytes::Bytes;
use store::DATABASES;

pub(crate) use self::guard::Loss;
use command::exit::CommandResult;
use resp::Reply;

use self::sweep::Sweep;
use crate::{
    change::Change,
    ledger::{Author, Key, KeyState, Ledger, OwnRevisions},
    libraries::{self, Libraries},
    options::Existing,
    report::Report,
    snapshot::IN_SNAPSHOT,
    stale::StaleKeys,
    target::{Args, Target, args, refusal, select},
};

/// How long one `IMPORTING` command suspends expiry, and how often the command is repeated.
const KEEP_SECONDS: u64 = 10;
pub(crate) const RENEW_INTERVAL: Duration = Duration::from_secs(2);

/// Bookmarks are stored in the last database. A bookmark's name includes the source, because several imports can run at
/// once.
const BOOKMARK_DATABASE: u64 = DATABASES as u64 - 1;
const BOOKMARK_PREFIX: &str = "archipel:import:";
const BOOKMARK_SECONDS: &str = "3600";

/// Writes to the store.
pub(crate) struct Writer<'i> {
    target: Target,
    report: &'i Report,
    stale: &'i StaleKeys,
    pub(crate) ledger: Ledger,
    /// The store's libraries after the import's last write.
    pub(crate) libraries: Libraries,
    found: Found,
    /// The value of `--existing`, or `None` as long as the import has not changed the store.
    begun: Option<Existing>,
    bookmark: Bytes,
    /// The value that the bookmark had after the last transaction.
    bookmark_text: Option<String>,
    position: String,
    serial: u64,
    /// The store's expiry and eviction counters when the import began.
    removals: Removals,
    /// True if an earlier run of this import left out some data from before its saved position.
    has_inherited_gaps: bool,
    /// True while changes may refer to keys that expired on the store while the import was interrupted.
    pub(crate) is_catching_up: bool,
    /// True if other shards are imported into the same store.
    pub(crate) is_one_shard: bool,
    /// True if the store has kept keys from before the import.
    has_earlier_keys: bool,
    sweep: Option<Sweep>,
}

/// The result of [`Writer::inspect`].
pub(crate) struct Inspection {
    /// The number of keys in the store, not counting bookmarks.
    pub(crate) keys: u64,
    /// The saved position of an interrupted import.
    pub(crate) interrupted: Option<String>,
}

/// What the store had before the import.
#[derive(Debug, Default)]
struct Found {
    keys: u64,
    libraries: Libraries,
}

/// How many keys the store has removed through expiry and eviction.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct Removals {
    expired: u64,
    evicted: u64,
}

/// True for the bookmark of any import.
pub(crate) fn is_bookmark(key: &Key) -> bool {
    let (database, name) = key;
    *database == BOOKMARK_DATABASE && name.starts_with(BOOKMARK_PREFIX.as_bytes())
}

impl<'i> Writer<'i> {
    /// Creates a writer whose bookmark is named after `source`.
    pub(crate) fn new(
        target: Target,
        source: &str,
        report: &'i Report,
        stale: &'i StaleKeys,
    ) -> Self {
        Self {
            target,
            report,
            stale,
            ledger: Ledger::default(),
            libraries: Libraries::new(),
            found: Found::default(),
            begun: None,
            bookmark: format!("{BOOKMARK_PREFIX}{source}").into(),
            bookmark_text: None,
            position: IN_SNAPSHOT.to_owned(),
            serial: 0,
            removals: Removals::default(),
            has_inherited_gaps: false,
            is_catching_up: false,
            is_one_shard: false,
            has_earlier_keys: false,
            sweep: None,
        }
    }

    /// Counts the store's keys and looks for an interrupted import, without changing anything. With `accepts_any`, the
    /// store's only bookmark is used even if it is named after another source.
    pub(crate) async fn inspect(&mut self, accepts_any: bool) -> CommandResult<Inspection> {
        let importing = self.call(args(&["importing"])).await?.items();
        let count = |database| [select(database), args(&["dbsize"])];
        let counts: Vec<Args> = (0..u64::from(DATABASES)).flat_map(count).collect();
        let keys: u64 = self.target.call_all(&counts).await?.iter().map(Reply::count).sum();

        let mut cursor = Some("0".to_owned());
        let mut bookmarks = Vec::new();
        while let Some(page) = self.next_page(BOOKMARK_DATABASE, &mut cursor).await? {
            bookmarks.extend(page.into_iter().filter(is_bookmark).map(|(_, name)| name));
        }
        let keys = keys.saturating_sub(bookmarks.len() as u64);
        self.found = Found { keys, libraries: self.read_libraries().await? };

        // The source's address may have changed. A different server would not accept the saved replication id.
        if accepts_any && let [only] = &bookmarks[..] {
            self.bookmark = only.clone();
        }
        let reads = [select(BOOKMARK_DATABASE), vec!["get".into(), self.bookmark.clone()]];
        let text = self.target.call_all(&reads).await?[1].text();
        self.bookmark_text = (!text.is_empty()).then_some(text);

        let interrupted = match (&self.bookmark_text, &importing[..]) {
            (Some(text), _) => text.split('|').next().map(str::to_owned),
            // Earlier versions of the import write no bookmark. They suspend expiry for an hour, which is how they are
            // recognized.
            (None, [seconds, position]) if accepts_any && seconds.count() > KEEP_SECONDS => {
                Some(position.text())
            }
            (None, _) => None,
        };
        Ok(Inspection { keys, interrupted })
    }

    /// Describes the bookmark for an error message, if the bookmark exists.
    pub(crate) fn describe_bookmark(&self) -> Option<String> {
        let name = String::from_utf8_lossy(&self.bookmark);
        self.bookmark_text
            .as_ref()
            .map(|_| format!("the key {name} in database {BOOKMARK_DATABASE}"))
    }

    /// True if the store held keys before the import.
    const fn has_found_keys(&self) -> bool {
        self.found.keys > 0
    }

    /// Fails if some node is too old for hash fields that expire.
    pub(crate) async fn require_expiring_fields(&mut self) -> CommandResult<()> {
        self.call(args(&["hpttl", BOOKMARK_PREFIX, "fields", "1", "any"])).await.map(drop)
    }

    /// Deletes all keys and functions, before the writers of all shards begin.
    pub(crate) async fn delete_all(&mut self) -> CommandResult<()> {
        self.begun = Some(Existing::Delete);
        let keys = self.found.keys;
        self.report.say(&format!("Deleting the {keys} keys that the Redis-compatible store has."));
        self.call(args(&["flushall"])).await?;
        self.call(args(&["function", "flush"])).await.map(drop)
    }

    /// Prepares the store for a fresh import.
    pub(crate) async fn begin(&mut self, existing: Existing) -> CommandResult<()> {
        self.begun = Some(existing);
        self.has_earlier_keys = existing == Existing::Replace && self.has_found_keys();
        self.remove_bookmark().await?;
        self.mark_unfinished().await?;
        let revision = self.read_baseline().await?;
        self.ledger = Ledger::new(OwnRevisions::through(revision), false);
        Ok(())
    }

    /// Writes a bookmark before the first key, so that a later import can recognize a partial copy. This bookmark has
    /// no expiry, because copying the snapshot does not renew it.
    async fn mark_unfinished(&mut self) -> CommandResult<()> {
        let set = vec!["set".into(), self.bookmark.clone(), IN_SNAPSHOT.into()];
        let replies = self.target.call_all(&[select(BOOKMARK_DATABASE), set]).await?;

        // An error can be ignored here: the store will also reject the first key, and that error is reported.
        self.bookmark_text = replies[1].error().is_none().then(|| IN_SNAPSHOT.to_owned());
        Ok(())
    }

    /// Continues an interrupted import. Returns true if keys may have expired since.
    pub(crate) async fn resume(&mut self, position: String) -> CommandResult<bool> {
        self.begun = Some(Existing::Refuse);
        self.position = position;
        let replies = self.target.call_all(&[args(&["importing"]), self.renewal()]).await?;
        let revision = self.read_baseline().await?;

        let text = self.bookmark_text.clone().unwrap_or_default();
        let parts: Vec<&str> = text.split('|').collect();
        let own = parts.get(1).and_then(|own| OwnRevisions::parse(own));
        let mut own = own.unwrap_or_else(|| OwnRevisions::through(revision));
        // Add the revision of the transaction that wrote the bookmark, which the bookmark itself cannot contain.
        let bookmark = (BOOKMARK_DATABASE, self.bookmark.clone());
        own.add(self.read_states(&[bookmark]).await?[0].revision);
        self.ledger = Ledger::new(own, true);
        self.has_inherited_gaps = parts.get(2) != Some(&"true");
        self.has_earlier_keys = parts.get(3) == Some(&"true");
        if let Some(evicted) = parts.get(4).and_then(|count| count.parse().ok()) {
            self.removals.evicted = evicted;
        }
        Ok(replies[0] == Reply::Nothing)
    }

    /// Suspends expiry, and records the store's initial counters and libraries. Returns the store's revision.
    async fn read_baseline(&mut self) -> CommandResult<u64> {
        self.renew().await?;
        self.removals = self.read_removals().await?;
        self.libraries = self.read_libraries().await?;
        Ok(self.call(args(&["revision"])).await?.count())
    }

    /// Extends the suspension of expiry on the store, if the import has begun.
    pub(crate) async fn renew(&mut self) -> CommandResult<()> {
        if self.begun.is_some() {
            self.call(self.renewal()).await?;
        }
        Ok(())
    }

    fn renewal(&self) -> Args {
        args(&["importing", &KEEP_SECONDS.to_string(), &self.position])
    }

    /// Sends the snapshot's `RESTORE` commands, which overwrite existing keys unconditionally. Returns their replies.
    pub(crate) async fn restore(
        &mut self,
        database: u64,
        commands: Vec<Args>,
    ) -> CommandResult<Vec<Reply>> {
        let mut keys = BTreeMap::new();
        let mut all = vec![self.renewal(), select(database)];
        let count = commands.len();
        for command in commands {
            let change = Change { database, command };
            keys.insert((database, change.command[1].clone()), change.may_write_stream());
            all.push(change.command);
        }
        guard::add_state_reads(&keys, &mut all);

        let mut replies = self.target.call_all(&all).await?.into_iter().skip(2);
        let results = replies.by_ref().take(count).collect();
        let states = self.parse_states(&keys, &mut replies);
        for (key, state) in keys.keys().zip(&states) {
            self.ledger.record(key, *state);
        }
        // Clients have not switched yet, so there are no client writes to protect up to this revision.
        self.ledger.own.confirm(states.iter().map(|state| state.revision).max().unwrap_or(0));
        Ok(results)
    }

    /// Ends an import that has succeeded.
    pub(crate) async fn end(&mut self) -> CommandResult<()> {
        self.remove_bookmark().await?;
        self.call(args(&["importing", "0"])).await.map(drop)
    }

    /// Cleans up after a failure. Returns a description of the store's state for the user, or `None` if the store was
    /// never changed. `is_complete` means that all keys were copied, so clients may have switched.
    pub(crate) async fn abort(&mut self, is_complete: bool, can_resume: bool) -> Option<String> {
        let existing = self.begun?;
        self.target.give_up_early();
        let keys = self.found.keys;

        // A partial copy is removed only if it is not mixed with keys from before the import.
        let removes_copy = !is_complete && (keys == 0 || existing == Existing::Delete);
        let cleanup = async {
            self.call(args(&["importing", "0"])).await?;
            if removes_copy {
                self.remove_copy().await?;
            }
            if is_complete && can_resume { Ok(()) } else { self.remove_bookmark().await }
        };

        let left = match cleanup.await {
            Err(_) => format!(
                "The Redis-compatible store could not be cleaned up, so it keeps the keys that were copied. Key \
                 expiry resumes after {KEEP_SECONDS} seconds."
            ),
            Ok(()) if is_complete && can_resume => format!(
                "The Redis-compatible store keeps the keys that were copied, and key expiry has resumed. The \
                 import can continue within an hour: its position is saved in the key {} in database \
                 {BOOKMARK_DATABASE}.",
                String::from_utf8_lossy(&self.bookmark)
            ),
            Ok(()) if removes_copy => {
                "The copied data was removed from the Redis-compatible store.".to_owned()
            }
            Ok(()) => {
                "The Redis-compatible store keeps the keys that were copied, and key expiry has resumed."
                    .to_owned()
            }
        };

        Some(match existing {
            Existing::Delete if keys > 0 => {
                format!("{left} The {keys} keys that it had before the import were deleted.")
            }
            Existing::Replace if keys > 0 => {
                format!("{left} Existing keys with the same names were overwritten.")
            }
            _ => left,
        })
    }

    /// Deletes the keys that the import has written, and restores the store's original libraries.
    async fn remove_copy(&mut self) -> CommandResult<()> {
        for database in 0..u64::from(DATABASES) {
            let mut cursor = Some("0".to_owned());
            while let Some(keys) = self.next_page(database, &mut cursor).await? {
                let states = self.read_states(&keys).await?;
                let is_copy = |(key, state): &(&Key, KeyState)| {
                    self.ledger.contains(key) && self.ledger.author(key, *state) == Author::Import
                };
                let mut delete = args(&["del"]);
                delete
                    .extend(keys.iter().zip(states).filter(is_copy).map(|(key, _)| key.1.clone()));
                if delete.len() > 1 {
                    self.target.call_all(&[select(database), delete]).await?;
                }
            }
        }

        // Leave the libraries alone if a client has changed them since the import's last write.
        if self.libraries != self.found.libraries && self.read_libraries().await? == self.libraries
        {
            let payload =
                rdb::seal(rdb::encode_libraries(self.found.libraries.iter().map(|code| &code[..])));
            self.call(vec!["function".into(), "restore".into(), payload.into(), "flush".into()])
                .await?;
        }
        Ok(())
    }

    async fn remove_bookmark(&mut self) -> CommandResult<()> {
        self.bookmark_text = None;
        let delete = vec!["del".into(), self.bookmark.clone()];
        self.target.call_all(&[select(BOOKMARK_DATABASE), delete]).await.map(drop)
    }

    /// Scans the next page of keys in a database. Returns `None` after the last page.
    async fn next_page(
        &mut self,
        database: u64,
        cursor: &mut Option<String>,
    ) -> CommandResult<Option<Vec<Key>>> {
        let Some(from) = cursor.take() else {
            return Ok(None);
        };
        let (next, names) = self.target.scan(database, &from).await?;
        *cursor = (next != "0").then_some(next);
        Ok(Some(names.into_iter().map(|name| (database, name)).collect()))
    }

    /// The libraries that the store has now.
    pub(crate) async fn read_libraries(&mut self) -> CommandResult<Libraries> {
        libraries::read(&mut self.target).await?.map_err(|text| refusal(&Reply::Error(text)))
    }

    async fn read_removals(&mut self) -> CommandResult<Removals> {
        let info = self.call(args(&["info", "stats"])).await?.text();
        let field =
            |name| info.lines().find_map(|line| line.strip_prefix(name)?.trim().parse().ok());
        Ok(Removals {
            expired: field("expired_keys:").unwrap_or(0),
            evicted: field("evicted_keys:").unwrap_or(0),
        })
    }

    /// The store's time, in milliseconds since 1970.
    async fn read_time_ms(&mut self) -> CommandResult<u64> {
        let time = self.call(args(&["time"])).await?.items();
        let part = |index| time.get(index).and_then(|part: &Reply| part.text().parse::<u64>().ok());
        Ok(part(0).unwrap_or(0) * 1000 + part(1).unwrap_or(0) / 1000)
    }

    /// Sends a command, and treats an error reply as a failure of the import.
    async fn call(&mut self, command: Args) -> CommandResult<Reply> {
        match self.target.call(command).await? {
            reply @ Reply::Error(_) => Err(refusal(&reply)),
            reply => Ok(reply),
        }
    }
}
