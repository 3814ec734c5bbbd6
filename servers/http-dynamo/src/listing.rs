//! `GET /keys`: lists the keys with a prefix, in pages.

use std::time::{Duration, Instant};

use api::dynamo::{Listing, ListingItem, ListingQuery};
use base64::{Engine, prelude::BASE64_URL_SAFE_NO_PAD};
use bytes::Bytes;
use dynamo::{Cursor, Key, Object, Page, Request, Response, Scan};
use framework::{api_request::ApiRequest, error::ApiError, response::ApiResponse};
use hyper::StatusCode;
use kernel::Wire;

use super::{
    KEY_BYTES_MAX,
    quorum::Quorums,
    service::{LeaderlessStore, check_prefix_access},
    value,
};
use crate::DynamoServer;

/// The number of keys in a page if the client chooses none.
const LIMIT_DEFAULT: u64 = 1_000;

/// A page ends once its names and values have this many bytes.
const PAGE_BYTES_MAX: usize = 1 << 20;

/// A page ends after this time, so that a search for a rare prefix does not exceed the client's timeout.
const PAGE_TIME_MAX: Duration = Duration::from_secs(1);

/// The longest cursor in bytes: a key with its position, kind and length.
const CURSOR_BYTES_MAX: usize = KEY_BYTES_MAX + 16;

/// `GET /keys?prefix=&cursor=&limit=&values=&r=`.
pub(super) async fn list(
    server: &DynamoServer,
    request: &ApiRequest,
) -> Result<ApiResponse, ApiError> {
    let query = request.query.read::<ListingQuery>()?;
    let prefix = query.prefix.as_deref().unwrap_or_default();
    if prefix.len() > KEY_BYTES_MAX {
        return Err(ApiError::too_large("key_too_large", "The prefix is longer than 4 KiB.")
            .with_limit(KEY_BYTES_MAX));
    }
    check_prefix_access(server, request, prefix).await?;
    let store = &*server.system;
    let needed = Quorums::of(&request.query, &store.node.status())?.read.nodes;
    let limit = query.limit.map_or(LIMIT_DEFAULT, u64::from);
    let has_values = query.values.unwrap_or_default();
    let prefix = Bytes::copy_from_slice(prefix.as_bytes());
    let mut next = Some(decode_cursor(&query.cursor.unwrap_or_default())?);
    let started = Instant::now();
    let mut keys = Vec::new();
    let mut bytes = 0;
    let is_full =
        |keys: &[ListingItem], bytes| keys.len() as u64 >= limit || bytes >= PAGE_BYTES_MAX;
    while let Some(from) = next {
        let page = read_page(store, Scan { prefix: prefix.clone(), from }, needed).await?;
        next = page.next;
        for (key, object) in page.objects {
            if is_full(&keys, bytes) {
                next = Some(Cursor::before(&key));
                break;
            }
            bytes += key.name.len() + if has_values { object.to_bytes().len() } else { 0 };
            keys.push(describe(&key, has_values.then_some(&object)));
        }
        if is_full(&keys, bytes) || started.elapsed() >= PAGE_TIME_MAX {
            break;
        }
    }
    let cursor = next.map(|next| BASE64_URL_SAFE_NO_PAD.encode(next.0));
    Ok(ApiResponse::ok(&Listing { keys, cursor }))
}

async fn read_page(store: &LeaderlessStore, scan: Scan, needed: u8) -> Result<Page, ApiError> {
    let partition = scan.from.partition().0;
    match store.request(Request::List(scan, needed)).await? {
        Response::Listed(page) => Ok(page),
        Response::TooFewNodes { nodes, .. } => {
            let answered = nodes.len();
            let message = format!(
                "{answered} of the {needed} needed replicas of partition {partition} responded. Ask for this page \
                 again, or read from fewer nodes with a smaller r. Nodes that run a version too old to list keys do \
                 not respond."
            );
            Err(ApiError::new(StatusCode::SERVICE_UNAVAILABLE, "too_few_nodes", message).with(
                |body| {
                    body.answered = Some(answered);
                    body.needed = Some(needed);
                },
            ))
        }
        other => panic!("a listing ends with a page or with too few nodes, not with {other:?}"),
    }
}

fn decode_cursor(text: &str) -> Result<Cursor, ApiError> {
    let bytes = BASE64_URL_SAFE_NO_PAD.decode(text).ok();
    let cursor = bytes.filter(|bytes| bytes.len() <= CURSOR_BYTES_MAX);
    cursor.map(|bytes| Cursor(bytes.into())).ok_or_else(|| {
        let message = "The parameter \"cursor\" is invalid. Pass the cursor of the previous page, or omit it for the \
                       first page.";
        ApiError::bad_request("bad_query", message)
    })
}

fn describe(key: &Key, object: Option<&Object>) -> ListingItem {
    let content = object.map(|object| value::describe(&object.value)).unwrap_or_default();
    ListingItem { key: api::text(&key.name), kind: key.kind.to_string(), content }
}
