//! Lists, which can be pushed to and popped from at both ends.

use alloc::vec::Vec;
use core::ops::ControlFlow;

use bytes::Bytes;

use crate::{
    context::{
        CommandContext, CommandError, CommandResult, NO_SUCH_KEY, NOT_AN_INTEGER, SYNTAX,
        index_range, integer, is, parse_integer, refuse,
    },
    keyspace::PreviousEntry,
    pubsub::PubSubMessage,
    tree::{Direction, NewItem, Tree},
    value::Value,
};

/// An end of a list.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ListEnd {
    Left,
    Right,
}

impl ListEnd {
    /// The end that the first letter of the command names.
    fn from_name(context: &CommandContext<'_, '_>) -> Self {
        if matches!(context.args[0].first(), Some(b'l' | b'L')) { Self::Left } else { Self::Right }
    }

    /// The indexes of up to `count` values at this end.
    fn range(self, list: &Tree, count: u64) -> core::ops::Range<u64> {
        let count = count.min(list.len());
        match self {
            Self::Left => 0..count,
            Self::Right => list.len() - count..list.len(),
        }
    }

    pub(super) fn parse(arg: &[u8]) -> Result<Self, CommandError> {
        match () {
            () if is(arg, "left") => Ok(Self::Left),
            () if is(arg, "right") => Ok(Self::Right),
            () => refuse(SYNTAX),
        }
    }
}

/// `LPUSH`, `RPUSH`, `LPUSHX`, `RPUSHX`.
pub(super) fn push(context: &mut CommandContext<'_, '_>) -> CommandResult {
    let (list, previous) = context.list(&context.args[1])?;
    let only_existing = matches!(context.args[0].last(), Some(b'x' | b'X'));
    if only_existing && previous == PreviousEntry::Nothing {
        context.reply.integer(0);
        return Ok(());
    }
    let end = ListEnd::from_name(context);
    let length =
        push_values(context, &context.args[1], (list, previous), end, context.args_from(2))?;
    context.reply.length(length);
    Ok(())
}

/// Pushes values one after the other. Returns the new length.
fn push_values(
    context: &mut CommandContext<'_, '_>,
    key: &[u8],
    (mut list, previous): (Tree, PreviousEntry),
    end: ListEnd,
    values: &[Bytes],
) -> Result<u64, CommandError> {
    let mut items: Vec<NewItem<'_>> = values.iter().map(|value| (&[][..], &value[..])).collect();
    let index = match end {
        ListEnd::Left => {
            items.reverse();
            0
        }
        ListEnd::Right => list.len(),
    };
    list.splice(&mut context.keyspace.tables, index..index, &items)?;
    let length = list.len();
    context.keyspace.update(key, previous, Value::List(list))?;
    let event = if end == ListEnd::Left { "lpush" } else { "rpush" };
    context.keyspace.notify(PubSubMessage::LIST, event, key)?;
    Ok(length)
}

/// Pops up to `count` values, in the order in which they are popped.
fn pop_values(
    context: &mut CommandContext<'_, '_>,
    key: &[u8],
    end: ListEnd,
    count: u64,
) -> Result<Vec<Bytes>, CommandError> {
    let (list, previous) = context.list(key)?;
    let taken = values(context, &list, end, count)?;
    remove_values(context, key, (list, previous), end, taken.len() as u64)?;
    Ok(taken)
}

/// Removes `count` values from one end.
fn remove_values(
    context: &mut CommandContext<'_, '_>,
    key: &[u8],
    (mut list, previous): (Tree, PreviousEntry),
    end: ListEnd,
    count: u64,
) -> CommandResult {
    if count > 0 {
        let range = end.range(&list, count);
        list.splice(&mut context.keyspace.tables, range, &[])?;
        let event = if end == ListEnd::Left { "lpop" } else { "rpop" };
        context.keyspace.notify(PubSubMessage::LIST, event, key)?;
        context.keyspace.update(key, previous, Value::List(list))?;
    }
    Ok(())
}

/// Up to `count` values, beginning at one end.
fn values(
    context: &CommandContext<'_, '_>,
    list: &Tree,
    end: ListEnd,
    count: u64,
) -> Result<Vec<Bytes>, CommandError> {
    let direction = if end == ListEnd::Left { Direction::Forward } else { Direction::Backward };
    let mut values = Vec::new();
    list.walk_copying(&context.keyspace.tables, end.range(list, count), direction, |item| {
        values.push(Bytes::copy_from_slice(item.value));
        ControlFlow::Continue(())
    })?;
    Ok(values)
}

/// `LPOP` and `RPOP`.
pub(super) fn pop(context: &mut CommandContext<'_, '_>) -> CommandResult {
    let key = &context.args[1];
    let end = ListEnd::from_name(context);
    if context.args.len() > 3 && context.rejects_extra_args() {
        return context.wrong_arity();
    }
    let Some(arg) = context.args.get(2) else {
        let taken = pop_values(context, key, end, 1)?;
        context.reply.bulk_or_null(taken.first().map(|value| &value[..]));
        return Ok(());
    };
    let count = parse_pop_count(context, arg)?;
    if context.list(key)?.1 == PreviousEntry::Nothing {
        context.reply.null_list();
        return Ok(());
    }
    let taken = pop_values(context, key, end, count)?;
    context.reply.list(taken.len() as u64);
    taken.iter().for_each(|value| context.reply.bulk(value));
    Ok(())
}

/// Parses how many items are popped.
pub(super) fn parse_pop_count(
    context: &CommandContext<'_, '_>,
    arg: &[u8],
) -> Result<u64, CommandError> {
    const NOT_POSITIVE: &str = "ERR value is out of range, must be positive";
    match parse_integer(arg) {
        Some(count @ 0..) => Ok(count.unsigned_abs()),
        Some(_) => refuse(NOT_POSITIVE),
        None => context.refuse_as_redis_7(NOT_POSITIVE, NOT_AN_INTEGER),
    }
}

/// `BLPOP` and `BRPOP`, which do not wait here: they pop from the first list that is not empty. The server waits and
/// tries again.
pub(super) fn bpop(context: &mut CommandContext<'_, '_>) -> CommandResult {
    let end = if is(&context.args[0], "blpop") { ListEnd::Left } else { ListEnd::Right };
    parse_timeout(context, &context.args[context.args.len() - 1])?;
    for key in &context.args[1..context.args.len() - 1] {
        if let [value] = &pop_values(context, key, end, 1)?[..] {
            context.reply.list(2);
            context.reply.bulk(key);
            context.reply.bulk(value);
            return Ok(());
        }
    }
    context.reply.null_list();
    Ok(())
}

/// The smallest number of milliseconds that overflows an `i64`.
const TIMEOUT_MS_END: f64 = 9_223_372_036_854_775_808.0;

/// Parses a timeout in seconds; 0 is no limit.
pub(super) fn parse_timeout(
    context: &CommandContext<'_, '_>,
    arg: &[u8],
) -> Result<f64, CommandError> {
    let follows_redis_7 = context.follows_redis_7();
    let is_valid = |seconds: &f64| seconds.is_finite() || follows_redis_7;
    let Some(seconds) = crate::context::float(arg).filter(is_valid) else {
        return refuse("ERR timeout is not a float or out of range");
    };
    if context.follows_redis_7_4() && seconds * 1000.0 >= TIMEOUT_MS_END {
        return refuse("ERR timeout is out of range");
    }
    // Redis 7.0 reports a timeout as negative if its milliseconds overflow 64 bits.
    if seconds < 0.0 || follows_redis_7 && seconds * 1000.0 >= TIMEOUT_MS_END {
        refuse("ERR timeout is negative")
    } else {
        Ok(seconds)
    }
}

/// `LMPOP` and `BLMPOP`.
pub(super) fn mpop(context: &mut CommandContext<'_, '_>) -> CommandResult {
    let args = if is(&context.args[0], "blmpop") {
        parse_timeout(context, &context.args[1])?;
        context.args_from(2)
    } else {
        context.args_from(1)
    };
    let (keys, rest) = parse_keys(args)?;
    let Some((end, rest)) = rest.split_first() else {
        return refuse(SYNTAX);
    };
    let end = ListEnd::parse(end)?;
    let count = parse_count(context, rest)?;
    for key in keys {
        let taken = pop_values(context, key, end, count)?;
        if !taken.is_empty() {
            context.reply.list(2);
            context.reply.bulk(key);
            context.reply.list(taken.len() as u64);
            taken.iter().for_each(|value| context.reply.bulk(value));
            return Ok(());
        }
    }
    context.reply.null_list();
    Ok(())
}

/// Splits arguments into the keys after `numkeys` and the rest.
pub(super) fn parse_keys(args: &[Bytes]) -> Result<(&[Bytes], &[Bytes]), CommandError> {
    let count = args.first().and_then(|arg| parse_integer(arg)).unwrap_or(0);
    let count = usize::try_from(count).unwrap_or(0);
    if count == 0 {
        return refuse("ERR numkeys should be greater than 0");
    }
    args[1..].split_at_checked(count).map_or_else(|| refuse(SYNTAX), Ok)
}

/// Parses a trailing option such as `COUNT 3`. The default is 1.
pub(super) fn parse_count(
    context: &CommandContext<'_, '_>,
    rest: &[Bytes],
) -> Result<u64, CommandError> {
    match rest {
        [] => Ok(1),
        [arg, count, rest @ ..]
            if is(arg, "count") && (rest.is_empty() || context.follows_redis_7()) =>
        {
            match parse_integer(count) {
                Some(count @ 1..) if rest.is_empty() => Ok(count.unsigned_abs()),
                Some(1..) => refuse(SYNTAX),
                _ => refuse("ERR count should be greater than 0"),
            }
        }
        _ => refuse(SYNTAX),
    }
}

/// `RPOPLPUSH`, `LMOVE`, and `BRPOPLPUSH`, `BLMOVE`, which do not wait here.
pub(super) fn move_item(context: &mut CommandContext<'_, '_>) -> CommandResult {
    let args = context.args;
    let (from_end, to_end) = match args.len() {
        5.. => (ListEnd::parse(&args[3])?, ListEnd::parse(&args[4])?),
        _ => (ListEnd::Right, ListEnd::Left),
    };
    if matches!(args[0].first(), Some(b'b' | b'B')) {
        parse_timeout(context, &args[args.len() - 1])?;
    }
    let from = &args[1];
    let to = &args[2];
    if !context.keyspace.tables.notifies_as_redis() {
        return move_item_earlier(context, from_end, to_end);
    }
    let mut source = context.list(from)?;
    let taken = values(context, &source.0, from_end, 1)?;
    if !taken.is_empty() {
        // As in Redis, the push comes first. So a list that is rotated is never empty, and keeps its expiry.
        let target = context.list(to)?;
        push_values(context, to, target, to_end, &taken)?;
        if from == to {
            source = context.list(from)?;
        }
        remove_values(context, from, source, from_end, 1)?;
    }
    context.reply.bulk_or_null(taken.first().map(|value| &value[..]));
    Ok(())
}

/// Like [`move_item`], but for earlier formats, which pop before they push.
fn move_item_earlier(
    context: &mut CommandContext<'_, '_>,
    from_end: ListEnd,
    to_end: ListEnd,
) -> CommandResult {
    let from = &context.args[1];
    let to = &context.args[2];
    // The type of both keys is checked before anything is popped.
    let is_there = context.list(from)?.1 != PreviousEntry::Nothing;
    if is_there {
        context.list(to)?;
    }
    let taken = pop_values(context, from, from_end, 1)?;
    if !taken.is_empty() {
        let other = context.list(to)?;
        push_values(context, to, other, to_end, &taken)?;
    }
    context.reply.bulk_or_null(taken.first().map(|value| &value[..]));
    Ok(())
}

pub(super) fn llen(context: &mut CommandContext<'_, '_>) -> CommandResult {
    let (list, _) = context.list(&context.args[1])?;
    context.reply.length(list.len());
    Ok(())
}

pub(super) fn lrange(context: &mut CommandContext<'_, '_>) -> CommandResult {
    let from = integer(&context.args[2])?;
    let to = integer(&context.args[3])?;
    let (list, _) = context.list(&context.args[1])?;
    let range = index_range(from, to, list.len());
    context.reply.list(range.end - range.start);
    let tables = &context.keyspace.tables;
    let reply = &mut *context.reply;
    list.walk(tables, range, Direction::Forward, |item| {
        reply.bulk(item.value);
        ControlFlow::Continue(())
    })?;
    Ok(())
}

/// Parses an index, which counts from the end if negative. `None` if it is out of range.
fn parse_index(arg: &[u8], length: u64) -> Result<Option<u64>, CommandError> {
    let index = integer(arg)?;
    let index = if index < 0 {
        length.checked_sub(index.unsigned_abs())
    } else {
        Some(index.unsigned_abs())
    };
    Ok(index.filter(|index| *index < length))
}

pub(super) fn lindex(context: &mut CommandContext<'_, '_>) -> CommandResult {
    let (list, _) = context.list(&context.args[1])?;
    if list.len() == 0 {
        context.reply.null();
        return Ok(());
    }
    let found = match parse_index(&context.args[2], list.len())? {
        Some(index) => list.item_at(&context.keyspace.tables, index)?,
        None => None,
    };
    context.reply.bulk_or_null(found.as_ref().map(|(_, value)| &value[..]));
    Ok(())
}

pub(super) fn lset(context: &mut CommandContext<'_, '_>) -> CommandResult {
    let key = &context.args[1];
    let (mut list, previous) = context.list(key)?;
    if previous == PreviousEntry::Nothing {
        return refuse(NO_SUCH_KEY);
    }
    let Some(index) = parse_index(&context.args[2], list.len())? else {
        return refuse("ERR index out of range");
    };
    list.splice(&mut context.keyspace.tables, index..index + 1, &[(&[], &context.args[3])])?;
    context.keyspace.update(key, previous, Value::List(list))?;
    context.keyspace.notify(PubSubMessage::LIST, "lset", key)?;
    context.reply.ok();
    Ok(())
}

pub(super) fn linsert(context: &mut CommandContext<'_, '_>) -> CommandResult {
    let offset = match () {
        () if is(&context.args[2], "before") => 0,
        () if is(&context.args[2], "after") => 1,
        () => return refuse(SYNTAX),
    };
    let key = &context.args[1];
    let (mut list, previous) = context.list(key)?;
    let found = find_value(context, &list, &context.args[3], Direction::Forward, 0, 1)?;
    let length = match found.first() {
        Some(index) => {
            let index = index + offset;
            list.splice(&mut context.keyspace.tables, index..index, &[(&[], &context.args[4])])?;
            let length = list.len();
            context.keyspace.update(key, previous, Value::List(list))?;
            context.keyspace.notify(PubSubMessage::LIST, "linsert", key)?;
            i64::try_from(length).unwrap_or(i64::MAX)
        }
        None if previous == PreviousEntry::Nothing => 0,
        None => -1,
    };
    context.reply.integer(length);
    Ok(())
}

/// The indexes of a value, up to `count`. At most `length_max` values are compared; 0 is no limit.
fn find_value(
    context: &CommandContext<'_, '_>,
    list: &Tree,
    value: &[u8],
    direction: Direction,
    length_max: u64,
    count: u64,
) -> Result<Vec<u64>, CommandError> {
    let length_max = if length_max == 0 { list.len() } else { length_max.min(list.len()) };
    let range = match direction {
        Direction::Forward => 0..length_max,
        Direction::Backward => list.len() - length_max..list.len(),
    };
    let mut found = Vec::new();
    let mut compared = 0;
    let mut held = Ok(());
    let tables = &context.keyspace.tables;
    list.walk(tables, range, direction, |item| {
        compared += 1;
        if item.value == value {
            found.push(if direction == Direction::Forward {
                compared - 1
            } else {
                list.len() - compared
            });
            held = tables.hold_list(2 * size_of::<u64>());
        }
        let is_done = found.len() as u64 == count || held.is_err();
        if is_done { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
    })?;
    held?;
    Ok(found)
}

pub(super) fn lrem(context: &mut CommandContext<'_, '_>) -> CommandResult {
    let key = &context.args[1];
    let count = integer(&context.args[2])?;
    let (mut list, previous) = context.list(key)?;
    let direction = if count < 0 { Direction::Backward } else { Direction::Forward };
    let limit = if count == 0 { u64::MAX } else { count.unsigned_abs() };
    let mut found = find_value(context, &list, &context.args[3], direction, 0, limit)?;
    // The highest index goes first, so that the remaining indexes stay valid.
    found.sort_unstable_by(|one, other| other.cmp(one));
    for index in &found {
        list.splice(&mut context.keyspace.tables, *index..index + 1, &[])?;
    }
    if !found.is_empty() {
        context.keyspace.notify(PubSubMessage::LIST, "lrem", key)?;
        context.keyspace.update(key, previous, Value::List(list))?;
    }
    context.reply.length(found.len() as u64);
    Ok(())
}

pub(super) fn ltrim(context: &mut CommandContext<'_, '_>) -> CommandResult {
    let from = integer(&context.args[2])?;
    let to = integer(&context.args[3])?;
    let key = &context.args[1];
    let (mut list, previous) = context.list(key)?;
    if previous != PreviousEntry::Nothing {
        let range = index_range(from, to, list.len());
        list.splice(&mut context.keyspace.tables, range.end..list.len(), &[])?;
        list.splice(&mut context.keyspace.tables, 0..range.start, &[])?;
        context.keyspace.notify(PubSubMessage::LIST, "ltrim", key)?;
        context.keyspace.update(key, previous, Value::List(list))?;
    }
    context.reply.ok();
    Ok(())
}

pub(super) fn lpos(context: &mut CommandContext<'_, '_>) -> CommandResult {
    let mut rank = 1;
    let mut count = None;
    let mut length_max = 0;
    for pair in context.args_from(3).chunks(2) {
        let [option, arg] = pair else {
            return refuse(SYNTAX);
        };
        let is_option = ["rank", "count", "maxlen"].iter().any(|name| is(option, name));
        let number = match parse_integer(arg) {
            Some(number) => number,
            None if !context.follows_redis_7() => return refuse(NOT_AN_INTEGER),
            None if !is_option => return refuse(SYNTAX),
            None if is(option, "rank") => return refuse(NOT_AN_INTEGER),
            // A `COUNT` or `MAXLEN` that is not a number gets the same error below as a negative number.
            None => -1,
        };
        let unsigned = |error| u64::try_from(number).map_or_else(|_| refuse(error), Ok);
        match () {
            () if is(option, "rank") && number == 0 => {
                return refuse(
                    "ERR RANK can't be zero: use 1 to start from the first match, 2 from the second ... or use \
                     negative to start from the end of the list",
                );
            }
            () if is(option, "rank") && number == i64::MIN => {
                return refuse(
                    "ERR value is out of range, value must between -9223372036854775807 and 9223372036854775807",
                );
            }
            () if is(option, "rank") => rank = number,
            () if is(option, "count") => count = Some(unsigned("ERR COUNT can't be negative")?),
            () if is(option, "maxlen") => length_max = unsigned("ERR MAXLEN can't be negative")?,
            () => return refuse(SYNTAX),
        }
    }
    let (list, _) = context.list(&context.args[1])?;
    let direction = if rank < 0 { Direction::Backward } else { Direction::Forward };
    let skipped = rank.unsigned_abs() - 1;
    let count_max = match count {
        None => 1,
        Some(0) => u64::MAX - skipped,
        Some(count) => count,
    };
    let found = find_value(
        context,
        &list,
        &context.args[2],
        direction,
        length_max,
        count_max.saturating_add(skipped),
    )?;
    let found = found.get(usize::try_from(skipped).unwrap_or(usize::MAX)..).unwrap_or_default();
    match (count, found.first()) {
        (Some(_), _) => {
            context.reply.list(found.len() as u64);
            found.iter().for_each(|index| context.reply.length(*index));
        }
        (None, Some(index)) => context.reply.length(*index),
        (None, None) => context.reply.null(),
    }
    Ok(())
}
