//! Requests to create a watch.

use etcd_messages::etcdserverpb::{WatchCreateRequest, watch_create_request::FilterType};
use kv::{KeyRange, WatchFilter};
use kv_service::WatchSpec;

/// True if the range can contain no key.
pub(super) fn is_empty(request: &WatchCreateRequest) -> bool {
    let end = &request.range_end;
    !matches!(**end, [] | [0]) && request.key >= *end
}

pub(super) fn watch_spec(request: WatchCreateRequest) -> WatchSpec {
    let excludes = |filter: FilterType| request.filters.contains(&i32::from(filter));
    // An empty key stands for the smallest possible key.
    let key = if request.key.is_empty() { bytes::Bytes::from_static(b"\0") } else { request.key };
    WatchSpec {
        id: request.watch_id,
        filter: WatchFilter {
            puts: !excludes(FilterType::Noput),
            deletions: !excludes(FilterType::Nodelete),
            keys: KeyRange::from_etcd(key, request.range_end),
        },
        start_revision: request.start_revision,
        wants_previous: request.prev_kv,
        may_split: request.fragment,
        wants_progress: request.progress_notify,
    }
}
