//! Hashes: fields with values. Also the commands that work alike on hashes, sets and sorted sets.

use alloc::{format, vec::Vec};
use core::ops::ControlFlow;

use bytes::Bytes;

use super::{keys::ScanOptions, strings::add_decimals};
use crate::{
    context::{
        CommandContext, CommandError, CommandResult, NOT_A_FLOAT, SYNTAX, decimal, integer, is,
        parse_integer, refuse,
    },
    hashes::Hash,
    pubsub::PubSubMessage,
    slots::member,
    sorted_sets::{decode_score, encode_ordered},
    tree::{Direction, Tree},
    value::Value,
};

/// `HSET` and `HMSET`.
pub(super) fn hset(context: &mut CommandContext<'_, '_>) -> CommandResult {
    let key = &context.args[1];
    let pairs = context.args_from(2);
    if !pairs.len().is_multiple_of(2) {
        return context.wrong_arity();
    }
    let (mut hash, previous) = context.hash(key)?;
    let mut added = 0;
    for pair in pairs.chunks(2) {
        added += i64::from(hash.put(&mut context.keyspace.tables, &pair[0], &pair[1])?);
        hash.set_expiry(&mut context.keyspace.tables, &pair[0], None)?;
    }
    context.keyspace.update(key, previous, Value::Hash(hash))?;
    context.keyspace.notify(PubSubMessage::HASH, "hset", key)?;
    if is(&context.args[0], "hmset") {
        context.reply.ok();
    } else {
        context.reply.integer(added);
    }
    Ok(())
}

pub(super) fn hsetnx(context: &mut CommandContext<'_, '_>) -> CommandResult {
    let key = &context.args[1];
    let (mut hash, previous) = context.hash(key)?;
    let is_new = hash.get(&context.keyspace.tables, &context.args[2])?.is_none();
    if is_new {
        hash.put(&mut context.keyspace.tables, &context.args[2], &context.args[3])?;
        context.keyspace.update(key, previous, Value::Hash(hash))?;
        context.keyspace.notify(PubSubMessage::HASH, "hset", key)?;
    }
    context.reply.flag(is_new);
    Ok(())
}

pub(super) fn hget(context: &mut CommandContext<'_, '_>) -> CommandResult {
    let (hash, _) = context.hash(&context.args[1])?;
    let value = hash.get(&context.keyspace.tables, &context.args[2])?;
    context.reply.bulk_or_null(value.as_deref());
    Ok(())
}

pub(super) fn hmget(context: &mut CommandContext<'_, '_>) -> CommandResult {
    let (hash, _) = context.hash(&context.args[1])?;
    context.reply.list(context.args.len() as u64 - 2);
    for field in context.args_from(2) {
        let value = hash.get(&context.keyspace.tables, field)?;
        context.reply.bulk_or_null(value.as_deref());
        context.check_reply()?;
    }
    Ok(())
}

pub(super) fn hdel(context: &mut CommandContext<'_, '_>) -> CommandResult {
    let key = &context.args[1];
    let (mut hash, previous) = context.hash(key)?;
    let mut removed = 0;
    for field in context.args_from(2) {
        removed += i64::from(hash.remove(&mut context.keyspace.tables, field)?);
    }
    if removed > 0 {
        context.keyspace.notify(PubSubMessage::HASH, "hdel", key)?;
        context.keyspace.update(key, previous, Value::Hash(hash))?;
    }
    context.reply.integer(removed);
    Ok(())
}

pub(super) fn hexists(context: &mut CommandContext<'_, '_>) -> CommandResult {
    let (hash, _) = context.hash(&context.args[1])?;
    let is_there = hash.contains(&context.keyspace.tables, &context.args[2])?;
    context.reply.flag(is_there);
    Ok(())
}

pub(super) fn hlen(context: &mut CommandContext<'_, '_>) -> CommandResult {
    let (hash, _) = context.hash(&context.args[1])?;
    context.reply.length(hash.len());
    Ok(())
}

pub(super) fn hstrlen(context: &mut CommandContext<'_, '_>) -> CommandResult {
    let (hash, _) = context.hash(&context.args[1])?;
    let value = hash.get(&context.keyspace.tables, &context.args[2])?;
    context.reply.length(value.map_or(0, |value| value.len() as u64));
    Ok(())
}

/// `HGETALL`, `HKEYS`, `HVALS`.
pub(super) fn hgetall(context: &mut CommandContext<'_, '_>) -> CommandResult {
    let (hash, _) = context.hash(&context.args[1])?;
    let fields = !is(&context.args[0], "hvals");
    let values = !is(&context.args[0], "hkeys");
    if fields && values {
        context.reply.map(hash.len());
    } else {
        context.reply.list(hash.len());
    }
    let tables = &context.keyspace.tables;
    let reply = &mut *context.reply;
    hash.walk(tables, &mut |key, value| {
        if fields {
            reply.bulk(member(key));
        }
        if values {
            reply.bulk(value);
        }
        ControlFlow::Continue(())
    })?;
    Ok(())
}

pub(super) fn hincrby(context: &mut CommandContext<'_, '_>) -> CommandResult {
    let key = &context.args[1];
    let by = integer(&context.args[3])?;
    let (mut hash, previous) = context.hash(key)?;
    let number = match hash.get(&context.keyspace.tables, &context.args[2])? {
        None => 0,
        Some(value) => {
            parse_integer(&value).map_or_else(|| refuse("ERR hash value is not an integer"), Ok)?
        }
    };
    let Some(sum) = number.checked_add(by) else {
        return refuse("ERR increment or decrement would overflow");
    };
    hash.put(&mut context.keyspace.tables, &context.args[2], decimal(sum).as_bytes())?;
    context.keyspace.update(key, previous, Value::Hash(hash))?;
    context.keyspace.notify(PubSubMessage::HASH, "hincrby", key)?;
    context.reply.integer(sum);
    Ok(())
}

pub(super) fn hincrbyfloat(context: &mut CommandContext<'_, '_>) -> CommandResult {
    match crate::context::float(&context.args[3]) {
        None => return refuse(NOT_A_FLOAT),
        Some(by) if by.is_infinite() => return refuse("ERR value is NaN or Infinity"),
        Some(_) => {}
    }
    let key = &context.args[1];
    let (mut hash, previous) = context.hash(key)?;
    let found = hash.get(&context.keyspace.tables, &context.args[2])?;
    let number = found.unwrap_or(Bytes::from_static(b"0"));
    if crate::context::float(&number).is_none() {
        return refuse("ERR hash value is not a float");
    }
    let sum = add_decimals(context, &number, &context.args[3])?;
    hash.put(&mut context.keyspace.tables, &context.args[2], &sum)?;
    context.keyspace.update(key, previous, Value::Hash(hash))?;
    context.keyspace.notify(PubSubMessage::HASH, "hincrbyfloat", key)?;
    context.reply.bulk(&sum);
    Ok(())
}

/// The collection that a command names, as a hash: the values of a set are empty, those of a sorted set are scores.
fn find_members(context: &mut CommandContext<'_, '_>) -> Result<Hash, CommandError> {
    let key = &context.args[1];
    Ok(match context.args[0].first() {
        Some(b'h' | b'H') => context.hash(key)?.0,
        Some(b's' | b'S') => Hash::new(context.set(key)?.0),
        _ => Hash::new(context.sorted_set(key)?.0.members),
    })
}

/// `HSCAN`, `SSCAN`, `ZSCAN`.
pub(super) fn scan_collection(context: &mut CommandContext<'_, '_>) -> CommandResult {
    let options = ScanOptions::read(context, context.args_from(2))?;
    let members = find_members(context)?;
    let tree = &members.fields;
    let has_values = options.with_values && !is(&context.args[0], "sscan");
    let is_score = matches!(context.args[0].first(), Some(b'z' | b'Z'));
    let (scanned, next) = tree.scan_members(context, options.cursor, options.count)?;
    options.count_work(context, scanned.iter().map(|(name, _)| name.len()).sum())?;
    let mut found = Vec::new();
    for (name, value) in scanned {
        if options.matches(member(&name))
            && !members.hides(&context.keyspace.tables, member(&name))?
        {
            found.push((name, value));
        }
    }
    // Redis keeps small sorted sets in order, and programs rely on it.
    if is_score && tree.is_small() && context.follows_redis_7() {
        found.sort_by_key(|(name, score)| {
            (encode_ordered(decode_score(score)), Bytes::copy_from_slice(member(name)))
        });
    }
    context.reply.list(2);
    context.reply.bulk(format!("{next}").as_bytes());
    context.reply.list(found.len() as u64 * if has_values { 2 } else { 1 });
    for (name, value) in found {
        context.reply.bulk(member(&name));
        match (is_score, has_values) {
            (true, _) => {
                context.reply.bulk(crate::reply::float(decode_score(&value)).as_bytes());
            }
            (false, true) => context.reply.bulk(&value),
            (false, false) => {}
        }
    }
    Ok(())
}

impl Tree {
    /// Returns a page of members starting at a cursor, and the next cursor. Members with the same hash stay on one
    /// page, since the cursor is a hash.
    fn scan_members(
        &self,
        context: &CommandContext<'_, '_>,
        cursor: u64,
        count: usize,
    ) -> Result<(Vec<(Bytes, Bytes)>, u64), CommandError> {
        // A collection in a single row is returned completely.
        let count = if self.is_small() { usize::MAX } else { count };
        let mut found = Vec::<(Bytes, Bytes)>::new();
        let mut next = 0;
        let Ok(cursor) = u32::try_from(cursor) else {
            return Ok((found, next));
        };
        let (index, _) = self.seek(&context.keyspace.tables, &cursor.to_be_bytes())?;
        self.walk_copying(
            &context.keyspace.tables,
            index..self.len(),
            Direction::Forward,
            |item| {
                let has_same_hash =
                    found.last().is_some_and(|(last, _)| last[..4] == item.key[..4]);
                if found.len() >= count && !has_same_hash {
                    let hash = item.key.first_chunk().expect("a member's key begins with a hash");
                    next = u64::from(u32::from_be_bytes(*hash));
                    return ControlFlow::Break(());
                }
                found.push((Bytes::copy_from_slice(item.key), Bytes::copy_from_slice(item.value)));
                ControlFlow::Continue(())
            },
        )?;
        Ok((found, next))
    }
}

/// `HRANDFIELD`, `SRANDMEMBER`, `ZRANDMEMBER`.
pub(super) fn random_members(context: &mut CommandContext<'_, '_>) -> CommandResult {
    let members = find_members(context)?;
    let tree = &members.fields;
    let is_score = is(&context.args[0], "zrandmember");
    let Some(count) = context.args.get(2) else {
        let found = if tree.len() == 0 {
            None
        } else {
            let mut index = [context.rng.below(members.len())];
            members.skip_hidden(&context.keyspace.tables, &mut index)?;
            tree.item_at(&context.keyspace.tables, index[0])?
        };
        context.reply.bulk_or_null(found.as_ref().map(|(name, _)| member(name)));
        return Ok(());
    };
    // `SRANDMEMBER` checks its number of arguments before it parses the count.
    if context.follows_redis_7() && !context.name().starts_with('s') {
        integer(count)?;
    }
    let with_values = match context.args_from(3) {
        [] => false,
        [arg] if is(arg, "withvalues") || is(arg, "withscores") => true,
        _ => return refuse(SYNTAX),
    };
    let count = integer(count)?;
    if count.unsigned_abs() > 1 << 24 {
        return refuse("ERR value is out of range");
    }
    let mut indexes = pick_indexes(context, members.len(), count)?;
    members.skip_hidden(&context.keyspace.tables, &mut indexes)?;
    let is_nested = with_values && context.reply.version == crate::reply::ProtocolVersion::Resp3;
    context.reply.list(indexes.len() as u64 * if with_values && !is_nested { 2 } else { 1 });
    for index in indexes {
        let (name, value) = tree
            .item_at(&context.keyspace.tables, index)?
            .expect("an index below the length has an item");
        if is_nested {
            context.reply.list(2);
        }
        context.reply.bulk(member(&name));
        match (with_values, is_score) {
            (false, _) => {}
            (true, false) => context.reply.bulk(&value),
            (true, true) => context.reply.float(decode_score(&value)),
        }
        context.check_reply()?;
    }
    Ok(())
}

/// The memory that a picked index takes, in a set and then in a vector.
const INDEX_BYTES: u64 = 24;

/// Picks random indexes below a length. They are distinct unless `count` is negative.
pub(super) fn pick_indexes(
    context: &mut CommandContext<'_, '_>,
    length: u64,
    count: i64,
) -> Result<Vec<u64>, kernel::FatalError> {
    if length == 0 {
        return Ok(Vec::new());
    }
    let picked_count = count.unsigned_abs().min(if count < 0 { u64::MAX } else { length });
    context.keyspace.tables.budget().reserve(picked_count)?;
    context
        .keyspace
        .tables
        .hold_copy(usize::try_from(picked_count * INDEX_BYTES).unwrap_or(usize::MAX))?;
    if count < 0 {
        return Ok((0..picked_count).map(|_| context.rng.below(length)).collect());
    }
    // Floyd's algorithm: each set of indexes is equally likely.
    let mut indexes = alloc::collections::BTreeSet::new();
    for last in length - picked_count..length {
        let index = context.rng.below(last + 1);
        if !indexes.insert(index) {
            indexes.insert(last);
        }
    }
    Ok(indexes.into_iter().collect())
}
