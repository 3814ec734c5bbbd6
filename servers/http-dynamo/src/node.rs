//! [`StoreNode`]: a node of the store as the host and the server see it.

use std::{collections::BTreeMap, sync::Arc};

use bytes::Bytes;
use dynamo::{Boot, Dynamo, DynamoMachine, Message, Request, Status};
use framework::{
    BoxFuture, Exclusion, LeaderlessNode, MetricsPage, backup::NewBackup, error::ApiError,
};
use host_io::{BootstrapStatus, HostConfig, HostMetrics, Hosted, LinkStatus, Running, StartError};
use kernel::{DiskSpace, Effects, FatalError, Input, Instant, Membership, Node, NodeId};

use super::{LeaderlessStore, REPLICAS_DEFAULT, backup, exclusion, members, metrics, replicas_of};

/// A node that a host can run.
#[derive(Clone, Debug)]
pub struct StoreNode(Dynamo);

impl Node for StoreNode {
    type Message = Message;
    type Request = Request;
    type Status = Status;

    fn handle(
        &mut self,
        now: Instant,
        input: Input<Message, Request>,
        effects: &mut Effects<Message>,
    ) {
        self.0.handle(now, input, effects);
    }

    fn deadline(&self) -> Option<Instant> {
        self.0.deadline()
    }

    fn status(&self) -> Status {
        self.0.status()
    }

    fn check(&self) {
        self.0.check();
    }

    fn limited_command<'a>(&self, request: &'a Self::Request) -> Option<(DiskSpace, &'a Bytes)> {
        self.0.limited_command(request)
    }
}

impl Hosted for StoreNode {
    const IMAGE: Option<fn(&Self) -> Bytes> = None;
}

/// Starts a node in its data folder.
///
/// # Errors
/// [`StartError`] says why it was not started, and what to do.
pub fn start(config: HostConfig) -> Result<Running<StoreNode>, StartError> {
    let stored = host_io::read_identity(&config.folder)?.map(|identity| identity.cluster);
    let cluster = stored.or_else(|| config.start_mode.cluster());
    let replicas = usize::from(cluster.map_or(REPLICAS_DEFAULT, replicas_of));
    let folder = config.folder.clone();
    host_io::start(config, |boot| {
        let host_io::Boot { me, seed, now, membership, base, entries, applied, .. } = boot;
        let boot = Boot { me, seed, now, membership, base, entries, applied, replicas };
        let mut node = Dynamo::new(boot);
        if exclusion::take_acceptance(&folder) {
            node.accept_old_copy();
        }
        (StoreNode(node), DynamoMachine)
    })
}

impl LeaderlessNode for LeaderlessStore {
    fn id(&self) -> NodeId {
        self.node.status().me.node
    }

    fn membership(&self) -> Membership {
        let status = self.node.status();
        let members = status.members.iter().map(|member| (member.node, members::described(member)));
        Membership::of_voters(members.collect::<BTreeMap<_, _>>())
    }

    fn is_ready(&self) -> bool {
        self.node.status().is_ready && self.node.bootstrap().is_serving
    }

    fn exclusion(&self) -> Option<Exclusion> {
        exclusion::exclusion(&self.node)
    }

    fn suspected(&self) -> Vec<NodeId> {
        let status = self.node.status();
        let suspected = status.members.iter().filter(|member| member.is_suspected);
        suspected.map(|member| member.node).collect()
    }

    fn links(&self) -> Vec<LinkStatus> {
        self.node.links()
    }

    fn bootstrap(&self) -> BootstrapStatus {
        self.node.bootstrap()
    }

    fn metrics(&self) -> HostMetrics {
        self.node.metrics()
    }

    fn free_disk_bytes(&self) -> Option<u64> {
        self.node.free_disk_bytes()
    }

    fn is_stopped(&self) -> bool {
        self.node.is_stopped()
    }

    fn stopped(&self) -> BoxFuture<'_, Option<FatalError>> {
        Box::pin(self.node.stopped())
    }

    fn write_metrics<'a>(&'a self, page: &'a mut MetricsPage) -> BoxFuture<'a, ()> {
        Box::pin(metrics::write(self, page))
    }

    fn begin_backup(
        self: Arc<Self>,
        is_stale: bool,
    ) -> BoxFuture<'static, Result<NewBackup, ApiError>> {
        Box::pin(backup::begin(self, is_stale))
    }
}
