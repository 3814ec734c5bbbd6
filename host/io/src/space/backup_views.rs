//! [`BackupViews`]: the views of backups in progress, which a node revokes when it is short of space.
//!
//! As long as a view exists, no page that it can read is reused, so each flush makes the file larger.

use std::sync::{Arc, Mutex, Weak};

use bytes::Bytes;
use kernel::{DurableView, FatalError, ReadView};

use crate::mailbox::lock;

/// The backup views, each with the number of unused bytes in the tables' file when the view was created.
#[derive(Debug, Default)]
pub(crate) struct BackupViews(Mutex<Vec<(Weak<Revocable>, u64)>>);

impl BackupViews {
    /// Makes a view revocable.
    pub(crate) fn add(&self, view: ReadView, unused_bytes: u64) -> ReadView {
        view.map_durable(|durable| {
            let revocable = Arc::new(Revocable(Mutex::new(Some(durable))));
            let mut views = lock(&self.0);
            views.retain(|(view, _)| view.strong_count() > 0);
            views.push((Arc::downgrade(&revocable), unused_bytes));
            revocable
        })
    }

    /// Revokes the views that were created when the file had fewer unused bytes than this. Returns true if any view was
    /// revoked.
    pub(crate) fn revoke_below(&self, unused_bytes: u64) -> bool {
        let mut views = lock(&self.0);
        let revoked = views.extract_if(.., |(_, at_start)| *at_start < unused_bytes);
        let revoked: Vec<_> = revoked.filter_map(|(view, _)| view.upgrade()).collect();
        for view in &revoked {
            lock(&view.0).take();
        }
        !revoked.is_empty()
    }
}

#[derive(Debug)]
struct Revocable(Mutex<Option<Arc<dyn DurableView>>>);

impl Revocable {
    fn view(&self) -> Result<Arc<dyn DurableView>, FatalError> {
        lock(&self.0).clone().ok_or(FatalError::ViewRevoked)
    }
}

impl DurableView for Revocable {
    fn get(&self, key: &[u8]) -> Result<Option<Bytes>, FatalError> {
        self.view()?.get(key)
    }

    fn scan(
        &self,
        from: &[u8],
        to: &[u8],
        limit: usize,
    ) -> Result<Vec<(Bytes, Bytes)>, FatalError> {
        self.view()?.scan(from, to, limit)
    }

    fn scan_within(
        &self,
        from: &[u8],
        to: &[u8],
        limit: usize,
        bytes_max: usize,
    ) -> Result<Vec<(Bytes, Bytes)>, FatalError> {
        self.view()?.scan_within(from, to, limit, bytes_max)
    }
}
