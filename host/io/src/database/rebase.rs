//! [`rebase`]: moves the applier to a new view of the same generation, outside the end of a flush.
//!
//! The applier always holds a view of the file, which pins every page freed since the view was created. The new view
//! contains the same pairs, except for those of the flush in progress, which the applier still reads from memory.

use std::{
    sync::{
        Arc,
        mpsc::{Receiver, RecvTimeoutError, Sender, channel},
    },
    time::Duration,
};

use kernel::{DurableView, FatalError, Node};

use super::{FileDatabase, FlushOutcome};
use crate::{applier_thread::ApplierWork, shared::Shared};

/// How often the flush thread checks whether the node stops, while it waits for the applier.
const STOP_POLL: Duration = Duration::from_millis(50);

/// The applier's side of a rebase. The applier drops it if it has switched to another generation.
#[derive(Debug)]
pub(crate) struct Rebase {
    pub(crate) database: Arc<FileDatabase>,
    released: Sender<()>,
    view: Receiver<Result<Arc<dyn DurableView>, FatalError>>,
}

impl Rebase {
    /// Reports that the old view is dropped, and waits for the new one.
    pub(crate) fn wait_for_view(self) -> Result<Arc<dyn DurableView>, FatalError> {
        let _ = self.released.send(());
        let ended = |_| FatalError::Storage(String::from("the flush thread has ended"));
        self.view.recv().map_err(ended)?
    }
}

/// Calls `without_view` while the applier holds no view of the file, and then gives the applier a new view. The call is
/// skipped if the node stops or has switched to another generation.
pub(super) fn rebase<N: Node>(
    shared: &Shared<N>,
    database: &Arc<FileDatabase>,
    without_view: impl FnOnce() -> Result<(), FatalError>,
) -> Result<(), FatalError> {
    let (released, has_released) = channel();
    let (new_view, view) = channel();
    let rebase = Rebase { database: Arc::clone(database), released, view };
    shared.queues.flushed.push(FlushOutcome::Rebase(rebase));
    shared.queues.applier.push(ApplierWork::FlushEnded);
    let result = loop {
        match has_released.recv_timeout(STOP_POLL) {
            Ok(()) => break without_view(),
            Err(RecvTimeoutError::Timeout) if !shared.queues.flushes.is_closed() => {}
            Err(_) => break Ok(()),
        }
    };
    let _ = new_view.send(result.clone().and_then(|()| database.begin_read()));
    result
}
