//! Supervises tasks that a node depends on, such as the one that notifies watchers.

use std::{io, thread};

use kernel::FatalError;
use tokio::{runtime::Builder, sync::oneshot};

use crate::NodeHandle;

/// Like [`supervise`], but runs the task on its own thread until the node stops. A task that notifies thousands of
/// clients must not wait in line behind them.
pub(crate) fn supervise_in_thread(
    node: &NodeHandle,
    what: &'static str,
    task: impl Future<Output = Result<(), FatalError>> + Send + 'static,
) {
    let stopped_node = node.clone();
    let task_or_stop = async move {
        tokio::select! {
            result = task => result,
            _ = stopped_node.stopped() => Ok(()),
        }
    };
    // The thread needs its own runtime, because the one for clients may end earlier, and its timers with it.
    let started = Builder::new_current_thread().enable_time().build().and_then(|runtime| {
        supervise_thread(node, what, "supervised", move || runtime.block_on(task_or_stop))
    });
    if let Err(error) = started {
        node.fail(FatalError::StateMachine(format!("{what} has failed: {error}")));
    }
}

/// Like [`supervise`], for a function that runs on its own thread called `name`.
///
/// # Errors
/// If the thread cannot be started.
pub(crate) fn supervise_thread(
    node: &NodeHandle,
    what: &'static str,
    name: &str,
    run: impl FnOnce() -> Result<(), FatalError> + Send + 'static,
) -> io::Result<()> {
    let (sender, receiver) = oneshot::channel();
    thread::Builder::new().name(name.to_owned()).spawn(move || {
        // The receiver is gone only when the program ends.
        let _ = sender.send(run());
    })?;
    let failed = move |_| Err(FatalError::StateMachine(format!("{what} has failed")));
    supervise(node, what, async move { receiver.await.unwrap_or_else(failed) });
    Ok(())
}

/// Runs `task` next to the node; `what` names it in errors. If the task fails or panics, the node stops with that
/// error, because it must not look healthy without the task.
pub fn supervise(
    node: &NodeHandle,
    what: &'static str,
    task: impl Future<Output = Result<(), FatalError>> + Send + 'static,
) {
    let node = node.clone();
    tokio::spawn(async move {
        let error = match tokio::spawn(task).await {
            Ok(Ok(())) => return,
            Ok(Err(error)) => error,
            Err(join_error) => FatalError::StateMachine(format!("{what} has failed: {join_error}")),
        };
        node.fail(error);
    });
}
