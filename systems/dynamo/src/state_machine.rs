//! [`DynamoMachine`]: applies the commands of a node's own log to its tables.

use alloc::{format, string::String};

use bytes::Bytes;
use kernel::{
    AppliedResponses, Entry, EntryKind, FatalError, ReadView, StateMachine, TableId, Tables, Wire,
    command_name,
};

use crate::{
    command::Command,
    context::Context,
    key::Key,
    object::Object,
    query::Query,
    store::{self, Row},
    value::{Change, Rules},
    version_vector::Actor,
};

/// The state machine of the leaderless store. Each node has its own log, so replicas apply different entries. They
/// converge because objects can be merged in any order.
#[derive(Clone, Copy, Debug, Default)]
pub struct DynamoMachine;

impl StateMachine for DynamoMachine {
    const HELD: &'static [TableId] = &[store::REFUSED];

    fn apply(
        &mut self,
        entry: &Entry,
        tables: &mut Tables,
        _responses: &mut AppliedResponses,
    ) -> Result<(), FatalError> {
        if entry.kind() != EntryKind::Command {
            return Ok(());
        }
        apply_command(tables, entry, entry.data().clone())
    }

    fn query(view: &ReadView, query: Bytes) -> Result<Bytes, FatalError> {
        let query = Query::from_bytes(query).map_err(|error| {
            FatalError::StateMachine(format!("a local query cannot be decoded: {error}"))
        })?;
        Ok(query.respond(view)?.to_bytes())
    }

    fn describe(command: &Bytes) -> String {
        command_name::<Command>(command)
    }

    fn check(&self, view: &ReadView) -> Result<(), FatalError> {
        store::check(view)
    }
}

/// Applies the command of an entry, or the multi-part command that the entry completes.
fn apply_command(tables: &mut Tables, entry: &Entry, command: Bytes) -> Result<(), FatalError> {
    store::reserve_objects(tables, command.len())?;
    let command = Command::from_bytes(command).map_err(|error| {
        FatalError::StateMachine(format!(
            "entry {} of this node's log cannot be decoded: {error}",
            entry.id()
        ))
    })?;
    match command {
        Command::Change { key, change, seen, actor, rules, object_bytes_max } => {
            store::reserve_change(tables, &key)?;
            make_change(
                tables,
                &key,
                &change,
                seen.as_ref(),
                actor,
                entry.head().wall_ms,
                rules,
                object_bytes_max,
            )
        }
        Command::Join { objects, is_last_write_wins } => {
            objects.iter().try_for_each(|(key, object)| {
                store::reserve_change(tables, key)?;
                join(tables, key, object, is_last_write_wins)
            })
        }
        Command::Remove(hashes) => {
            hashes.iter().try_for_each(|(key, hash)| remove(tables, key, *hash))
        }
        Command::SetClusterState(state) => {
            // Leftovers are deleted here because this command runs even on an idle node: the node writes its checkpoint
            // after each start and after the last change.
            store::delete_leftovers(tables)?;
            store::set_cluster_state(tables, &state)
        }
        Command::Part(part) => store::add_part(tables, &part)?
            .map_or(Ok(()), |command| apply_command(tables, entry, command)),
    }
}

fn make_change(
    tables: &mut Tables,
    key: &Key,
    change: &Change,
    seen: Option<&Context>,
    actor: Actor,
    now_ms: u64,
    rules: Rules,
    object_bytes_max: u32,
) -> Result<(), FatalError> {
    let old = store::get(tables, key)?;
    let number = actor.row;
    // Use a new actor after a restart: the old actor's last updates may be missing here, although others have them.
    let own = old.as_ref().and_then(|row| row.actor);
    let actor = own.filter(|own| own.row.is_of_same_incarnation(actor.row)).unwrap_or(actor);
    let mut object = old.as_ref().map_or_else(|| Object::new(key.kind), |row| row.object.clone());
    // Clients do not see the writes that are about to be discarded, although their contexts include them.
    let discard = |object: &mut Object| {
        if rules.is_last_write_wins { object.keep_last_write() } else { 0 }
    };
    let mut discarded = discard(&mut object);
    object.change(change, seen, actor, now_ms, rules);
    discarded += discard(&mut object);
    if let Some(old) = &old {
        let before = &old.object.included;
        let after = &object.included;
        assert!(after.includes(before) && after != before, "a change advances the version vector");
    }
    let bytes = object.to_bytes().len();
    let is_too_large = u32::try_from(bytes).map_or(true, |bytes| bytes > object_bytes_max);
    if is_too_large && old.as_ref().is_none_or(|old| bytes > old.object.to_bytes().len()) {
        return store::add_refused(tables, number);
    }
    store::add_discarded(tables, key.bucket(), discarded)?;
    store::replace(tables, key, old.as_ref(), Some(&Row { actor: Some(actor), object }))
}

fn join(
    tables: &mut Tables,
    key: &Key,
    received: &Object,
    is_last_write_wins: bool,
) -> Result<(), FatalError> {
    let old = store::get(tables, key)?;
    let mut new = old.clone().unwrap_or_else(|| Row { actor: None, object: Object::new(key.kind) });
    new.object.join(received);
    if is_last_write_wins {
        store::add_discarded(tables, key.bucket(), new.object.keep_last_write())?;
    }
    if old.as_ref() == Some(&new) {
        return Ok(());
    }
    store::replace(tables, key, old.as_ref(), Some(&new))
}

fn remove(tables: &mut Tables, key: &Key, hash: u128) -> Result<(), FatalError> {
    store::reserve_change(tables, key)?;
    match store::get(tables, key)? {
        Some(row) if store::hash(key, &row.object) == hash => {
            store::replace(tables, key, Some(&row), None)
        }
        Some(row) if row.object.prunable_hash(key) == Some(hash) => {
            let mut object = row.object.clone();
            object.prune();
            // If an actor continued after its version vector entry was pruned, it could reuse a number that other nodes
            // still include.
            let actor = row.actor.filter(|actor| object.included.has_actor(*actor));
            store::replace(tables, key, Some(&row), Some(&Row { actor, object }))
        }
        _ => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;
    use kernel::{NodeId, Wire};
    use standalone::SingleReplica;

    use super::{Actor, Change, Command, DynamoMachine, Key, Rules, store};
    use crate::{message::Part, value::Kind, version_vector::RowNumber};

    fn refused_change(number: u64) -> Command {
        Command::Change {
            key: Key { kind: Kind::Register, name: Bytes::from("key") },
            change: Change::Delete,
            seen: None,
            actor: Actor { node: NodeId(1), row: RowNumber(number) },
            rules: Rules { is_last_write_wins: false, is_format_10: true },
            object_bytes_max: 0,
        }
    }

    #[test]
    fn the_next_checkpoint_deletes_stored_refusals_and_leftover_parts_of_commands() {
        let checkpoint = Command::SetClusterState(Bytes::new());
        let part = Command::Part(Part { offset: 0, is_last: false, bytes: Bytes::from("part") });
        for leftover in [part, refused_change(1)] {
            let mut node = SingleReplica::<DynamoMachine>::default();
            let digests = [&checkpoint, &leftover, &checkpoint].map(|command| {
                node.apply_entry(kernel::EntryKind::Command, &command.to_bytes()).unwrap();
                node.read_view().meta().digest
            });
            assert!(digests[0] != digests[1] && digests[0] == digests[2], "{leftover:?}");
        }
    }

    #[test]
    fn only_the_last_refusal_is_stored() {
        let mut node = SingleReplica::<DynamoMachine>::default();
        for command in [1, 2].map(refused_change) {
            node.apply_entry(kernel::EntryKind::Command, &command.to_bytes()).unwrap();
        }
        let is_refused = |number| store::is_refused(&node.read_view(), RowNumber(number)).unwrap();
        assert_eq!([1, 2].map(is_refused), [false, true]);
    }
}
