//! Clients that use the API of etcd. Operations become transactions and ranges. Unrecorded requests use leases, keys
//! with leases, and compactions.

use engine::ClientRequest;
use history_checker::OpInput;
use kernel::{Bytes, Rng, Session, Wire};
use kv::{
    Command, Comparison, Delete, KeyRange, LeaseId, OpResultKind, Operation, Put, Query, Range,
    Relation, Response, Target, Transaction,
};
use raft::Request;

use super::leases::UNREVOKED;

/// One in this many requests is followed by an unrecorded request.
const UNRECORDED_ONE_IN: u64 = 8;

/// The number of leases. One of them is never revoked.
const LEASES: u64 = 4;

/// The minimum number of revisions that a compaction keeps, and how many more revisions trigger a compaction.
const REVISIONS_KEPT: u64 = 50;
const COMPACT_AFTER_REVISIONS: u64 = 200;

/// The request for `call` on `key`, and for a read its query.
pub(super) fn request_for(
    key: &[u8],
    call: &OpInput,
    session: Option<Session>,
) -> ClientRequest<Request> {
    let key = Bytes::copy_from_slice(key);
    let keys = KeyRange::One(key.clone());
    // A response that is stored in a session must be short.
    let returns_previous = session.is_none();
    let put = |value: &[u8]| put(key.clone(), value, LeaseId::NONE, returns_previous);
    let transaction = match call {
        OpInput::Read => {
            let query = Some(Query::Range(Range::of(keys)).to_bytes());
            return ClientRequest { request: Request::Read, query };
        }
        OpInput::Write(value) => put(value).into_transaction(),
        OpInput::CompareAndSet { expected, new } => {
            let target = expected
                .as_ref()
                .map_or(Target::Version(0), |value| Target::Value(value.clone().into()));
            let get = returns_previous.then(|| Operation::Range(Range::of(keys.clone())));
            Transaction {
                comparisons: vec![Comparison { keys, relation: Relation::Equal, target }],
                success: [put(new)].into_iter().chain(get.clone()).collect(),
                failure: get.into_iter().collect(),
            }
        }
        OpInput::Delete => {
            Operation::Delete(Delete { keys, return_previous: returns_previous }).into_transaction()
        }
    };
    ClientRequest { request: request(&Command::Txn(transaction), session), query: None }
}

/// Decodes the response to `call`.
///
/// # Errors
/// A description of the problem, if the response is not valid for `call`.
pub(super) fn decode_response(
    call: &OpInput,
    response: Response,
) -> Result<history_checker::OpOutput, String> {
    let replies = match response {
        Response::Range { found, .. } => {
            let value = found.items.into_iter().next().map(|item| item.value.to_vec());
            return Ok(history_checker::OpOutput::Found(value));
        }
        Response::Txn { result, .. } => result,
        other => return Err(format!("{other:?}")),
    };
    Ok(match (call, replies.results.first().map(|reply| &reply.kind)) {
        (OpInput::Write(_), Some(OpResultKind::Put(_))) => history_checker::OpOutput::Written,
        (OpInput::CompareAndSet { .. }, _) if !replies.succeeded => {
            history_checker::OpOutput::Mismatch
        }
        (OpInput::CompareAndSet { .. }, Some(OpResultKind::Put(_))) => {
            history_checker::OpOutput::Written
        }
        (OpInput::Delete, Some(OpResultKind::Deleted { count, .. })) => {
            history_checker::OpOutput::Deleted(*count > 0)
        }
        _ => return Err(format!("{replies:?}")),
    })
}

/// Compacts a long history, as the operators of real stores do.
pub(super) fn draw_compaction(latest: u64, compacted: u64, rng: &mut Rng) -> Option<Request> {
    let is_due = latest > compacted + REVISIONS_KEPT + COMPACT_AFTER_REVISIONS
        && rng.ratio(1, UNRECORDED_ONE_IN);
    is_due
        .then(|| request(&Command::Compact { revision: latest - rng.below(REVISIONS_KEPT) }, None))
}

/// Draws requests for leases and for keys with leases.
pub(super) fn draw_unrecorded_request(rng: &mut Rng) -> Option<Request> {
    if !rng.ratio(1, UNRECORDED_ONE_IN) {
        return None;
    }
    let lease = LeaseId(rng.between(1, LEASES).cast_signed());
    let draw_key = |rng: &mut Rng| Bytes::from(format!("side{}", rng.below(6)));
    let command = match rng.below(11) {
        0..=2 => Command::Grant { lease, seconds: rng.below(5) },
        3..=5 => Command::Txn(put(draw_key(rng), b"leased", lease, true).into_transaction()),
        6 if lease != UNREVOKED => Command::Revoke { lease },
        6 => Command::KeepAlive { lease },
        7 | 8 => Command::KeepAliveMany { leases: vec![lease, LeaseId(1)] },
        9 => Command::TimeLeft { lease, with_keys: true },
        _ => {
            let keys = KeyRange::Range(draw_key(rng), Bytes::from("side9"));
            Command::Txn(
                Operation::Delete(Delete { keys, return_previous: true }).into_transaction(),
            )
        }
    };
    Some(request(&command, None))
}

fn request(command: &Command, session: Option<Session>) -> Request {
    Request::Command { data: command.to_bytes(), session }
}

fn put(key: Bytes, value: &[u8], lease: LeaseId, return_previous: bool) -> Operation {
    let value = Bytes::copy_from_slice(value);
    Operation::Put(Put { key, value, lease, return_previous, keep_value: false, keep_lease: false })
}
