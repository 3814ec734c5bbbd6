//! `DELETE /kv/{key}` and `DELETE /kv?prefix=`.

use bytes::Bytes;
use kv::{Command, Delete, KeyRange, OpResultKind, Operation};
use serde_json::json;

use super::{execute, expect, response_error};
use front::{Front, api_request::ApiRequest, error::ApiError, response::ApiResponse};

/// Deletes a pair, and tells whether it existed.
pub(super) async fn delete(front: &Front, request: &ApiRequest) -> Result<ApiResponse, ApiError> {
    let key = request.path_parameter.as_str();
    let object = request.object()?;
    let expect = expect::parse(object.get("expect"))?;
    let command = Command::Delete { key: Bytes::copy_from_slice(key.as_bytes()), expect };
    match execute(front, request, command).await? {
        kv::Response::Deleted { was_there, revision } => {
            Ok(ApiResponse::ok(&json!({ "key": key, "deleted": was_there })).revision(revision))
        }
        kv::Response::Mismatch { current } => Err(expect::mismatch(current)),
        response => Err(response_error(&response)),
    }
}

/// Deletes all pairs whose keys have a prefix, at one revision, and tells how many there were.
pub(super) async fn delete_all(
    front: &Front,
    request: &ApiRequest,
) -> Result<ApiResponse, ApiError> {
    let prefix = request.query.get("prefix").ok_or_else(|| {
        let message = "Name the keys with ?prefix=; an empty prefix deletes all pairs.";
        ApiError::bad_request("bad_query", message)
    })?;
    let keys = match prefix {
        // A range begins at a valid key, and this is the smallest.
        "" => KeyRange::From(Bytes::from_static(b"\0")),
        _ => KeyRange::with_prefix(Bytes::copy_from_slice(prefix.as_bytes())),
    };
    let delete = Operation::Delete(Delete { keys, return_previous: false });
    let response = execute(front, request, Command::Txn(delete.into_transaction())).await?;
    if let kv::Response::Txn { revision, result } = &response
        && let Some(OpResultKind::Deleted { count, .. }) =
            result.results.first().map(|reply| &reply.kind)
    {
        return Ok(
            ApiResponse::ok(&json!({ "prefix": prefix, "deleted": count })).revision(*revision)
        );
    }
    Err(response_error(&response))
}
