//! `SORT` and `SORT_RO`: sorts the items of a list, a set or a sorted set by their own values or by the values of other
//! keys.

use alloc::vec::Vec;
use core::{
    cmp::Ordering,
    ops::{ControlFlow, Range},
};

use bytes::Bytes;

use crate::{
    context::{
        CommandContext, CommandError, CommandResult, SYNTAX, WRONG_TYPE, integer, is, refuse,
    },
    pubsub::PubSubMessage,
    slots::member,
    sorted_sets::decode_ordered,
    tree::{Direction, NewItem, Tree},
    value::{SortedSet, Value},
};

/// The arguments of `SORT`.
struct SortOptions<'a> {
    is_descending: bool,
    is_alphabetic: bool,
    /// `LIMIT`: how many items to skip, and how many to return.
    limit: (i64, i64),
    /// The pattern of the keys by which the items are sorted.
    by: Option<&'a Bytes>,
    /// The patterns of the keys that are returned instead of the items.
    gets: Vec<&'a Bytes>,
    destination: Option<&'a Bytes>,
}

fn parse_sort_options<'a>(
    context: &CommandContext<'a, '_>,
) -> Result<SortOptions<'a>, CommandError> {
    let stores = is(&context.args[0], "sort");
    let mut options = SortOptions {
        is_descending: false,
        is_alphabetic: false,
        limit: (0, -1),
        by: None,
        gets: Vec::new(),
        destination: None,
    };
    let mut rest = context.args_from(2);
    loop {
        rest = match rest {
            [] => return Ok(options),
            [arg, tail @ ..] if is(arg, "asc") => {
                options.is_descending = false;
                tail
            }
            [arg, tail @ ..] if is(arg, "desc") => {
                options.is_descending = true;
                tail
            }
            [arg, tail @ ..] if is(arg, "alpha") => {
                options.is_alphabetic = true;
                tail
            }
            [arg, offset, count, tail @ ..] if is(arg, "limit") => {
                options.limit = (integer(offset)?, integer(count)?);
                tail
            }
            [arg, pattern, tail @ ..] if is(arg, "by") => {
                options.by = Some(pattern);
                tail
            }
            [arg, pattern, tail @ ..] if is(arg, "get") => {
                options.gets.push(pattern);
                tail
            }
            [arg, key, tail @ ..] if is(arg, "store") && stores => {
                options.destination = Some(key);
                tail
            }
            _ => return refuse(SYNTAX),
        };
    }
}

/// A pattern that maps an item to a key or to a hash field.
struct Pattern<'a> {
    /// The parts of the key before and after the item.
    before: &'a [u8],
    behind: &'a [u8],
    field: Option<&'a [u8]>,
}

impl<'a> Pattern<'a> {
    /// Parses `weight_*` or `object_*->field`; `None` without an asterisk.
    fn parse(pattern: &'a [u8]) -> Option<Self> {
        let asterisk = pattern.iter().position(|byte| *byte == b'*')?;
        let before = &pattern[..asterisk];
        let behind = &pattern[asterisk + 1..];
        let arrow = behind.windows(2).position(|pair| pair == b"->");
        match arrow.map(|arrow| (&behind[..arrow], &behind[arrow + 2..])) {
            Some((behind, field @ [_, ..])) => Some(Self { before, behind, field: Some(field) }),
            _ => Some(Self { before, behind, field: None }),
        }
    }

    /// The string under the key that belongs to an item; `None` if there is none.
    fn find(
        &self,
        context: &mut CommandContext<'_, '_>,
        item: &[u8],
    ) -> Result<Option<Bytes>, CommandError> {
        let key = [self.before, item, self.behind].concat();
        context.keyspace.expect_read(&key);
        let found = context.keyspace.find(&key)?.map(|stored| stored.value);
        let tables = &context.keyspace.tables;
        Ok(match (found, self.field) {
            (Some(Value::String(string)), None) => Some(string.all(tables)?),
            (Some(Value::Hash(hash)), Some(field)) => hash.get(tables, field)?,
            _ => None,
        })
    }
}

/// What an item is sorted by.
enum SortKey {
    Number(f64),
    Text(Option<Bytes>),
}

/// Parses a number as C does, where an empty text is 0.
fn parse_number(text: &[u8]) -> Result<f64, CommandError> {
    let text = text.trim_ascii_start();
    if text.is_empty() {
        return Ok(0.0);
    }
    crate::context::float(text)
        .map_or_else(|| refuse("ERR One or more scores can't be converted into double"), Ok)
}

/// The items of a value in their stored order, and whether the value's type is ordered.
fn items_of(
    context: &mut CommandContext<'_, '_>,
    key: &[u8],
) -> Result<(Vec<Bytes>, bool), CommandError> {
    let Some(stored) = context.keyspace.find(key)? else {
        return Ok((Vec::new(), true));
    };
    let (Value::List(tree) | Value::Set(tree) | Value::SortedSet(SortedSet { order: tree, .. })) =
        &stored.value
    else {
        return refuse(WRONG_TYPE);
    };
    let tables = &context.keyspace.tables;
    let mut items = Vec::new();
    tables.add_work(tree.len())?;
    tree.walk_copying(tables, 0..tree.len(), Direction::Forward, |item| {
        items.push(Bytes::copy_from_slice(match &stored.value {
            Value::Set(_) => member(item.key),
            Value::SortedSet(_) => decode_ordered(item.key).1,
            _ => item.value,
        }));
        ControlFlow::Continue(())
    })?;
    Ok((items, !matches!(stored.value, Value::Set(_))))
}

/// Sorts items by their own values or by the keys that `BY` names.
fn sort_items(
    context: &mut CommandContext<'_, '_>,
    items: Vec<Bytes>,
    by: Option<&Pattern<'_>>,
    is_alphabetic: bool,
    is_descending: bool,
) -> Result<Vec<Bytes>, CommandError> {
    let mut sorted = Vec::with_capacity(items.len());
    for item in items {
        let text = match by {
            Some(pattern) => pattern.find(context, &item)?,
            None => Some(item.clone()),
        };
        if is_alphabetic && by.is_some() {
            context.hold(text.as_ref().map_or(0, Bytes::len))?;
        }
        let key = match text {
            text if is_alphabetic => SortKey::Text(text),
            // If its sort key is missing, the item sorts as 0.
            None => SortKey::Number(0.0),
            Some(text) => SortKey::Number(parse_number(&text)?),
        };
        sorted.push((key, item));
    }
    sorted.sort_by(|(one_key, one), (other_key, other)| {
        let order = match (one_key, other_key) {
            (SortKey::Number(one_key), SortKey::Number(other_key)) => one_key
                .partial_cmp(other_key)
                .unwrap_or(Ordering::Equal)
                .then_with(|| one.cmp(other)),
            (SortKey::Text(one_key), SortKey::Text(other_key)) => one_key.cmp(other_key),
            _ => Ordering::Equal,
        };
        if is_descending { order.reverse() } else { order }
    });
    Ok(sorted.into_iter().map(|(_, item)| item).collect())
}

/// The range that `LIMIT` selects.
fn limited((offset, count): (i64, i64), length: usize) -> Range<usize> {
    let start = usize::try_from(offset.max(0)).unwrap_or(usize::MAX).min(length);
    let count = usize::try_from(count).unwrap_or(usize::MAX);
    start..start.saturating_add(count).min(length)
}

pub(super) fn sort(context: &mut CommandContext<'_, '_>) -> CommandResult {
    let options = parse_sort_options(context)?;
    let by = options.by.map(|pattern| Pattern::parse(pattern));
    let (mut items, is_ordered) = items_of(context, &context.args[1])?;
    match by {
        // A pattern without an asterisk means that nothing is sorted. A set has no order of its own: it is sorted
        // alphabetically with `STORE` or in a script, where the order could end up in the tables.
        Some(None) if is_ordered => {
            if options.is_descending {
                items.reverse();
            }
        }
        Some(None) if options.destination.is_none() && !context.keyspace.is_in_script() => {}
        Some(None) => items = sort_items(context, items, None, true, options.is_descending)?,
        Some(Some(pattern)) => {
            items = sort_items(
                context,
                items,
                Some(&pattern),
                options.is_alphabetic,
                options.is_descending,
            )?;
        }
        None => {
            items = sort_items(context, items, None, options.is_alphabetic, options.is_descending)?;
        }
    }
    let range = limited(options.limit, items.len());
    let items = &items[range];
    match options.destination {
        Some(destination) => store(context, destination, items, &options.gets),
        None => {
            let per_item = options.gets.len().max(1) as u64;
            context.reply.list(items.len() as u64 * per_item);
            for item in items {
                if options.gets.is_empty() {
                    context.reply.bulk(item);
                }
                for pattern in &options.gets {
                    let found = look_up(context, pattern, item)?;
                    context.reply.bulk_or_null(found.as_deref());
                    context.check_reply()?;
                }
            }
            Ok(())
        }
    }
}

/// What `GET` returns for an item: the item itself for `#`.
fn look_up(
    context: &mut CommandContext<'_, '_>,
    pattern: &[u8],
    item: &Bytes,
) -> Result<Option<Bytes>, CommandError> {
    match (pattern, Pattern::parse(pattern)) {
        (b"#", _) => Ok(Some(item.clone())),
        (_, Some(pattern)) => pattern.find(context, item),
        (_, None) => Ok(None),
    }
}

/// Stores the result as a list, replacing any existing value.
fn store(
    context: &mut CommandContext<'_, '_>,
    destination: &[u8],
    items: &[Bytes],
    gets: &[&Bytes],
) -> CommandResult {
    // Each additional `GET` pattern adds one element per item, which takes memory even if the value is empty.
    let repeated = items.len().saturating_mul(gets.len().saturating_sub(1));
    context.hold(repeated.saturating_mul(size_of::<(Bytes, NewItem<'_>)>()))?;
    let mut values = Vec::new();
    for item in items {
        if gets.is_empty() {
            values.push(item.clone());
        }
        for pattern in gets {
            let value = look_up(context, pattern, item)?.unwrap_or_default();
            context.hold(value.len())?;
            values.push(value);
        }
    }
    if values.is_empty() {
        if context.keyspace.remove(destination)? {
            context.keyspace.notify(PubSubMessage::GENERIC, "del", destination)?;
        }
    } else {
        let items: Vec<NewItem<'_>> = values.iter().map(|value| (&[][..], &value[..])).collect();
        let mut list = Tree::default();
        list.splice(&mut context.keyspace.tables, 0..0, &items)?;
        context.keyspace.overwrite(destination, Value::List(list), None)?;
        context.keyspace.notify(PubSubMessage::LIST, "sortstore", destination)?;
    }
    context.reply.length(values.len() as u64);
    Ok(())
}
