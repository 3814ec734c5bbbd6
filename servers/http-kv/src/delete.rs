//! `DELETE /kv/{key}` and `DELETE /kv?prefix=`.

use api::kv::{DeletePair, DeletedPair, DeletedPairs, PrefixQuery};
use bytes::Bytes;
use kv::{Command, Delete, KeyRange, OpResultKind, Operation};

use super::{execute, expect, response_error};
use framework::{NodeServer, api_request::ApiRequest, error::ApiError, response::ApiResponse};

/// Deletes a pair, and tells whether it existed.
pub(super) async fn delete(
    server: &NodeServer,
    request: &ApiRequest,
) -> Result<ApiResponse, ApiError> {
    let key = request.path_parameter.as_str();
    let expect = expect::parse(request.parse_or::<DeletePair>(super::json::invalid_field)?.expect);
    let command = Command::Delete { key: Bytes::copy_from_slice(key.as_bytes()), expect };
    match execute(server, request, command).await? {
        kv::Response::Deleted { was_there, revision } => {
            Ok(ApiResponse::ok(&DeletedPair { key: key.into(), deleted: was_there })
                .revision(revision))
        }
        kv::Response::Mismatch { current } => Err(expect::mismatch(current)),
        response => Err(response_error(&response)),
    }
}

/// Deletes all pairs whose keys have a prefix, at one revision, and tells how many there were.
pub(super) async fn delete_all(
    server: &NodeServer,
    request: &ApiRequest,
) -> Result<ApiResponse, ApiError> {
    let PrefixQuery { prefix } = request.query.read().map_err(|_| {
        let message = "Select the keys with ?prefix=; an empty prefix deletes all pairs.";
        ApiError::bad_request("bad_query", message)
    })?;
    let keys = match &*prefix {
        // An empty prefix means all keys. A range must begin at a valid key, and `\0` is the smallest one.
        "" => KeyRange::From(Bytes::from_static(b"\0")),
        _ => KeyRange::with_prefix(Bytes::copy_from_slice(prefix.as_bytes())),
    };
    let delete = Operation::Delete(Delete { keys, return_previous: false });
    let response = execute(server, request, Command::Txn(delete.into_transaction())).await?;
    if let kv::Response::Txn { revision, result } = &response
        && let Some(OpResultKind::Deleted { count, .. }) =
            result.results.first().map(|reply| &reply.kind)
    {
        return Ok(ApiResponse::ok(&DeletedPairs { prefix, deleted: *count }).revision(*revision));
    }
    Err(response_error(&response))
}
