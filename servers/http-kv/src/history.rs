//! `GET /history`: the changes of a key, the latest first.

use api::kv::{HistoryQuery, KeyChange, KeyHistory};
use api::{base64_if_binary, text};
use framework::{
    NodeServer, api_request::ApiRequest, error::ApiError, outcome, response::ApiResponse,
};
use kernel::FatalError;
use kv::{
    Event, KeyRange,
    events::{compact_revision, revision},
    key_changes,
    leases::lease_seconds,
};

use super::watch::check_permission;

/// The number of changes on a page, unless the client sets a limit.
const CHANGES: u64 = 20;

pub(super) async fn history(
    server: &NodeServer,
    request: &ApiRequest,
) -> Result<ApiResponse, ApiError> {
    let key = request.key()?;
    let query: HistoryQuery = request.query.read()?;
    let before = query.before.map(u64::from);
    let limit = query.limit.map_or(CHANGES, u64::from).max(1);
    let limit = usize::try_from(limit).expect("the limit of a page is small");
    let view = server.read().await.map_err(outcome::read_error)?;
    let (view, _) = check_permission(server, request, &KeyRange::One(key.clone()), view).await?;
    let read = move || {
        let before = before.map_or_else(|| revision(&view).map(|latest| latest + 1), Ok)?;
        let page = key_changes(&view, &key, before, limit)?;
        let compacted = compact_revision(&view)?;
        let changes: Result<Vec<KeyChange>, FatalError> = page
            .events
            .iter()
            .map(|event| Ok(change_json(event, lease_seconds(&view, event.item.lease)?)))
            .collect();
        let last = if page.has_more { page.events.last() } else { None };
        Ok::<_, FatalError>(ApiResponse::ok(&KeyHistory {
            key: text(&key),
            key_base64: base64_if_binary(&key),
            changes: changes?,
            before: last.map(|event| event.item.mod_revision),
            compacted,
        }))
    };
    let read = server.response_memory.read_page(read).await;
    read.map_err(|error| outcome::storage_error(&error))
}

fn change_json(event: &Event, ttl_seconds: Option<u64>) -> KeyChange {
    let written = (!event.is_deletion).then_some(&event.item);
    KeyChange {
        r#type: if event.is_deletion { "delete" } else { "put" }.into(),
        revision: event.item.mod_revision,
        value: written.map(|item| text(&item.value)),
        value_base64: written.and_then(|item| base64_if_binary(&item.value)),
        version: written.map(|item| item.version),
        ttl_seconds: written.and(ttl_seconds),
    }
}
