//! [`PayloadSlots`]: limits the memory of the payloads that are on their way to clients.
//!
//! The size of a take's response is only known once the log is applied, and hundreds of consumers may each get a
//! megabyte at once. So a take needs a slot before it is submitted. A short payload frees the slot at once, and a long
//! one when the server has copied it into a response.

use std::{
    sync::{Arc, OnceLock},
    time::Duration,
};

use bytes::Bytes;
use kernel::Refusal;
use queue::TAKE_BYTES_MAX;
use service::{LocalNode, RequestError, RequestFailure};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

/// A payload up to this size does not keep its slot, in bytes.
const SHORT_BYTES_MAX: usize = 1 << 10;

/// How long a request waits for a slot. A consumer cannot stop waiting while its take is under way, so this is short.
const WAIT_MAX: Duration = Duration::from_secs(1);

/// The slots of a node. Until they are limited, there are as many as needed.
#[derive(Debug, Default)]
pub(crate) struct PayloadSlots(OnceLock<Arc<Semaphore>>);

/// Room for the payloads of one take, or for the payload of one task that is read.
#[derive(Clone, Debug)]
pub struct PayloadSlot(Option<Arc<OwnedSemaphorePermit>>);

impl PayloadSlots {
    pub(crate) fn limit(&self, bytes_max: usize) {
        self.0.get_or_init(|| Arc::new(Semaphore::new((bytes_max / TAKE_BYTES_MAX).max(1))));
    }

    /// A slot, if one is free and nobody waits for it.
    pub(crate) fn try_reserve(&self) -> Option<PayloadSlot> {
        let Some(slots) = self.0.get() else { return Some(PayloadSlot(None)) };
        Some(PayloadSlot(Some(Arc::new(Arc::clone(slots).try_acquire_owned().ok()?))))
    }

    /// Waits for a slot, or refuses the request as busy.
    pub(crate) async fn reserve(&self, node: &LocalNode) -> Result<PayloadSlot, RequestFailure> {
        let Some(slots) = self.0.get() else { return Ok(PayloadSlot(None)) };
        match node.timeout(WAIT_MAX, Arc::clone(slots).acquire_owned()).await {
            Some(Ok(permit)) => Ok(PayloadSlot(Some(Arc::new(permit)))),
            Some(Err(_)) | None => Err(RequestError::Refused(Refusal::Busy).into()),
        }
    }
}

impl PayloadSlot {
    /// Makes a long payload keep this slot until the payload is dropped.
    #[must_use]
    pub fn attach_to(&self, payload: Bytes) -> Bytes {
        if self.0.is_none() || payload.len() <= SHORT_BYTES_MAX {
            return payload;
        }
        Bytes::from_owner(PayloadInSlot { payload, _slot: self.clone() })
    }
}

struct PayloadInSlot {
    payload: Bytes,
    _slot: PayloadSlot,
}

impl AsRef<[u8]> for PayloadInSlot {
    fn as_ref(&self) -> &[u8] {
        &self.payload
    }
}
