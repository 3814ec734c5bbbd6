//! [`start()`]: opens the data folder, recovers the node and starts its threads.

use std::net::{TcpListener, ToSocketAddrs};

use bytes::Bytes;
use kernel::{
    ClusterTime, Entry, EntryId, FatalError, HardState, Image, Index, Instant, Lineage, Membership,
    Node, PeerId, StateMachine, Tables, Wire,
};
use replica::Applier;

use crate::{
    clock::Clock,
    config::HostConfig,
    disk_files::StoredDisks,
    entropy::random_u64,
    fatal_entry::refused_entries,
    folder::Folder,
    host_parts::HostParts,
    recover::{self, FolderContents, InitialTables},
    rollback::read_starts,
    running::Running,
    space::Ballast,
    start_error::StartError,
    transport::AdmissionState,
};

/// A node that a host can run. Its messages, requests and status are passed between threads. It is cloned now and then
/// for the [`FlightRecorder`](crate::FlightRecorder), so a clone must be cheap. If it breaks an invariant, its image
/// and last inputs are written to a file.
pub trait Hosted:
    Node<Message: Send, Request: Wire + Send, Status: Send + Sync> + Clone + Send + 'static
{
    /// Makes the node's [`Image`]. `None` if it has none. Then its inputs are not recorded, because nothing could run
    /// them again.
    const IMAGE: Option<fn(&Self) -> Bytes>;
}

impl<N> Hosted for N
where
    N: Node<Message: Send, Request: Wire + Send, Status: Send + Sync>
        + Image
        + Clone
        + Send
        + 'static,
{
    const IMAGE: Option<fn(&Self) -> Bytes> = Some(Self::image);
}

/// The recovered state from which a node is created.
#[derive(Clone, Debug)]
pub struct Boot {
    /// The node's id and its new incarnation, which has been recorded durably.
    pub me: PeerId,
    /// Seed for the node's random numbers, different for each incarnation.
    pub seed: u64,
    /// The current time of the clock that the node will use.
    pub now: Instant,
    /// Term, vote and commit index.
    pub hard: HardState,
    /// The entry before the first one in the log.
    pub base: EntryId,
    /// The cluster time of that entry.
    pub base_cluster_time: ClusterTime,
    /// The configuration at that entry.
    pub membership: Membership,
    /// All entries after it.
    pub entries: Vec<Entry>,
    /// The last entry that the durable tables contain.
    pub applied: Index,
    /// The lineage in the durable tables.
    pub lineage: Lineage,
    /// The log may have lost acknowledged entries. The node must not vote until it has this entry again.
    pub uncertain_until: Option<EntryId>,
}

/// Starts a node in a data folder. `boot` creates the node and its state machine from the recovered state. Blocks until
/// the log has been read and the node runs.
///
/// # Errors
/// [`StartError`] says why the node was not started, and what to do. Nothing has been sent in its name.
pub fn start<N, S, F>(config: HostConfig, boot: F) -> Result<Running<N>, StartError>
where
    N: Hosted,
    S: StateMachine,
    F: FnOnce(Boot) -> (N, S),
{
    let mut folder = Folder::open(&config)?;
    let disks = StoredDisks::read(folder.layout.root(), folder.identity())?;
    let starts = config.fences_old_copies.then(|| read_starts(folder.layout.root())).transpose()?;
    let listener = listen(&config.peer_listen)?;
    Ballast::release_all(folder.layout.root());
    let contents = recover::open(&config, &mut folder)?;
    let clock = Clock::start();
    let me = PeerId { node: config.node, incarnation: contents.incarnation };
    let lineage = recover::read_lineage(&contents.tables, &contents.tables_meta)?;
    let (node, machine) = boot(boot_state(me, clock, &contents, lineage));
    if let Some(limit) = config.limits.resident {
        crate::resident::keep_resident(&contents.tables, limit);
    }
    let base = contents.tables.begin_read().map_err(|error| StartError::Tables { error })?;
    let mut tables = Tables::new(base, contents.tables_meta.clone());
    tables.set_hot_bytes_max(config.limits.tables_cache_bytes / 4);
    let mut applier =
        Applier::new(me, machine, tables).map_err(|error| StartError::Tables { error })?;
    applier.set_flush_bytes(config.limits.flush_bytes);
    applier.refuse(refused_entries(&folder.layout)?);
    let latest = recover::last_configuration(&contents.entries).ok().flatten();
    let membership = latest.as_ref().unwrap_or(&contents.membership);
    let rules = disks.into_admission(folder.identity(), config.waits_for_all_founders, membership);
    let admission =
        AdmissionState::new(rules, starts, config.name.clone(), config.varying_cluster_bits);
    let parts = HostParts { config, folder, clock, me, admission, listener, contents };
    parts.start_threads(node, applier).map_err(|error| StartError::System { error })
}

/// Creates the data folder of a first member whose tables already contain data. All first members must get the same
/// data. The log continues after the entry `base`, at its cluster time. Blocks until everything is on disk, and does
/// not start the node.
///
/// # Errors
/// [`StartError`] if the folder already contains a node or cannot be written, or an error of `fill`.
pub fn create_with_tables(
    config: &HostConfig,
    base: (EntryId, ClusterTime),
    fill: &mut dyn FnMut(&mut InitialTables) -> Result<(), FatalError>,
) -> Result<(), StartError> {
    let mut folder = Folder::open(config)?;
    if folder.is_complete() {
        let folder = config.folder.clone();
        let found = format!("the data of {}", config.name);
        return Err(StartError::NotEmpty { folder, found });
    }
    let (base, cluster_time) = base;
    let incarnation = recover::create_with_tables(config, &folder, base, cluster_time, fill)?;
    folder.begin_incarnation(incarnation)
}

fn boot_state(me: PeerId, clock: Clock, contents: &FolderContents, lineage: Lineage) -> Boot {
    Boot {
        me,
        seed: random_u64(),
        now: clock.now(),
        hard: contents.hard,
        base: contents.base,
        base_cluster_time: contents.base_cluster_time,
        membership: contents.membership.clone(),
        entries: contents.entries.clone(),
        applied: contents.tables_meta.applied.index,
        lineage,
        uncertain_until: contents.uncertain_until,
    }
}

fn listen(address: &str) -> Result<TcpListener, StartError> {
    let bind = || {
        let addresses: Vec<_> = address.to_socket_addrs()?.collect();
        let listener = TcpListener::bind(addresses.as_slice())?;
        listener.set_nonblocking(true)?;
        Ok(listener)
    };
    bind().map_err(|error| StartError::Address { address: String::from(address), error })
}
