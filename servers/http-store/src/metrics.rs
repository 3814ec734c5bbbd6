//! Metrics of the store.

use framework::{BoxFuture, MetricsPage};
use system_access::store::StoreServer;

/// Writes the number of keys and the memory they use, from this node's replica.
pub fn write<'a>(server: &'a StoreServer, page: &'a mut MetricsPage) -> BoxFuture<'a, ()> {
    Box::pin(async move {
        let Ok(view) = server.system.service.local_view().await else {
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
