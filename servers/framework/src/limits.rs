//! [`Limits`]: limits of the HTTP server for connections, memory and time. Requests beyond them wait or are
//! refused.

use std::time::Duration;

/// Files that a node needs in addition to client connections: log, tables and peers.
const OTHER_OPEN_FILES: u64 = 256;

/// The limits of the HTTP server.
#[derive(Clone, Debug)]
pub struct Limits {
    /// Number of clients that may be connected at once.
    pub connections_max: u32,
    /// How long a connection may accept no data, and how long the head or the body of a request may take to arrive.
    pub client_timeout: Duration,
    /// How long a request may take before it is refused, or its outcome is reported as unknown.
    pub request_timeout: Duration,
    /// How long an ordinary election takes at most. A node that has no leader for longer is [cut off](crate::cut_off).
    pub election_time: Duration,
    /// Time limit for handling a request. [`Limits::request_timeout`] is shorter.
    pub response_timeout: Duration,
    /// Memory for large request bodies of all connections, in bytes.
    pub bodies_bytes_max: u32,
    /// Memory for large responses until the clients have received them, in bytes.
    pub responses_bytes_max: u32,
    /// Size limit of a single response in bytes, for reads without a limit of their own. A longer one can never fit
    /// into the memory.
    pub response_bytes_max: Option<usize>,
    /// Memory for large changes that wait for watching clients, or for the chat's events, approximately and in bytes.
    pub watches_bytes_max: u32,
    /// Requests per second from one IP address, over all its connections; `None` for no limit.
    pub requests_per_second_max: Option<u32>,
    /// How long a token is valid after its user has logged in.
    pub token_lifetime: Duration,
    /// Size of the database file in bytes at which an alarm is raised; `None` for no limit.
    pub tables_bytes_max: Option<u64>,
    /// How long old revisions can be read at least; `None` to keep them until they are compacted on request.
    pub history_retention: Option<Duration>,
}

impl Limits {
    /// The memory that the node can spare for one log entry, in bytes, if its memory is limited. It is somewhat less
    /// than for a response, because on the smallest nodes the program itself takes much of the memory.
    #[must_use]
    pub fn entry_bytes_max(&self) -> Option<u64> {
        const RESERVE_BYTES: u64 = 24 << 20;
        self.response_bytes_max.map(|bytes| bytes as u64 - RESERVE_BYTES)
    }
}

impl Default for Limits {
    fn default() -> Self {
        Self {
            connections_max: 16_384,
            client_timeout: Duration::from_secs(30),
            request_timeout: Duration::from_secs(3),
            election_time: Duration::from_secs(3),
            response_timeout: Duration::from_secs(10),
            bodies_bytes_max: 64 << 20,
            responses_bytes_max: 64 << 20,
            response_bytes_max: None,
            watches_bytes_max: 64 << 20,
            requests_per_second_max: None,
            token_lifetime: Duration::from_secs(30 * 86_400),
            tables_bytes_max: None,
            history_retention: Some(Duration::from_secs(3600)),
        }
    }
}

/// Raises the limit of open files for this number of connections, as far as the system's hard limit allows. Returns how
/// many clients can be served.
#[must_use]
pub fn raise_open_files(connections: u32) -> u32 {
    let open_files_max =
        raise_open_files_limit(u64::from(connections) + OTHER_OPEN_FILES).unwrap_or(u64::MAX);
    let clients = open_files_max.saturating_sub(OTHER_OPEN_FILES).max(16).min(connections.into());
    u32::try_from(clients).expect("not more than requested")
}

/// Raises the limit of open files to at least `needed`, if that is allowed. Returns the limit, if there is one.
#[cfg(unix)]
pub(crate) fn raise_open_files_limit(needed: u64) -> Option<u64> {
    use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

    let limit = getrlimit(Resource::Nofile);
    let allowed = limit.maximum.unwrap_or(u64::MAX).min(needed);
    if limit.current.is_some_and(|current| current < allowed) {
        let raised = Rlimit { current: Some(allowed), maximum: limit.maximum };
        if let Err(error) = setrlimit(Resource::Nofile, raised) {
            tracing::warn!("The limit of open files cannot be raised: {error}.");
        }
    }
    getrlimit(Resource::Nofile).current
}

/// Windows has no such limit.
#[cfg(windows)]
pub(crate) const fn raise_open_files_limit(_needed: u64) -> Option<u64> {
    None
}

#[cfg(test)]
mod tests {
    use super::{OTHER_OPEN_FILES, raise_open_files, raise_open_files_limit};

    #[test]
    fn the_number_of_clients_never_exceeds_the_requested_number() {
        let clients = [0, 1, 12, 17].map(raise_open_files);
        let needed = OTHER_OPEN_FILES + 17;
        let has_room = raise_open_files_limit(needed).is_none_or(|limit| limit >= needed);
        assert_eq!(clients, [0, 1, 12, if has_room { 17 } else { 16 }]);
    }
}
