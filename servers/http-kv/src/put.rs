//! `POST /kv`.

use api::kv::PutPair;
use bytes::Bytes;
use kv::{
    Command, Comparison, Expect, Failure, KeyRange, LeaseId, OpResultKind, Operation, Put, Range,
    Relation, Target, Transaction,
};
use system_access::kv::random_lease_id;

use super::{execute, execute_without_session, expect, json, response_error};
use framework::{NodeServer, api_request::ApiRequest, error::ApiError, response::ApiResponse};

/// Writes a pair. Responds once this write is committed and applied.
pub(super) async fn put(
    server: &NodeServer,
    request: &ApiRequest,
) -> Result<ApiResponse, ApiError> {
    let body: PutPair = request.parse_or(json::invalid_field)?;
    let key = Bytes::from(body.key);
    let value = json::value_bytes(body.value, body.value_base64)?;
    let expect = expect::parse(body.expect);
    let command = match (body.keep_lease.unwrap_or_default(), body.ttl_seconds) {
        (false, None) => Command::Put { key: key.clone(), value: value.clone(), expect },
        (true, Some(_)) => {
            return Err(framework::fields::bad_field(
                "keepLease",
                "false if \"ttlSeconds\" is set",
            ));
        }
        (_, ttl_seconds) => {
            // Validate the pair as a plain put first: the same limits apply with a lease.
            let without_lease =
                Command::Put { key: key.clone(), value: value.clone(), expect: Expect::Any };
            without_lease.check().map_err(super::invalid_error)?;
            let lease = match ttl_seconds {
                Some(seconds) => Some(grant_lease(server, request, seconds.0).await?),
                None => None,
            };
            Command::Txn(put_with_lease(&key, &value, lease, expect))
        }
    };
    let revision = match execute(server, request, command).await? {
        kv::Response::Put { revision, .. } => revision,
        kv::Response::Txn { revision, result } if result.succeeded => revision,
        kv::Response::Mismatch { current } => return Err(expect::mismatch(current)),
        kv::Response::Failed(Failure::KeyNotFound) => return Err(expect::mismatch(None)),
        kv::Response::Txn { result: replies, .. } => {
            let found = replies.results.into_iter().next().map(|reply| reply.kind);
            let Some(OpResultKind::Range(found)) = found else {
                return Err(expect::mismatch(None));
            };
            return Err(expect::mismatch(found.items.first().map(|item| item.mod_revision)));
        }
        response => return Err(response_error(&response)),
    };
    Ok(ApiResponse::ok(&json::pair(&key, &value)).revision(revision))
}

/// Grants a lease for this pair alone. If the pair is not written after all, the lease expires.
async fn grant_lease(
    server: &NodeServer,
    request: &ApiRequest,
    seconds: u64,
) -> Result<LeaseId, ApiError> {
    let grant = Command::Grant { lease: random_lease_id(), seconds };
    match execute_without_session(server, request, grant).await? {
        kv::Response::Granted { lease, .. } => Ok(lease),
        response => Err(response_error(&response)),
    }
}

/// Like [`Command::Put`], but attaches this lease, or keeps the pair's current lease.
fn put_with_lease(
    key: &Bytes,
    value: &Bytes,
    lease: Option<LeaseId>,
    expect: Expect,
) -> Transaction {
    let target = match expect {
        Expect::Any => None,
        Expect::Absent => Some(Target::Version(0)),
        Expect::Value(value) => Some(Target::Value(value)),
        Expect::Revision(revision) => Some(Target::Modified(revision.cast_signed())),
    };
    let keys = || KeyRange::One(key.clone());
    let comparison = |target| Comparison { keys: keys(), relation: Relation::Equal, target };
    let put = Put {
        key: key.clone(),
        value: value.clone(),
        lease: lease.unwrap_or(LeaseId(0)),
        return_previous: false,
        keep_value: false,
        keep_lease: lease.is_none(),
    };
    Transaction {
        comparisons: target.map(comparison).into_iter().collect(),
        success: vec![Operation::Put(put)],
        failure: vec![Operation::Range(Range { keys_only: true, ..Range::of(keys()) })],
    }
}
