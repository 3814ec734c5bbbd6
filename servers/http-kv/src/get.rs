//! `GET /kv/{key}`.

use bytes::Bytes;
use hyper::StatusCode;
use kv::Query;

use framework::{
    NodeServer, api_request::ApiRequest, consistency::read_view, error::ApiError,
    response::ApiResponse,
};

use super::{caller, json, response_error, run_query};

/// Reads a pair.
pub(super) async fn get(
    server: &NodeServer,
    request: &ApiRequest,
) -> Result<ApiResponse, ApiError> {
    let key = request.path_parameter.as_str();
    let query = Query::Get { key: Bytes::copy_from_slice(key.as_bytes()) };
    let query = query.by(caller(server, request).await?);
    let view = read_view(server, request).await?;
    match run_query(&view, &query)? {
        kv::Response::Found(item) => {
            let pair = json::pair(&item.key, &item.value);
            Ok(ApiResponse::ok(&pair).revision(item.mod_revision))
        }
        kv::Response::Missing => {
            let message = format!("There is no key {key:?}.");
            Err(ApiError::new(StatusCode::NOT_FOUND, "not_found", message))
        }
        response => Err(response_error(&response)),
    }
}
