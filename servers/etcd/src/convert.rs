//! Converts etcd's messages to the store's commands, and its responses back.

use ::etcd_messages::{
    etcdserverpb::{
        Compare, DeleteRangeRequest, DeleteRangeResponse, PutRequest, PutResponse, RangeRequest,
        RangeResponse, RequestOp, ResponseHeader, ResponseOp, TxnRequest, TxnResponse,
        compare::{CompareResult, CompareTarget, TargetUnion},
        range_request::{SortOrder, SortTarget},
        request_op, response_op,
    },
    mvccpb::KeyValue,
};
use ::kv::{
    Comparison, Delete, Item, KeyRange, LeaseId, OpResult, OpResultKind, Operation, Order, Put,
    Range, RangeResult, Relation, RevisionBounds, SortBy, Target, Transaction, TxnResult,
};
use tonic::Status;

pub(super) fn range(request: RangeRequest) -> Result<Range, Status> {
    let invalid = |_| Status::invalid_argument("etcdserver: invalid sort option");
    let order = SortOrder::try_from(request.sort_order).map_err(invalid)?;
    let sort_by = SortTarget::try_from(request.sort_target).map_err(invalid)?;
    if request.key.is_empty() {
        return Err(Status::invalid_argument("etcdserver: key is not provided"));
    }
    Ok(Range {
        keys: KeyRange::from_etcd(request.key, request.range_end),
        // A limit above the largest possible number of keys means no limit.
        limit: u32::try_from(request.limit).unwrap_or(0),
        revision: revision_or_zero(request.revision),
        order: match order {
            SortOrder::None => Order::Any,
            SortOrder::Ascend => Order::Ascending,
            SortOrder::Descend => Order::Descending,
        },
        sort_by: match sort_by {
            SortTarget::Key => SortBy::Key,
            SortTarget::Version => SortBy::Version,
            SortTarget::Create => SortBy::Created,
            SortTarget::Mod => SortBy::Modified,
            SortTarget::Value => SortBy::Value,
        },
        keys_only: request.keys_only,
        count_only: request.count_only,
        modified: bounds(request.min_mod_revision, request.max_mod_revision),
        created: bounds(request.min_create_revision, request.max_create_revision),
    })
}

pub(super) fn put(request: PutRequest) -> Result<Put, Status> {
    if request.key.is_empty() {
        return Err(Status::invalid_argument("etcdserver: key is not provided"));
    }
    if request.ignore_value && !request.value.is_empty() {
        return Err(Status::invalid_argument("etcdserver: value is provided"));
    }
    if request.ignore_lease && request.lease != 0 {
        return Err(Status::invalid_argument("etcdserver: lease is provided"));
    }
    Ok(Put {
        key: request.key,
        value: request.value,
        lease: LeaseId(request.lease),
        return_previous: request.prev_kv,
        keep_value: request.ignore_value,
        keep_lease: request.ignore_lease,
    })
}

pub(super) fn delete(request: DeleteRangeRequest) -> Result<Delete, Status> {
    if request.key.is_empty() {
        return Err(Status::invalid_argument("etcdserver: key is not provided"));
    }
    let keys = KeyRange::from_etcd(request.key, request.range_end);
    Ok(Delete { keys, return_previous: request.prev_kv })
}

pub(super) fn transaction(request: TxnRequest) -> Result<Transaction, Status> {
    Ok(Transaction {
        comparisons: request.compare.into_iter().map(comparison).collect::<Result<_, _>>()?,
        success: request.success.into_iter().map(operation).collect::<Result<_, _>>()?,
        failure: request.failure.into_iter().map(operation).collect::<Result<_, _>>()?,
    })
}

fn operation(request: RequestOp) -> Result<Operation, Status> {
    use request_op::Request;
    match request.request {
        Some(Request::RequestRange(request)) => Ok(Operation::Range(range(request)?)),
        Some(Request::RequestPut(request)) => Ok(Operation::Put(put(request)?)),
        Some(Request::RequestDeleteRange(request)) => Ok(Operation::Delete(delete(request)?)),
        Some(Request::RequestTxn(request)) => Ok(Operation::Transaction(transaction(request)?)),
        None => Err(Status::invalid_argument("etcdserver: key not found")),
    }
}

fn comparison(request: Compare) -> Result<Comparison, Status> {
    if request.key.is_empty() {
        return Err(Status::invalid_argument("etcdserver: key is not provided"));
    }
    let relation = match CompareResult::try_from(request.result) {
        Ok(CompareResult::Greater) => Relation::Greater,
        Ok(CompareResult::Less) => Relation::Less,
        Ok(CompareResult::NotEqual) => Relation::NotEqual,
        _ => Relation::Equal,
    };
    let union = request.target_union;
    // If the value is of another type than the target, it counts as zero.
    let target = match (CompareTarget::try_from(request.target), union) {
        (Ok(CompareTarget::Create), Some(TargetUnion::CreateRevision(number))) => {
            Target::Created(number)
        }
        (Ok(CompareTarget::Create), _) => Target::Created(0),
        (Ok(CompareTarget::Mod), Some(TargetUnion::ModRevision(number))) => {
            Target::Modified(number)
        }
        (Ok(CompareTarget::Mod), _) => Target::Modified(0),
        (Ok(CompareTarget::Value), Some(TargetUnion::Value(value))) => Target::Value(value),
        (Ok(CompareTarget::Value), _) => Target::Value(bytes::Bytes::new()),
        (Ok(CompareTarget::Lease), Some(TargetUnion::Lease(lease))) => Target::Lease(lease),
        (Ok(CompareTarget::Lease), _) => Target::Lease(0),
        (_, Some(TargetUnion::Version(number))) => Target::Version(number),
        (_, _) => Target::Version(0),
    };
    Ok(Comparison { keys: KeyRange::from_etcd(request.key, request.range_end), relation, target })
}

/// A negative bound is still a bound: it is below every revision.
fn bounds(least: i64, greatest: i64) -> RevisionBounds {
    let bound = |revision: i64| match revision {
        0 => 0,
        revision => revision_or_zero(revision).max(1),
    };
    RevisionBounds { least: bound(least), greatest: bound(greatest) }
}

/// Zero and negative revisions mean that none is given.
pub(super) fn revision_or_zero(revision: i64) -> u64 {
    u64::try_from(revision).unwrap_or(0)
}

/// A pair of the store as etcd's message.
pub(super) fn key_value(item: Item) -> KeyValue {
    KeyValue {
        key: item.key,
        create_revision: item.create_revision.cast_signed(),
        mod_revision: item.mod_revision.cast_signed(),
        version: item.version.cast_signed(),
        value: item.value,
        lease: item.lease.0,
    }
}

/// The response to a read.
pub(super) fn range_response(found: RangeResult, header: Option<ResponseHeader>) -> RangeResponse {
    RangeResponse {
        header,
        kvs: found.items.into_iter().map(key_value).collect(),
        more: found.more,
        count: found.count.cast_signed(),
    }
}

/// The response to a transaction.
pub(super) fn txn_response(replies: TxnResult, header: Option<ResponseHeader>) -> TxnResponse {
    let responses = replies.results.into_iter().map(response_op).collect();
    TxnResponse { header, succeeded: replies.succeeded, responses }
}

fn response_op(reply: OpResult) -> ResponseOp {
    use response_op::Response;
    let revision = reply.revision.cast_signed();
    let header = Some(ResponseHeader { revision, ..ResponseHeader::default() });
    let response = match reply.kind {
        OpResultKind::Range(found) => Response::ResponseRange(range_response(found, header)),
        OpResultKind::Put(previous) => {
            Response::ResponsePut(PutResponse { header, prev_kv: previous.map(key_value) })
        }
        OpResultKind::Deleted { count, previous } => {
            Response::ResponseDeleteRange(DeleteRangeResponse {
                header,
                deleted: count.cast_signed(),
                prev_kvs: previous.into_iter().map(key_value).collect(),
            })
        }
        OpResultKind::Transaction(replies) => {
            let header = Some(ResponseHeader::default());
            Response::ResponseTxn(txn_response(replies, header))
        }
    };
    ResponseOp { response: Some(response) }
}
