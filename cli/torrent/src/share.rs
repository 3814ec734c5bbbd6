//! [`Seeder`]: announces files, and uploads them to peers.

use std::{
    collections::BTreeMap,
    io,
    net::{Ipv4Addr, TcpListener, TcpStream},
    path::PathBuf,
    sync::Arc,
    thread,
    time::{Duration, Instant},
};

use command::exit::{CommandError, CommandResult};
use dht::{
    Dht, Id, Outcome, Request,
    swarm::{FileId, SeederAction},
    table::K,
};
use host_io::DatagramHost;
use kernel::{Endpoint, Wire as _};

use crate::{
    connection::{accept, send},
    join::{JoinOptions, LOOKUP_TIMEOUT, start_node},
    shared_file::SharedFile,
};

/// How often the files are announced. The hash table forgets an announcement after 45 minutes.
const ANNOUNCE_INTERVAL: Duration = Duration::from_secs(10 * 60);
/// How often to check for new nodes that need the announcement earlier.
const CHECK_INTERVAL: Duration = Duration::from_secs(2);
/// The maximum number of concurrent peers. Further peers are disconnected, and try again.
const PEERS_MAX: usize = 64;

/// The state that the threads of all peers share.
#[derive(Debug)]
struct SharedFiles {
    files: BTreeMap<Id, SharedFile>,
    pause_per_block: Duration,
}

/// Uploads files to the peers that ask for them, until the process ends.
pub struct Seeder {
    /// The node of the hash table that announces the files.
    pub host: Arc<DatagramHost<Dht>>,
    /// The address of that node.
    pub node: Endpoint,
    /// The ids of the files, in the order of their paths.
    pub ids: Vec<FileId>,
    shared_files: Arc<SharedFiles>,
    port: u16,
    first_announcement: LastAnnouncement,
}

impl Seeder {
    /// Hashes the files, listens at `bind`, and announces them once. The upload limit is for each peer.
    pub fn start(
        paths: &[PathBuf],
        bind: Endpoint,
        join: &JoinOptions,
        kib_per_second: Option<u32>,
    ) -> CommandResult<Self> {
        let files = paths.iter().map(|path| SharedFile::open(path));
        let files = files.collect::<CommandResult<Vec<SharedFile>>>()?;
        let ids: Vec<_> = files.iter().map(|file| file.shared.id()).collect();
        // The pause between two 16 KiB blocks, at a rate of `kib` KiB per second.
        let pause = |kib| Duration::from_secs(16) / kib;
        let shared_files = Arc::new(SharedFiles {
            files: files.into_iter().map(|file| (file.shared.id().target(), file)).collect(),
            pause_per_block: kib_per_second.map_or(Duration::ZERO, pause),
        });
        let (host, node, _) = start_node(bind, join, false)?;
        let host = Arc::new(host);
        let port = listen(bind, &shared_files)?;
        let first_announcement = announce(&host, &shared_files, port);
        Ok(Self { host, node, ids, shared_files, port, first_announcement })
    }

    /// True if no other node has responded yet.
    pub fn is_alone(&self) -> bool {
        count_known_nodes(&self.host) == 0
    }

    /// Repeats the announcement in a thread of its own, for as long as the node runs.
    pub fn keep_announcing(&self) {
        let host = Arc::clone(&self.host);
        let shared_files = Arc::clone(&self.shared_files);
        let port = self.port;
        let mut last = self.first_announcement;
        thread::spawn(move || {
            while host.is_running() {
                thread::sleep(CHECK_INTERVAL);
                if last.is_due(count_known_nodes(&host)) {
                    last = announce(&host, &shared_files, port);
                }
            }
        });
    }
}

/// Accepts peers in a thread of its own. Returns the port.
fn listen(bind: Endpoint, shared_files: &Arc<SharedFiles>) -> CommandResult<u16> {
    let bound = || {
        let listener = TcpListener::bind((Ipv4Addr::from(bind.ip), bind.port))?;
        let port = listener.local_addr()?.port();
        io::Result::Ok((listener, port))
    };
    let (listener, port) = bound().map_err(|error| {
        let advice = host_io::listen_advice(&error);
        CommandError::usage(format!(
            "The port for peers, {bind}, cannot be used: {error}. {advice}"
        ))
    })?;
    let shared_files = Arc::clone(shared_files);
    thread::spawn(move || {
        loop {
            match listener.accept() {
                Ok((stream, _)) => start_thread(stream, &shared_files),
                // The usual cause is too many open files. Some are closed when peers disconnect.
                Err(_) => thread::sleep(Duration::from_millis(100)),
            }
        }
    });
    Ok(port)
}

/// Starts a thread for a peer, unless there are too many.
fn start_thread(stream: TcpStream, shared_files: &Arc<SharedFiles>) {
    if Arc::strong_count(shared_files) <= PEERS_MAX {
        let shared_files = Arc::clone(shared_files);
        let serve = move || drop(serve(stream, &shared_files));
        // If the thread cannot be started, the connection is closed.
        drop(thread::Builder::new().name("peer".to_owned()).spawn(serve));
    }
}

/// Handles the requests of a peer until it disconnects or sends an invalid one.
fn serve(stream: TcpStream, shared_files: &SharedFiles) -> io::Result<()> {
    let (mut reader, file) = accept(stream, |id| shared_files.files.get(&id))?;
    for message in file.shared.initial_messages() {
        send(reader.stream(), &message)?;
    }
    let mut number = 0;
    let mut rate_limit = RateLimit::new(shared_files.pause_per_block);
    loop {
        match file.shared.reply(&mut number, &reader.receive()?) {
            SeederAction::Ignore => {}
            SeederAction::Send(message) => send(reader.stream(), &message)?,
            SeederAction::SendBlock(block) => {
                send(reader.stream(), &file.block(block)?)?;
                rate_limit.wait();
            }
            SeederAction::HashPieces(request, pieces) => {
                send(reader.stream(), &file.leaves(request, pieces)?)?;
                rate_limit.wait();
            }
            SeederAction::Disconnect => return Ok(()),
        }
    }
}

/// Limits the upload rate for a peer.
#[derive(Debug)]
struct RateLimit {
    pause_per_block: Duration,
    next: Instant,
}

impl RateLimit {
    /// A thread that woke up late may send faster afterwards, to make up for at most this time.
    const CATCH_UP_MAX: Duration = Duration::from_millis(100);

    fn new(pause_per_block: Duration) -> Self {
        Self { pause_per_block, next: Instant::now() }
    }

    /// Waits until the next block may be sent.
    fn wait(&mut self) {
        let now = Instant::now();
        let earliest = now.checked_sub(Self::CATCH_UP_MAX).unwrap_or(now);
        self.next = self.next.max(earliest) + self.pause_per_block;
        thread::sleep(self.next.saturating_duration_since(now));
    }
}

/// The state of the last announcement.
#[derive(Clone, Copy, Debug)]
struct LastAnnouncement {
    at: Instant,
    /// How many other nodes were known at the time.
    nodes: usize,
    /// How many nodes stored the announcement, including this one; for several files, the smallest number.
    copies: u32,
}

impl LastAnnouncement {
    /// True if it is time for the next announcement. If too few nodes stored the last one and new nodes have appeared,
    /// it is due at once, since the network may have started after this node.
    fn is_due(&self, nodes: usize) -> bool {
        let has_enough_copies = self.copies as usize >= K || nodes <= self.nodes;
        !has_enough_copies || self.at.elapsed() >= ANNOUNCE_INTERVAL
    }
}

/// Announces the files to the hash table.
fn announce(host: &DatagramHost<Dht>, shared_files: &SharedFiles, port: u16) -> LastAnnouncement {
    let nodes = count_known_nodes(host);
    let copies = shared_files.files.keys().map(|info_hash| {
        let request = Request::Announce { info_hash: *info_hash, port: Some(port) };
        let response = host.request(request, LOOKUP_TIMEOUT).and_then(Result::ok);
        match response.and_then(|bytes| Outcome::from_bytes(bytes).ok()) {
            Some(Outcome::Stored { copies, .. }) => copies,
            _ => 0,
        }
    });
    LastAnnouncement { copies: copies.min().unwrap_or(0), nodes, at: Instant::now() }
}

fn count_known_nodes(host: &DatagramHost<Dht>) -> usize {
    host.status().map_or(0, |status| status.nodes)
}

#[cfg(test)]
mod tests {
    use super::{ANNOUNCE_INTERVAL, Instant, LastAnnouncement};

    #[test]
    fn an_under_replicated_announcement_is_repeated_as_soon_as_there_are_new_nodes() {
        let without_nodes = LastAnnouncement { at: Instant::now(), nodes: 0, copies: 1 };
        assert!(!without_nodes.is_due(0) && without_nodes.is_due(1));
        let with_enough_copies = LastAnnouncement { nodes: 20, copies: 8, ..without_nodes };
        assert!(!with_enough_copies.is_due(30));
        let long_ago = Instant::now().checked_sub(ANNOUNCE_INTERVAL);
        assert!(long_ago.is_none_or(|at| LastAnnouncement { at, ..with_enough_copies }.is_due(20)));
    }
}
