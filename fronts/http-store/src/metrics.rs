//! Metrics of the store.

use bindings::store::StoreFront;
use front::{BoxFuture, MetricsPage};

/// Writes the number of keys and the memory they use, from this node's replica.
pub fn write<'a>(front: &'a StoreFront, page: &'a mut MetricsPage) -> BoxFuture<'a, ()> {
    Box::pin(async move {
        let Ok(view) = front.system.service.local_view().await else {
            return;
        };
        let Ok(info) = store::store_info(&view) else {
            return;
        };
        page.gauge("store_keys", "Keys in all databases.", info.keys.iter().sum());
        page.gauge(
            "store_used_bytes",
            "Size of all keys and values in the tables.",
            info.used_bytes,
        );
    })
}
