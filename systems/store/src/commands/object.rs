//! `OBJECT` and `MEMORY USAGE`: how a value is stored.

use alloc::{format, string::String};
use core::ops::ControlFlow;

use super::strings;
use crate::{
    context::{
        CommandContext, CommandError, CommandResult, SYNTAX, integer, is, parse_integer, refuse,
        refuse_with,
    },
    hashes::Hash,
    slots::member,
    tree::{Direction, Tree},
    value::Value,
};

/// The limits up to which Redis packs a value: the number of items, and the length of each in bytes.
const PACKED_HASH_MAX: (u64, usize) = (512, 64);
const PACKED_SET_MAX: (u64, usize) = (128, 64);
const INTEGER_SET_MAX: u64 = 512;
const PACKED_LIST_BYTES_MAX: usize = 8192;

const NOT_LFU: &str = "ERR An LFU maxmemory policy is not selected, access frequency not tracked. Please note that \
                       when switching between policies at runtime LRU and LFU data will take some time to adjust.";

pub(super) fn object(context: &mut CommandContext<'_, '_>) -> CommandResult {
    if context.follows_redis_7() {
        let subcommands =
            [("encoding", 3), ("freq", 3), ("help", 2), ("idletime", 3), ("refcount", 3)];
        if context.subcommand(&subcommands)? == "help" {
            context.reply_help(&[
                (
                    "ENCODING <key>",
                    "The name of Redis' data structure for a value of this type and size.",
                ),
                ("FREQ <key>", "An error, since uses are not counted."),
                ("IDLETIME <key>", "0, since the last use is not recorded."),
                ("REFCOUNT <key>", "1."),
            ]);
            return Ok(());
        }
    }
    if context.args.len() != 3 {
        let message = format!(
            "ERR unknown subcommand or wrong number of arguments for '{}'. Try OBJECT HELP.",
            subcommand(context)
        );
        return refuse_with(message);
    }
    let Some(stored) = context.keyspace.find(&context.args[2])? else {
        context.reply.null();
        return Ok(());
    };
    match context.args[1].to_ascii_lowercase().as_slice() {
        b"encoding" => {
            let encoding = if context.follows_redis_7() {
                encoding_of_redis(context, &stored.value)?
            } else {
                earlier_encoding(&stored.value)
            };
            context.reply.bulk(encoding.as_bytes());
        }
        b"refcount" => context.reply.integer(1),
        b"idletime" => context.reply.integer(0),
        b"freq" => return refuse(NOT_LFU),
        _ => {
            let message =
                format!("ERR unknown subcommand '{}'. Try OBJECT HELP.", subcommand(context));
            return refuse_with(message);
        }
    }
    Ok(())
}

fn subcommand(context: &CommandContext<'_, '_>) -> String {
    String::from_utf8_lossy(&context.args[1]).into_owned()
}

/// The encoding that Redis has for such a value by its default settings.
fn encoding_of_redis(
    context: &CommandContext<'_, '_>,
    value: &Value,
) -> Result<&'static str, CommandError> {
    let is_packed = |tree: &Tree, (count_max, bytes_max): (u64, usize)| {
        let is_short = |key: &[u8], value: &[u8]| member(key).len().max(value.len()) <= bytes_max;
        Ok::<_, CommandError>(tree.len() <= count_max && all_items(context, tree, is_short)?)
    };
    Ok(match value {
        Value::String(string) => strings::encoding(string),
        Value::List(tree) if context.follows_redis_7_4() && is_short_list(context, tree)? => {
            "listpack"
        }
        Value::List(_) => "quicklist",
        Value::Hash(hash) if is_packed(&hash.fields, PACKED_HASH_MAX)? => {
            if hash.has_expiries() {
                "listpackex"
            } else {
                "listpack"
            }
        }
        Value::Set(tree)
            if tree.len() <= INTEGER_SET_MAX
                && all_items(context, tree, |key, _| parse_integer(member(key)).is_some())? =>
        {
            "intset"
        }
        Value::Set(tree) if context.follows_redis_7_4() && is_packed(tree, PACKED_SET_MAX)? => {
            "listpack"
        }
        Value::Hash(_) | Value::Set(_) => "hashtable",
        Value::SortedSet(set) if is_packed(&set.members, PACKED_SET_MAX)? => "listpack",
        Value::SortedSet(_) => "skiplist",
        Value::Stream(_) => "stream",
    })
}

fn is_short_list(context: &CommandContext<'_, '_>, list: &Tree) -> Result<bool, CommandError> {
    let mut bytes = 0;
    all_items(context, list, |_, item| {
        // Redis stores the length before and after each item.
        bytes += item.len() + 2;
        bytes <= PACKED_LIST_BYTES_MAX
    })
}

/// True if a condition holds for the key and the value of each item.
fn all_items(
    context: &CommandContext<'_, '_>,
    tree: &Tree,
    mut holds: impl FnMut(&[u8], &[u8]) -> bool,
) -> Result<bool, CommandError> {
    let mut found_other = false;
    tree.walk(&context.keyspace.tables, 0..tree.len(), Direction::Forward, |item| {
        found_other = !holds(item.key, item.value);
        if found_other { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
    })?;
    Ok(!found_other)
}

fn earlier_encoding(value: &Value) -> &'static str {
    let of = |tree: &Tree, small, large| if tree.is_small() { small } else { large };
    match value {
        Value::String(string) => strings::encoding(string),
        Value::List(tree) => of(tree, "listpack", "quicklist"),
        Value::Hash(Hash { fields: tree, .. }) | Value::Set(tree) => {
            of(tree, "listpack", "hashtable")
        }
        Value::SortedSet(set) => of(&set.members, "listpack", "skiplist"),
        Value::Stream(_) => "stream",
    }
}

/// `MEMORY USAGE`: the size of the rows of a key.
pub(super) fn memory(context: &mut CommandContext<'_, '_>) -> CommandResult {
    if !is(&context.args[1], "usage") || context.args.len() < 3 {
        return refuse_with(format!(
            "ERR unknown subcommand '{}'. Try MEMORY HELP.",
            subcommand(context)
        ));
    }
    if context.follows_redis_7() {
        check_samples(context)?;
    }
    let key = &context.args[2];
    let Some(stored) = context.keyspace.find(key)? else {
        context.reply.null();
        return Ok(());
    };
    let mut bytes = kernel::Wire::to_bytes(&stored).len() + key.len() + 9;
    for object in stored.value.objects().into_iter().filter(|object| *object > 0) {
        bytes += context.keyspace.tables.object_bytes(object)?;
    }
    context.reply.length(bytes as u64);
    Ok(())
}

/// Checks `SAMPLES`. It has no effect, because the size is exact.
fn check_samples(context: &CommandContext<'_, '_>) -> CommandResult {
    for option in context.args_from(3).chunks(2) {
        match option {
            [name, count] if is(name, "samples") && integer(count)? >= 0 => {}
            _ => return refuse(SYNTAX),
        }
    }
    Ok(())
}
