//! Consumer groups of streams: `XGROUP`, `XREADGROUP`, `XACK`. Each entry goes to one consumer of a group, and is
//! pending until the consumer acknowledges it.

use alloc::{format, string::String, vec::Vec};
use core::ops::Range;

use bytes::Bytes;

use super::streams::{self, ReadOptions, Source, parse_id};
use crate::{
    context::{
        CommandContext, CommandError, CommandResult, NO_SUCH_KEY, SYNTAX, WRONG_TYPE, integer, is,
        refuse, refuse_with,
    },
    idle_clock::IdleClock,
    keyspace::PreviousEntry,
    pubsub::PubSubMessage,
    stream_groups::{Consumer, Group, PendingEntry},
    streams::{Stream, StreamId},
    tables::StoreTables,
    tree::Direction,
    value::{Expiry, StoredValue, Value},
};

/// A stream with one of its groups, while a command changes them.
pub(super) struct OpenGroup<'a> {
    key: &'a Bytes,
    name: &'a Bytes,
    revision: u64,
    expires: Option<Expiry>,
    pub(super) stream: Stream,
    pub(super) group: Group,
}

impl<'a> OpenGroup<'a> {
    /// Finds a group; `None` if the key or the group does not exist.
    pub(super) fn find(
        context: &mut CommandContext<'_, '_>,
        key: &'a Bytes,
        name: &'a Bytes,
    ) -> Result<Option<Self>, CommandError> {
        let Some(stored) = context.keyspace.find(key)? else {
            return Ok(None);
        };
        let Value::Stream(stream) = stored.value else {
            return refuse(WRONG_TYPE);
        };
        let revision = stored.revision;
        let expires = stored.expires;
        let group = stream.groups.find(&context.keyspace.tables, name)?;
        Ok(group.map(|group| Self { key, name, revision, expires, stream, group }))
    }

    /// Like [`OpenGroup::find`], but fails if the group does not exist.
    pub(super) fn require(
        context: &mut CommandContext<'_, '_>,
        key: &'a Bytes,
        name: &'a Bytes,
    ) -> Result<Self, CommandError> {
        let text =
            || format!("NOGROUP No such key '{}' or consumer group '{}'", text(key), text(name));
        Self::find(context, key, name)?.map_or_else(|| refuse_with(text()), Ok)
    }

    /// Stores the stream and the group after a change.
    pub(super) fn store(mut self, context: &mut CommandContext<'_, '_>) -> CommandResult {
        self.stream.groups.store(&mut context.keyspace.tables, self.name, &self.group)?;
        self.store_stream(context)
    }

    /// Stores the stream after a change that has already stored or destroyed the group.
    fn store_stream(self, context: &mut CommandContext<'_, '_>) -> CommandResult {
        let Self { key, revision, expires, stream, .. } = self;
        let stored = StoredValue { revision, expires, value: Value::Stream(stream) };
        Ok(context.keyspace.update_groups(key, &stored)?)
    }

    /// Finds or creates the consumer that is reading or claiming entries. The consumer counts as active if it gets
    /// pending entries.
    pub(super) fn see_consumer(
        &mut self,
        context: &mut CommandContext<'_, '_>,
        name: &[u8],
        is_active: bool,
    ) -> Result<Consumer, CommandError> {
        let now_ms = context.keyspace.now.wall_ms;
        let tables = &mut context.keyspace.tables;
        let (consumer, is_new) = self.stream.groups.see_consumer(
            tables,
            &self.group,
            name,
            now_ms,
            is_active.then_some(now_ms),
        )?;
        if is_new {
            context.keyspace.notify(PubSubMessage::STREAM, "xgroup-createconsumer", self.key)?;
        }
        Ok(consumer)
    }
}

/// An argument in an error message.
pub(super) fn text(arg: &[u8]) -> String {
    String::from_utf8_lossy(arg).into_owned()
}

/// `XGROUP` with its subcommands.
pub(super) fn xgroup(context: &mut CommandContext<'_, '_>) -> CommandResult {
    let subcommands = [
        ("create", -5),
        ("setid", -5),
        ("destroy", 4),
        ("createconsumer", 5),
        ("delconsumer", 5),
        ("help", 2),
    ];
    match context.subcommand(&subcommands)? {
        "create" => create(context),
        "help" => {
            context.reply_help(&[
                (
                    "CREATE <key> <group> <id | $> [MKSTREAM] [ENTRIESREAD <count>]",
                    "Creates a group.",
                ),
                (
                    "SETID <key> <group> <id | $> [ENTRIESREAD <count>]",
                    "Sets the last delivered entry.",
                ),
                ("DESTROY <key> <group>", "Deletes a group."),
                ("CREATECONSUMER <key> <group> <consumer>", "Creates a consumer."),
                (
                    "DELCONSUMER <key> <group> <consumer>",
                    "Deletes a consumer with its pending entries.",
                ),
            ]);
            Ok(())
        }
        subcommand => change(context, subcommand),
    }
}

/// The options of `XGROUP CREATE` and `XGROUP SETID`.
struct GroupOptions {
    creates_stream: bool,
    entries_read: Option<u64>,
}

impl GroupOptions {
    /// A group cannot have read more entries than were added.
    fn entries_read(&self, tables: &StoreTables<'_>, stream: &Stream) -> Option<u64> {
        let max = if tables.follows_redis_7_4() { stream.entries_added } else { u64::MAX };
        self.entries_read.map(|count| count.min(max))
    }
}

fn parse_group_options(
    context: &CommandContext<'_, '_>,
    is_create: bool,
) -> Result<GroupOptions, CommandError> {
    let mut options = GroupOptions { creates_stream: false, entries_read: None };
    let mut rest = context.args_from(5);
    loop {
        rest = match rest {
            [] => return Ok(options),
            [arg, rest @ ..] if is_create && is(arg, "mkstream") => {
                options.creates_stream = true;
                rest
            }
            [arg, count, rest @ ..] if is(arg, "entriesread") => {
                options.entries_read = match integer(count)? {
                    -1 => None,
                    count @ 0.. => Some(count.unsigned_abs()),
                    _ => return refuse("ERR value for ENTRIESREAD must be positive or -1"),
                };
                rest
            }
            _ => return context.wrong_subcommand(),
        };
    }
}

const NO_STREAM: &str = "ERR The XGROUP subcommand requires the key to exist. Note that for CREATE you may want to use \
                         the MKSTREAM option to create an empty stream automatically.";

/// `XGROUP CREATE`
fn create(context: &mut CommandContext<'_, '_>) -> CommandResult {
    let options = parse_group_options(context, true)?;
    let key = &context.args[2];
    let name = &context.args[3];
    let id = &context.args[4];
    let stored = context.keyspace.find(key)?;
    let (revision, previous) =
        stored.as_ref().map_or((0, PreviousEntry::Nothing), |old| (old.revision, old.previous()));
    let mut stream = match stored.map(|stored| stored.value) {
        None if !options.creates_stream => return refuse(NO_STREAM),
        None => Stream::default(),
        Some(Value::Stream(stream)) => stream,
        Some(_) => return refuse(WRONG_TYPE),
    };
    let last_id = if &id[..] == b"$" { stream.last_id } else { parse_id(id, 0)? };
    let tables = &mut context.keyspace.tables;
    if stream.groups.find(tables, name)?.is_some() {
        return refuse("BUSYGROUP Consumer Group name already exists");
    }
    let entries_read = options.entries_read(tables, &stream);
    stream.groups.create(tables, name, last_id, entries_read)?;
    match previous {
        PreviousEntry::Nothing => context.keyspace.update(key, previous, Value::Stream(stream))?,
        PreviousEntry::Key { expires } => {
            let stored = StoredValue { revision, expires, value: Value::Stream(stream) };
            context.keyspace.update_groups(key, &stored)?;
        }
    }
    context.keyspace.notify(PubSubMessage::STREAM, "xgroup-create", key)?;
    context.reply.ok();
    Ok(())
}

/// The other subcommands of `XGROUP`, which need an existing stream.
fn change(context: &mut CommandContext<'_, '_>, subcommand: &str) -> CommandResult {
    let options = match subcommand {
        "setid" => Some(parse_group_options(context, false)?),
        _ => None,
    };
    let key = &context.args[2];
    let name = &context.args[3];
    let (stream, previous) = context.stream(key)?;
    if previous == PreviousEntry::Nothing {
        return refuse(NO_STREAM);
    }
    let Some(mut opened) = OpenGroup::find(context, key, name)? else {
        if subcommand == "destroy" {
            context.reply.integer(0);
            return Ok(());
        }
        let name = text(name);
        let key = text(key);
        return refuse_with(format!(
            "NOGROUP No such consumer group '{name}' for key name '{key}'"
        ));
    };
    if let Some(options) = options {
        let id = &context.args[4];
        opened.group.last_id = match &id[..] {
            b"$" => stream.last_id,
            b"-" => StreamId::default(),
            b"+" => StreamId::MAX,
            id => parse_id(id, 0)?,
        };
        opened.group.entries_read = options.entries_read(&context.keyspace.tables, &stream);
        opened.store(context)?;
        context.keyspace.notify(PubSubMessage::STREAM, "xgroup-setid", key)?;
        context.reply.ok();
        return Ok(());
    }
    let groups = &mut opened.stream.groups;
    match subcommand {
        "destroy" => {
            groups.destroy(&mut context.keyspace.tables, name, &opened.group)?;
            opened.store_stream(context)?;
            context.keyspace.notify(PubSubMessage::STREAM, "xgroup-destroy", key)?;
            context.reply.integer(1);
        }
        "createconsumer" => {
            let consumer = &context.args[4];
            let tables = &context.keyspace.tables;
            let is_new = groups.consumer(tables, &opened.group, consumer)?.is_none();
            if is_new {
                opened.see_consumer(context, consumer, false)?;
                opened.store(context)?;
            }
            context.reply.flag(is_new);
        }
        _ => {
            let tables = &mut context.keyspace.tables;
            let consumer_name = &context.args[4];
            let mut pending = 0;
            if let Some(consumer) = groups.consumer(tables, &opened.group, consumer_name)? {
                pending =
                    groups.remove_consumer(tables, &opened.group, consumer_name, &consumer)?;
                opened.store(context)?;
                context.keyspace.notify(PubSubMessage::STREAM, "xgroup-delconsumer", key)?;
            }
            context.reply.length(pending);
        }
    }
    Ok(())
}

/// What `XREADGROUP` returns for one stream.
enum Delivery {
    /// A range of entries that were new for the group.
    New(Range<u64>),
    /// Pending entries of the consumer.
    Pending(Vec<StreamId>),
    /// With `CLAIM`: claimed entries, then new ones, each with its idle time and the number of earlier deliveries.
    Claimed(Vec<(StreamId, u64, u64)>),
}

/// `XREADGROUP`, which does not wait here.
pub(super) fn xreadgroup(context: &mut CommandContext<'_, '_>) -> CommandResult {
    let options = streams::parse_read_options(context)?;
    let Some((name, consumer)) = options.group else {
        return refuse("ERR Missing GROUP option for XREADGROUP");
    };
    let mut sources = Vec::with_capacity(options.keys.len());
    for (key, id) in options.keys.iter().zip(options.ids) {
        if OpenGroup::find(context, key, name)?.is_none() {
            return refuse_with(format!(
                "NOGROUP No such key '{}' or consumer group '{}' in XREADGROUP with GROUP option",
                text(key),
                text(name)
            ));
        }
        sources.push((key, options.parse_source(context, id)?));
    }
    let mut delivered = Vec::new();
    for (key, source) in sources {
        let opened = OpenGroup::find(context, key, name)?.expect("it was just found");
        let (opened, delivery) = match source {
            Source::After(id) if id < StreamId::MAX => {
                deliver_pending(context, opened, consumer, id, options.count)?
            }
            _ => match deliver_new(context, opened, consumer, &options)? {
                Some(delivery) => delivery,
                None => continue,
            },
        };
        let ids_bytes = match &delivery {
            Delivery::New(_) => 0,
            Delivery::Pending(ids) => size_of_val(&ids[..]),
            Delivery::Claimed(entries) => size_of_val(&entries[..]),
        };
        context.hold(opened.stream.root_bytes() + ids_bytes)?;
        delivered.push((key, opened.stream.clone(), delivery));
        opened.store(context)?;
    }
    reply_deliveries(context, delivered)
}

/// Delivers entries that the group has not read yet; `None` if there are none.
fn deliver_new<'a>(
    context: &mut CommandContext<'_, '_>,
    mut opened: OpenGroup<'a>,
    consumer: &[u8],
    options: &ReadOptions<'_>,
) -> Result<Option<(OpenGroup<'a>, Delivery)>, CommandError> {
    let mut claimed = claim_idle(context, &mut opened, consumer, options)?;
    let count = options.count - claimed.len() as u64;
    let range =
        opened.stream.entries_after(&context.keyspace.tables, opened.group.last_id, count)?;
    if range.is_empty() && claimed.is_empty() {
        if context.follows_redis_7_4() {
            opened.see_consumer(context, consumer, false)?;
            opened.store_stream(context)?;
        }
        return Ok(None);
    }
    let consumer = opened.see_consumer(context, consumer, options.makes_pending)?;
    let tables = &mut context.keyspace.tables;
    let ids = opened.stream.ids(tables, range.clone())?;
    let delivery = if options.claim_idle_ms.is_some() {
        claimed.extend(ids.iter().map(|id| (*id, 0, 0)));
        Delivery::Claimed(claimed)
    } else {
        Delivery::New(range)
    };
    let counter = opened.stream.read_counter(tables)?;
    for id in &ids {
        opened.group.entries_read = counter.count_read(&opened.group, *id);
        opened.group.last_id = *id;
    }
    if options.makes_pending {
        let entry = PendingEntry::new(&consumer, context.keyspace.now.wall_ms);
        let groups = &mut opened.stream.groups;
        if !groups.append_pending(tables, &opened.group, &ids, entry)? {
            // `XGROUP SETID` has rewound the group, so some of these entries may be pending for other consumers.
            for id in ids {
                let old = groups.pending_entry(tables, &opened.group, id)?;
                groups.put_pending(tables, &opened.group, id, old, entry)?;
            }
        }
    }
    Ok(Some((opened, delivery)))
}

/// `CLAIM`: gives idle entries to the consumer. Returns them as in [`Delivery::Claimed`].
fn claim_idle(
    context: &mut CommandContext<'_, '_>,
    opened: &mut OpenGroup<'_>,
    consumer: &[u8],
    options: &ReadOptions<'_>,
) -> Result<Vec<(StreamId, u64, u64)>, CommandError> {
    let now_ms = context.keyspace.now.wall_ms;
    let mut claimed = Vec::new();
    let Some(idle_ms_min) = options.claim_idle_ms.filter(|idle_ms| *idle_ms <= now_ms) else {
        return Ok(claimed);
    };
    let clock = IdleClock::of(context.keyspace);
    let idle = opened.stream.idle_entries(
        &context.keyspace.tables,
        &opened.group,
        clock,
        idle_ms_min,
        options.count,
    )?;
    let mut new =
        PendingEntry::new(&opened.see_consumer(context, consumer, !idle.is_empty())?, now_ms);
    for (id, old) in idle {
        new.deliveries = old.deliveries.saturating_add(1);
        opened.stream.groups.put_pending(
            &mut context.keyspace.tables,
            &opened.group,
            id,
            Some(old),
            new,
        )?;
        claimed.push((id, clock.idle_ms(old.delivered_ms).unwrap_or(0), old.deliveries));
    }
    Ok(claimed)
}

/// Delivers pending entries of the consumer again, from an id on.
fn deliver_pending<'a>(
    context: &mut CommandContext<'_, '_>,
    mut opened: OpenGroup<'a>,
    consumer: &[u8],
    after: StreamId,
    count: u64,
) -> Result<(OpenGroup<'a>, Delivery), CommandError> {
    let consumer = opened.see_consumer(context, consumer, false)?;
    let tables = &mut context.keyspace.tables;
    let groups = &mut opened.stream.groups;
    let from = after.next().expect("the last id stands for new entries");
    let ids = groups.pending_from(tables, &consumer, from, count)?;
    for id in &ids {
        let old = groups.pending_entry(tables, &opened.group, *id)?;
        let mut entry = old.expect("a consumer's pending entries are those of its group");
        if opened.stream.entries.seek(tables, &id.key())?.1 {
            entry.delivered_ms = context.keyspace.now.wall_ms;
            entry.deliveries = entry.deliveries.saturating_add(1);
            groups.put_pending(tables, &opened.group, *id, old, entry)?;
        }
    }
    Ok((opened, Delivery::Pending(ids)))
}

fn reply_deliveries(
    context: &mut CommandContext<'_, '_>,
    delivered: Vec<(&Bytes, Stream, Delivery)>,
) -> CommandResult {
    streams::reply_stream_count(context, delivered.len());
    for (key, stream, delivery) in delivered {
        streams::reply_stream_name(context, key);
        match delivery {
            Delivery::New(range) => {
                streams::reply_entries(context, &stream, range, Direction::Forward)?;
            }
            Delivery::Claimed(entries) => {
                context.reply.list(entries.len() as u64);
                for (id, idle_ms, deliveries) in entries {
                    let packed = stream.entries.get(&context.keyspace.tables, &id.key())?;
                    context.reply.list(4);
                    streams::reply_id_and_fields(
                        context.reply,
                        id,
                        &packed.ok_or(CommandError::Damaged)?,
                    );
                    context.reply.length(idle_ms);
                    context.reply.length(deliveries);
                    context.check_reply()?;
                }
            }
            Delivery::Pending(ids) => {
                context.reply.list(ids.len() as u64);
                for id in ids {
                    streams::reply_entry_at(context, &stream, id)?;
                }
            }
        }
    }
    Ok(())
}

pub(super) fn xack(context: &mut CommandContext<'_, '_>) -> CommandResult {
    let Some(mut opened) = OpenGroup::find(context, &context.args[1], &context.args[2])? else {
        context.reply.integer(0);
        return Ok(());
    };
    let ids = context.args_from(3).iter().map(|arg| parse_id(arg, 0));
    let mut acknowledged = 0;
    for id in ids.collect::<Result<Vec<_>, _>>()? {
        let tables = &mut context.keyspace.tables;
        let was_pending = opened.stream.groups.remove_pending(tables, &opened.group, id)?;
        acknowledged += i64::from(was_pending);
    }
    if acknowledged > 0 {
        opened.store(context)?;
    }
    context.reply.integer(acknowledged);
    Ok(())
}

/// `XSETID`
pub(super) fn xsetid(context: &mut CommandContext<'_, '_>) -> CommandResult {
    let key = &context.args[1];
    let id = parse_id(&context.args[2], 0)?;
    let mut entries_added = None;
    let mut max_deleted_id = StreamId::default();
    for option in context.args_from(3).chunks(2) {
        match option {
            [arg, count] if is(arg, "entriesadded") => match integer(count)? {
                count @ 0.. => entries_added = Some(count.unsigned_abs()),
                _ => return refuse("ERR entries_added must be positive"),
            },
            [arg, deleted] if is(arg, "maxdeletedid") => {
                max_deleted_id = parse_id(deleted, 0)?;
                if id < max_deleted_id {
                    return refuse(
                        "ERR The ID specified in XSETID is smaller than the provided max_deleted_entry_id",
                    );
                }
            }
            _ => return refuse(SYNTAX),
        }
    }
    let Some(stored) = context.keyspace.find(key)? else {
        return refuse(NO_SUCH_KEY);
    };
    let Value::Stream(mut stream) = stored.value else {
        return refuse(WRONG_TYPE);
    };
    if id < stream.max_deleted_id && context.follows_redis_7_4() {
        return refuse(
            "ERR The ID specified in XSETID is smaller than current max_deleted_entry_id",
        );
    }
    if id < stream.top_id(&context.keyspace.tables)? {
        return refuse("ERR The ID specified in XSETID is smaller than the target stream top item");
    }
    if entries_added.is_some_and(|count| count < stream.entries.len()) {
        return refuse(
            "ERR The entries_added specified in XSETID is smaller than the target stream length",
        );
    }
    stream.last_id = id;
    stream.entries_added = entries_added.unwrap_or(stream.entries_added);
    if max_deleted_id != StreamId::default() {
        stream.max_deleted_id = max_deleted_id;
    }
    let stored = StoredValue { value: Value::Stream(stream), ..stored };
    context.keyspace.update_groups(key, &stored)?;
    context.keyspace.notify(PubSubMessage::STREAM, "xsetid", key)?;
    context.reply.ok();
    Ok(())
}
