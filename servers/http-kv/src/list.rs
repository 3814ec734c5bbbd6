//! `GET /kv?prefix=&limit=&after=`, and the same for `/keys`.

use api::kv::{KeyItem, KeyPage, PairItem, PairPage, PairsQuery};
use api::{base64_if_binary, text};
use bytes::Bytes;
use kernel::ReadView;
use kv::{Item, Query};

use framework::{
    NodeServer, api_request::ApiRequest, consistency::read_view, error::ApiError,
    response::ApiResponse,
};

use super::{caller, json, response_error, run_query};

/// The number of pairs on a page, unless the client sets a limit.
const PAGE_ITEMS: u32 = 100;

/// A page of pairs, in key order.
pub(super) struct Page {
    pub(super) items: Vec<Item>,
    /// True if there are more pairs after the last one.
    pub(super) more: bool,
}

/// Lists pairs whose keys begin with `prefix` and come after `after`. A page may have fewer pairs than the limit: it
/// ends at about one mebibyte.
pub(super) async fn list(
    server: &NodeServer,
    request: &ApiRequest,
    keys_only: bool,
) -> Result<ApiResponse, ApiError> {
    let query: PairsQuery = request.query.read()?;
    let limit = query.limit.map_or(PAGE_ITEMS, |limit| limit.0 as u32);
    let after = match query.after_base64 {
        Some(encoded) => Some(json::decode_base64(&encoded, "afterBase64", "bad_query")?),
        None => query.after.map(Bytes::from),
    };
    let query = Query::List { prefix: query.prefix.unwrap_or_default().into(), after, limit };
    let query = query.by(caller(server, request).await?);
    let page = read_page(server, read_view(server, request).await?, query).await?;
    let last = if page.more { page.items.last().map(|item| &*item.key) } else { None };
    let after = last.map(text);
    let after_base64 = last.and_then(base64_if_binary);
    let items = page.items.iter();
    Ok(if keys_only {
        ApiResponse::ok(&KeyPage { items: items.map(key_item).collect(), after, after_base64 })
    } else {
        ApiResponse::ok(&PairPage { items: items.map(pair_item).collect(), after, after_base64 })
    })
}

/// Reads the page that a list query asks for.
pub(super) async fn read_page(
    server: &NodeServer,
    view: ReadView,
    query: Query,
) -> Result<Page, ApiError> {
    match server.response_memory.read_page(move || run_query(&view, &query)).await? {
        kv::Response::Page { items, more } => Ok(Page { items, more }),
        response => Err(response_error(&response)),
    }
}

fn key_item(item: &Item) -> KeyItem {
    KeyItem {
        key: text(&item.key),
        key_base64: base64_if_binary(&item.key),
        version: item.version,
        value_bytes: item.value.len() as u64,
        revision: item.mod_revision,
    }
}

fn pair_item(item: &Item) -> PairItem {
    let KeyItem { key, key_base64, version, value_bytes, revision } = key_item(item);
    let value = text(&item.value);
    let value_base64 = base64_if_binary(&item.value);
    PairItem { key, key_base64, value, value_base64, version, value_bytes, revision }
}
