//! Notices that a client disconnects while it waits for a reply.

use std::{
    pin::pin,
    sync::atomic::{AtomicBool, Ordering},
    time::Duration,
};

use event_loop::Socket;

use super::{decoder::Decoder, limits::SMALL_BYTES_MAX, transport::Transport};

/// How much a blocked client may send ahead, in bytes. TCP holds back the rest.
const READ_AHEAD_BYTES_MAX: usize = SMALL_BYTES_MAX;

/// How long a command runs before the server checks whether its client is still connected.
const DISCONNECT_CHECK_DELAY: Duration = Duration::from_millis(100);

/// Does some work for a client, and notes if the client disconnects meanwhile. The work is then not retried, because
/// the client may have sent the request again elsewhere.
pub(super) async fn watch_disconnect<T>(
    work: impl Future<Output = T>,
    has_disconnected: &AtomicBool,
    transport: &mut Transport,
) -> T {
    let mut work = pin!(work);
    tokio::select! {
        biased;
        done = &mut work => return done,
        // Most work finishes before this delay ends.
        () = async {
            event_loop::sleep_until(std::time::Instant::now() + DISCONNECT_CHECK_DELAY).await;
            read_ahead(&mut transport.decoder, &transport.socket).await;
        } => {}
    }
    has_disconnected.store(true, Ordering::Relaxed);
    work.await
}

/// Reads ahead while the client waits for a reply. Ends when the client has closed its side of the connection. TCP
/// holds back what exceeds [`READ_AHEAD_BYTES_MAX`].
pub(super) async fn read_ahead(decoder: &mut Decoder, socket: &Socket) {
    if fill_buffer(decoder, socket).await {
        std::future::pending::<()>().await;
    }
}

/// Like [`read_ahead`], but also detects a disconnect that follows requests which TCP holds back. A blocked client that
/// has disconnected would otherwise take an item, which nobody receives.
pub(super) async fn wait_for_disconnect(decoder: &mut Decoder, socket: &Socket) {
    if fill_buffer(decoder, socket).await {
        socket.wait_for_read_closed().await;
    }
}

/// Reads until the buffer is full. False if the connection ends first.
async fn fill_buffer(decoder: &mut Decoder, socket: &Socket) -> bool {
    while decoder.received.len() <= READ_AHEAD_BYTES_MAX {
        decoder.received.reserve(4096);
        if let Ok(0) | Err(_) = socket.read(&mut decoder.received).await {
            return false;
        }
    }
    true
}
