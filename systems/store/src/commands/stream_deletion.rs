//! Deletion of stream entries that takes consumer groups into account: `XDELEX`, `XACKDEL`, and the corresponding
//! options of `XADD` and `XTRIM`.

use alloc::vec::Vec;

use bytes::Bytes;

use super::streams::{TrimStrategy, parse_id};
use crate::{
    context::{
        CommandContext, CommandError, CommandResult, SYNTAX, WRONG_TYPE, is, parse_integer, refuse,
    },
    pubsub::PubSubMessage,
    stream_groups::Group,
    streams::{Stream, StreamId},
    tables::StoreTables,
    tree::TreeError,
    value::{StoredValue, Value},
};

/// The replies for an id.
const NOT_FOUND: i64 = -1;
const DELETED: i64 = 1;
const STILL_NEEDED: i64 = 2;

/// How many entries are looked at together when a stream is trimmed.
const ENTRIES_PER_STEP: u64 = 512;

/// What becomes of an entry that consumer groups still need.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(super) enum DeletionPolicy {
    /// It is deleted, and stays pending.
    #[default]
    KeepReferences,
    /// It is deleted, and no longer pending.
    DeleteReferences,
    /// It stays until all groups have read and acknowledged it.
    OnlyAcknowledged,
}

impl DeletionPolicy {
    /// The policy that an argument names, with that name.
    pub(super) fn parse(arg: &[u8]) -> Option<(&'static str, Self)> {
        let all = [
            ("keepref", Self::KeepReferences),
            ("delref", Self::DeleteReferences),
            ("acked", Self::OnlyAcknowledged),
        ];
        all.into_iter().find(|(name, _)| is(arg, name))
    }

    /// The consumer groups that this policy has to check.
    fn groups(self, tables: &StoreTables<'_>, stream: &Stream) -> Result<Vec<Group>, TreeError> {
        if self == Self::KeepReferences {
            return Ok(Vec::new());
        }
        Ok(stream.groups.groups(tables)?.into_iter().map(|(_, group)| group).collect())
    }

    /// Prepares the groups for the deletion of an entry. False if the entry has to stay.
    fn release(
        self,
        tables: &mut StoreTables<'_>,
        stream: &mut Stream,
        groups: &[Group],
        id: StreamId,
    ) -> Result<bool, TreeError> {
        for group in groups {
            if self == Self::DeleteReferences {
                stream.groups.remove_pending(tables, group, id)?;
            } else if id > group.last_id
                || stream.groups.pending_entry(tables, group, id)?.is_some()
            {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Trims a stream entry by entry, until `count` are deleted or the strategy keeps the rest. Returns how many are
    /// deleted.
    pub(super) fn trim(
        self,
        tables: &mut StoreTables<'_>,
        stream: &mut Stream,
        strategy: &TrimStrategy,
        count: u64,
    ) -> Result<u64, TreeError> {
        let groups = self.groups(tables, stream)?;
        let mut end =
            if matches!(strategy, TrimStrategy::MinId(_)) { count } else { stream.entries.len() };
        if self == Self::OnlyAcknowledged
            && let Some(read_by_all) = groups.iter().map(|group| group.last_id).min()
        {
            end = end.min(stream.entries_after(tables, read_by_all, 0)?.start);
        }
        let mut kept = 0;
        let mut deleted = 0;
        while deleted < count && kept + deleted < end {
            let step = ENTRIES_PER_STEP.min(count - deleted).min(end - kept - deleted);
            let ids = stream.ids(tables, kept..kept + step)?;
            tables.release_list(ids.len() * crate::streams::LISTED_ID_BYTES);
            for id in ids {
                if self.release(tables, stream, &groups, id)? {
                    stream.entries.splice(tables, kept..kept + 1, &[])?;
                    deleted += 1;
                } else {
                    kept += 1;
                }
            }
        }
        Ok(deleted)
    }
}

/// Parses a policy and `IDS count id ...`, in any order.
fn parse_deletion(mut rest: &[Bytes]) -> Result<(DeletionPolicy, &[Bytes]), CommandError> {
    let mut policy = None;
    let mut ids = None;
    while let Some(arg) = rest.split_off_first() {
        if policy.is_none()
            && let Some((_, named)) = DeletionPolicy::parse(arg)
        {
            policy = Some(named);
            continue;
        }
        if !is(arg, "ids") {
            return refuse(SYNTAX);
        }
        let Some(count) = rest.split_off_first() else {
            return refuse(SYNTAX);
        };
        let Some(count @ 1..) = parse_integer(count) else {
            return refuse("ERR Number of IDs must be a positive integer");
        };
        ids = rest.split_off(..usize::try_from(count).unwrap_or(usize::MAX));
        if ids.is_none() {
            return refuse("ERR The `numids` parameter must match the number of arguments");
        }
    }
    ids.map_or_else(|| refuse(SYNTAX), |ids| Ok((policy.unwrap_or_default(), ids)))
}

/// `XDELEX`, and `XACKDEL`, which deletes only the entries that it can acknowledge for its group.
pub(super) fn xdelex(context: &mut CommandContext<'_, '_>) -> CommandResult {
    let key = &context.args[1];
    let acknowledges = is(&context.args[0], "xackdel");
    let stored = context.keyspace.find(key)?;
    let mut stream = match stored.as_ref().map(|stored| &stored.value) {
        None => Stream::default(),
        Some(Value::Stream(stream)) => stream.clone(),
        Some(_) => return refuse(WRONG_TYPE),
    };
    let (policy, ids) = parse_deletion(context.args_from(2 + usize::from(acknowledges)))?;
    let tables = &mut context.keyspace.tables;
    let group = if acknowledges { stream.groups.find(tables, &context.args[2])? } else { None };
    context.reply.list(ids.len() as u64);
    let stored = if group.is_some() == acknowledges { stored } else { None };
    let Some(stored) = stored else {
        ids.iter().for_each(|_| context.reply.integer(NOT_FOUND));
        return Ok(());
    };
    let groups = policy.groups(tables, &stream)?;
    let length = stream.entries.len();
    for id in ids.iter().map(|id| parse_id(id, 0)).collect::<Result<Vec<_>, _>>()? {
        context.reply.integer(match &group {
            Some(group) if !stream.groups.remove_pending(tables, group, id)? => NOT_FOUND,
            _ if !policy.release(tables, &mut stream, &groups, id)? => STILL_NEEDED,
            _ if stream.delete(tables, id)? || acknowledges => DELETED,
            _ => NOT_FOUND,
        });
    }
    if stream.entries.len() == length {
        return Ok(context
            .keyspace
            .update_groups(key, &StoredValue { value: Value::Stream(stream), ..stored })?);
    }
    context.keyspace.notify(PubSubMessage::STREAM, "xdel", key)?;
    Ok(context.keyspace.update(key, stored.previous(), Value::Stream(stream))?)
}
