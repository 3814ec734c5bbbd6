//! Captions for the operations of the clients.

use replica::Freshness;

use super::{StoreCall, StoreResponse};
use crate::{caption::Caption, kv};

/// For example `writes key1 = 17`.
pub(super) fn caption_call(call: &StoreCall) -> Caption {
    let caption = kv::caption_call(&call.register);
    if call.freshness == Freshness::Linearizable {
        return caption;
    }
    caption.join(&Caption::new(["even if stale", "même périmée"], &[]))
}

/// For example `done` or, for a read, the value.
pub(super) fn caption_response(call: &StoreCall, response: &StoreResponse) -> Caption {
    kv::caption_response(&call.register, &response.response)
}
