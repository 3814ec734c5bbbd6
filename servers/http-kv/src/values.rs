//! `POST /values`, `GET /values/{key}`: immutable values, under keys that the store computes.
//!
//! The key is the SHA-256 of the value (content addressing). So a value that is sent twice is stored once, a client can
//! verify what it receives, and a cached copy never expires. Values are stored as ordinary pairs, under the prefix
//! `values/` followed by the key.

use api::kv::{PutValue, ValueKey};
use bytes::Bytes;
use data_encoding::HEXLOWER;
use hyper::StatusCode;
use kv::{Command, Expect, Query};
use sha2::{Digest, Sha256};

use super::{caller, execute, json, response_error, run_query};
use framework::{
    NodeServer, api_request::ApiRequest, consistency::read_view, error::ApiError,
    response::ApiResponse,
};

/// Stores a value, and returns its key.
pub(super) async fn put(
    server: &NodeServer,
    request: &ApiRequest,
) -> Result<ApiResponse, ApiError> {
    let body: PutValue = request.parse_or(json::invalid_field)?;
    let value = json::value_bytes(body.value, body.value_base64)?;
    let digest = sha256_hex(&value);
    let command = Command::Put { key: storage_key(&digest), value, expect: Expect::Any };
    match execute(server, request, command).await? {
        kv::Response::Put { .. } => {
            Ok(ApiResponse::json(StatusCode::CREATED, &ValueKey { key: digest }))
        }
        response => Err(response_error(&response)),
    }
}

/// Returns a value, byte for byte. If the underlying pair was changed through another route, the value counts as
/// missing.
pub(super) async fn get(
    server: &NodeServer,
    request: &ApiRequest,
) -> Result<ApiResponse, ApiError> {
    let query =
        Query::Get { key: storage_key(&request.path_parameter) }.by(caller(server, request).await?);
    match run_query(&read_view(server, request).await?, &query)? {
        kv::Response::Found(item) if sha256_hex(&item.value) == request.path_parameter => {
            Ok(ApiResponse::bytes(item.value))
        }
        kv::Response::Found(_) | kv::Response::Missing => {
            let message = "There is no value under this key. POST /values stores a value and returns its key.";
            Err(ApiError::new(StatusCode::NOT_FOUND, "not_found", message))
        }
        response => Err(response_error(&response)),
    }
}

fn storage_key(digest: &str) -> Bytes {
    Bytes::from(format!("values/{digest}"))
}

fn sha256_hex(value: &[u8]) -> String {
    HEXLOWER.encode(&Sha256::digest(value))
}

#[cfg(test)]
mod tests {
    use super::sha256_hex;

    #[test]
    fn the_key_is_the_sha_256_of_the_value() {
        // The example of FIPS 180-4 for "abc".
        let expected = "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad";
        assert_eq!(sha256_hex(b"abc"), expected);
    }
}
