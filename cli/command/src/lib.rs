//! What all commands of `archipel` share: exit codes, output, signals, and the options that name a cluster.

#[cfg(unix)]
pub mod authority;
pub mod cluster;
pub mod desktop;
pub mod duration;
pub mod exit;
pub mod invocation;
pub mod live_lines;
pub mod log_lines;
pub mod number;
pub mod origin_options;
pub mod peer;
pub mod plot;
pub mod progress;
pub mod shell;
pub mod status;
pub mod stop_signals;
pub mod survey;
pub mod table;

use exit::{CommandError, CommandResult, Exit};

/// Runs a command on the current thread alone, which leaves the other processors to the nodes.
pub fn block_on<T>(future: impl Future<Output = CommandResult<T>>) -> CommandResult<T> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    let runtime = runtime.map_err(|error| {
        CommandError::new(
            Exit::InternalError,
            format!("The event loop cannot be started: {error}."),
        )
    })?;
    runtime.block_on(future)
}
