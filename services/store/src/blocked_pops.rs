//! Clients that are blocked in `BLPOP` and similar commands. Each waits for an item that only it receives.
//!
//! ```text
//!  a push at this node ──────────▶ one log entry: the push, then the pops that wait for its keys, in their order
//!  an item from another node ────▶ the service sees it in the tables, and submits the pops that can take it
//! ```
//! So no other client can see or take an item between the push and a pop that waits at the same node.

use std::{
    collections::{BTreeMap, BTreeSet, btree_map::Entry},
    sync::{
        Arc, Mutex, MutexGuard, PoisonError,
        atomic::{AtomicU64, AtomicUsize, Ordering},
    },
};

use bytes::Bytes;
use kernel::{FatalError, ReadView};
use service::RequestError;
use store::{
    Batch, CommandArgs,
    commands::{CommandSpec, lookup_command},
};
use tokio::sync::{Notify, oneshot};

/// The most pops that are submitted together.
const POPS_MAX: usize = 256;

/// Commands that can add items to a key although they need no memory.
const MOVES: [&str; 4] = ["rename", "renamenx", "move", "swapdb"];

/// How many items such a command or a script is expected to add at most.
const ITEMS_OF_OTHERS: usize = 16;

type DatabaseKey = (u8, Bytes);

/// The blocked pops of a node.
#[derive(Debug, Default)]
pub(super) struct BlockedPops {
    state: Mutex<BlockedState>,
    next_number: AtomicU64,
    /// The number of blocked pops. Most writes need to know only that there are none.
    count: AtomicUsize,
    /// Wakes the service when the tables may have an item for a pop.
    pub(super) changed: Notify,
}

#[derive(Debug, Default)]
struct BlockedState {
    /// By number, which is the order of their arrival.
    pops: BTreeMap<u64, BlockedPop>,
    /// The pops that wait for each key.
    by_key: BTreeMap<DatabaseKey, BTreeSet<u64>>,
}

#[derive(Debug)]
struct BlockedPop {
    batch: Batch,
    keys: Vec<DatabaseKey>,
    source: Source,
    /// How many items it takes at most.
    count: u64,
    /// True while the pop is in a log entry whose response is not known yet.
    is_submitted: bool,
    /// True if the client waits only for that response.
    is_withdrawn: bool,
    sender: oneshot::Sender<Result<Bytes, RequestError>>,
}

/// A pop that was submitted.
pub(super) type SubmittedPop = (u64, Batch);

/// A client's place among the blocked pops. Dropping it gives the place up.
#[derive(Debug)]
pub(super) struct PopGuard {
    pops: Arc<BlockedPops>,
    number: u64,
    receiver: oneshot::Receiver<Result<Bytes, RequestError>>,
}

impl BlockedPops {
    fn state(&self) -> MutexGuard<'_, BlockedState> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn len(&self) -> usize {
        self.count.load(Ordering::Relaxed)
    }

    /// Blocks a client whose command has found no item. The batch is that command.
    pub(super) fn add(self: &Arc<Self>, batch: Batch, keys: Vec<Bytes>) -> PopGuard {
        let number = self.next_number.fetch_add(1, Ordering::Relaxed);
        let (sender, receiver) = oneshot::channel();
        let keys: Vec<_> = keys.into_iter().map(|key| (batch.database, key)).collect();
        let mut state = self.state();
        for key in &keys {
            state.by_key.entry(key.clone()).or_default().insert(number);
        }
        let (source, count) = source_of(&batch.commands[0]);
        let pop = BlockedPop {
            batch,
            keys,
            source,
            count,
            is_submitted: false,
            is_withdrawn: false,
            sender,
        };
        state.pops.insert(number, pop);
        self.count.store(state.pops.len(), Ordering::Relaxed);
        drop(state);
        // An item may have arrived since the command was executed.
        self.changed.notify_one();
        PopGuard { pops: Arc::clone(self), number, receiver }
    }

    /// Takes the pops that can get an item from these commands, to submit them in the same entry.
    pub(super) fn take_served_by<'c>(
        &self,
        commands: impl Iterator<Item = (u8, &'c [CommandArgs])>,
    ) -> Vec<SubmittedPop> {
        if self.len() == 0 {
            return Vec::new();
        }
        let (mut state, mut taken) = (self.state(), Vec::<SubmittedPop>::new());
        for (database, commands) in commands {
            state.take_served_by(database, commands, &mut taken);
        }
        // A pop such as BLMOVE can itself serve another one.
        let mut next = 0;
        while next < taken.len() {
            let batch = taken[next].1.clone();
            state.take_served_by(batch.database, &batch.commands, &mut taken);
            next += 1;
        }
        taken
    }

    /// Takes the pops for which the tables have an item.
    pub(super) fn take_ready(&self, view: &ReadView) -> Result<Vec<SubmittedPop>, FatalError> {
        let (mut state, mut taken) = (self.state(), Vec::new());
        let mut left = BTreeMap::<(DatabaseKey, Source), u64>::new();
        for (number, pop) in &mut state.pops {
            for key in &pop.keys {
                let items = match left.entry((key.clone(), pop.source.clone())) {
                    Entry::Occupied(items) => items.into_mut(),
                    Entry::Vacant(entry) => {
                        let items = count_items(view, key, &pop.source)?;
                        entry.insert(items)
                    }
                };
                if *items == 0 {
                    continue;
                }
                // Items for which a pop is under way are not for others.
                if *items < u64::MAX {
                    *items = items.saturating_sub(pop.count);
                }
                if !pop.is_submitted {
                    pop.is_submitted = true;
                    taken.push((*number, pop.batch.clone()));
                }
                break;
            }
            if taken.len() == POPS_MAX {
                break;
            }
        }
        Ok(taken)
    }

    /// Passes the response to a submitted pop on to its client. If there was no item, the pop continues to wait. If it
    /// is certain that there was one, an error is also a response: the destination has another type.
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
            if let Some(pop) = state.remove(number).filter(|_| is_served) {
                // The client may have just disconnected.
                let _ = pop.sender.send(response);
            }
            self.count.store(state.pops.len(), Ordering::Relaxed);
        } else if let Some(pop) = state.pops.get_mut(&number) {
            pop.is_submitted = false;
            drop(state);
            self.changed.notify_one();
        }
    }
}

impl BlockedState {
    fn take_served_by(
        &mut self,
        mut database: u8,
        commands: &[CommandArgs],
        taken: &mut Vec<SubmittedPop>,
    ) {
        for CommandArgs(args) in commands {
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
            let added = added_type(spec.name);
            for key in spec.keys_in(args) {
                // If there are more items, the service submits further pops when it sees them.
                let items = if spec.has(CommandSpec::DENY_OOM) {
                    args.len().saturating_sub(2).max(1)
                } else {
                    ITEMS_OF_OTHERS
                };
                self.take_for_key(&(database, key.clone()), (&added, items), taken);
            }
        }
    }

    /// Takes the first pops that wait for a key to which items are added, of a type if that is known.
    fn take_for_key(
        &mut self,
        key: &DatabaseKey,
        (added, items): (&Option<Source>, usize),
        taken: &mut Vec<SubmittedPop>,
    ) {
        let Self { pops, by_key } = self;
        let room = items.min(POPS_MAX - taken.len());
        let waiting = by_key.get(key).into_iter().flatten();
        let is_waiting = |number: &&u64| {
            pops.get(number).is_some_and(|pop| {
                !pop.is_submitted
                    && match added {
                        Some(added) => *added == pop.source,
                        None => !matches!(pop.source, Source::Group(_)),
                    }
            })
        };
        let numbers: Vec<u64> = waiting.filter(is_waiting).take(room).copied().collect();
        for number in numbers {
            let pop = pops.get_mut(&number).expect("it was found above");
            pop.is_submitted = true;
            taken.push((number, pop.batch.clone()));
        }
    }

    fn remove(&mut self, number: u64) -> Option<BlockedPop> {
        let pop = self.pops.remove(&number)?;
        for key in &pop.keys {
            if let Some(waiting) = self.by_key.get_mut(key) {
                waiting.remove(&number);
                if waiting.is_empty() {
                    self.by_key.remove(key);
                }
            }
        }
        Some(pop)
    }
}

impl PopGuard {
    /// Takes the pop to submit it, unless it is on its way or served.
    pub(super) fn take(&self) -> Option<SubmittedPop> {
        let mut state = self.pops.state();
        let pop = state.pops.get_mut(&self.number).filter(|pop| !pop.is_submitted)?;
        pop.is_submitted = true;
        Some((self.number, pop.batch.clone()))
    }

    pub(super) async fn served(&mut self) -> Result<Bytes, RequestError> {
        (&mut self.receiver).await.unwrap_or(Err(RequestError::Unknown))
    }

    pub(super) async fn withdraw(mut self) -> Result<Option<Bytes>, RequestError> {
        {
            let mut state = self.pops.state();
            match state.pops.get_mut(&self.number) {
                Some(pop) if pop.is_submitted => pop.is_withdrawn = true,
                _ => drop(state.remove(self.number)),
            }
        }
        // The sender of a pop that has taken nothing is dropped.
        (&mut self.receiver).await.ok().transpose()
    }
}

impl Drop for PopGuard {
    fn drop(&mut self) {
        let mut state = self.pops.state();
        state.remove(self.number);
        self.pops.count.store(state.pops.len(), Ordering::Relaxed);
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

/// How many items a pop could take from a key. Without the stream or the group it gets an error, so it is executed in
/// any case.
fn count_items(
    view: &ReadView,
    (database, key): &DatabaseKey,
    source: &Source,
) -> Result<u64, FatalError> {
    let wanted = match source {
        Source::Group(group) => {
            let unread = store::undelivered_entries(view, *database, (key, group))?;
            return Ok(unread.unwrap_or(u64::MAX));
        }
        Source::List => "list",
        Source::SortedSet => "zset",
    };
    let found = store::key_items(view, *database, key)?;
    Ok(found.filter(|(kind, _)| *kind == wanted).map_or(0, |(_, items)| items))
}

/// The type of value to which a command adds items; nothing if that depends.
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
    use store::{Batch, CommandArgs};

    use super::BlockedPops;

    fn command(line: &'static str) -> CommandArgs {
        CommandArgs(line.split(' ').map(Bytes::from).collect())
    }

    fn block(
        pops: &Arc<BlockedPops>,
        line: &'static str,
        keys: &[&'static str],
    ) -> super::PopGuard {
        let batch = Batch { commands: vec![command(line)], ..Batch::default() };
        pops.add(batch, keys.iter().map(|key| Bytes::from(*key)).collect())
    }

    fn taken_by(pops: &BlockedPops, line: &'static str) -> Vec<u64> {
        let commands = [command(line)];
        pops.take_served_by([(0, &commands[..])].into_iter()).into_iter().map(|pop| pop.0).collect()
    }

    #[test]
    fn a_push_takes_the_pops_that_wait_for_its_key_in_their_order() {
        let pops = Arc::<BlockedPops>::default();
        let mut first = block(&pops, "blpop a b 0", &["a", "b"]);
        let _second = block(&pops, "blmove b c left left 0", &["b"]);
        let _third = block(&pops, "blpop c 0", &["c"]);
        let _other = block(&pops, "blpop d 0", &["d"]);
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

    #[tokio::test]
    async fn a_pop_that_was_not_submitted_can_be_withdrawn() {
        let pops = Arc::<BlockedPops>::default();
        let one = block(&pops, "blpop a 0", &["a"]);
        assert!(one.withdraw().await.unwrap().is_none());
        let other = block(&pops, "blpop a 0", &["a"]);
        assert_eq!(taken_by(&pops, "rpush a 1"), [1]);
        pops.finish(1, Ok(Bytes::from("+x\r\n")), false);
        assert_eq!(other.withdraw().await.unwrap().unwrap(), "+x\r\n");
        assert_eq!((pops.len(), pops.state().by_key.len()), (0, 0));
    }
}
