//! Transactions. Before changing anything, the state machine determines which branches will run and checks that all
//! their operations can succeed.

use alloc::vec::Vec;
use core::cmp::Ordering;

use kernel::{FatalError, FormatVersion, Tables};

use super::repeated_reads::RepeatedReads;
use crate::{
    failure::Failure,
    held_memory::{HeldMemory, change_bytes, item_bytes},
    range,
    response::Response,
    revision_writer::RevisionWriter,
    store::{ItemMeta, ReadTables, items, leases},
    transaction::{Comparison, Delete, Operation, Put, Relation, Target, Transaction},
    txn_result::{OpResult, OpResultKind, TxnResult},
};

/// Executes a transaction, or refuses it as a whole.
pub(super) fn transact(
    transaction: &Transaction,
    tables: &mut Tables,
    memory: &mut HeldMemory<'_>,
) -> Result<Response, FatalError> {
    if let Err(failure) = transaction.check() {
        return Ok(Response::Failed(failure));
    }
    let path = find_path(tables, transaction)?;
    if let Some(failure) = check_operations(tables, transaction, &path)? {
        return Ok(Response::Failed(failure));
    }
    let mut writer = RevisionWriter::begin(tables)?;
    let result =
        execute(&mut writer, transaction, &mut path.iter(), &mut RepeatedReads::default(), memory)?;
    let revision = writer.end()?;
    Ok(Response::Txn { revision, result })
}

/// Executes a transaction that writes nothing.
pub(crate) fn read_txn(
    view: &impl ReadTables,
    transaction: &Transaction,
    memory: &mut HeldMemory<'_>,
) -> Result<Response, FatalError> {
    if let Err(failure) = transaction.check() {
        return Ok(Response::Failed(failure));
    }
    let path = find_path(view, transaction)?;
    if let Some(failure) = check_operations(view, transaction, &path)? {
        return Ok(Response::Failed(failure));
    }
    let revision = crate::store::revision(view)?;
    let reads = &mut RepeatedReads::default();
    Ok(match read_branch(view, transaction, &mut path.iter(), reads, revision, memory)? {
        Some(result) => Response::Txn { revision, result },
        None => Response::Failed(Failure::TooManyOperations),
    })
}

/// For each transaction that will be executed, whether its comparisons are met: first the outer one, then the inner
/// ones in order.
fn find_path(view: &impl ReadTables, transaction: &Transaction) -> Result<Vec<bool>, FatalError> {
    let mut path = Vec::new();
    extend_path(view, transaction, &mut path)?;
    Ok(path)
}

fn extend_path(
    view: &impl ReadTables,
    transaction: &Transaction,
    path: &mut Vec<bool>,
) -> Result<(), FatalError> {
    let mut holds = true;
    for comparison in &transaction.comparisons {
        holds = holds && is_met(view, comparison)?;
    }
    path.push(holds);
    for operation in branch(transaction, holds) {
        if let Operation::Transaction(inner) = operation {
            extend_path(view, inner, path)?;
        }
    }
    Ok(())
}

fn branch(transaction: &Transaction, succeeds: bool) -> &[Operation] {
    if succeeds { &transaction.success } else { &transaction.failure }
}

type Path<'a> = core::slice::Iter<'a, bool>;

fn next_branch(path: &mut Path<'_>) -> bool {
    *path.next().expect("the path must have an entry for each transaction")
}

/// The reason to refuse the transaction, if there is one. As in etcd, puts are checked before reads.
fn check_operations(
    view: &impl ReadTables,
    transaction: &Transaction,
    path: &[bool],
) -> Result<Option<Failure>, FatalError> {
    let put_failure = first_failure(transaction, &mut path.iter(), &|operation| match operation {
        Operation::Put(put) => check_put(view, put),
        _ => Ok(None),
    })?;
    if put_failure.is_some() {
        return Ok(put_failure);
    }
    first_failure(transaction, &mut path.iter(), &|operation| match operation {
        Operation::Range(range) => range::check_revision(view, range),
        _ => Ok(None),
    })
}

type OperationCheck<'a> = dyn Fn(&Operation) -> Result<Option<Failure>, FatalError> + 'a;

/// The first failure that `check` finds in the operations that will be executed.
fn first_failure(
    transaction: &Transaction,
    path: &mut Path<'_>,
    check: &OperationCheck<'_>,
) -> Result<Option<Failure>, FatalError> {
    for operation in branch(transaction, next_branch(path)) {
        let failure = match operation {
            Operation::Transaction(inner) => first_failure(inner, path, check)?,
            other => check(other)?,
        };
        if failure.is_some() {
            return Ok(failure);
        }
    }
    Ok(None)
}

/// As in etcd, the key is checked before the lease.
fn check_put(view: &impl ReadTables, put: &Put) -> Result<Option<Failure>, FatalError> {
    if (put.keep_value || put.keep_lease) && items::find(view, &put.key)?.is_none() {
        return Ok(Some(Failure::KeyNotFound));
    }
    let lease_is_missing = put.lease.is_some() && leases::find_live(view, put.lease)?.is_none();
    Ok(lease_is_missing.then_some(Failure::LeaseNotFound))
}

fn execute(
    writer: &mut RevisionWriter<'_>,
    transaction: &Transaction,
    path: &mut Path<'_>,
    reads: &mut RepeatedReads,
    memory: &mut HeldMemory<'_>,
) -> Result<TxnResult, FatalError> {
    let succeeded = next_branch(path);
    let mut results = Vec::new();
    for operation in branch(transaction, succeeded) {
        let kind = match operation {
            Operation::Range(range) => {
                let result = range::read(writer.tables, range, memory)?;
                if !reads.admit(&result) {
                    let format =
                        writer.tables.without_counting(|tables| FormatVersion::of_group(tables))?;
                    if writer.tables.limits_memory(format) {
                        return Err(writer.tables.refuse_entry());
                    }
                }
                OpResultKind::Range(result)
            }
            Operation::Put(put) => execute_put(writer, put, memory)?,
            Operation::Delete(delete) => execute_delete(writer, delete, memory)?,
            Operation::Transaction(inner) => {
                OpResultKind::Transaction(execute(writer, inner, path, reads, memory)?)
            }
        };
        results.push(OpResult { revision: writer.revision(), kind });
    }
    Ok(TxnResult { succeeded, results })
}

fn execute_put(
    writer: &mut RevisionWriter<'_>,
    put: &Put,
    memory: &mut HeldMemory<'_>,
) -> Result<OpResultKind, FatalError> {
    let current = items::find(writer.tables, &put.key)?;
    let needs_previous = put.return_previous || put.keep_value;
    let previous = match current {
        Some(meta) if needs_previous => Some((meta, meta.value(writer.tables)?)),
        _ => None,
    };
    let old_value = if put.keep_value { previous.as_ref() } else { None };
    let value = old_value.map_or(&put.value, |(_, value)| value);
    let lease = match current {
        Some(meta) if put.keep_lease => meta.lease,
        _ => put.lease,
    };
    memory.hold(change_bytes(&put.key) + value.len())?;
    writer.put(&put.key, value, lease, current)?;

    let returned = if put.return_previous { previous } else { None };
    if let Some((_, value)) = &returned {
        memory.hold(item_bytes(&put.key) + value.len())?;
    }
    Ok(OpResultKind::Put(returned.map(|(meta, value)| meta.item(put.key.clone(), value))))
}

fn execute_delete(
    writer: &mut RevisionWriter<'_>,
    delete: &Delete,
    memory: &mut HeldMemory<'_>,
) -> Result<OpResultKind, FatalError> {
    let mut current = Vec::new();
    range::for_each_meta(writer.tables, &delete.keys, |key, meta| {
        memory.hold(item_bytes(&key) + change_bytes(&key))?;
        current.push((key, meta));
        Ok(())
    })?;

    let mut previous = Vec::new();
    for (key, meta) in &current {
        if delete.return_previous {
            let value = meta.value(writer.tables)?;
            writer.tables.add_response_bytes(key.len() + value.len())?;
            memory.hold(item_bytes(key) + value.len())?;
            previous.push(meta.item(key.clone(), value));
        }
        writer.delete(key, *meta)?;
    }
    Ok(OpResultKind::Deleted { count: current.len() as u64, previous })
}

/// `None` if the same keys are read too often.
fn read_branch(
    view: &impl ReadTables,
    transaction: &Transaction,
    path: &mut Path<'_>,
    reads: &mut RepeatedReads,
    revision: u64,
    memory: &mut HeldMemory<'_>,
) -> Result<Option<TxnResult>, FatalError> {
    let succeeded = next_branch(path);
    let mut results = Vec::new();
    for operation in branch(transaction, succeeded) {
        let kind = match operation {
            Operation::Range(range) => Some(range::read(view, range, memory)?)
                .filter(|result| reads.admit(result))
                .map(OpResultKind::Range),
            Operation::Transaction(inner) => {
                read_branch(view, inner, path, reads, revision, memory)?
                    .map(OpResultKind::Transaction)
            }
            Operation::Put(_) | Operation::Delete(_) => {
                panic!("a read-only transaction may not write")
            }
        };
        let Some(kind) = kind else {
            return Ok(None);
        };
        results.push(OpResult { revision, kind });
    }
    Ok(Some(TxnResult { succeeded, results }))
}

/// True if the comparison holds for every existing key in its range. If no such key exists, the comparison is evaluated
/// against a key whose numeric fields are 0.
fn is_met(view: &impl ReadTables, comparison: &Comparison) -> Result<bool, FatalError> {
    let mut is_met_so_far = None;
    // The scan goes on after a key has failed, because the counted work of an entry must never change.
    range::for_each_meta(view, &comparison.keys, |_, meta| {
        if is_met_so_far != Some(false) {
            is_met_so_far = Some(is_met_by_item(view, comparison, Some(meta))?);
        }
        Ok(())
    })?;
    is_met_so_far.map_or_else(|| is_met_by_item(view, comparison, None), Ok)
}

fn is_met_by_item(
    view: &impl ReadTables,
    comparison: &Comparison,
    item: Option<ItemMeta>,
) -> Result<bool, FatalError> {
    Ok(compare(view, comparison, item)?.is_some_and(|order| holds(comparison, order)))
}

/// Compares the stored field with the expected one; `None` if the key does not exist and so has no value.
fn compare(
    view: &impl ReadTables,
    comparison: &Comparison,
    item: Option<ItemMeta>,
) -> Result<Option<Ordering>, FatalError> {
    let number = |of: fn(&ItemMeta) -> u64| item.as_ref().map_or(0, of).cast_signed();
    Ok(Some(match &comparison.target {
        Target::Version(expected) => number(|meta| meta.version).cmp(expected),
        Target::Created(expected) => number(|meta| meta.create_revision).cmp(expected),
        Target::Modified(expected) => number(|meta| meta.mod_revision).cmp(expected),
        Target::Lease(expected) => item.map_or(0, |meta| meta.lease.0).cmp(expected),
        Target::Value(expected) => match item {
            Some(meta) => meta.value(view)?.cmp(expected),
            None => return Ok(None),
        },
    }))
}

fn holds(comparison: &Comparison, order: Ordering) -> bool {
    match comparison.relation {
        Relation::Equal => order.is_eq(),
        Relation::Greater => order.is_gt(),
        Relation::Less => order.is_lt(),
        Relation::NotEqual => order.is_ne(),
    }
}
