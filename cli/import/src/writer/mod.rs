//! [`Writer`]: all writes of an import to the store, from the first to those that clean up.
//!
//! ```text
//!   inspect ─▶ begin ─▶ restore, write, renew ... ─▶ end, or abort
//!   reads only   └──── the store keeps expired keys ────┘
//! ```
//! The store keeps expired keys for a few seconds at a time (`IMPORTING`), so they expire again even if the import is
//! killed. The position has to last longer, so it is the value of a key, the bookmark:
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

pub(crate) use self::guard::WRITTEN_BY_CLIENT;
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

/// For how long the store keeps expired keys, and how often that is renewed.
const KEEP_SECONDS: u64 = 10;
pub(crate) const RENEW_INTERVAL: Duration = Duration::from_secs(2);

/// The bookmark of an import is in the last database. Its name ends with the source, since several can run at once.
const BOOKMARK_DATABASE: u64 = DATABASES as u64 - 1;
const BOOKMARK_PREFIX: &str = "archipel:import:";
const BOOKMARK_SECONDS: &str = "3600";

/// Writes to the store.
pub(crate) struct Writer<'i> {
    target: Target,
    report: &'i Report,
    stale: &'i StaleKeys,
    pub(crate) ledger: Ledger,
    /// The libraries as the import has left them.
    pub(crate) libraries: Libraries,
    found: Found,
    /// The option `--existing`, once the store may have been changed.
    begun: Option<Existing>,
    bookmark: Bytes,
    /// The value that the bookmark had after the last transaction.
    bookmark_text: Option<String>,
    position: String,
    serial: u64,
    /// The store's counters at the beginning.
    removals: Removals,
    /// True if an earlier run of this import has not copied everything up to its position.
    has_inherited_gaps: bool,
    /// True while changes may refer to keys that expired here during an interruption.
    pub(crate) is_catching_up: bool,
    /// True if the store is also for the keys of other shards.
    pub(crate) is_one_shard: bool,
    /// True if the store has kept keys from before the import.
    has_earlier_keys: bool,
    sweep: Option<Sweep>,
}

/// What the store had before the import.
#[derive(Debug, Default)]
struct Found {
    keys: u64,
    libraries: Libraries,
}

/// How many keys the store has removed by itself.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct Removals {
    expired: u64,
    evicted: u64,
}

/// True for the bookmark of any import.
pub(crate) fn is_bookmark((database, name): &Key) -> bool {
    *database == BOOKMARK_DATABASE && name.starts_with(BOOKMARK_PREFIX.as_bytes())
}

impl<'i> Writer<'i> {
    /// `source` names what is copied.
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

    /// Reads the store without changing it. Returns how many keys it has, and the position of an interrupted import.
    /// Without `accepts_any`, that is only the one whose bookmark has the name of this source.
    pub(crate) async fn inspect(
        &mut self,
        accepts_any: bool,
    ) -> CommandResult<(u64, Option<String>)> {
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
        // The source may have another address now. It decides by the position whether it is the same.
        if accepts_any && let [only] = &bookmarks[..] {
            self.bookmark = only.clone();
        }
        let reads = [select(BOOKMARK_DATABASE), vec!["get".into(), self.bookmark.clone()]];
        let text = self.target.call_all(&reads).await?[1].text();
        self.bookmark_text = (!text.is_empty()).then_some(text);
        let position = match (&self.bookmark_text, &importing[..]) {
            (Some(text), _) => text.split('|').next().map(str::to_owned),
            // Earlier versions have no bookmark, and keep expired keys for an hour.
            (None, [seconds, position]) if accepts_any && seconds.count() > KEEP_SECONDS => {
                Some(position.text())
            }
            (None, _) => None,
        };
        Ok((keys, position))
    }

    /// Names the bookmark for people, if the store has it.
    pub(crate) fn describe_bookmark(&self) -> Option<String> {
        let name = String::from_utf8_lossy(&self.bookmark);
        self.bookmark_text
            .as_ref()
            .map(|_| format!("the key {name} in database {BOOKMARK_DATABASE}"))
    }

    /// True if the store has something that a failed import could not bring back.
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

    /// Makes the first changes to the store, for an import from the beginning.
    pub(crate) async fn begin(&mut self, existing: Existing) -> CommandResult<()> {
        self.begun = Some(existing);
        self.has_earlier_keys = existing == Existing::Replace && self.has_found_keys();
        self.remove_bookmark().await?;
        self.mark_unfinished().await?;
        let revision = self.read_baseline().await?;
        self.ledger = Ledger::new(OwnRevisions::through(revision), false);
        Ok(())
    }

    /// Sets a bookmark before the first key, so that the next import recognizes a partial copy. It does not expire,
    /// because the keys of a snapshot do not renew it. If the store refuses it, it also refuses those, and says why.
    async fn mark_unfinished(&mut self) -> CommandResult<()> {
        let set = vec!["set".into(), self.bookmark.clone(), IN_SNAPSHOT.into()];
        let replies = self.target.call_all(&[select(BOOKMARK_DATABASE), set]).await?;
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
        // The bookmark cannot contain the revision of its own transaction.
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

    /// Makes the store keep expired keys, and reads what later states are compared with. Returns the store's revision.
    async fn read_baseline(&mut self) -> CommandResult<u64> {
        self.renew().await?;
        self.removals = self.read_removals().await?;
        self.libraries = self.read_libraries().await?;
        Ok(self.call(args(&["revision"])).await?.count())
    }

    /// Makes the store keep expired keys for some more seconds, if the import has begun.
    pub(crate) async fn renew(&mut self) -> CommandResult<()> {
        if self.begun.is_some() {
            self.call(self.renewal()).await?;
        }
        Ok(())
    }

    fn renewal(&self) -> Args {
        args(&["importing", &KEEP_SECONDS.to_string(), &self.position])
    }

    /// Sends `RESTORE` commands of the snapshot, whatever the store has under their keys. Returns their replies.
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
        // Clients have not switched yet, so nothing up to here has to be spared.
        self.ledger.own.confirm(states.iter().map(|state| state.revision).max().unwrap_or(0));
        Ok(results)
    }

    /// Ends an import that has succeeded.
    pub(crate) async fn end(&mut self) -> CommandResult<()> {
        self.remove_bookmark().await?;
        self.call(args(&["importing", "0"])).await.map(drop)
    }

    /// Cleans up after a failure, and returns what it has left of the import, in sentences. `is_complete` says that all
    /// keys were copied, so clients may have switched. `None` if it has changed nothing.
    pub(crate) async fn abort(&mut self, is_complete: bool, can_resume: bool) -> Option<String> {
        let existing = self.begun?;
        self.target.give_up_early();
        let keys = self.found.keys;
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
                "The Redis-compatible store could not be cleaned up, so it keeps the keys that were copied. They \
                 expire again after {KEEP_SECONDS} seconds."
            ),
            Ok(()) if is_complete && can_resume => format!(
                "The Redis-compatible store keeps the keys that were copied, and keys expire there again. For an \
                 hour, the key {} in database {BOOKMARK_DATABASE} says where the import can continue.",
                String::from_utf8_lossy(&self.bookmark)
            ),
            Ok(()) if removes_copy => {
                "What was copied is removed from the Redis-compatible store.".to_owned()
            }
            Ok(()) => {
                "The Redis-compatible store keeps the keys that were copied, and keys expire there again."
                    .to_owned()
            }
        };
        Some(match existing {
            Existing::Delete if keys > 0 => {
                format!("{left} The {keys} keys that it had before are deleted.")
            }
            Existing::Replace if keys > 0 => {
                format!("{left} Its own keys of the same names are overwritten.")
            }
            _ => left,
        })
    }

    /// Deletes the keys that the import has written, and brings back the libraries that the store had.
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

    /// The next keys of a database; `None` behind the last ones.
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

    /// Sends a command that the store must not refuse.
    async fn call(&mut self, command: Args) -> CommandResult<Reply> {
        match self.target.call(command).await? {
            reply @ Reply::Error(_) => Err(refusal(&reply)),
            reply => Ok(reply),
        }
    }
}
