//! [`HostParts`]: assembles the parts of a host and starts its threads.

use std::{
    collections::VecDeque,
    io,
    net::{SocketAddr, TcpListener as SystemListener},
    sync::{Arc, Mutex, Weak, atomic::AtomicBool},
};

use kernel::{PeerId, StateMachine};
use mio::{Poll, net::TcpListener};
use replica::{Applier, LastReadIndex, LogWriter, SnapshotReceiver};

use crate::{
    applier_thread::{self, ApplierThread, LastReport},
    blocking_tasks::BlockingTasks,
    clock::Clock,
    config::HostConfig,
    consensus_thread::{ConsensusThread, LoopState},
    database::{FlushThread, NodeOwner, VerifyThread},
    entropy::random_u64,
    file_system::overwrites_in_place,
    folder::Folder,
    generations::Generations,
    inbox::Inbox,
    last_inputs::{FlightRecorder, RecordedNode},
    log_thread::{LogState, LogThread},
    metrics::Metrics,
    recover::FolderContents,
    resident::ResidentThread,
    running::{HostThreads, Running},
    segment_thread::SegmentThread,
    shared::{PublishedState, Shared, ThreadQueues},
    short_work::{ApplierSlot, DiskCall, SharedApplier},
    snapshot_thread::{SnapshotThread, Streams},
    space::Space,
    start::Hosted,
    tickets::Tickets,
    transport::{AdmissionState, NodeIdentity, Transport, TransportLimits, WAKER},
};

/// The parts of a host before its threads run.
pub(crate) struct HostParts {
    pub(crate) config: HostConfig,
    pub(crate) folder: Folder,
    pub(crate) clock: Clock,
    pub(crate) me: PeerId,
    pub(crate) admission: AdmissionState,
    pub(crate) listener: SystemListener,
    pub(crate) contents: FolderContents,
}

impl HostParts {
    /// How the node identifies itself to others. It listens on `address`.
    fn node_identity(&self, address: SocketAddr) -> NodeIdentity {
        let identity = self.folder.identity();
        NodeIdentity {
            cluster: identity.cluster,
            node: identity.node,
            disk: identity.disk,
            incarnation: self.me.incarnation,
            address: match self.config.peer_advertised.as_str() {
                "" => address.to_string(),
                advertised => String::from(advertised),
            },
        }
    }

    /// Assembles the parts and starts all threads.
    pub(crate) fn start_threads<N, S>(self, node: N, applier: Applier<S>) -> io::Result<Running<N>>
    where
        N: Hosted,
        S: StateMachine,
    {
        let address = self.listener.local_addr()?;
        let identity = self.folder.identity().clone();
        let node_identity = self.node_identity(address);
        let Self { config, folder, clock, me, admission, listener, contents } = self;
        let recorded_node = RecordedNode {
            me,
            name: identity.name.clone(),
            system: identity.system.clone(),
            started_ns: clock.started_ns(),
        };
        let poll = Poll::new()?;
        let waker = mio::Waker::new(poll.registry(), WAKER)?;
        let metrics = Arc::new(Metrics::default());
        metrics.tables_file_bytes.set(contents.tables.file().bytes());
        let mut transport = Transport::new(
            poll.registry().try_clone()?,
            TcpListener::from_std(listener),
            node_identity,
            admission,
            TransportLimits::of(&config.limits),
            Arc::clone(&metrics),
            config.notices.clone(),
            random_u64(),
        )?
        .with_credentials(config.credentials)
        .with_routes(config.peer_routes);
        transport.start(&contents.membership, clock.now());
        let shared = Arc::new(Shared {
            me,
            clock,
            layout: folder.layout.clone(),
            space: Space::new(&folder.layout, &config.limits),
            limits: config.limits,
            notices: config.notices,
            inbox: Inbox::new(waker),
            registry: poll.registry().try_clone()?.into(),
            queues: ThreadQueues::default(),
            tickets: Tickets::new(Arc::clone(&metrics), config.traces.clone()),
            traces: config.traces,
            metrics,
            generations: Generations::default(),
            applied_database: Mutex::new(Arc::downgrade(&contents.tables)),
            published: PublishedState::new(node.status(), transport.status()),
            has_failed: AtomicBool::new(false),
            has_held_flush: AtomicBool::new(false),
            applier: ApplierSlot::default(),
            log_disk: DiskCall::default(),
            last_read_index: LastReadIndex::default(),
            recording_turn: Arc::default(),
        });
        let consensus = ConsensusThread {
            shared: Arc::clone(&shared),
            recorder: N::IMAGE.map(|_| FlightRecorder::new(&node, recorded_node)),
            node,
            poll,
            transport,
            blocking_tasks: BlockingTasks::new(Arc::clone(&shared)),
            added_latency: config.added_latency,
            delayed: VecDeque::new(),
            task: None,
            growth: S::admission_growth,
            state: LoopState::default(),
        };
        let mut threads = HostThreads::new(Arc::clone(&shared), folder);
        start_disk_threads(&shared, &mut threads, contents, applier)?;
        let thread = threads.run_consensus(consensus)?;
        Ok(Running::new(shared, thread, identity, address))
    }
}

/// Starts the threads around the consensus thread. All of them use the disk.
fn start_disk_threads<N, S>(
    shared: &Arc<Shared<N>>,
    threads: &mut HostThreads<N>,
    contents: FolderContents,
    applier: Applier<S>,
) -> io::Result<()>
where
    N: Hosted,
    S: StateMachine,
{
    let FolderContents { log, disk, generation, tables, .. } = contents;
    shared.generations.set_owner(Arc::new(NodeOwner(Arc::downgrade(shared))));
    shared.generations.insert(generation, Arc::clone(&tables));
    shared.metrics.tables_used_bytes.set(tables.bytes_after(0).unwrap_or(u64::MAX));
    shared.space.set_applied(applier.sizes());
    shared.measure_space();
    let segments = SegmentThread { shared: Arc::clone(shared) };
    threads.spawn("segments", move || segments.run())?;
    let mut log = LogThread {
        shared: Arc::clone(shared),
        writer: LogWriter::new(log),
        disk,
        allocates_on_write: !overwrites_in_place(shared.layout.root()),
        state: LogState::default(),
    };
    threads.spawn("log", move || log.run())?;
    let mut flush = FlushThread::new(Arc::clone(shared));
    threads.spawn("flush", move || flush.run())?;
    let verify = VerifyThread { shared: Arc::clone(shared) };
    threads.spawn("verify", move || verify.run())?;
    if let Some(limit) = shared.limits.resident {
        let mut resident = ResidentThread::new(Arc::clone(shared), limit);
        threads.spawn("resident", move || resident.run())?;
    }
    let mut snapshots = SnapshotThread {
        shared: Arc::clone(shared),
        receiver: SnapshotReceiver::new(generation),
        streams: Streams::default(),
    };
    threads.spawn("snapshots", move || snapshots.run())?;
    let mut applier = ApplierThread {
        shared: Arc::clone(shared),
        applier,
        database: tables,
        should_rewrite: false,
        should_flush: false,
        flush_start: std::time::Instant::now(),
        flush_growth_bytes: 0,
        flush_memory_bytes: 0,
        unflushed_entry_bytes: 0,
        outputs: Vec::new(),
        last_report: LastReport::default(),
        last_apply_time: std::time::Duration::ZERO,
        fatal_index: None,
        panic: None,
    };
    applier.prepare();
    let applier = Arc::new(Mutex::new(applier));
    let weak: Weak<dyn SharedApplier> = Arc::downgrade(&applier) as _;
    shared.applier.set(weak);
    let shared = Arc::clone(shared);
    threads.spawn("applier", move || applier_thread::run(&shared, &applier))
}
