//! The service Maintenance: alarms, status, hashes, snapshots and more. Most of its methods concern only the node that
//! is called.

use ::etcd_messages::etcdserverpb::{
    AlarmMember, AlarmRequest, AlarmResponse, AlarmType, DefragmentRequest, DefragmentResponse,
    DowngradeRequest, DowngradeResponse, HashKvRequest, HashKvResponse, HashRequest, HashResponse,
    MoveLeaderRequest, MoveLeaderResponse, SnapshotRequest, SnapshotResponse, StatusRequest,
    StatusResponse, alarm_request::AlarmAction,
};
use ::kv::{
    Alarm, AlarmKind, Command, LeaseId, Query, Response as KvResponse, StoreHash, events::revision,
    hash::hash, is_compacting,
};
use kernel::{NodeId, ReadView, Role};
use tokio::{
    sync::mpsc,
    time::{Duration, Instant, sleep},
};
use tokio_stream::wrappers::ReceiverStream;
use tonic::Status;

use super::{
    EtcdService, VERSION, convert::revision_or_zero, errors, metrics::database_bytes, snapshot,
    streaming::Responses, unexpected_response,
};

/// How long a leadership transfer may take.
const TRANSFER_TIMEOUT: Duration = Duration::from_secs(5);

/// How long it may take to rewrite the file of the tables.
const DEFRAGMENT_TIMEOUT: Duration = Duration::from_secs(600);

/// How often to check whether something has finished.
const POLL_INTERVAL: Duration = Duration::from_millis(10);

/// The maximum number of snapshot chunks queued for a slow client.
const CHUNKS_WAITING_MAX: usize = 8;

impl EtcdService {
    pub(crate) async fn alarm(&self, request: AlarmRequest) -> Result<AlarmResponse, Status> {
        let (revision, alarms) = match (request.action(), requested_alarm(&request)) {
            (AlarmAction::Get, _) => self.alarms(request.alarm()).await?,
            (AlarmAction::Activate, Some(alarm)) => {
                self.change_alarm(Command::RaiseAlarm(alarm)).await?
            }
            (AlarmAction::Deactivate, Some(alarm)) => {
                self.change_alarm(Command::DisarmAlarm(alarm)).await?
            }
            // Without a kind of alarm there is nothing to raise or to disarm.
            (AlarmAction::Activate | AlarmAction::Deactivate, None) => {
                self.require_admin().await?;
                (self.alarms(AlarmType::None).await?.0, vec![])
            }
        };
        let alarms = alarms.into_iter().map(alarm_member).collect();
        Ok(AlarmResponse { header: self.header(revision), alarms })
    }

    pub(crate) async fn status(&self, _: StatusRequest) -> Result<StatusResponse, Status> {
        self.check_membership()?;
        let view = self.read_view(true).await?;
        let (revision, alarms) = self.alarms_at(&view)?;
        let status = self.node_server.node.status();
        let metrics = self.node_server.node.metrics();
        let no_leader = status.leader.is_none().then(|| "etcdserver: no leader".to_owned());
        let alarms = alarms.into_iter().map(alarm_text);
        Ok(StatusResponse {
            header: self.header(revision),
            version: VERSION.to_owned(),
            db_size: database_bytes(&metrics).cast_signed(),
            leader: status.leader.map_or(0, |leader| leader.0),
            raft_index: status.commit.0,
            raft_term: status.term.0,
            raft_applied_index: view.meta().applied.index.0,
            errors: no_leader.into_iter().chain(alarms).collect(),
            db_size_in_use: metrics.tables_used_bytes.cast_signed(),
            is_learner: status.membership.learners.contains(&status.me.node),
            ..StatusResponse::default()
        })
    }

    /// Rewrites the file of the tables. Compacted history is deleted gradually, so that must finish first.
    pub(crate) async fn defragment(
        &self,
        _: DefragmentRequest,
    ) -> Result<DefragmentResponse, Status> {
        self.require_admin().await?;
        let node = &self.node_server.node;
        if node.free_disk_bytes().is_some_and(|room| room < node.metrics().tables_file_bytes) {
            return Err(Status::failed_precondition(
                "etcdserver: the disk has too little space to defragment, which needs room for a second copy of the \
                 database file",
            ));
        }
        let deadline = Instant::now() + DEFRAGMENT_TIMEOUT;
        let check_deadline = || match Instant::now() < deadline {
            true => Ok(()),
            false => {
                Err(Status::deadline_exceeded("etcdserver: the tables are still being rewritten"))
            }
        };
        while is_compacting(&self.read_view(false).await?)
            .map_err(|error| errors::fatal_error(&error))?
        {
            check_deadline()?;
            sleep(POLL_INTERVAL).await;
        }
        let rewrites_before = node.rewrite_tables();
        // The tables are only flushed if there is a new entry. This command adds an entry without changing anything.
        self.execute(Command::TimeLeft { lease: LeaseId::NONE, with_keys: false }).await?;
        while node.tables_rewritten() == rewrites_before {
            check_deadline()?;
            sleep(POLL_INTERVAL).await;
        }
        Ok(DefragmentResponse { header: None })
    }

    pub(crate) async fn hash(&self, _: HashRequest) -> Result<HashResponse, Status> {
        self.require_admin().await?;
        let hash = self.hash_at(0).await?;
        let header = self.header(hash.current_revision);
        Ok(HashResponse { header, hash: hash.hash })
    }

    pub(crate) async fn hash_kv(&self, request: HashKvRequest) -> Result<HashKvResponse, Status> {
        self.require_admin().await?;
        let hash = self.hash_at(revision_or_zero(request.revision)).await?;
        Ok(HashKvResponse {
            header: self.header(hash.current_revision),
            hash: hash.hash,
            compact_revision: hash.compact_revision.map_or(-1, u64::cast_signed),
            hash_revision: hash.revision.cast_signed(),
        })
    }

    pub(crate) async fn snapshot(
        &self,
        _: SnapshotRequest,
    ) -> Result<Responses<SnapshotResponse>, Status> {
        self.require_admin().await?;
        let view = self.read_view(true).await?;
        let revision = revision(&view).map_err(|error| errors::fatal_error(&error))?;
        let header = self.header(revision);
        let view = self.node_server.node.backup_view(view);
        let (chunks, outgoing) = mpsc::channel(CHUNKS_WAITING_MAX);
        let counted = self.node_server.backups_in_progress.begin();
        tokio::task::spawn_blocking(move || {
            snapshot::send(&view, header, &chunks);
            drop((view, counted));
        });
        Ok(Box::pin(ReceiverStream::new(outgoing)))
    }

    pub(crate) async fn move_leader(
        &self,
        request: MoveLeaderRequest,
    ) -> Result<MoveLeaderResponse, Status> {
        self.require_operator().await?;
        let target = NodeId(request.target_id);
        let node = &self.node_server.node;
        let status = framework::effective_status(node);
        if status.role != Role::Leader {
            return Err(Status::failed_precondition("etcdserver: not leader"));
        }
        if !status.membership.is_voter(target) {
            return Err(Status::failed_precondition("etcdserver: bad leader transferee"));
        }
        if status.leader != Some(target) {
            let request = raft::Request::Transfer { to: Some(target) };
            node.request(request).await.map_err(errors::write_error)?;
        }
        let deadline = Instant::now() + TRANSFER_TIMEOUT;
        while node.status().leader != Some(target) {
            if Instant::now() > deadline {
                return Err(Status::unavailable("etcdserver: request timed out"));
            }
            sleep(Duration::from_millis(5)).await;
        }
        Ok(MoveLeaderResponse { header: None })
    }

    pub(crate) async fn downgrade(&self, _: DowngradeRequest) -> Result<DowngradeResponse, Status> {
        self.require_admin().await?;
        Err(Status::invalid_argument("etcdserver: invalid downgrade target version"))
    }

    /// Raises or disarms an alarm on behalf of the caller. The store would treat a command without a caller as coming
    /// from the member itself.
    async fn change_alarm(&self, command: Command) -> Result<(u64, Vec<Alarm>), Status> {
        self.check_permission(&self.read_view(false).await?, Query::CheckRoot)?;
        alarms_of(self.execute(command).await?)
    }

    /// The store's revision, and all alarms of a kind.
    async fn alarms(&self, kind: AlarmType) -> Result<(u64, Vec<Alarm>), Status> {
        let (revision, mut alarms) = self.alarms_at(&self.read_view(false).await?)?;
        alarms.retain(|alarm| kind == AlarmType::None || kind == alarm_type(alarm.kind));
        Ok((revision, alarms))
    }

    /// The store's revision, and all alarms. If this node's disk is full, that alarm is added here, since the node may
    /// be unable to write it.
    fn alarms_at(&self, view: &ReadView) -> Result<(u64, Vec<Alarm>), Status> {
        let response = self.run_query_at(view, Query::Alarms)?;
        let (revision, mut alarms) = alarms_of(response)?;
        let status = self.node_server.node.status();
        let no_space = Alarm { kind: AlarmKind::NoSpace, member: status.me.node.0 };
        if status.disk_full && !alarms.contains(&no_space) {
            alarms.push(no_space);
        }
        Ok((revision, alarms))
    }

    async fn hash_at(&self, revision: u64) -> Result<StoreHash, Status> {
        let view = self.read_view(true).await?;
        let hashed = tokio::task::spawn_blocking(move || hash(&view, revision)).await;
        let hashed = hashed.expect("a read does not panic");
        hashed.map_err(|error| errors::fatal_error(&error))?.map_err(errors::store_error)
    }
}

fn alarms_of(response: KvResponse) -> Result<(u64, Vec<Alarm>), Status> {
    match response {
        KvResponse::Alarms { revision, alarms } => Ok((revision, alarms)),
        response => Err(unexpected_response(&response)),
    }
}

/// The alarm that a request names, if it names one.
fn requested_alarm(request: &AlarmRequest) -> Option<Alarm> {
    let kind = match request.alarm() {
        AlarmType::None => return None,
        AlarmType::Nospace => AlarmKind::NoSpace,
        AlarmType::Corrupt => AlarmKind::Corrupt,
    };
    Some(Alarm { kind, member: request.member_id })
}

fn alarm_member(alarm: Alarm) -> AlarmMember {
    AlarmMember { member_id: alarm.member, alarm: alarm_type(alarm.kind).into() }
}

const fn alarm_type(kind: AlarmKind) -> AlarmType {
    match kind {
        AlarmKind::NoSpace => AlarmType::Nospace,
        AlarmKind::Corrupt => AlarmType::Corrupt,
    }
}

/// An alarm as etcd prints it: the message as text, with a space after each field.
fn alarm_text(alarm: Alarm) -> String {
    format!("memberID:{} alarm:{} ", alarm.member, alarm_type(alarm.kind).as_str_name())
}
