//! Sets, and their intersection, union and difference.

use alloc::{collections::BTreeSet, vec::Vec};
use core::ops::ControlFlow;

use bytes::Bytes;

use super::{hashes::pick_indexes, lists::parse_keys};
use crate::{
    context::{
        CommandContext, CommandError, CommandResult, NOT_AN_INTEGER, SYNTAX, is, parse_integer,
        refuse,
    },
    pubsub::PubSubMessage,
    slots::{member, with_hash_prefix},
    tree::{Direction, NewItem, Tree},
    value::Value,
};

pub(super) fn sadd(context: &mut CommandContext<'_, '_>) -> CommandResult {
    let key = &context.args[1];
    let (mut set, previous) = context.set(key)?;
    let mut added = 0;
    for name in context.args_from(2) {
        added += i64::from(set.insert(&mut context.keyspace.tables, &with_hash_prefix(name))?);
    }
    if added > 0 {
        context.keyspace.update(key, previous, Value::Set(set))?;
        context.keyspace.notify(PubSubMessage::SET, "sadd", key)?;
    }
    context.reply.integer(added);
    Ok(())
}

pub(super) fn srem(context: &mut CommandContext<'_, '_>) -> CommandResult {
    let key = &context.args[1];
    let (mut set, previous) = context.set(key)?;
    let mut removed = 0;
    for name in context.args_from(2) {
        removed += i64::from(set.remove(&mut context.keyspace.tables, &with_hash_prefix(name))?);
    }
    if removed > 0 {
        context.keyspace.notify(PubSubMessage::SET, "srem", key)?;
        context.keyspace.update(key, previous, Value::Set(set))?;
    }
    context.reply.integer(removed);
    Ok(())
}

pub(super) fn scard(context: &mut CommandContext<'_, '_>) -> CommandResult {
    let (set, _) = context.set(&context.args[1])?;
    context.reply.length(set.len());
    Ok(())
}

pub(super) fn sismember(context: &mut CommandContext<'_, '_>) -> CommandResult {
    let (set, _) = context.set(&context.args[1])?;
    let (_, is_there) = set.seek(&context.keyspace.tables, &with_hash_prefix(&context.args[2]))?;
    context.reply.flag(is_there);
    Ok(())
}

pub(super) fn smismember(context: &mut CommandContext<'_, '_>) -> CommandResult {
    let (set, _) = context.set(&context.args[1])?;
    context.reply.list(context.args.len() as u64 - 2);
    for name in context.args_from(2) {
        let (_, is_there) = set.seek(&context.keyspace.tables, &with_hash_prefix(name))?;
        context.reply.flag(is_there);
    }
    Ok(())
}

pub(super) fn smembers(context: &mut CommandContext<'_, '_>) -> CommandResult {
    let (set, _) = context.set(&context.args[1])?;
    context.reply.set(set.len());
    let tables = &context.keyspace.tables;
    let reply = &mut *context.reply;
    set.walk(tables, 0..set.len(), Direction::Forward, |item| {
        reply.bulk(member(item.key));
        ControlFlow::Continue(())
    })?;
    Ok(())
}

pub(super) fn spop(context: &mut CommandContext<'_, '_>) -> CommandResult {
    let key = &context.args[1];
    if context.args.len() > 3 && context.rejects_extra_args() {
        return refuse(SYNTAX);
    }
    let count = match context.args.get(2) {
        None => 1,
        Some(arg) => match parse_integer(arg) {
            Some(count @ 0..) => count,
            _ => return refuse("ERR value is out of range, must be positive"),
        },
    };
    let (mut set, previous) = context.set(key)?;
    let mut taken = Vec::new();
    let mut indexes = pick_indexes(context, set.len(), count)?;
    indexes.sort_unstable_by(|one, other| other.cmp(one));
    for index in indexes {
        taken.extend(set.item_at(&context.keyspace.tables, index)?);
        set.splice(&mut context.keyspace.tables, index..index + 1, &[])?;
    }
    if !taken.is_empty() {
        context.keyspace.notify(PubSubMessage::SET, "spop", key)?;
        context.keyspace.update(key, previous, Value::Set(set))?;
    }
    if context.args.len() == 2 {
        context.reply.bulk_or_null(taken.first().map(|(name, _)| member(name)));
    } else {
        context.reply.set(taken.len() as u64);
        taken.iter().for_each(|(name, _)| context.reply.bulk(member(name)));
    }
    Ok(())
}

pub(super) fn smove(context: &mut CommandContext<'_, '_>) -> CommandResult {
    let from = &context.args[1];
    let to = &context.args[2];
    let name = with_hash_prefix(&context.args[3]);
    let (mut source, previous) = context.set(from)?;
    if source.len() == 0 {
        context.reply.flag(false);
        return Ok(());
    }
    context.set(to)?;
    let (index, is_there) = source.seek(&context.keyspace.tables, &name)?;
    if is_there && from != to {
        source.splice(&mut context.keyspace.tables, index..index + 1, &[])?;
        context.keyspace.notify(PubSubMessage::SET, "srem", from)?;
        context.keyspace.update(from, previous, Value::Set(source))?;
        let (mut target, previous) = context.set(to)?;
        if target.insert(&mut context.keyspace.tables, &name)? {
            context.keyspace.update(to, previous, Value::Set(target))?;
            context.keyspace.notify(PubSubMessage::SET, "sadd", to)?;
        }
    }
    context.reply.flag(is_there);
    Ok(())
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum SetOperation {
    Intersection,
    Union,
    Difference,
}

impl SetOperation {
    fn from_name(name: &[u8]) -> Self {
        match name.get(1) {
            Some(b'i' | b'I') => Self::Intersection,
            Some(b'u' | b'U') => Self::Union,
            _ => Self::Difference,
        }
    }
}

fn member_names(
    context: &CommandContext<'_, '_>,
    set: &Tree,
) -> Result<BTreeSet<Bytes>, CommandError> {
    let mut names = BTreeSet::new();
    set.walk_copying(&context.keyspace.tables, 0..set.len(), Direction::Forward, |item| {
        names.insert(Bytes::copy_from_slice(item.key));
        ControlFlow::Continue(())
    })?;
    Ok(names)
}

/// The members of the result, each with its hash in front.
fn combined_members(
    context: &mut CommandContext<'_, '_>,
    operation: SetOperation,
    keys: &[Bytes],
) -> Result<BTreeSet<Bytes>, CommandError> {
    let mut sets = Vec::with_capacity(keys.len());
    for key in keys {
        let (set, _) = context.set(key)?;
        context.hold(set.root_bytes())?;
        sets.push(set);
    }
    if operation == SetOperation::Intersection {
        // The smallest set decides how many members are compared.
        sets.sort_by_key(Tree::len);
    }
    let (first, others) = sets.split_first().expect("the arity requires a set");
    let mut names = member_names(context, first)?;
    for other in others {
        match operation {
            SetOperation::Union => {
                for name in member_names(context, other)? {
                    let bytes = name.len();
                    if !names.insert(name) {
                        context.keyspace.tables.memory.release_copy(bytes);
                    }
                }
            }
            SetOperation::Intersection | SetOperation::Difference => {
                let mut remaining = BTreeSet::new();
                for name in names {
                    let (_, is_there) = other.seek(&context.keyspace.tables, &name)?;
                    if is_there == (operation == SetOperation::Intersection) {
                        remaining.insert(name);
                    }
                }
                names = remaining;
            }
        }
    }
    Ok(names)
}

/// `SINTER`, `SUNION`, `SDIFF`.
pub(super) fn combine(context: &mut CommandContext<'_, '_>) -> CommandResult {
    let names =
        combined_members(context, SetOperation::from_name(&context.args[0]), context.args_from(1))?;
    context.reply.set(names.len() as u64);
    names.iter().for_each(|name| context.reply.bulk(member(name)));
    Ok(())
}

/// `SINTERSTORE`, `SUNIONSTORE`, `SDIFFSTORE`.
pub(super) fn combine_store(context: &mut CommandContext<'_, '_>) -> CommandResult {
    let key = &context.args[1];
    let names =
        combined_members(context, SetOperation::from_name(&context.args[0]), context.args_from(2))?;
    let mut set = Tree::default();
    let items: Vec<NewItem<'_>> = names.iter().map(|name| (&name[..], &[][..])).collect();
    set.splice(&mut context.keyspace.tables, 0..0, &items)?;
    let length = set.len();
    if length == 0 {
        if context.keyspace.remove(key)? {
            context.keyspace.notify(PubSubMessage::GENERIC, "del", key)?;
        }
    } else {
        context.keyspace.overwrite(key, Value::Set(set), None)?;
        let event = alloc::string::String::from_utf8_lossy(&context.args[0]).to_lowercase();
        context.keyspace.notify(PubSubMessage::SET, &event, key)?;
    }
    context.reply.length(length);
    Ok(())
}

pub(super) fn sintercard(context: &mut CommandContext<'_, '_>) -> CommandResult {
    let (keys, rest) = match parse_keys(context.args_from(1)) {
        Err(_) if context.follows_redis_7() && parse_integer(&context.args[1]) > Some(0) => {
            return refuse("ERR Number of keys can't be greater than number of args");
        }
        keys => keys?,
    };
    let mut limit = 0;
    for option in rest.chunks(2) {
        limit = match option {
            [arg, limit] if is(arg, "limit") && (rest.len() == 2 || context.follows_redis_7()) => {
                match parse_integer(limit) {
                    Some(limit @ 0..) => limit.unsigned_abs(),
                    None if !context.follows_redis_7() => return refuse(NOT_AN_INTEGER),
                    _ => return refuse("ERR LIMIT can't be negative"),
                }
            }
            _ => return refuse(SYNTAX),
        };
    }
    let count = combined_members(context, SetOperation::Intersection, keys)?.len() as u64;
    context.reply.length(if limit == 0 { count } else { count.min(limit) });
    Ok(())
}
