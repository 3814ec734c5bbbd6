//! Cardinality estimation: `PFADD`, `PFCOUNT`, `PFMERGE`.

use alloc::{format, string::String};

use crate::{
    context::{CommandContext, CommandError, CommandResult, is, refuse, refuse_with},
    hyperloglog::{Corrupt, HyperLogLog, estimate, passes_self_test},
    keyspace::PreviousEntry,
    pubsub::PubSubMessage,
    strings::StringValue,
    value::Value,
};

/// The budget cost of one pass over all registers of a sketch.
const REGISTERS_COST: u64 = 512;

/// Searching the sparse encoding for a register costs one budget unit per this many bytes.
const SPARSE_BYTES_PER_UNIT: usize = 32;

impl From<Corrupt> for CommandError {
    fn from(_: Corrupt) -> Self {
        Self::Refused("INVALIDOBJ Corrupted HLL object detected".into())
    }
}

/// The sketch under a key.
fn find(
    context: &mut CommandContext<'_, '_>,
    key: &[u8],
) -> Result<Option<(HyperLogLog, PreviousEntry)>, CommandError> {
    let Some((string, previous)) = context.string(key)? else {
        return Ok(None);
    };
    let bytes = string.all(&context.keyspace.tables)?;
    match HyperLogLog::from_bytes(&bytes) {
        Some(sketch) => Ok(Some((sketch, previous))),
        None => refuse("WRONGTYPE Key is not a valid HyperLogLog string value."),
    }
}

/// Reserves the budget for a pass over all registers.
fn reserve_pass(context: &CommandContext<'_, '_>) -> CommandResult {
    Ok(context.keyspace.tables.budget().reserve(REGISTERS_COST)?)
}

/// Reserves the budget for raising a register.
fn reserve_raise(context: &CommandContext<'_, '_>, sketch: &HyperLogLog) -> CommandResult {
    let searched = if sketch.is_dense() { 0 } else { sketch.as_bytes().len() };
    Ok(context.keyspace.tables.budget().reserve((searched / SPARSE_BYTES_PER_UNIT) as u64)?)
}

fn store(
    context: &mut CommandContext<'_, '_>,
    previous: PreviousEntry,
    mut sketch: HyperLogLog,
) -> CommandResult {
    let key = &context.args[1];
    sketch.invalidate_count();
    let string = StringValue::new(&mut context.keyspace.tables, sketch.as_bytes())?;
    context.keyspace.update(key, previous, Value::String(string))?;
    Ok(context.keyspace.notify(PubSubMessage::STRING, "pfadd", key)?)
}

pub(super) fn pfadd(context: &mut CommandContext<'_, '_>) -> CommandResult {
    let found = find(context, &context.args[1])?;
    let mut has_changed = found.is_none();
    let (mut sketch, previous) =
        found.unwrap_or_else(|| (HyperLogLog::new(), PreviousEntry::Nothing));
    for element in context.args_from(2) {
        reserve_raise(context, &sketch)?;
        has_changed |= sketch.add(element)?;
    }
    if has_changed {
        store(context, previous, sketch)?;
    }
    context.reply.flag(has_changed);
    Ok(())
}

pub(super) fn pfcount(context: &mut CommandContext<'_, '_>) -> CommandResult {
    reserve_pass(context)?;
    let count = if let [key] = context.args_from(1) {
        match find(context, key)? {
            Some((sketch, _)) => sketch.count()?,
            None => 0,
        }
    } else {
        let mut registers = HyperLogLog::no_registers();
        for key in context.args_from(1) {
            if let Some((sketch, _)) = find(context, key)? {
                reserve_pass(context)?;
                sketch.merge_into(&mut registers)?;
            }
        }
        estimate(&registers)
    };
    context.reply.length(count);
    Ok(())
}

/// `PFMERGE`: the destination is also a source.
pub(super) fn pfmerge(context: &mut CommandContext<'_, '_>) -> CommandResult {
    reserve_pass(context)?;
    let mut registers = HyperLogLog::no_registers();
    let mut is_dense = false;
    for key in context.args_from(1) {
        if let Some((sketch, _)) = find(context, key)? {
            reserve_pass(context)?;
            sketch.merge_into(&mut registers)?;
            is_dense |= sketch.is_dense();
        }
    }
    let found = find(context, &context.args[1])?;
    let (mut sketch, previous) =
        found.unwrap_or_else(|| (HyperLogLog::new(), PreviousEntry::Nothing));
    if is_dense {
        sketch.make_dense()?;
    }
    for (index, value) in registers.iter().enumerate().filter(|(_, value)| **value > 0) {
        reserve_raise(context, &sketch)?;
        sketch.raise(index, *value)?;
    }
    store(context, previous, sketch)?;
    context.reply.ok();
    Ok(())
}

/// `PFDEBUG`: inspects the internals of a sketch.
pub(super) fn pfdebug(context: &mut CommandContext<'_, '_>) -> CommandResult {
    let subcommand = &context.args[1];
    let key = &context.args[2];
    let Some((mut sketch, previous)) = find(context, key)? else {
        return refuse("ERR The specified key does not exist");
    };
    reserve_pass(context)?;
    let was_dense = sketch.is_dense();
    match () {
        () if is(subcommand, "encoding") => {
            context.reply.status(if was_dense { "dense" } else { "sparse" });
        }
        () if is(subcommand, "decode") => match sketch.runs_text()? {
            Some(runs) => context.reply.bulk(runs.as_bytes()),
            None => return refuse("ERR HLL encoding is not sparse"),
        },
        () if is(subcommand, "getreg") || is(subcommand, "todense") => {
            // As in Redis, both subcommands convert the stored sketch to the dense encoding.
            sketch.make_dense()?;
            if !was_dense {
                let string = StringValue::new(&mut context.keyspace.tables, sketch.as_bytes())?;
                context.keyspace.update(key, previous, Value::String(string))?;
            }
            if is(subcommand, "todense") {
                context.reply.flag(!was_dense);
                return Ok(());
            }
            let mut registers = HyperLogLog::no_registers();
            sketch.merge_into(&mut registers)?;
            context.reply.list(registers.len() as u64);
            registers.iter().for_each(|value| context.reply.integer(i64::from(*value)));
        }
        () => {
            let subcommand = String::from_utf8_lossy(subcommand);
            return refuse_with(format!("ERR Unknown PFDEBUG subcommand '{subcommand}'"));
        }
    }
    Ok(())
}

/// `PFSELFTEST`: adds many elements to sketches and checks the estimates.
pub(super) fn pfselftest(context: &mut CommandContext<'_, '_>) -> CommandResult {
    // The self-test is too slow for any budget, so it runs only on a thread without one.
    context.keyspace.tables.budget().reserve(u64::MAX)?;
    if !passes_self_test()? {
        return refuse("ERR TESTFAILED An estimate is wrong, or the encodings differ");
    }
    context.reply.ok();
    Ok(())
}
