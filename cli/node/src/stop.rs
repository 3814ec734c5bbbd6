//! Waits for a request to stop the node: a signal, or the end of the process that started it.

use std::{io::Read, thread};

use command::stop_signals::StopSignals;
use tokio::sync::oneshot;

/// Waits for a request to stop, and returns where it came from. With `stdin`, the end of standard input counts too.
pub(crate) async fn requested(signals: &mut StopSignals, stdin: bool) -> &'static str {
    tokio::select! {
        signal = signals.next() => signal.name(),
        () = end_of_stdin(stdin) => "the end of the process that started it",
    }
}

async fn end_of_stdin(is_wanted: bool) {
    if !is_wanted {
        return std::future::pending().await;
    }
    let (ended, end) = oneshot::channel();
    // A thread of its own, because the blocking read would keep the runtime from shutting down.
    thread::spawn(move || {
        let mut byte = [0];
        while std::io::stdin().read(&mut byte).is_ok_and(|count| count > 0) {}
        let _ = ended.send(());
    });
    let _ = end.await;
}
