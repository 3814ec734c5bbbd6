//! Sorted sets: members ordered by their scores.

use alloc::{format, vec::Vec};
use core::ops::ControlFlow;

use bytes::Bytes;

use super::{
    lists::{parse_count, parse_keys, parse_pop_count, parse_timeout},
    sorted_set_ranges::{self, MemberFormat},
};
use crate::{
    context::{
        CommandContext, CommandError, CommandResult, NOT_A_FLOAT, SYNTAX, WRONG_TYPE, float,
        integer, is, parse_integer, refuse, refuse_with,
    },
    pubsub::PubSubMessage,
    sorted_sets::encode_ordered,
    tree::{Direction, Tree},
    value::{SortedSet, Value},
};

/// The options of `ZADD`.
#[derive(Default)]
struct ZaddOptions {
    only_new: bool,
    only_existing: bool,
    only_greater: bool,
    only_less: bool,
    counts_changes: bool,
    increments: bool,
}

fn parse_zadd_options(args: &[Bytes]) -> Result<(ZaddOptions, &[Bytes]), CommandError> {
    let mut options = ZaddOptions::default();
    let mut rest = args;
    while let Some((arg, tail)) = rest.split_first() {
        match () {
            () if is(arg, "nx") => options.only_new = true,
            () if is(arg, "xx") => options.only_existing = true,
            () if is(arg, "gt") => options.only_greater = true,
            () if is(arg, "lt") => options.only_less = true,
            () if is(arg, "ch") => options.counts_changes = true,
            () if is(arg, "incr") => options.increments = true,
            () => break,
        }
        rest = tail;
    }
    if rest.is_empty() || !rest.len().is_multiple_of(2) {
        return refuse(SYNTAX);
    }
    if options.only_new && options.only_existing {
        return refuse("ERR XX and NX options at the same time are not compatible");
    }
    if options.only_greater && (options.only_new || options.only_less)
        || options.only_less && options.only_new
    {
        return refuse("ERR GT, LT, and/or NX options at the same time are not compatible");
    }
    if options.increments && rest.len() > 2 {
        return refuse("ERR INCR option supports a single increment-element pair");
    }
    Ok((options, rest))
}

pub(super) fn zadd(context: &mut CommandContext<'_, '_>) -> CommandResult {
    let (options, pairs) = parse_zadd_options(context.args_from(2))?;
    let scores =
        pairs.chunks(2).map(|pair| parse_score(&pair[0])).collect::<Result<Vec<_>, _>>()?;
    let key = &context.args[1];
    let (mut set, previous) = context.sorted_set(key)?;
    let mut added = 0;
    let mut changed = 0;
    let mut last_score = None;
    for (pair, score) in pairs.chunks(2).zip(scores) {
        let entry = set.find(&context.keyspace.tables, &pair[1])?;
        let old = entry.score;
        let score = if options.increments { add_scores(old.unwrap_or(0.0), score)? } else { score };
        let is_rejected = match old {
            None => options.only_existing,
            Some(old) => {
                options.only_new
                    || options.only_greater && score <= old
                    || options.only_less && score >= old
            }
        };
        if is_rejected {
            continue;
        }
        last_score = Some(score);
        if old != Some(score) {
            set.put_at(&mut context.keyspace.tables, entry, &pair[1], score)?;
            added += i64::from(old.is_none());
            changed += 1;
        }
    }
    if changed > 0 {
        context.keyspace.update(key, previous, Value::SortedSet(set))?;
        context.keyspace.notify(
            PubSubMessage::SORTED_SET,
            if options.increments { "zincr" } else { "zadd" },
            key,
        )?;
    }
    match (options.increments, last_score) {
        (true, Some(score)) => context.reply.float(score),
        (true, None) => context.reply.null(),
        (false, _) => {
            context.reply.integer(if options.counts_changes { changed } else { added });
        }
    }
    Ok(())
}

fn parse_score(arg: &[u8]) -> Result<f64, CommandError> {
    float(arg).map_or_else(|| refuse(NOT_A_FLOAT), Ok)
}

fn add_scores(left: f64, right: f64) -> Result<f64, CommandError> {
    let sum = left + right;
    if sum.is_nan() { refuse("ERR resulting score is not a number (NaN)") } else { Ok(sum) }
}

pub(super) fn zincrby(context: &mut CommandContext<'_, '_>) -> CommandResult {
    let key = &context.args[1];
    let by = parse_score(&context.args[2])?;
    let (mut set, previous) = context.sorted_set(key)?;
    let old = set.score(&context.keyspace.tables, &context.args[3])?;
    let score = add_scores(old.unwrap_or(0.0), by)?;
    if old != Some(score) || !context.keyspace.tables.notifies_as_redis() {
        set.put(&mut context.keyspace.tables, &context.args[3], score)?;
        context.keyspace.update(key, previous, Value::SortedSet(set))?;
        context.keyspace.notify(PubSubMessage::SORTED_SET, "zincr", key)?;
    }
    context.reply.float(score);
    Ok(())
}

pub(super) fn zrem(context: &mut CommandContext<'_, '_>) -> CommandResult {
    let key = &context.args[1];
    let (mut set, previous) = context.sorted_set(key)?;
    let mut removed = 0;
    for member in context.args_from(2) {
        removed += i64::from(set.remove(&mut context.keyspace.tables, member)?);
    }
    if removed > 0 {
        context.keyspace.notify(PubSubMessage::SORTED_SET, "zrem", key)?;
        context.keyspace.update(key, previous, Value::SortedSet(set))?;
    }
    context.reply.integer(removed);
    Ok(())
}

pub(super) fn zcard(context: &mut CommandContext<'_, '_>) -> CommandResult {
    let (set, _) = context.sorted_set(&context.args[1])?;
    context.reply.length(set.members.len());
    Ok(())
}

pub(super) fn zscore(context: &mut CommandContext<'_, '_>) -> CommandResult {
    let (set, _) = context.sorted_set(&context.args[1])?;
    match set.score(&context.keyspace.tables, &context.args[2])? {
        Some(score) => context.reply.float(score),
        None => context.reply.null(),
    }
    Ok(())
}

pub(super) fn zmscore(context: &mut CommandContext<'_, '_>) -> CommandResult {
    let (set, _) = context.sorted_set(&context.args[1])?;
    context.reply.list(context.args.len() as u64 - 2);
    for member in context.args_from(2) {
        match set.score(&context.keyspace.tables, member)? {
            Some(score) => context.reply.float(score),
            None => context.reply.null(),
        }
    }
    Ok(())
}

/// `ZRANK` and `ZREVRANK`.
pub(super) fn zrank(context: &mut CommandContext<'_, '_>) -> CommandResult {
    let with_score = match context.args_from(3) {
        [] => false,
        [arg] if is(arg, "withscore") => true,
        [_] if context.follows_redis_7_4() => return refuse(SYNTAX),
        _ if context.follows_redis_7() => return context.wrong_arity(),
        _ => return refuse(SYNTAX),
    };
    let (set, _) = context.sorted_set(&context.args[1])?;
    let Some(score) = set.score(&context.keyspace.tables, &context.args[2])? else {
        if with_score {
            context.reply.null_list();
        } else {
            context.reply.null();
        }
        return Ok(());
    };
    let (index, _) = set
        .order
        .seek(&context.keyspace.tables, &[&encode_ordered(score), &context.args[2][..]].concat())?;
    let rank = if is(&context.args[0], "zrevrank") { set.order.len() - 1 - index } else { index };
    if with_score {
        context.reply.list(2);
    }
    context.reply.length(rank);
    if with_score {
        context.reply.float(score);
    }
    Ok(())
}

/// Pops members with the lowest or the highest scores.
fn pop_members(
    context: &mut CommandContext<'_, '_>,
    key: &[u8],
    from_min: bool,
    count: u64,
) -> Result<Vec<(Bytes, f64)>, CommandError> {
    let (mut set, previous) = context.sorted_set(key)?;
    let length = set.order.len();
    let count = count.min(length);
    let (range, direction) = if from_min {
        (0..count, Direction::Forward)
    } else {
        (length - count..length, Direction::Backward)
    };
    let taken = set.read(&context.keyspace.tables, range.clone(), direction)?;
    if count > 0 {
        set.remove_range(&mut context.keyspace.tables, range)?;
        context.keyspace.notify(
            PubSubMessage::SORTED_SET,
            if from_min { "zpopmin" } else { "zpopmax" },
            key,
        )?;
        context.keyspace.update(key, previous, Value::SortedSet(set))?;
    }
    Ok(taken)
}

/// `ZPOPMIN` and `ZPOPMAX`.
pub(super) fn zpop(context: &mut CommandContext<'_, '_>) -> CommandResult {
    if context.args.len() > 3 && context.rejects_extra_args() {
        return refuse(SYNTAX);
    }
    let count = match context.args.get(2) {
        None => 1,
        Some(arg) => parse_pop_count(context, arg)?,
    };
    let taken = pop_members(context, &context.args[1], is(&context.args[0], "zpopmin"), count)?;
    let format = MemberFormat { with_scores: true, nest_pairs: context.args.len() > 2 };
    sorted_set_ranges::reply_members(context, &taken, format);
    Ok(())
}

/// `BZPOPMIN` and `BZPOPMAX`, which do not wait here.
pub(super) fn bzpop(context: &mut CommandContext<'_, '_>) -> CommandResult {
    parse_timeout(context, &context.args[context.args.len() - 1])?;
    let from_min = is(&context.args[0], "bzpopmin");
    for key in &context.args[1..context.args.len() - 1] {
        if let [(member, score)] = &pop_members(context, key, from_min, 1)?[..] {
            context.reply.list(3);
            context.reply.bulk(key);
            context.reply.bulk(member);
            context.reply.float(*score);
            return Ok(());
        }
    }
    context.reply.null_list();
    Ok(())
}

/// `ZMPOP` and `BZMPOP`.
pub(super) fn zmpop(context: &mut CommandContext<'_, '_>) -> CommandResult {
    let args = if is(&context.args[0], "bzmpop") {
        parse_timeout(context, &context.args[1])?;
        context.args_from(2)
    } else {
        context.args_from(1)
    };
    let (keys, rest) = parse_keys(args)?;
    let (from_min, rest) = match rest {
        [end, rest @ ..] if is(end, "min") => (true, rest),
        [end, rest @ ..] if is(end, "max") => (false, rest),
        _ => return refuse(SYNTAX),
    };
    let count = parse_count(context, rest)?;
    for key in keys {
        let taken = pop_members(context, key, from_min, count)?;
        if !taken.is_empty() {
            context.reply.list(2);
            context.reply.bulk(key);
            context.reply.list(taken.len() as u64);
            for (member, score) in taken {
                context.reply.list(2);
                context.reply.bulk(&member);
                context.reply.float(score);
            }
            return Ok(());
        }
    }
    context.reply.null_list();
    Ok(())
}

/// The options of `ZUNION` and `ZINTER`.
struct AggregateOptions {
    weights: Vec<f64>,
    aggregate: fn(f64, f64) -> f64,
    with_scores: bool,
}

/// Parses `numkeys` and the keys that follow it.
fn parse_sources<'a>(
    context: &CommandContext<'_, '_>,
    args: &'a [Bytes],
) -> Result<(&'a [Bytes], &'a [Bytes]), CommandError> {
    let count = if context.follows_redis_7() { integer(&args[0])? } else { 0 };
    match parse_keys(args) {
        Err(_) if count > 0 => refuse(SYNTAX),
        Err(_) => refuse_with(format!(
            "ERR at least 1 input key is needed for '{}' command",
            context.name()
        )),
        keys => keys,
    }
}

fn parse_aggregate_options(
    context: &CommandContext<'_, '_>,
    keys: usize,
    mut rest: &[Bytes],
) -> Result<AggregateOptions, CommandError> {
    // Earlier formats ignore options that have no meaning for the command.
    let name = context.name();
    let ignores = !context.follows_redis_7();
    let has_scores = ignores || !name.ends_with("store");
    let has_aggregate = ignores || !name.starts_with("zdiff");
    let mut options = AggregateOptions {
        weights: Vec::from_iter((0..keys).map(|_| 1.0)),
        aggregate: add_or_zero,
        with_scores: false,
    };
    loop {
        rest = match rest {
            [] => return Ok(options),
            [arg, tail @ ..] if is(arg, "withscores") && has_scores => {
                options.with_scores = true;
                tail
            }
            [arg, tail @ ..] if is(arg, "weights") && tail.len() >= keys && has_aggregate => {
                let read = |arg: &Bytes| {
                    float(arg).map_or_else(|| refuse("ERR weight value is not a float"), Ok)
                };
                options.weights = tail[..keys].iter().map(read).collect::<Result<_, _>>()?;
                &tail[keys..]
            }
            [arg, mode, tail @ ..] if is(arg, "aggregate") && has_aggregate => {
                options.aggregate = match () {
                    () if is(mode, "sum") => add_or_zero,
                    () if is(mode, "min") => f64::min,
                    () if is(mode, "max") => f64::max,
                    () => return refuse(SYNTAX),
                };
                tail
            }
            _ => return refuse(SYNTAX),
        };
    }
}

/// Adds two scores. As in Redis, infinity plus minus infinity is 0.
fn add_or_zero(left: f64, right: f64) -> f64 {
    let sum = left + right;
    if sum.is_nan() { 0.0 } else { sum }
}

/// The members of a sorted set with weighted scores. Those of a plain set have the score 1.
fn scores_of(
    context: &mut CommandContext<'_, '_>,
    key: &[u8],
    weight: f64,
) -> Result<Vec<(Bytes, f64)>, CommandError> {
    let weighted = |score: f64| if (score * weight).is_nan() { 0.0 } else { score * weight };
    let mut found = Vec::new();
    match context.keyspace.find(key)?.map(|stored| stored.value) {
        None => {}
        Some(Value::Set(set)) => {
            set.walk_copying(&context.keyspace.tables, 0..set.len(), Direction::Forward, |item| {
                found.push((Bytes::copy_from_slice(crate::slots::member(item.key)), weighted(1.0)));
                ControlFlow::Continue(())
            })?;
        }
        Some(Value::SortedSet(set)) => {
            let members =
                set.read(&context.keyspace.tables, 0..set.order.len(), Direction::Forward)?;
            found.extend(members.into_iter().map(|(member, score)| (member, weighted(score))));
        }
        Some(_) => return refuse(WRONG_TYPE),
    }
    Ok(found)
}

/// `ZUNION`, `ZINTER`, `ZDIFF` and their `STORE` variants.
pub(super) fn combine(context: &mut CommandContext<'_, '_>) -> CommandResult {
    let name = context.name();
    let stores = name.ends_with("store");
    let (keys, rest) = parse_sources(context, context.args_from(if stores { 2 } else { 1 }))?;
    for key in keys {
        if !matches!(
            context.keyspace.find(key)?.map(|stored| stored.value),
            None | Some(Value::Set(_) | Value::SortedSet(_))
        ) {
            return refuse(WRONG_TYPE);
        }
    }
    let options = parse_aggregate_options(context, keys.len(), rest)?;
    let mut combined = alloc::collections::BTreeMap::<Bytes, (f64, usize)>::new();
    for (number, key) in keys.iter().enumerate() {
        for (member, score) in scores_of(context, key, options.weights[number])? {
            match combined.get_mut(&member) {
                Some((total, set_count)) => {
                    *total = (options.aggregate)(*total, score);
                    *set_count += 1;
                }
                None if number == 0 || name.starts_with("zunion") => {
                    combined.insert(member, (score, 1));
                    continue;
                }
                None => {}
            }
            // The copy of a member is kept only the first time.
            context.keyspace.tables.memory.release_copy(member.len() + size_of_val(&score));
        }
    }
    let sets_required = match &name[..2] {
        "zi" => keys.len()..=keys.len(),
        "zd" => 1..=1,
        _ => 1..=usize::MAX,
    };
    let mut set = SortedSet::default();
    for (member, (score, _)) in
        combined.iter().filter(|(_, (_, set_count))| sets_required.contains(set_count))
    {
        if stores {
            set.put(&mut context.keyspace.tables, member, *score)?;
        }
    }
    if stores {
        return store(context, name, set);
    }
    let mut members: Vec<_> = combined
        .into_iter()
        .filter(|(_, (_, set_count))| sets_required.contains(set_count))
        .collect();
    members.sort_by(|(_, (left, _)), (_, (right, _))| left.total_cmp(right));
    let members: Vec<_> = members.into_iter().map(|(member, (score, _))| (member, score)).collect();
    sorted_set_ranges::reply_members(
        context,
        &members,
        MemberFormat { with_scores: options.with_scores, nest_pairs: true },
    );
    Ok(())
}

/// `ZINTERCARD`: the number of common members, up to a limit.
pub(super) fn zintercard(context: &mut CommandContext<'_, '_>) -> CommandResult {
    let (keys, rest) = parse_sources(context, context.args_from(1))?;
    let mut members = Vec::with_capacity(keys.len());
    for key in keys {
        let tree = match context.keyspace.find(key)?.map(|stored| stored.value) {
            None => Tree::default(),
            Some(Value::Set(set)) => set,
            Some(Value::SortedSet(set)) => set.members,
            Some(_) => return refuse(WRONG_TYPE),
        };
        context.hold(tree.root_bytes())?;
        members.push(tree);
    }
    let mut limit = u64::MAX;
    for option in rest.chunks(2) {
        limit = match option {
            [arg, count] if is(arg, "limit") => match parse_integer(count) {
                Some(0) => u64::MAX,
                Some(count @ 1..) => count.unsigned_abs(),
                _ => return refuse("ERR LIMIT can't be negative"),
            },
            _ => return refuse(SYNTAX),
        };
    }
    // Sets and sorted sets use the same tree keys. The smallest set determines how many members are compared.
    members.sort_by_key(Tree::len);
    let (smallest, others) = members.split_first().expect("there is at least one key");
    let tables = &context.keyspace.tables;
    let mut count = 0;
    let mut error = None;
    smallest.walk(tables, 0..smallest.len(), Direction::Forward, |item| {
        let is_in = |other: &Tree| other.seek(tables, item.key).map(|(_, is_there)| is_there);
        for other in others {
            match is_in(other) {
                Ok(true) => {}
                Ok(false) => return ControlFlow::Continue(()),
                Err(found) => {
                    error = Some(found);
                    return ControlFlow::Break(());
                }
            }
        }
        count += 1;
        if count < limit { ControlFlow::Continue(()) } else { ControlFlow::Break(()) }
    })?;
    if let Some(error) = error {
        return Err(error.into());
    }
    context.reply.length(count);
    Ok(())
}

/// Stores the result of a command, replacing any existing value.
pub(super) fn store(
    context: &mut CommandContext<'_, '_>,
    event: &str,
    set: SortedSet,
) -> CommandResult {
    store_under(context, &context.args[1], event, set)
}

/// Like [`store`], but with an explicit destination key.
pub(super) fn store_under(
    context: &mut CommandContext<'_, '_>,
    key: &[u8],
    event: &str,
    set: SortedSet,
) -> CommandResult {
    let length = set.members.len();
    if length > 0 {
        context.keyspace.overwrite(key, Value::SortedSet(set), None)?;
        context.keyspace.notify(PubSubMessage::SORTED_SET, event, key)?;
    } else if context.keyspace.remove(key)? {
        context.keyspace.notify(PubSubMessage::GENERIC, "del", key)?;
    }
    context.reply.length(length);
    Ok(())
}
