//! [`StoreMachine`]: applies log entries to the tables.
//!
//! ```text
//! entry ─▶ timers      expired keys are deleted, a limited number
//!      ─▶ commands/   each command ─▶ keyspace ─▶ tables
//!            └▶ evict     keys are deleted if the memory is full
//! ```
//! The whole state is in the tables. The fields of the machine only save time, and can be rebuilt.

use alloc::{string::String, sync::Arc, vec::Vec};
use core::cell::OnceCell;

use bytes::Bytes;
use kernel::{
    AppliedResponses, ClusterTime, Entry, EntryKind, FatalError, FormatVersion, Growth, ReadView,
    Rng, StateMachine, TableId, Tables, Wire, Writer, format::FORMATS, tables::coding_cost,
    variant_name,
};

use crate::{
    broadcast_log::BroadcastLog,
    changes::{ChangedKeys, TRACKING_NS},
    chunks,
    command::{self, Batch, Command, CommandArgs},
    commands::{CommandSpec, lookup_command, lookup_enabled_command},
    context::{CommandContext, CommandError},
    evict::{evict_after_batch, evict_excess},
    import::Import,
    keyspace::{Keyspace, Now},
    listener::{ChangeListener, EntryChanges},
    memory::{self, MemoryCheck},
    memory_meter::ABOVE_CEILING,
    metadata::{DATABASES, Setting, StoreMetadata},
    node_reports,
    overhead::{self, Overhead},
    pubsub::PublishedMessages,
    repair,
    reply::Reply,
    script::{ScriptCache, trace::ScriptTrace},
    tables::{GarbageCursor, METADATA, StoreTables},
    timers,
    tree::TreeError,
    wall_clock, watch,
};

/// How many due timers of each kind an entry fires before it executes its commands.
const TIMERS_PER_COMMAND: usize = 16;

/// How many due timers of each kind a tick fires.
const TIMERS_PER_TICK: usize = 1024;

/// How many garbage nodes are deleted by an entry with commands, and by a tick.
const GARBAGE_PER_ENTRY: (usize, usize) = (4, 2048);

/// How many commands of an entry [`StateMachine::describe`] names.
const DESCRIBED_COMMANDS_MAX: usize = 20;

/// How many keys a tick checks for damaged sorted sets. Only ticks do this, so no client waits for it.
const REPAIRED_KEYS_PER_TICK: usize = 512;

/// From this format on, keys are evicted as soon as the limit of the memory is lowered.
const EVICTS_AT_ONCE: FormatVersion = FormatVersion(7);

/// From this format on, the replies to a pipeline are limited.
const LIMITS_PIPELINES: FormatVersion = FormatVersion(14);

/// An entry is refused if a pipeline still has commands left after this many bytes of replies. Every replica builds all
/// these replies in memory, whereas commands that are sent one by one need memory for only one reply on one node.
pub const PIPELINE_REPLY_BYTES_MAX: usize = 64 << 20;

const ABORTED: &[u8] = b"EXECABORT Transaction discarded because of: ";

pub(crate) const OUT_OF_MEMORY: &str = "OOM command not allowed when used memory > 'maxmemory'.";

const DAMAGED: &[u8] = b"ERR This value is damaged. If it is a sorted set, it will be repaired once all nodes run this \
                         version.";

const CHUNKS_EXPIRED: &[u8] =
    b"ERR The value took too long to arrive, so nothing was done. Send it again.";

/// From this format on, a chunk that exceeds the total limit for chunks gets a specific error.
const NAMES_CHUNK_LIMIT: FormatVersion = FormatVersion(17);
const TOO_MANY_CHUNKS: &[u8] =
    b"ERR Too many large requests are arriving, so nothing was done. Send it again later.";

/// The state machine of the store.
#[derive(Clone, Debug, Default)]
pub struct StoreMachine {
    volatile: Volatile,
    listener: OnceCell<Arc<dyn ChangeListener>>,
    /// The last entry that the machine began to apply. If that entry is rolled back, the rebuild sees tables at the
    /// preceding entry.
    last_begun: u64,
}

/// All in-memory state that persists between entries. A rollback or a snapshot discards all of it.
#[derive(Clone, Debug, Default)]
struct Volatile {
    script_cache: ScriptCache,
    garbage_cursor: GarbageCursor,
    /// The messages of the last entry, until it is confirmed.
    messages: PublishedMessages,
}

impl StoreMachine {
    /// Tells `listener` what entries change from now on, unless the machine has a listener already.
    pub fn listen(&self, listener: Arc<dyn ChangeListener>) {
        self.listener.get_or_init(|| {
            listener.note_new_tables();
            listener
        });
    }
}

impl StateMachine for StoreMachine {
    const HELD: &'static [TableId] = &[METADATA, FORMATS];
    const HASHED: Option<TableId> = Some(crate::tables::KEYS);

    fn apply(
        &mut self,
        entry: &Entry,
        tables: &mut Tables,
        outcome: &mut AppliedResponses,
    ) -> Result<(), FatalError> {
        let command = match entry.kind() {
            EntryKind::Command => Some(read(entry)?),
            _ if wall_clock::set_by_leader(tables, entry)? => return Ok(()),
            EntryKind::Tick => None,
            _ => return Ok(()),
        };
        self.last_begun = entry.id().index.0;
        let listener = self.listener.get();
        let needs_hashes = listener.is_some_and(|listener| listener.needs_key_hashes());
        let mut tables = StoreTables::read_write(tables)?;
        tables.garbage_cursor = core::mem::take(&mut self.volatile.garbage_cursor);
        // The memory limit applies only to entries with a command: timers must fire however much memory they need.
        tables.memory.is_limited &= command.is_some();
        if matches!(command, Some(Command::Batch(_) | Command::Batches(_))) {
            tables.apply_lowest_ceiling()?;
        }
        let before = (tables.metadata.clone(), tables.overhead);
        let grown = tables.grown()?;
        wall_clock::set_by_command(&mut tables, entry, command.as_ref());
        let now = Now::new(entry.cluster_time(), tables.metadata.wall_ahead_ns);
        let tracked_until = tables.metadata.tracking.1;
        let mut keyspace = Keyspace {
            script_cache: core::mem::take(&mut self.volatile.script_cache),
            revision: entry.id().index.0,
            grown_before: grown,
            changed_keys: ChangedKeys::new(entry.cluster_time() < tracked_until, needs_hashes),
            ..Keyspace::new(tables, now)
        };
        clean_up(&mut keyspace, command.is_none())?;
        let reply = execute_entry(&mut keyspace, entry, command)?;
        let Keyspace { mut tables, script_cache, changed_keys, removed_keys, .. } = keyspace;
        if let Some(listener) = listener {
            listener.note_entry(&EntryChanges {
                keys: &changed_keys,
                tables: &tables,
                first_invalidation: BroadcastLog::Invalidations.retained(&before.0).1,
            });
        }
        changed_keys.broadcast(&mut tables, now.cluster_time)?;
        removed_keys.store(&mut tables, entry.id().index.0)?;
        let garbage_cursor = core::mem::take(&mut tables.garbage_cursor);
        let grown = tables.grown()? - grown;
        tables.metadata.used_bytes = tables.metadata.used_bytes.saturating_add_signed(grown);
        store_metadata(&mut tables, &before)?;
        self.volatile = Volatile { script_cache, garbage_cursor, messages: tables.messages };
        if let Some(origin) = entry.origin() {
            outcome.respond(origin, Bytes::from(reply.bytes));
        }
        Ok(())
    }

    fn confirm_entry(&mut self) {
        let messages = core::mem::take(&mut self.volatile.messages);
        if let Some(listener) = self.listener.get()
            && !messages.numbers().is_empty()
        {
            listener.note_messages(messages);
        }
    }

    fn query(view: &ReadView, query: Bytes) -> Result<Bytes, FatalError> {
        let Ok(batch) = Batch::from_bytes(query) else {
            return Err(FatalError::StateMachine("a query cannot be decoded".into()));
        };
        let mut reply = Reply::new(batch.version);
        run_read_only(view, batch.database, &batch.commands, 0, &mut reply)?;
        Ok(Bytes::from(reply.bytes))
    }

    fn growth(command: &Bytes) -> Growth {
        crate::growth::growth(command)
    }

    /// The names of the commands, without their arguments.
    fn describe(command: &Bytes) -> String {
        let batches = match Command::from_bytes(command.clone()) {
            Ok(Command::Batch(batch)) => Vec::from([batch]),
            Ok(Command::Batches(batches)) => batches,
            Ok(other) => return variant_name(&other),
            Err(_) => return String::new(),
        };
        let calls = batches.iter().flat_map(|batch| &batch.commands);
        let names = calls.filter_map(|call| lookup_command(call.0.first()?)).map(|spec| spec.name);
        let names: Vec<_> = names.take(DESCRIBED_COMMANDS_MAX).collect();
        names.join(" ")
    }

    fn deadline(&self, view: &ReadView) -> Result<Option<ClusterTime>, FatalError> {
        let tables = StoreTables::read_only(view)?;
        if tables.metadata.has_garbage() || repair::is_pending(view, &tables.metadata)? {
            return Ok(Some(view.meta().cluster_time));
        }
        let now = view.meta().cluster_time;
        let mut deadline = timers::next_deadline(&tables.metadata, ClusterTime::default());
        if deadline.is_some_and(|deadline| deadline <= now) {
            let import = Import::current(&tables, now)?;
            let expires_from = import.map(|import| import.until).unwrap_or_default();
            deadline = timers::next_deadline(&tables.metadata, expires_from);
        }
        Ok(deadline.into_iter().chain(overhead::next_deadline(view, &tables)?).min())
    }

    /// The tables may come from a snapshot that contains different scripts.
    fn rebuild(&mut self, view: &ReadView) -> Result<(), FatalError> {
        let is_rollback = view.meta().applied.index.0 < self.last_begun;
        if let Some(listener) = self.listener.get()
            && !is_rollback
        {
            listener.note_new_tables();
        }
        self.volatile = Volatile::default();
        Ok(())
    }

    fn check(&self, view: &ReadView) -> Result<(), FatalError> {
        crate::check::check(view)
    }
}

/// Deletes some of what has expired or is garbage: little before a command, more in a tick.
fn clean_up(keyspace: &mut Keyspace<'_>, is_tick: bool) -> Result<(), FatalError> {
    overhead::upgrade(keyspace)?;
    let (timers_max, garbage_max, repaired_max) = if is_tick {
        overhead::expire(&mut keyspace.tables, keyspace.now.cluster_time)?;
        (TIMERS_PER_TICK, GARBAGE_PER_ENTRY.1, REPAIRED_KEYS_PER_TICK)
    } else {
        (TIMERS_PER_COMMAND, GARBAGE_PER_ENTRY.0, 0)
    };
    timers::run_due_timers(keyspace, timers_max)?;
    keyspace.tables.collect_garbage(garbage_max)?;
    repair::continue_repair(keyspace, repaired_max)
}

/// Writes the rows of the metadata and the overhead if the entry has changed them.
fn store_metadata(
    tables: &mut StoreTables<'_>,
    before: &(StoreMetadata, Option<Overhead>),
) -> Result<(), FatalError> {
    if let Some(overhead) = tables.overhead
        && tables.overhead != before.1
    {
        overhead.store(tables)?;
    }
    if tables.metadata != before.0 {
        let metadata = tables.metadata.to_bytes();
        tables.put(METADATA, &[], &metadata)?;
    }
    Ok(())
}

/// Executes the command of an entry, if it has one, and returns the reply.
fn execute_entry(
    keyspace: &mut Keyspace<'_>,
    entry: &Entry,
    command: Option<Command>,
) -> Result<Reply, FatalError> {
    let now = entry.cluster_time();
    let mut reply = Reply::default();
    match command {
        Some(Command::Batch(batch)) => {
            reply.version = batch.version;
            execute(keyspace, &batch, &mut reply, &mut Rng::new(entry.id().index.0))?;
        }
        Some(Command::Batches(batches)) => reply.bytes = execute_each(keyspace, &batches)?,
        Some(Command::Configure(setting)) => configure(keyspace, setting, &mut reply)?,
        Some(Command::Chunk { object, number, bytes }) => {
            match chunks::store_chunk(&mut keyspace.tables, now, object, number, &bytes)? {
                Some(object) => reply.length(object),
                None if keyspace.tables.writes_format(NAMES_CHUNK_LIMIT)
                    && !chunks::has_room(&keyspace.tables, &bytes) =>
                {
                    reply.error(TOO_MANY_CHUNKS);
                }
                None => reply.error(CHUNKS_EXPIRED),
            }
        }
        Some(Command::Report(report)) => {
            reply.flag(node_reports::apply(
                &mut keyspace.tables,
                now,
                entry.id().index.0,
                &report,
            )?);
        }
        Some(Command::Ceiling(ceiling)) => {
            keyspace.tables.store_ceiling(ceiling)?;
            reply.ok();
        }
        Some(Command::Track) => reply.length(start_tracking(&mut keyspace.tables, now)),
        Some(Command::Clock { .. }) | None => reply.ok(),
    }
    Ok(reply)
}

/// Changes a setting. If the memory is now over its limit, some keys are evicted at once, and the reply is 1 if more
/// must be evicted.
fn configure(
    keyspace: &mut Keyspace<'_>,
    setting: Setting,
    reply: &mut Reply,
) -> Result<(), FatalError> {
    keyspace.tables.metadata.settings.set(setting);
    let evicts = matches!(setting, Setting::MemoryBytesMax(_) | Setting::EvictExcess)
        && keyspace.tables.writes_format(EVICTS_AT_ONCE);
    if evicts && evict_excess(keyspace, &mut Rng::new(keyspace.revision))? {
        reply.integer(1);
    } else {
        reply.ok();
    }
    Ok(())
}

/// Executes the batches of one or several clients in their order. Returns their replies, each with its length.
fn execute_each(keyspace: &mut Keyspace<'_>, batches: &[Batch]) -> Result<Vec<u8>, FatalError> {
    let mut rng = Rng::new(keyspace.revision);
    let mut replies = Writer::with_capacity(256);
    replies.put_count(batches.len());
    for (index, batch) in batches.iter().enumerate() {
        keyspace.prefetch_batches(batches, index);
        let mut reply = Reply::new(batch.version);
        execute(keyspace, batch, &mut reply, &mut rng)?;
        // Check before copying a reply that may be very long. Its length takes four bytes.
        if index + 1 < batches.len() {
            check_reply_bytes(keyspace, replies.as_slice().len() + 4 + reply.bytes.len())?;
        }
        replies.put_bytes(&reply.bytes);
    }
    Ok(replies.into_vec())
}

/// Refuses the entry if a pipeline has too many bytes of replies to continue.
fn check_reply_bytes(keyspace: &Keyspace<'_>, bytes: usize) -> Result<(), FatalError> {
    if bytes > PIPELINE_REPLY_BYTES_MAX && keyspace.tables.writes_format(LIMITS_PIPELINES) {
        keyspace.tables.add_work(u64::MAX)?;
    }
    Ok(())
}

/// Records changed keys from now on, for a while. Returns the number of the first change.
const fn start_tracking(tables: &mut StoreTables<'_>, now: ClusterTime) -> u64 {
    let (since, until) = tables.metadata.tracking;
    let since = if until.0 > now.0 {
        since
    } else {
        BroadcastLog::Invalidations.retained(&tables.metadata).1
    };
    tables.metadata.tracking = (since, ClusterTime(now.0 + TRACKING_NS));
    since
}

/// Decodes the command of an entry. A malformed command of a known kind is an error on every replica. A command of an
/// unknown kind may be valid for newer replicas, so this replica must stop.
fn read(entry: &Entry) -> Result<Command, FatalError> {
    if let Some(kind) = command::unknown_kind(entry.data()) {
        return Err(FatalError::unknown_command(entry.id(), kind));
    }
    Ok(Command::from_bytes(entry.data().clone()).unwrap_or(Command::Batch(Batch::default())))
}

/// Executes a batch. If the batch requests a script trace, the trace precedes the replies.
fn execute(
    keyspace: &mut Keyspace<'_>,
    batch: &Batch,
    reply: &mut Reply,
    rng: &mut Rng,
) -> Result<(), FatalError> {
    if !batch.traces_scripts {
        return execute_batch(keyspace, batch, reply, rng);
    }
    keyspace.script_trace = Some(ScriptTrace::new(keyspace.revision));
    execute_batch(keyspace, batch, reply, rng)?;
    let trace = keyspace.script_trace.take().expect("it was set above");
    reply.bytes.splice(..0, trace.encode());
    Ok(())
}

fn execute_batch(
    keyspace: &mut Keyspace<'_>,
    batch: &Batch,
    reply: &mut Reply,
    rng: &mut Rng,
) -> Result<(), FatalError> {
    keyspace.memory = MemoryCheck::Current;
    keyspace.changed_keys.begin_batch(batch.writer);
    if !watch::are_unchanged(keyspace, &batch.watched)? {
        reply.null_list();
        return Ok(());
    }
    keyspace.database = batch.database % DATABASES;
    keyspace.permissions.clone_from(&batch.permissions);
    let reassembled = match &batch.chunked_args[..] {
        [] => None,
        chunked_args => {
            match chunks::reassemble(&mut keyspace.tables, &batch.commands, chunked_args)? {
                Some(calls) => Some(calls),
                None => {
                    let replies = if batch.is_transaction { 1 } else { batch.commands.len() };
                    (0..replies).for_each(|_| reply.error(CHUNKS_EXPIRED));
                    return Ok(());
                }
            }
        }
    };
    let calls = reassembled.as_ref().unwrap_or(&batch.commands);
    if batch.is_transaction {
        if !memory::admit_transaction(keyspace, calls, rng)? {
            reply.error(&[ABORTED, OUT_OF_MEMORY.as_bytes()].concat());
            return Ok(());
        }
        // Check the watched keys after the memory check, which may have evicted some of them.
        if !watch::are_unchanged(keyspace, &batch.watched)? {
            reply.null_list();
            return Ok(());
        }
        keyspace.database = batch.database % DATABASES;
        reply.list(calls.len() as u64);
    }
    for (index, CommandArgs(args)) in calls.iter().enumerate() {
        if !batch.is_transaction {
            check_reply_bytes(keyspace, reply.bytes.len())?;
        }
        keyspace.prefetch(calls, index);
        execute_one(keyspace, args, reply, rng)?;
    }
    evict_after_batch(keyspace, rng)
}

/// Executes one command and writes its reply, which may be an error.
pub(crate) fn execute_one(
    keyspace: &mut Keyspace<'_>,
    args: &[Bytes],
    reply: &mut Reply,
    rng: &mut Rng,
) -> Result<(), FatalError> {
    let bytes = args.iter().map(Bytes::len).sum();
    keyspace.tables.budget().reserve(args.len() as u64 + coding_cost(bytes))?;
    let Some(spec) = lookup_enabled_command(&args[0], &keyspace.tables)? else {
        reply.error(&unknown_command_error(args));
        return Ok(());
    };
    if spec.needs_memory(args, keyspace.tables.format) && !memory::has_room(keyspace, rng)? {
        reply.error(OUT_OF_MEMORY.as_bytes());
        return Ok(());
    }
    if !spec.has(CommandSpec::RUNS_SCRIPT) {
        memory::note_write(keyspace, spec);
        return execute_command(keyspace, spec, args, reply, rng);
    }
    let previous = memory::enter_script(keyspace, args, rng)?;
    let result = execute_command(keyspace, spec, args, reply, rng);
    keyspace.memory = previous;
    result
}

fn execute_command(
    keyspace: &mut Keyspace<'_>,
    spec: &CommandSpec,
    args: &[Bytes],
    reply: &mut Reply,
    rng: &mut Rng,
) -> Result<(), FatalError> {
    let held_bytes = keyspace.tables.memory.held_bytes.get();
    keyspace.tables.begin_reply(reply);
    keyspace.expect_reads_of(spec, args)?;
    let mut result = spec.execute(&mut CommandContext { keyspace, spec, args, reply, rng });
    keyspace.misses.end_command();
    if matches!(result, Err(CommandError::Damaged)) && !keyspace.tables.is_read_only() {
        repair::repair_keys(keyspace, spec, args)?;
        reply.restart_command();
        result = spec.execute(&mut CommandContext { keyspace, spec, args, reply, rng });
    }
    keyspace.tables.add_reply(reply)?;
    match result {
        Ok(()) => {}
        Err(CommandError::Damaged) if keyspace.tables.is_read_only() => {
            reply.restart_command();
            reply.error(DAMAGED);
        }
        Err(CommandError::Damaged) => return Err(TreeError::Damaged.into()),
        Err(CommandError::Refused(text)) => {
            reply.restart_command();
            reply.error(text.as_bytes());
        }
        Err(CommandError::Fatal(FatalError::TooMuchWork)) if keyspace.tables.has_refused_read() => {
            reply.restart_command();
            reply.error(ABOVE_CEILING.as_bytes());
        }
        Err(CommandError::Fatal(error)) => return Err(error),
    }
    keyspace.tables.end_reply(reply, held_bytes)
}

/// The error for an unknown command.
#[must_use]
pub fn unknown_command_error(args: &[Bytes]) -> Vec<u8> {
    let shorten = |arg: &Bytes| arg[..arg.len().min(128)].to_vec();
    if let [name] = args {
        return [b"ERR unknown command '", &shorten(name)[..], b"'"].concat();
    }
    let mut text =
        [b"ERR unknown command '", &shorten(&args[0])[..], b"', with args beginning with: "]
            .concat();
    for arg in &args[1..] {
        if text.len() > 128 {
            break;
        }
        text.extend([b"'", &shorten(arg)[..], b"' "].concat());
    }
    text
}

/// Executes commands that only read, on one read view. `rng` is the seed for random results.
///
/// # Errors
/// A [`FatalError`] if the tables cannot be read.
pub fn run_read_only(
    view: &ReadView,
    database: u8,
    calls: &[CommandArgs],
    rng: u64,
    reply: &mut Reply,
) -> Result<(), FatalError> {
    let mut keyspace = Keyspace::read_only(view, database)?;
    let mut rng = Rng::new(rng);
    for CommandArgs(args) in calls {
        assert!(
            lookup_command(&args[0]).is_some_and(|spec| !spec.has(CommandSpec::WRITE)),
            "a read must not write"
        );
        execute_one(&mut keyspace, args, reply, &mut rng)?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use alloc::{format, vec::Vec};

    use bytes::Bytes;
    use kernel::{
        AppliedResponses, Entry, EntryHead, EntryId, EntryKind, FormatVersion, Origin, PeerId,
        StateMachine, Tables, Term, Ticket, Wire, format::FORMATS,
    };

    use super::StoreMachine;
    use crate::{
        command::{Batch, Command, CommandArgs},
        metadata::{Eviction, Setting},
        testing::tables,
    };

    fn run(machine: &mut StoreMachine, tables: &mut Tables, args: &[&str]) -> Bytes {
        let call =
            CommandArgs(args.iter().map(|arg| Bytes::copy_from_slice(arg.as_bytes())).collect());
        let batch = Batch { commands: Vec::from([call]), ..Batch::default() };
        apply(machine, tables, &Command::Batch(batch))
    }

    fn apply(machine: &mut StoreMachine, tables: &mut Tables, command: &Command) -> Bytes {
        let index = tables.meta().applied.index.next();
        let head = EntryHead {
            id: EntryId { term: Term(1), index },
            kind: EntryKind::Command,
            cluster_time: Default::default(),
            wall_ms: 0,
            origin: Some(Origin { peer: PeerId::default(), ticket: Ticket(1) }),
            session: None,
        };
        let entry = Entry::new(head, &command.to_bytes());
        let mut outcome = AppliedResponses::default();
        machine.apply(&entry, tables, &mut outcome).unwrap();
        tables.advance(entry.id(), entry.cluster_time());
        outcome.take().remove(0).1
    }

    #[test]
    fn eviction_stops_when_there_is_room() {
        let machine = &mut StoreMachine::default();
        let tables = &mut tables();
        tables.put(FORMATS, &[], &FormatVersion::LATEST.to_bytes()).unwrap();
        for setting in [Setting::MemoryBytesMax(300_000), Setting::Eviction(Eviction::AnyRandom)] {
            apply(machine, tables, &Command::Configure(setting));
        }
        let value = "x".repeat(500);
        for list in 0..60 {
            for _ in 0..40 {
                let reply = run(machine, tables, &["rpush", &format!("list{list}"), &value]);
                assert!(reply.starts_with(b":"), "{reply:?}");
            }
        }
        // Each list takes some 21,000 bytes.
        let left = run(machine, tables, &["dbsize"]);
        let left = crate::RespItem::next(&mut &left[..]);
        assert!(matches!(left, crate::RespItem::Integer(12..=17)), "{left:?}");
    }

    /// During an upgrade, replicas of both versions must store the same bytes and refuse the same entries.
    #[test]
    fn collections_in_format_12_keep_their_original_encoding_and_work() {
        let machine = &mut StoreMachine::default();
        let tables = &mut tables();
        tables.put(FORMATS, &[], &FormatVersion(12).to_bytes()).unwrap();
        let mut rng = kernel::Rng::new(1);
        for _ in 0..200 {
            let command = |_| {
                let number = rng.below(500);
                let member = format!("{:0100}", rng.below(2000));
                let text = match rng.below(14) {
                    0..4 => format!("zadd z {number} {member}"),
                    4 => format!("zrem z {member}"),
                    5 => format!("zremrangebyrank z {number} {number}"),
                    6..9 => format!("sadd s {member}"),
                    9 => format!("srem s {member}"),
                    10 => format!("smove s t {member}"),
                    11 => format!("hdel h {member}"),
                    _ => format!("hset h {member} {number}"),
                };
                CommandArgs(
                    text.split(' ').map(|arg| Bytes::copy_from_slice(arg.as_bytes())).collect(),
                )
            };
            let batch = Batch { commands: (0..100).map(command).collect(), ..Batch::default() };
            apply(machine, tables, &Command::Batch(batch));
        }
        assert_eq!((tables.digest() % 1_000_000_000, tables.work()), (494_188_204, 2_104_363));
    }

    #[test]
    fn cached_scripts_never_outlive_the_tables() {
        let mut machine = StoreMachine::default();
        let mut before = tables();
        let mut after = tables();
        let digest = "e0e1f9fabfc9d4800c877a703b823ac0578ff8db";
        run(&mut machine, &mut before, &["script", "load", "return 1"]);
        assert_eq!(run(&mut machine, &mut before, &["evalsha", digest, "0"]), &b":1\r\n"[..]);
        // A snapshot brings the tables of a store that has no scripts.
        machine.rebuild(&after.read_view()).unwrap();
        let reply = run(&mut machine, &mut after, &["evalsha", digest, "0"]);
        assert!(reply.starts_with(b"-NOSCRIPT"), "{reply:?}");
    }
}
