//! Commands for keys of any type: `DEL`, `EXISTS`, `SCAN`, `RENAME`, `COPY` and so on.

use alloc::{format, vec::Vec};

use bytes::Bytes;
use kernel::{FatalError, FormatVersion, tables::PagedScan};

use super::is_enabled;
use crate::{
    context::{
        CommandContext, CommandError, CommandResult, NO_SUCH_KEY, SYNTAX, integer, is,
        parse_integer, refuse,
    },
    glob,
    keyspace::Keyspace,
    memory_meter::ITEM_OVERHEAD_BYTES,
    metadata::DATABASES,
    pubsub::PubSubMessage,
    slots::SCAN_POSITION_MAX,
    sorted_sets::build_order,
    streams::Stream,
    strings::StringValue,
    tables::{KEYS, StoreTables},
    tree::{Tree, TreeError},
    value::{SortedSet, StoredValue, Value},
};

/// How many keys or items are read at once.
const KEYS_PER_STEP: usize = 512;

/// From this format on, a `SCAN` cursor has at most 14 digits, so that a float holds it exactly and `tostring` prints
/// it in full.
const SHORT_CURSORS: FormatVersion = FormatVersion(7);

/// The number of bits of a cursor, and how many bits of a scan position it omits.
const CURSOR_BITS: u32 = 46;
const OMITTED_CURSOR_BITS: u32 = 16;

/// `DEL` and `UNLINK`.
pub(super) fn del(context: &mut CommandContext<'_, '_>) -> CommandResult {
    let mut removed = 0;
    for key in context.args_from(1) {
        if context.keyspace.remove(key)? {
            removed += 1;
            context.keyspace.notify(PubSubMessage::GENERIC, "del", key)?;
        }
    }
    context.reply.integer(removed);
    Ok(())
}

/// `EXISTS` and `TOUCH`.
pub(super) fn exists(context: &mut CommandContext<'_, '_>) -> CommandResult {
    let mut count = 0;
    for key in context.args_from(1) {
        count += i64::from(context.keyspace.find(key)?.is_some());
    }
    context.reply.integer(count);
    Ok(())
}

pub(super) fn type_of(context: &mut CommandContext<'_, '_>) -> CommandResult {
    let found = context.keyspace.find(&context.args[1])?;
    context.reply.status(found.map_or("none", |stored| stored.value.type_name()));
    Ok(())
}

/// A page of keys without their values.
struct NamePage {
    /// The names, each with the type of its value.
    names: Vec<(Bytes, &'static str)>,
    /// The next scan position, if there are more keys.
    next: Option<u64>,
}

impl NamePage {
    /// The arguments are those of [`Keyspace::visit_keys`]. The names count against the memory ceiling.
    fn read(
        keyspace: &mut Keyspace<'_>,
        position: u64,
        limit: usize,
        zero_bits: u32,
    ) -> Result<Self, FatalError> {
        let mut names = Vec::new();
        let next = keyspace.visit_keys(position, limit, zero_bits, |tables, key, stored| {
            tables.hold_list(key.len() + ITEM_OVERHEAD_BYTES as usize)?;
            names.push((key, stored.value.type_name()));
            Ok::<_, FatalError>(())
        })?;
        Ok(Self { names, next })
    }
}

pub(super) fn keys(context: &mut CommandContext<'_, '_>) -> CommandResult {
    // The names share one buffer, because millions of separate ones would take several times the size of the reply.
    let mut names = Vec::new();
    let mut lengths = Vec::new();
    let mut position = Some(0);
    while let Some(from) = position {
        let NamePage { names: page, next } =
            NamePage::read(context.keyspace, from, KEYS_PER_STEP, 0)?;
        let bytes = page.iter().map(|(key, _)| key.len()).sum();
        context.keyspace.tables.release_list(bytes + page.len() * ITEM_OVERHEAD_BYTES as usize);
        context.keyspace.tables.add_matching(&context.args[1], bytes)?;
        let earlier_bytes = names.len() + size_of_val(&*lengths);
        for (key, _) in page.iter().filter(|(key, _)| glob::matches(&context.args[1], key)) {
            names.extend_from_slice(key);
            lengths.push(key.len());
        }
        let added_bytes = names.len() + size_of_val(&*lengths) - earlier_bytes;
        context.keyspace.tables.hold_copy(added_bytes)?;
        position = next;
    }
    context.reply.list(lengths.len() as u64);
    let mut start = 0;
    for length in lengths {
        context.reply.bulk(&names[start..start + length]);
        start += length;
    }
    Ok(())
}

/// The cursor and the options of `SCAN`, `HSCAN`, `SSCAN` and `ZSCAN`.
pub(super) struct ScanOptions {
    pub(super) cursor: u64,
    pub(super) pattern: Option<Bytes>,
    pub(super) count: usize,
    kind: Option<Bytes>,
    /// False with `NOVALUES`.
    pub(super) with_values: bool,
}

impl ScanOptions {
    pub(super) fn read(
        context: &CommandContext<'_, '_>,
        args: &[Bytes],
    ) -> Result<Self, CommandError> {
        let cursor = core::str::from_utf8(&args[0]).ok().and_then(|arg| arg.parse().ok());
        let Some(cursor) = cursor else {
            return refuse("ERR invalid cursor");
        };
        let mut options = Self { cursor, pattern: None, count: 10, kind: None, with_values: true };
        let mut rest = args[1..].iter();
        while let Some(option) = rest.next() {
            if context.is_option(option, "novalues")? {
                options.with_values = false;
                continue;
            }
            let Some(value) = rest.next() else {
                return refuse(SYNTAX);
            };
            match () {
                () if is(option, "match") => options.pattern = Some(value.clone()),
                () if is(option, "count") => match integer(value)? {
                    count @ 1.. => {
                        options.count = usize::try_from(count).unwrap_or(usize::MAX).min(1 << 20);
                    }
                    _ => return refuse(SYNTAX),
                },
                () if is(option, "type") => options.kind = Some(value.clone()),
                () => return refuse(SYNTAX),
            }
        }
        Ok(options)
    }

    /// Adds the work of matching names of this many bytes.
    pub(super) fn count_work(
        &self,
        context: &CommandContext<'_, '_>,
        bytes: usize,
    ) -> Result<(), CommandError> {
        let pattern = self.pattern.as_ref().map_or(&[][..], |pattern| pattern);
        Ok(context.keyspace.tables.add_matching(pattern, bytes)?)
    }

    pub(super) fn matches(&self, name: &[u8]) -> bool {
        self.pattern.as_ref().is_none_or(|pattern| glob::matches(pattern, name))
    }
}

pub(super) fn scan(context: &mut CommandContext<'_, '_>) -> CommandResult {
    let options = ScanOptions::read(context, context.args_from(1))?;
    let NamePage { names: found, next } = scan_keys(context, &options)?;
    options.count_work(context, found.iter().map(|(key, _)| key.len()).sum())?;
    let is_wanted = |(key, type_name): &(Bytes, &str)| {
        options.matches(key) && options.kind.as_ref().is_none_or(|kind| is(kind, type_name))
    };
    let found: Vec<_> = found.into_iter().filter(is_wanted).collect();
    context.reply.list(2);
    context.reply.bulk(format!("{}", next.unwrap_or(0)).as_bytes());
    context.reply.list(found.len() as u64);
    found.iter().for_each(|(key, _)| context.reply.bulk(key));
    Ok(())
}

/// Returns a page of keys and the next cursor. Clients and scripts convert cursors to floats, so a cursor omits the
/// lowest bits of the scan position.
fn scan_keys(
    context: &mut CommandContext<'_, '_>,
    options: &ScanOptions,
) -> Result<NamePage, CommandError> {
    let keyspace = &mut *context.keyspace;
    if !is_enabled(&keyspace.tables, SHORT_CURSORS)? {
        return Ok(NamePage::read(keyspace, options.cursor, options.count, 0)?);
    }
    // A larger cursor was issued by a node of an earlier version, and holds the full scan position.
    let is_short = options.cursor < 1 << CURSOR_BITS;
    let position = if is_short { options.cursor << OMITTED_CURSOR_BITS } else { options.cursor };
    let page = NamePage::read(keyspace, position, options.count, OMITTED_CURSOR_BITS)?;
    Ok(NamePage { next: page.next.map(|next| next >> OMITTED_CURSOR_BITS), ..page })
}

pub(super) fn randomkey(context: &mut CommandContext<'_, '_>) -> CommandResult {
    let from = context.rng.between(0, SCAN_POSITION_MAX);
    let (mut found, _) = context.keyspace.keys_from(from, 1)?;
    if found.is_empty() {
        (found, _) = context.keyspace.keys_from(0, 1)?;
    }
    context.reply.bulk_or_null(found.first().map(|(key, _)| &key[..]));
    Ok(())
}

/// `RENAME` and `RENAMENX`. Tree nodes stay where they are.
pub(super) fn rename(context: &mut CommandContext<'_, '_>) -> CommandResult {
    let from = &context.args[1];
    let to = &context.args[2];
    let only_if_new = is(&context.args[0], "renamenx");
    let Some(stored) = context.keyspace.find(from)? else {
        return refuse(NO_SUCH_KEY);
    };
    let is_free = from != to && context.keyspace.find(to)?.is_none();
    if only_if_new && !is_free {
        context.reply.flag(false);
        return Ok(());
    }
    if from != to {
        context.keyspace.remove_row(from, &stored)?;
        let old = context.keyspace.find(to)?;
        context.keyspace.recreate(to, old.as_ref(), stored.value, stored.expires)?;
        context.keyspace.notify(PubSubMessage::GENERIC, "rename_from", from)?;
        context.keyspace.notify(PubSubMessage::GENERIC, "rename_to", to)?;
    }
    if only_if_new {
        context.reply.flag(true);
    } else {
        context.reply.ok();
    }
    Ok(())
}

/// Parses the number of a database.
pub(super) fn database(arg: &[u8]) -> Result<u8, CommandError> {
    let number = parse_integer(arg).and_then(|number| u8::try_from(number).ok());
    match (number, parse_integer(arg)) {
        (Some(number), _) if number < DATABASES => Ok(number),
        (_, None) => refuse("ERR value is not an integer or out of range"),
        _ => refuse("ERR DB index is out of range"),
    }
}

pub(super) fn copy(context: &mut CommandContext<'_, '_>) -> CommandResult {
    let from = &context.args[1];
    let to = &context.args[2];
    let original_database = context.keyspace.database;
    let mut rest = context.args_from(3);
    let mut replace = false;
    let mut target_database = original_database;
    loop {
        rest = match rest {
            [] => break,
            [arg, tail @ ..] if is(arg, "replace") => {
                replace = true;
                tail
            }
            [arg, number, tail @ ..] if is(arg, "db") => {
                target_database = database(number)?;
                tail
            }
            _ => return refuse(SYNTAX),
        };
    }
    if (target_database, to) == (original_database, from) {
        return refuse("ERR source and destination objects are the same");
    }
    let found = context.keyspace.find(from)?;
    let copy = match found {
        None => None,
        Some(stored) => Some((copy_value(context, &stored.value)?, stored.expires)),
    };
    context.keyspace.database = target_database;
    let is_copied = match copy {
        Some((value, expires)) if replace || context.keyspace.find(to)?.is_none() => {
            let old = context.keyspace.find(to)?;
            context.keyspace.recreate(to, old.as_ref(), value, expires)?;
            context.keyspace.notify(PubSubMessage::GENERIC, "copy_to", to)?;
            true
        }
        Some((value, _)) => {
            value
                .objects()
                .into_iter()
                .try_for_each(|object| context.keyspace.tables.mark_garbage(object))?;
            false
        }
        None => false,
    };
    context.keyspace.database = original_database;
    context.reply.flag(is_copied);
    Ok(())
}

fn copy_value(context: &mut CommandContext<'_, '_>, value: &Value) -> Result<Value, CommandError> {
    let tables = &mut context.keyspace.tables;
    Ok(match value {
        Value::String(string) => {
            let bytes = string.all(tables)?;
            Value::String(StringValue::new(tables, &bytes)?)
        }
        Value::List(tree) => Value::List(tree.copy_nodes(tables)?),
        Value::Hash(hash) => Value::Hash(hash.copy(tables)?),
        Value::Set(tree) => Value::Set(tree.copy_nodes(tables)?),
        Value::SortedSet(set) => {
            let members = set.members.copy_nodes(tables)?;
            let order = match set.order.copy_nodes(tables) {
                Err(TreeError::Damaged) => build_order(&members, tables)?,
                order => order?,
            };
            Value::SortedSet(SortedSet { members, order })
        }
        Value::Stream(stream) => {
            let entries = stream.entries.copy_nodes(tables)?;
            let groups = stream.groups.copy(tables)?;
            Value::Stream(Stream { entries, groups, ..stream.clone() })
        }
    })
}

/// `MOVE`
pub(super) fn move_key(context: &mut CommandContext<'_, '_>) -> CommandResult {
    let key = &context.args[1];
    let original_database = context.keyspace.database;
    let target_database = database(&context.args[2])?;
    if target_database == original_database {
        return refuse("ERR source and destination objects are the same");
    }
    let found = context.keyspace.find(key)?;
    context.keyspace.database = target_database;
    let is_free = context.keyspace.find(key)?.is_none();
    context.keyspace.database = original_database;
    let movable = if is_free { found } else { None };
    let Some(stored) = movable else {
        context.reply.flag(false);
        return Ok(());
    };
    context.keyspace.remove_row(key, &stored)?;
    let publishes_new_first = context.keyspace.tables.notifies_as_redis();
    if !publishes_new_first {
        context.keyspace.notify(PubSubMessage::GENERIC, "move_from", key)?;
    }
    context.keyspace.database = target_database;
    context.keyspace.overwrite(key, stored.value, stored.expires)?;
    if publishes_new_first {
        context.keyspace.database = original_database;
        context.keyspace.notify(PubSubMessage::GENERIC, "move_from", key)?;
        context.keyspace.database = target_database;
    }
    context.keyspace.notify(PubSubMessage::GENERIC, "move_to", key)?;
    context.keyspace.database = original_database;
    context.reply.flag(true);
    Ok(())
}

/// Parses a database of `SWAPDB`.
fn swapped_database(arg: &[u8], error: &'static str) -> Result<u8, CommandError> {
    match parse_integer(arg).and_then(|number| i32::try_from(number).ok()) {
        Some(_) => database(arg),
        None => refuse(error),
    }
}

/// `SWAPDB`: exchanges the keys of two databases. Tree nodes stay where they are.
pub(super) fn swapdb(context: &mut CommandContext<'_, '_>) -> CommandResult {
    let one = swapped_database(&context.args[1], "ERR invalid first DB index")?;
    let other = swapped_database(&context.args[2], "ERR invalid second DB index")?;
    let original_database = context.keyspace.database;
    let keyspace = &mut *context.keyspace;
    let keys = keyspace.tables.metadata.keys;
    let is_smaller = keys[usize::from(one)] <= keys[usize::from(other)];
    let (small, large) = if is_smaller { (one, other) } else { (other, one) };
    if small != large && !keyspace.swap_namespaces(small, large) {
        // Keys that move in a database swap must not trigger the `new` event.
        let events = keyspace.tables.metadata.settings.events;
        keyspace.tables.metadata.settings.events &= !PubSubMessage::NEW_KEY;
        // The rows of the smaller database are buffered in memory until the larger database has been emptied.
        let mut waiting = Vec::new();
        take_keys(keyspace, small, |_, key, stored| {
            waiting.push((key, stored));
            Ok(())
        })?;
        let put = |keyspace: &mut Keyspace<'_>, database, key: Bytes, stored: StoredValue| {
            keyspace.database = database;
            // Overwrite, because the database may still hold an expired key of this name, whose timer must be removed.
            keyspace.overwrite(&key, stored.value, stored.expires)
        };
        take_keys(keyspace, large, |keyspace, key, stored| put(keyspace, small, key, stored))?;
        for (key, stored) in waiting {
            put(keyspace, large, key, stored)?;
        }
        keyspace.tables.metadata.settings.events = events;
    }
    keyspace.database = original_database;
    context.reply.ok();
    Ok(())
}

/// Removes all keys of a database and passes each to the callback. The tree nodes of their values are kept.
fn take_keys(
    keyspace: &mut Keyspace<'_>,
    database: u8,
    mut pass_on: impl FnMut(&mut Keyspace<'_>, Bytes, StoredValue) -> Result<(), FatalError>,
) -> Result<(), FatalError> {
    let mut position = Some(0);
    while let Some(from) = position {
        keyspace.database = database;
        let (page, next) = keyspace.keys_from(from, KEYS_PER_STEP)?;
        for (key, stored) in page {
            keyspace.database = database;
            keyspace.remove_row(&key, &stored)?;
            pass_on(keyspace, key, stored)?;
        }
        position = next;
    }
    Ok(())
}

pub(super) fn dbsize(context: &mut CommandContext<'_, '_>) -> CommandResult {
    context.reply.length(context.keyspace.len());
    Ok(())
}

/// `FLUSHDB` and `FLUSHALL`.
pub(super) fn flush(context: &mut CommandContext<'_, '_>) -> CommandResult {
    match context.args_from(1) {
        [] => {}
        [arg] if is(arg, "async") || is(arg, "sync") => {}
        [_, _, ..] if !context.rejects_extra_args() => {}
        _ => return refuse(SYNTAX),
    }
    let original_database = context.keyspace.database;
    let databases = if is(&context.args[0], "flushall") {
        0..DATABASES
    } else {
        original_database..original_database + 1
    };
    context.keyspace.changed_keys.add_all();
    for database in databases {
        context.keyspace.database = database;
        if !context.keyspace.drop_namespace() {
            remove_each_key(context.keyspace)?;
        }
    }
    context.keyspace.database = original_database;
    context.reply.ok();
    Ok(())
}

fn remove_each_key(keyspace: &mut Keyspace<'_>) -> Result<(), FatalError> {
    let namespace = keyspace.namespace();
    // The scan resumes after the last key; from the beginning it would have to skip all deleted rows.
    let mut from = Bytes::copy_from_slice(&[namespace]);
    while keyspace.len() > 0 {
        let scan = PagedScan::new(KEYS, &from, Some(&[namespace + 1]), KEYS_PER_STEP);
        let names = keyspace.tables.scan_keys(scan)?;
        from = names.last().expect("the number of keys is right").clone();
        for name in names {
            keyspace.remove_silently(&name[9..])?;
        }
    }
    Ok(())
}

impl Tree {
    /// Copies the items into new nodes. If the tree is damaged, the new nodes are deleted again.
    pub(crate) fn copy_nodes(&self, tables: &mut StoreTables<'_>) -> Result<Self, TreeError> {
        let mut copy = Self::default();
        while copy.len() < self.len() {
            if let Err(failure) = self.copy_next_items(tables, &mut copy) {
                tables.mark_garbage(copy.object)?;
                return Err(failure);
            }
        }
        Ok(copy)
    }

    /// Copies the next items.
    fn copy_next_items(
        &self,
        tables: &mut StoreTables<'_>,
        copy: &mut Self,
    ) -> Result<(), TreeError> {
        let mut items = Vec::new();
        let index = copy.len();
        let mut bytes = 0;
        self.try_walk(tables, index..index + KEYS_PER_STEP as u64, |item| {
            // The items are about to be written, so they must fit below the ceiling anyway.
            bytes += (item.key.len() + item.value.len()) as u64;
            items.push((item.key.to_vec(), item.value.to_vec()));
            tables.require_below_ceiling(bytes)
        })?;
        if items.is_empty() {
            return Err(TreeError::Damaged);
        }
        let new: Vec<_> = items.iter().map(|(key, value)| (&key[..], &value[..])).collect();
        copy.splice(tables, index..index, &new)
    }
}
