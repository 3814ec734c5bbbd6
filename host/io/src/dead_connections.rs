//! Timeouts with which the system closes a TCP connection whose other side has disappeared.
//!
//! Linux has `TCP_USER_TIMEOUT` for data that is not acknowledged, and sends keepalive probes only while no data waits.
//! macOS has no such option, but its keepalive timer also runs while data waits (`tcp_timers` in xnu).

use std::{io, time::Duration};

use socket2::{SockRef, TcpKeepalive};

/// True if `set_silence_timeout` also closes a connection whose other side is alive but reads nothing.
pub const DETECTS_STALLED_READERS: bool = cfg!(target_os = "linux");

/// The shortest keepalive time, because the socket options count in whole seconds.
const SECOND: Duration = Duration::from_secs(1);

/// Closes the connection if sent data is not acknowledged within `timeout`.
#[cfg(target_os = "linux")]
pub(crate) fn set_silence_timeout(socket: &SockRef<'_>, timeout: Duration) -> io::Result<()> {
    socket.set_tcp_user_timeout(Some(timeout))
}

/// Closes the connection if nothing arrives within `timeout`, not even a response to two probes.
#[cfg(not(target_os = "linux"))]
pub(crate) fn set_silence_timeout(socket: &SockRef<'_>, timeout: Duration) -> io::Result<()> {
    let third = (timeout / 3).max(SECOND);
    socket.set_tcp_keepalive(
        &TcpKeepalive::new().with_time(third).with_interval(third).with_retries(2),
    )
}

/// Closes the connection of a client that acknowledges no data for `client_timeout`, or that has disappeared while it
/// was idle. Otherwise such a client would hold memory and a connection slot indefinitely.
pub fn set_idle_timeouts<'a>(socket: impl Into<SockRef<'a>>, client_timeout: Duration) {
    let socket = socket.into();
    // Errors are ignored: without these options a dead client keeps its slot, which is no reason to refuse a
    // connection.
    let _ = socket.set_tcp_keepalive(&TcpKeepalive::new().with_time(client_timeout.max(SECOND)));
    let _ = set_silence_timeout(&socket, client_timeout);
}
