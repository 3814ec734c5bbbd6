//! `XINFO`: what a stream, its groups and their consumers contain.

use bytes::Bytes;

use super::{
    stream_groups::{OpenGroup, text},
    streams,
};
use crate::{
    context::{
        CommandContext, CommandError, CommandResult, NO_SUCH_KEY, integer, is, refuse, refuse_with,
    },
    keyspace::PreviousEntry,
    stream_groups::{Consumer, Group, PendingCursor, PendingOwner},
    streams::{Stream, StreamId},
    tree::Direction,
};

/// How many entries Redis stores in a node of its radix tree, by default. There is no such tree here; its size is
/// reported as if there were.
const ENTRIES_PER_NODE: u64 = 100;

pub(super) fn xinfo(context: &mut CommandContext<'_, '_>) -> CommandResult {
    if !context.follows_redis_7() && (context.args.len() != 3 || !is(&context.args[1], "stream")) {
        return context.unknown_subcommand();
    }
    match context.subcommand(&[("stream", -3), ("groups", 3), ("consumers", 4), ("help", 2)])? {
        "groups" => groups(context),
        "consumers" => consumers(context),
        "help" => {
            context.reply_help(&[
                ("STREAM <key> [FULL [COUNT <count>]]", "Describes a stream."),
                ("GROUPS <key>", "Lists the consumer groups of a stream."),
                ("CONSUMERS <key> <group>", "Lists the consumers of a group."),
            ]);
            Ok(())
        }
        _ => stream(context),
    }
}

/// The stream that the command names.
fn find_stream(context: &mut CommandContext<'_, '_>) -> Result<Stream, CommandError> {
    match context.stream(&context.args[2])? {
        (_, PreviousEntry::Nothing) => refuse(NO_SUCH_KEY),
        (stream, _) => Ok(stream),
    }
}

fn reply_id(context: &mut CommandContext<'_, '_>, name: &str, id: StreamId) {
    context.reply.bulk(name.as_bytes());
    context.reply.bulk(id.to_text().as_bytes());
}

fn reply_count(context: &mut CommandContext<'_, '_>, name: &str, count: u64) {
    context.reply.bulk(name.as_bytes());
    context.reply.length(count);
}

/// Writes a consumer's activity time, or -1 if the consumer was never active. Earlier formats omit this field.
fn reply_activity(context: &mut CommandContext<'_, '_>, name: &str, ms: Option<u64>) {
    if context.follows_redis_7_4() {
        context.reply.bulk(name.as_bytes());
        context.reply.integer(ms.map_or(-1, u64::cast_signed));
    }
}

/// `XINFO GROUPS`
fn groups(context: &mut CommandContext<'_, '_>) -> CommandResult {
    let stream = find_stream(context)?;
    let groups = stream.groups.groups(&context.keyspace.tables)?;
    context.reply.list(groups.len() as u64);
    for (name, group) in groups {
        let tables = &context.keyspace.tables;
        let consumers = stream.groups.count_consumers(tables, &group)?;
        let pending = stream.groups.count_pending(tables, &group)?;
        context.reply.map(6);
        context.reply.bulk(b"name");
        context.reply.bulk(&name);
        reply_count(context, "consumers", consumers);
        reply_count(context, "pending", pending);
        reply_progress(context, &stream, &group)?;
    }
    Ok(())
}

/// Writes a group's last delivered id, its number of entries read, and its lag.
fn reply_progress(
    context: &mut CommandContext<'_, '_>,
    stream: &Stream,
    group: &Group,
) -> CommandResult {
    reply_id(context, "last-delivered-id", group.last_id);
    let lag = stream.read_counter(&context.keyspace.tables)?.lag(group);
    let read = group.entries_read.map(u64::cast_signed);
    for (name, count) in [("entries-read", read), ("lag", lag)] {
        context.reply.bulk(name.as_bytes());
        match count {
            Some(count) => context.reply.integer(count),
            None => context.reply.null(),
        }
    }
    Ok(())
}

/// `XINFO CONSUMERS`
fn consumers(context: &mut CommandContext<'_, '_>) -> CommandResult {
    find_stream(context)?;
    let key = &context.args[2];
    let name = &context.args[3];
    let Some(OpenGroup { stream, group, .. }) = OpenGroup::find(context, key, name)? else {
        let name = text(name);
        let key = text(key);
        return refuse_with(alloc::format!(
            "NOGROUP No such consumer group '{name}' for key name '{key}'"
        ));
    };
    let consumers = stream.groups.consumers(&context.keyspace.tables, &group)?;
    context.reply.list(consumers.len() as u64);
    for (name, consumer) in consumers {
        let pending = stream.groups.count_pending(&context.keyspace.tables, &consumer)?;
        let now_ms = context.keyspace.reported_now().wall_ms;
        let idle_ms = now_ms.saturating_sub(consumer.seen_ms);
        context.reply.map(3 + u64::from(context.follows_redis_7_4()));
        context.reply.bulk(b"name");
        context.reply.bulk(&name);
        reply_count(context, "pending", pending);
        reply_count(context, "idle", idle_ms);
        reply_activity(context, "inactive", consumer.active_ms.map(|ms| now_ms.saturating_sub(ms)));
    }
    Ok(())
}

/// `XINFO STREAM`, with all entries and groups if `FULL` follows.
fn stream(context: &mut CommandContext<'_, '_>) -> CommandResult {
    let stream = find_stream(context)?;
    let count = match context.args_from(3) {
        [] => None,
        [full, rest @ ..] if context.is_option(full, "full")? => match rest {
            [] => Some(10),
            [arg, count] if is(arg, "count") => match integer(count)? {
                0 => Some(u64::MAX),
                count => Some(u64::try_from(count).unwrap_or(10)),
            },
            _ => return context.wrong_subcommand(),
        },
        _ => return context.wrong_subcommand(),
    };
    // Earlier formats omit the fields that have no equivalent in this store.
    let has_all = context.follows_redis_7();
    let fields = if has_all { 10 } else { 7 };
    context.reply.map(if count.is_some() { fields - 1 } else { fields });
    reply_count(context, "length", stream.entries.len());
    if has_all {
        let nodes = stream.entries.len().div_ceil(ENTRIES_PER_NODE);
        reply_count(context, "radix-tree-keys", nodes);
        reply_count(context, "radix-tree-nodes", nodes + 1);
    }
    reply_id(context, "last-generated-id", stream.last_id);
    reply_id(context, "max-deleted-entry-id", stream.max_deleted_id);
    reply_count(context, "entries-added", stream.entries_added);
    if has_all {
        let first_id = stream.first_id(&context.keyspace.tables)?;
        reply_id(context, "recorded-first-entry-id", first_id);
    }
    match count {
        Some(count) => reply_all(context, &stream, count),
        None => reply_ends(context, &stream),
    }
}

/// The number of groups, and the first and the last entry.
fn reply_ends(context: &mut CommandContext<'_, '_>, stream: &Stream) -> CommandResult {
    let groups = stream.groups.count(&context.keyspace.tables)?;
    reply_count(context, "groups", groups);
    let ends = [
        ("first-entry", stream.first_id(&context.keyspace.tables)?),
        ("last-entry", stream.top_id(&context.keyspace.tables)?),
    ];
    for (name, id) in ends {
        context.reply.bulk(name.as_bytes());
        if stream.entries.len() == 0 {
            context.reply.null();
        } else {
            streams::reply_entry_at(context, stream, id)?;
        }
    }
    Ok(())
}

/// Writes up to `count` entries of the stream, and all groups with up to `count` pending entries each.
fn reply_all(context: &mut CommandContext<'_, '_>, stream: &Stream, count: u64) -> CommandResult {
    context.reply.bulk(b"entries");
    let range = 0..stream.entries.len().min(count);
    streams::reply_entries(context, stream, range, Direction::Forward)?;
    context.reply.bulk(b"groups");
    let groups = stream.groups.groups(&context.keyspace.tables)?;
    context.reply.list(groups.len() as u64);
    for (name, group) in groups {
        context.reply.map(7);
        context.reply.bulk(b"name");
        context.reply.bulk(&name);
        reply_progress(context, stream, &group)?;
        reply_pending(context, stream, &group, None, count)?;
        let consumers = stream.groups.consumers(&context.keyspace.tables, &group)?;
        context.reply.bulk(b"consumers");
        context.reply.list(consumers.len() as u64);
        for (name, consumer) in consumers {
            context.reply.map(4 + u64::from(context.follows_redis_7_4()));
            context.reply.bulk(b"name");
            context.reply.bulk(&name);
            reply_count(context, "seen-time", consumer.seen_ms);
            reply_activity(context, "active-time", consumer.active_ms);
            reply_pending(context, stream, &group, Some(&consumer), count)?;
        }
    }
    Ok(())
}

/// Writes the number of pending entries and the first few entries, either for a group (with the name of each entry's
/// consumer) or for one consumer.
fn reply_pending(
    context: &mut CommandContext<'_, '_>,
    stream: &Stream,
    group: &Group,
    consumer: Option<&Consumer>,
    count: u64,
) -> CommandResult {
    let owner: &dyn PendingOwner = match consumer {
        Some(consumer) => consumer,
        None => group,
    };
    let pending = stream.groups.count_pending(&context.keyspace.tables, owner)?;
    reply_count(context, "pel-count", pending);
    context.reply.bulk(b"pending");
    context.reply.list(pending.min(count));
    let mut cursor = PendingCursor::new(owner, StreamId::default());
    for _ in 0..pending.min(count) {
        let tables = &context.keyspace.tables;
        let id = cursor.next(&stream.groups, tables)?.expect("the entries were counted");
        let entry = stream.groups.pending_entry(tables, group, id)?;
        let entry = entry.expect("a consumer's pending entries are those of its group");
        let name: Option<Bytes> = match consumer {
            Some(_) => None,
            None => Some(stream.groups.consumer_name(tables, &entry)?),
        };
        context.reply.list(3 + u64::from(name.is_some()));
        context.reply.bulk(id.to_text().as_bytes());
        if let Some(name) = name {
            context.reply.bulk(&name);
        }
        context.reply.length(entry.delivered_ms);
        context.reply.length(entry.deliveries);
        context.check_reply()?;
    }
    Ok(())
}
