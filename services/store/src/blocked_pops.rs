//! Clients that are blocked in `BLPOP` and similar commands. Each waits for an item that only it receives, and they are
//! served in the order of their arrival.
//!
//! ```text
//!  a pop arrives ────────────────▶ it gets its place; its first attempt takes nothing that earlier pops wait for
//!  its keys do not exist ────────▶ it waits without an entry, and a linearizable read confirms that
//!  a push at this node ──────────▶ one log entry: the push, then the pops that wait for its keys, in their order
//!  an item from another node ────▶ the service sees it in the tables, and submits the pops that can take it
//! ```
//! So no other client can see or take an item between the push and a pop that waits at the same node.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{
        Arc, Mutex, MutexGuard, PoisonError,
        atomic::{AtomicBool, AtomicUsize, Ordering},
    },
};

use bytes::Bytes;
use kernel::{FatalError, ReadView};
use service::RequestError;
use store::{
    Batch, CommandArgs, WatchedKey,
    commands::{CommandSpec, lookup_command},
};
use tokio::sync::oneshot;

use super::{
    Write,
    wakeups::{DatabaseKey, Wakeups},
};

/// The most pops that are submitted together.
pub(super) const POPS_MAX: usize = 256;

/// Commands that can add items to a key although they need no memory.
const MOVES: [&str; 4] = ["rename", "renamenx", "move", "swapdb"];

/// The most items that a script or a command in `MOVES` is expected to add.
const ITEMS_OF_OTHERS: usize = 16;

/// The blocked pops of a node.
#[derive(Debug)]
pub(super) struct BlockedPops {
    state: Mutex<BlockedState>,
    /// The number of pops whose clients are blocked.
    blocked: AtomicUsize,
    /// The number of pops of consumer groups.
    of_groups: AtomicUsize,
    wakeups: Arc<Wakeups>,
}

#[derive(Debug, Default)]
struct BlockedState {
    /// The pops by number, which is their arrival order.
    pops: BTreeMap<u64, BlockedPop>,
    /// The pops that wait for each key, by what they take from it.
    by_key: BTreeMap<DatabaseKey, BTreeMap<Source, BTreeSet<u64>>>,
}

#[derive(Debug)]
struct BlockedPop {
    write: Write,
    keys: Vec<DatabaseKey>,
    source: Source,
    /// The maximum number of items that the pop takes.
    count: u64,
    stage: Stage,
    /// True once it is certain that no item was available for this pop.
    is_blocked: bool,
    /// True if an item may have been withheld from later pops for this pop.
    has_claim: bool,
    /// True if the pop is withdrawn: the client waits only for the response to the entry that contains the pop.
    is_withdrawn: bool,
    sender: oneshot::Sender<Result<Bytes, RequestError>>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Stage {
    /// The client is executing the pop for the first time.
    FirstAttempt,
    Waiting,
    /// The pop is in a log entry whose response has not arrived yet.
    Submitted,
}

/// A pop that was submitted.
pub(super) type SubmittedPop = (u64, Write);

/// A client's place among the blocked pops. Dropping it gives the place up.
#[derive(Debug)]
pub(super) struct PopGuard {
    pops: Arc<BlockedPops>,
    number: u64,
    receiver: oneshot::Receiver<Result<Bytes, RequestError>>,
}

impl BlockedPops {
    pub(super) fn new(wakeups: Arc<Wakeups>) -> Self {
        Self { state: Mutex::default(), blocked: 0.into(), of_groups: 0.into(), wakeups }
    }

    fn state(&self) -> MutexGuard<'_, BlockedState> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn len(&self) -> usize {
        self.blocked.load(Ordering::Relaxed)
    }

    /// True if a pop reads for a consumer group.
    pub(super) fn has_groups(&self) -> bool {
        self.of_groups.load(Ordering::SeqCst) > 0
    }

    /// Adds a pop to the wait queue. The write consists of just the pop command.
    pub(super) fn add(
        self: &Arc<Self>,
        number: u64,
        write: Write,
        keys: Vec<DatabaseKey>,
    ) -> PopGuard {
        let (sender, receiver) = oneshot::channel();
        let (source, count) = source_of(&write[0].commands[0]);
        let mut state = self.state();
        for key in &keys {
            let sources = state.by_key.entry(key.clone()).or_default();
            sources.entry(source.clone()).or_default().insert(number);
        }
        self.of_groups.fetch_add(matches!(source, Source::Group(_)).into(), Ordering::SeqCst);
        let pop = BlockedPop {
            write,
            keys,
            source,
            count,
            stage: Stage::FirstAttempt,
            is_blocked: false,
            has_claim: false,
            is_withdrawn: false,
            sender,
        };
        assert!(state.pops.insert(number, pop).is_none(), "each pop has a number of its own");
        PopGuard { pops: Arc::clone(self), number, receiver }
    }

    /// Takes the pops that can get an item from these batches, to submit them in the same entry.
    pub(super) fn take_served_by<'b>(
        &self,
        batches: impl Iterator<Item = &'b Batch>,
    ) -> Vec<SubmittedPop> {
        if !self.wakeups.has_keys() {
            return Vec::new();
        }
        let mut state = self.state();
        let mut taken = Vec::<SubmittedPop>::new();
        batches.for_each(|batch| state.take_served_by(batch, &mut taken));
        // A pop such as BLMOVE can itself serve another one.
        let mut next = 0;
        while next < taken.len() {
            let write = Arc::clone(&taken[next].1);
            state.take_served_by(&write[0], &mut taken);
            next += 1;
        }
        taken
    }

    /// Takes the pops for which these keys have an item, in their order.
    pub(super) fn take_ready(
        &self,
        view: &ReadView,
        keys: &[DatabaseKey],
    ) -> Result<Vec<SubmittedPop>, FatalError> {
        let mut taken = Vec::new();
        for key in keys {
            let BlockedState { pops, by_key } = &mut *self.state();
            for (source, numbers) in by_key.get(key).into_iter().flatten() {
                let mut items = count_items(view, key, source)?;
                for number in numbers {
                    if items == 0 {
                        break;
                    }
                    let pop = pops.get_mut(number).expect("the index has the pops that exist");
                    // Items that a pop in flight will take are not available to other pops.
                    if items < u64::MAX {
                        items = items.saturating_sub(pop.count);
                    }
                    pop.has_claim = true;
                    taken.extend(pop.take(*number));
                }
            }
        }
        taken.sort_unstable_by_key(|(number, _)| *number);
        Ok(taken)
    }

    /// Forwards the response to a submitted pop to its client. If there was no item, the pop keeps waiting. If an item
    /// certainly existed, a `WRONGTYPE` error is forwarded too, because it means that the destination has the wrong
    /// type.
    pub(super) fn finish(
        &self,
        number: u64,
        response: Result<Bytes, RequestError>,
        had_item: bool,
    ) {
        let mut state = self.state();
        let is_served = match &response {
            Ok(reply) => !is_empty_reply(reply) && (had_item || !reply.starts_with(b"-WRONGTYPE")),
            // The pop may have taken an item.
            Err(RequestError::Unknown | RequestError::Stopped) => true,
            Err(_) => false,
        };
        if is_served || state.pops.get(&number).is_some_and(|pop| pop.is_withdrawn) {
            if let Some(pop) = self.remove(&mut state, number)
                && is_served
            {
                // The client may have just disconnected.
                let _ = pop.sender.send(response);
            }
        } else if let Some(pop) = state.pops.get_mut(&number) {
            pop.stage = Stage::Waiting;
            self.wakeups.check_keys(&pop.keys);
        }
    }

    fn remove(&self, state: &mut BlockedState, number: u64) -> Option<BlockedPop> {
        let pop = state.pops.remove(&number)?;
        for key in &pop.keys {
            let Some(sources) = state.by_key.get_mut(key) else { continue };
            if let Some(numbers) = sources.get_mut(&pop.source) {
                numbers.remove(&number);
                if numbers.is_empty() {
                    sources.remove(&pop.source);
                }
            }
            if sources.is_empty() {
                state.by_key.remove(key);
            }
        }
        self.blocked.fetch_sub(pop.is_blocked.into(), Ordering::Relaxed);
        self.of_groups.fetch_sub(matches!(pop.source, Source::Group(_)).into(), Ordering::SeqCst);
        if pop.stage != Stage::FirstAttempt {
            self.wakeups.remove(&pop.keys);
        }
        // Items that were reserved for this pop may now be available to the next pop.
        if pop.stage == Stage::FirstAttempt || pop.has_claim {
            self.wakeups.check_keys(&pop.keys);
        }
        Some(pop)
    }
}

impl BlockedPop {
    /// Takes the pop for submission, unless it is already in flight.
    fn take(&mut self, number: u64) -> Option<SubmittedPop> {
        (self.stage == Stage::Waiting).then(|| {
            self.stage = Stage::Submitted;
            (number, Arc::clone(&self.write))
        })
    }
}

impl BlockedState {
    fn take_served_by(&mut self, batch: &Batch, taken: &mut Vec<SubmittedPop>) {
        let mut database = batch.database;
        for CommandArgs(args) in &batch.commands {
            let Some(spec) = lookup_command(&args[0]) else {
                continue;
            };
            if spec.name == "select" {
                let number = args.get(1).and_then(|arg| str::from_utf8(arg).ok()?.parse().ok());
                database = number.unwrap_or(database);
            }
            if !spec.has(CommandSpec::DENY_OOM | CommandSpec::RUNS_SCRIPT)
                && !MOVES.contains(&spec.name)
            {
                continue;
            }
            for key in spec.keys_in(args) {
                // If there are more items, the service submits further pops when it sees them.
                let items = if spec.has(CommandSpec::DENY_OOM) {
                    args.len().saturating_sub(2).max(1)
                } else {
                    ITEMS_OF_OTHERS
                };
                self.take_for_key(&(database, key.clone()), spec, items, taken);
            }
        }
    }

    /// Takes the first pops that wait for a key to which a command adds items.
    fn take_for_key(
        &mut self,
        key: &DatabaseKey,
        spec: &CommandSpec,
        items: usize,
        taken: &mut Vec<SubmittedPop>,
    ) {
        let Self { pops, by_key } = self;
        let is_added = |(source, _): &(&Source, _)| match added_type(spec.name) {
            Some(added) => added == **source,
            None => !matches!(source, Source::Group(_)),
        };
        for (_, numbers) in by_key.get(key).into_iter().flatten().filter(is_added) {
            let mut items = items;
            for number in numbers {
                if items == 0 || taken.len() == POPS_MAX {
                    break;
                }
                let pop = pops.get_mut(number).expect("the index has the pops that exist");
                // A pop in its first attempt cannot be submitted again, but an item is still reserved for it, so that
                // later pops do not overtake it.
                items -= usize::from(pop.stage != Stage::Submitted);
                taken.extend(pop.take(*number));
            }
        }
    }

    /// The pops that arrived before this pop and compete for the same items of `key`.
    fn earlier(&self, number: u64, key: &DatabaseKey) -> impl Iterator<Item = &BlockedPop> {
        let numbers = &self.by_key[key][&self.pops[&number].source];
        numbers.range(..number).map(|earlier| &self.pops[earlier])
    }
}

impl PopGuard {
    /// True if an earlier pop waits for one of the keys.
    pub(super) fn has_earlier(&self) -> bool {
        let state = self.pops.state();
        let has_earlier = |key| state.earlier(self.number, key).next().is_some();
        state.pops[&self.number].keys.iter().any(has_earlier)
    }

    /// The watch conditions that keep the first attempt from taking an item that an earlier pop waits for. If a watched
    /// key does not match its condition, the store replies that there is no item.
    pub(super) fn conditions(&self, view: &ReadView) -> Result<Vec<WatchedKey>, FatalError> {
        let (keys, source) = {
            let state = self.pops.state();
            (state.pops[&self.number].keys.clone(), state.pops[&self.number].source.clone())
        };
        let mut watched = Vec::new();
        for key in keys {
            let items = count_items(view, &key, &source)?;
            let mut wanted = 0_u64;
            let wants_all = |pop: &BlockedPop| {
                wanted = wanted.saturating_add(pop.count);
                wanted >= items
            };
            if items == u64::MAX || !self.pops.state().earlier(self.number, &key).any(wants_all) {
                continue;
            }
            // A key without items is watched at its current revision, so the attempt still reports errors but takes
            // nothing.
            let revision = if items == 0 { store::key_status(view, key.0, &key.1)?.1 } else { 0 };
            watched.push(WatchedKey { database: key.0, key: key.1, revision });
        }
        Ok(watched)
    }

    /// Ends the first attempt, which has taken nothing.
    pub(super) fn block(&self) {
        let mut state = self.pops.state();
        let pop = state.pops.get_mut(&self.number).expect("only its guard removes a new pop");
        pop.stage = Stage::Waiting;
        pop.is_blocked = true;
        self.pops.blocked.fetch_add(1, Ordering::Relaxed);
        self.pops.wakeups.add(&pop.keys);
        // An item may have arrived since the command was executed.
        self.pops.wakeups.check_keys(&pop.keys);
    }

    /// Lets pushes serve the pop before it has made its first attempt. The caller must then check whether the pop's
    /// keys exist, and pass the result to [`PopGuard::end_trial`].
    pub(super) fn begin_trial(&self) {
        let mut state = self.pops.state();
        let pop = state.pops.get_mut(&self.number).expect("only its guard removes a new pop");
        pop.stage = Stage::Waiting;
        self.pops.wakeups.add(&pop.keys);
    }

    /// Returns true if the pop has to make its first attempt after all, because one of its keys exists. Otherwise its
    /// client is blocked or served, and `is_blocked` is set.
    pub(super) fn end_trial(&self, has_key: bool, is_blocked: &AtomicBool) -> bool {
        let mut state = self.pops.state();
        let Some(pop) = state.pops.get_mut(&self.number) else { return false };
        if has_key && pop.stage == Stage::Waiting {
            pop.stage = Stage::FirstAttempt;
            self.pops.wakeups.remove(&pop.keys);
            return true;
        }
        is_blocked.store(true, Ordering::SeqCst);
        pop.is_blocked = true;
        self.pops.blocked.fetch_add(1, Ordering::Relaxed);
        false
    }

    /// Takes the pop for submission, unless it is already in flight or served.
    pub(super) fn take(&self) -> Option<SubmittedPop> {
        self.pops.state().pops.get_mut(&self.number)?.take(self.number)
    }

    pub(super) async fn served(&mut self) -> Result<Bytes, RequestError> {
        (&mut self.receiver).await.unwrap_or(Err(RequestError::Unknown))
    }

    pub(super) async fn withdraw(mut self) -> Result<Option<Bytes>, RequestError> {
        {
            let mut state = self.pops.state();
            match state.pops.get_mut(&self.number) {
                Some(pop) if pop.stage == Stage::Submitted => pop.is_withdrawn = true,
                _ => drop(self.pops.remove(&mut state, self.number)),
            }
        }
        // If the pop has taken nothing, its sender is dropped, and the result is `None`.
        (&mut self.receiver).await.ok().transpose()
    }
}

impl Drop for PopGuard {
    fn drop(&mut self) {
        self.pops.remove(&mut self.pops.state(), self.number);
    }
}

/// What a pop takes from a key.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Source {
    /// Items of a list.
    List,
    /// Members of a sorted set.
    SortedSet,
    /// Entries of a stream that this consumer group has not read.
    Group(Bytes),
}

/// What a pop takes, and how many at most.
fn source_of(CommandArgs(args): &CommandArgs) -> (Source, u64) {
    match lookup_command(&args[0]) {
        Some(spec) if spec.name.starts_with("bz") => (Source::SortedSet, 1),
        Some(spec) => match spec.read_group(args) {
            Some((group, count)) => (Source::Group(group), count),
            None => (Source::List, 1),
        },
        None => (Source::List, 1),
    }
}

/// How many items a pop could take from a key. If the stream or the group is missing, the pop must return an error, so
/// it is always executed.
fn count_items(
    view: &ReadView,
    (database, key): &DatabaseKey,
    source: &Source,
) -> Result<u64, FatalError> {
    let wanted = match source {
        Source::Group(group) => {
            let unread = store::undelivered_entries(view, *database, key, group)?;
            return Ok(unread.unwrap_or(u64::MAX));
        }
        Source::List => "list",
        Source::SortedSet => "zset",
    };
    let found = store::key_items(view, *database, key)?;
    Ok(found.filter(|(kind, _)| *kind == wanted).map_or(0, |(_, items)| items))
}

/// The type of value to which a command adds items; `None` if the command name does not determine the type.
fn added_type(name: &str) -> Option<Source> {
    if name.starts_with('z') || name == "geoadd" {
        Some(Source::SortedSet)
    } else {
        (name.ends_with("push") || name.ends_with("pushx") || name.ends_with("lmove"))
            .then_some(Source::List)
    }
}

/// True if a reply says that there was no item.
#[must_use]
pub fn is_empty_reply(reply: &[u8]) -> bool {
    matches!(reply, b"*-1\r\n" | b"$-1\r\n" | b"_\r\n")
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use bytes::Bytes;
    use service::RequestError;
    use store::{Batch, CommandArgs, commands::lookup_command};

    use super::{BlockedPops, PopGuard};

    fn batch(line: &'static str) -> Batch {
        let command = CommandArgs(line.split(' ').map(Bytes::from).collect());
        Batch { commands: vec![command], ..Batch::default() }
    }

    fn add(pops: &Arc<BlockedPops>, number: u64, line: &'static str) -> PopGuard {
        let batch = batch(line);
        let args = &batch.commands[0].0;
        let keys = lookup_command(&args[0]).unwrap().source_keys(args);
        pops.add(number, Arc::new(vec![batch]), keys.into_iter().map(|key| (0, key)).collect())
    }

    fn block(pops: &Arc<BlockedPops>, number: u64, line: &'static str) -> PopGuard {
        let guard = add(pops, number, line);
        guard.block();
        guard
    }

    fn taken_by(pops: &BlockedPops, line: &'static str) -> Vec<u64> {
        pops.take_served_by([batch(line)].iter()).into_iter().map(|pop| pop.0).collect()
    }

    #[test]
    fn a_pop_in_its_first_attempt_is_not_overtaken() {
        let pops = Arc::new(BlockedPops::new(Arc::default()));
        let second = block(&pops, 2, "blpop a 0");
        let first = add(&pops, 1, "blpop a 0");
        assert!(second.has_earlier() && !first.has_earlier());
        assert!(taken_by(&pops, "rpush a 1").is_empty());
        assert_eq!(taken_by(&pops, "rpush a 1 2"), [2]);
    }

    #[test]
    fn a_push_serves_the_pops_blocked_on_its_key_in_arrival_order() {
        let pops = Arc::new(BlockedPops::new(Arc::default()));
        let mut first = block(&pops, 0, "blpop a b 0");
        let _second = block(&pops, 1, "blmove b c left left 0");
        let _third = block(&pops, 2, "blpop c 0");
        let _other = block(&pops, 3, "blpop d 0");
        assert!(taken_by(&pops, "lpop b").is_empty(), "it adds nothing");
        assert_eq!(taken_by(&pops, "rpush b 1 2"), [0, 1, 2], "the second one serves the third");
        assert!(taken_by(&pops, "rpush b 1").is_empty(), "they are already submitted");
        pops.finish(0, Ok(Bytes::from("*-1\r\n")), false);
        assert_eq!(taken_by(&pops, "rpush a 1"), [0], "it waits again");
        pops.finish(0, Ok(Bytes::from("+x\r\n")), false);
        assert_eq!(first.receiver.try_recv().unwrap().unwrap(), "+x\r\n");
        pops.finish(1, Err(RequestError::Unknown), false);
        assert_eq!(pops.len(), 2, "those that got no response");
    }

    #[test]
    fn a_push_serves_a_pop_before_its_client_counts_as_blocked() {
        let pops = Arc::new(BlockedPops::new(Arc::default()));
        let is_blocked = false.into();
        let [first, second, third] = [0, 1, 2].map(|number| add(&pops, number, "blpop a 0"));
        [&first, &second, &third].into_iter().for_each(PopGuard::begin_trial);
        assert_eq!((taken_by(&pops, "rpush a 1"), pops.len()), (vec![0], 0));
        assert!(!first.end_trial(true, &is_blocked), "it is on its way");
        assert!(second.end_trial(true, &is_blocked));
        assert!(!third.end_trial(false, &is_blocked));
        assert_eq!((taken_by(&pops, "rpush a 1 2"), pops.len()), (vec![2], 2));
        drop((first, second, third));
        assert!(pops.len() == 0 && !pops.wakeups.has_keys());
    }

    #[tokio::test]
    async fn a_pop_that_was_not_submitted_can_be_withdrawn() {
        let pops = Arc::new(BlockedPops::new(Arc::default()));
        let one = block(&pops, 0, "blpop a 0");
        assert!(one.withdraw().await.unwrap().is_none());
        let other = block(&pops, 1, "blpop a 0");
        assert_eq!(taken_by(&pops, "rpush a 1"), [1]);
        pops.finish(1, Ok(Bytes::from("+x\r\n")), false);
        assert_eq!(other.withdraw().await.unwrap().unwrap(), "+x\r\n");
        assert_eq!((pops.len(), pops.state().by_key.len()), (0, 0));
    }
}
