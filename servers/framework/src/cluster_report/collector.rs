//! [`Collector`]: asks all other nodes for their status and their new metrics.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use api::node::{ClusterMetrics, ClusterReport, Metrics, NodeMetrics, OwnMetrics, ReportedNode};
use client::{Cluster, Entry, Request};
use hyper::{HeaderMap, Method};
use serde_json::Value;
use tls::ClientConfig;
use tokio::{
    task::JoinSet,
    time::{Instant, timeout_at},
};

use super::history::History;
use crate::{
    api_request::{ApiRequest, Query},
    doctor::{self, NodeReport},
    error::ApiError,
    node_server::CommonServer,
    route::find,
};

/// How long a collection waits for nodes that responded before. Later responses are included in the next collection.
const RESPONSE_WAIT: Duration = Duration::from_millis(400);
/// A node whose last response is older than this has missed two collections, and is shown as silent.
const SILENCE_MAX: Duration = Duration::from_millis(2200);
/// How long a request may take. A node far away needs several round trips for its first TLS connection.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(4);
/// How many seconds of recent metrics a report contains. A page that has missed more than that requests the whole
/// history.
const RECENT_SECONDS: u64 = 5;

/// What this node has collected about the others.
#[derive(Debug, Default)]
pub(super) struct Collector {
    client: Option<NodeClient>,
    /// The other nodes by their ids.
    others: BTreeMap<String, OtherNode>,
    requests: JoinSet<Response>,
    own: Member,
    /// The findings of the last collection by their codes; `None` if there was none.
    codes: Option<Vec<&'static str>>,
}

/// The connections to the other nodes, with the certificates that they were opened with.
#[derive(Debug)]
struct NodeClient {
    config: Option<Arc<ClientConfig>>,
    cluster: Cluster,
}

/// A member as the cluster lists it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
struct Member {
    id: String,
    name: String,
    address: String,
}

/// Another node.
#[derive(Debug, Default)]
struct OtherNode {
    member: Member,
    /// True while a request is in progress.
    is_asked: bool,
    has_failed: bool,
    responded_at: Option<Instant>,
    report: NodeReport,
    history: History,
}

/// The outcome of the requests to another node.
#[derive(Debug)]
struct Response {
    id: String,
    received_at: Instant,
    /// The node's status and its new metrics; `None` if it does not respond.
    content: Option<(NodeReport, Metrics)>,
}

impl Collector {
    /// Sends requests to all other nodes. `is_continued` is false after a pause in collecting; the earlier responses
    /// are then stale, and are discarded.
    pub(super) async fn ask_others(
        &mut self,
        server: &Arc<CommonServer>,
        is_continued: bool,
    ) -> Result<(), ApiError> {
        self.record_finished();
        if !is_continued {
            self.others.values_mut().for_each(OtherNode::forget_responses);
            self.codes = None;
        }
        let own = own_report(server).await?;
        self.update_members(server, &own);
        self.send_requests(server);
        Ok(())
    }

    /// Waits for the responses, and returns the report.
    pub(super) async fn collect(
        &mut self,
        server: &Arc<CommonServer>,
    ) -> Result<ClusterReport, ApiError> {
        self.receive_responses().await;
        let own = own_report(server).await?;
        Ok(self.report(server, NodeReport { address: self.own.address.clone(), ..own }))
    }

    /// The metrics of all nodes.
    pub(super) fn metrics(&self, server: &CommonServer) -> ClusterMetrics {
        let node = |member: &Member, history: &History| {
            let metrics = history.json(0);
            NodeMetrics { id: member.id.clone(), name: member.name.clone(), metrics }
        };
        let others = self.others.values().map(|other| node(&other.member, &other.history));
        let own = node(&self.own, &server.reports.history());
        ClusterMetrics { nodes: std::iter::once(own).chain(others).collect() }
    }

    /// Takes the member list from the reference node, which is the leader if the leader responded.
    fn update_members(&mut self, server: &CommonServer, own: &NodeReport) {
        let responding = self.others.values().filter(|other| other.responds());
        let reports = responding.map(|other| &other.report).chain([own]);
        let members = doctor::reference(reports).map_or(&[][..], NodeReport::members);
        let members = members.iter().map(|member| Member {
            id: member.id.clone(),
            name: member.name.clone(),
            address: member.client_address.clone(),
        });
        let mut members: BTreeMap<String, Member> =
            members.map(|member| (member.id.clone(), member)).collect();
        let id = own.status.node.id.clone();
        self.own = members.remove(&id).unwrap_or_default();
        self.own.id = id;
        self.own.name = server.name.clone();
        self.others.retain(|id, _| members.contains_key(id));
        for (id, member) in members {
            self.others.entry(id).or_default().member = member;
        }
    }

    fn send_requests(&mut self, server: &CommonServer) {
        let config = server.credentials.as_ref().map(|credentials| credentials.for_dialing());
        for (id, other) in &mut self.others {
            let address = other.member.address.clone();
            if other.is_asked || address.is_empty() {
                continue;
            }
            other.is_asked = true;
            let client = NodeClient::with(&mut self.client, config.as_ref(), &address);
            let id = id.clone();
            let cluster = client.cluster.clone();
            let after_s = other.history.last_s().unwrap_or_default();
            self.requests.spawn(async move {
                let content = request(&cluster, address, after_s).await;
                Response { id, received_at: Instant::now(), content }
            });
        }
    }

    /// Waits for the nodes that usually respond at once.
    async fn receive_responses(&mut self) {
        let deadline = Instant::now() + RESPONSE_WAIT;
        while self.others.values().any(|other| other.is_asked && !other.has_failed) {
            match timeout_at(deadline, self.requests.join_next()).await {
                Ok(Some(Ok(response))) => self.record(response),
                _ => break,
            }
        }
        self.record_finished();
    }

    fn record_finished(&mut self) {
        while let Some(Ok(response)) = self.requests.try_join_next() {
            self.record(response);
        }
    }

    fn record(&mut self, Response { id, received_at, content }: Response) {
        // The node may have been removed meanwhile.
        let Some(other) = self.others.get_mut(&id) else { return };
        other.is_asked = false;
        other.has_failed = content.is_none();
        if let Some((report, metrics)) = content {
            other.responded_at = Some(received_at);
            other.report = report;
            other.history.extend(metrics);
        }
    }

    fn report(&mut self, server: &CommonServer, own: NodeReport) -> ClusterReport {
        let mut reports: Vec<NodeReport> = self.others.values().map(OtherNode::report).collect();
        reports.push(own);
        let mut findings = doctor::check(&reports, server.api.check_cluster);
        // An election or a briefly busy node is not a problem, so a finding counts only if it appears in two
        // consecutive reports.
        let codes = findings.iter().map(|finding| finding.code).collect();
        if let Some(previous) = self.codes.replace(codes) {
            findings.retain(|finding| previous.contains(&finding.code));
        }
        let findings = findings.iter().map(doctor::Finding::json).collect();
        let own = reports.pop().expect("the own report was added");
        let recent = |history: &History| {
            history.json(history.last_s().unwrap_or_default().saturating_sub(RECENT_SECONDS))
        };
        let node = |member: &Member, status: &Value, silent_ms, metrics| {
            let Member { id, name, address } = member.clone();
            ReportedNode { name, id, address, status: status.clone(), silent_ms, metrics }
        };
        let mut nodes =
            vec![node(&self.own, &own.json, Some(0), recent(&server.reports.history()))];
        for (other, report) in self.others.values().zip(&reports) {
            let silent_ms = if report.responded() {
                Some(0)
            } else {
                other.silent_ms(reports.iter().chain([&own]))
            };
            nodes.push(node(&other.member, &report.json, silent_ms, recent(&other.history)));
        }
        nodes.sort_by(|a, b| a.name.cmp(&b.name));
        ClusterReport {
            node: self.own.name.clone(),
            system: server.api.system.into(),
            nodes,
            findings,
        }
    }
}

impl NodeClient {
    /// The client for these certificates. Connections that were opened with earlier certificates are closed.
    fn with<'a>(
        client: &'a mut Option<Self>,
        config: Option<&Arc<ClientConfig>>,
        address: &str,
    ) -> &'a Self {
        let is_current = |client: &Self| match (&client.config, config) {
            (Some(old), Some(new)) => Arc::ptr_eq(old, new),
            (old, new) => old.is_none() && new.is_none(),
        };
        if !client.as_ref().is_some_and(is_current) {
            let entry = match config {
                Some(config) => Entry::default().with_config(Arc::clone(config)),
                None => Entry::default(),
            };
            let cluster = Cluster::new(vec![address.to_owned()]).with_entry(entry);
            return client.insert(Self { config: config.cloned(), cluster });
        }
        client.as_ref().expect("it is current")
    }
}

impl OtherNode {
    fn responds(&self) -> bool {
        !self.has_failed && self.responded_at.is_some_and(|at| at.elapsed() < SILENCE_MAX)
    }

    fn forget_responses(&mut self) {
        self.has_failed = false;
        self.responded_at = None;
    }

    /// Its last report, without a status if it does not respond any more.
    fn report(&self) -> NodeReport {
        if self.responds() {
            return self.report.clone();
        }
        NodeReport { address: self.member.address.clone(), ..NodeReport::default() }
    }

    /// How long ago the node last responded here, or sent a message to another node. `None` if neither is known.
    fn silent_ms<'a>(&self, reports: impl Iterator<Item = &'a NodeReport>) -> Option<u64> {
        let here =
            self.responded_at.map(|at| u64::try_from(at.elapsed().as_millis()).unwrap_or(u64::MAX));
        let members = reports.flat_map(NodeReport::members);
        let elsewhere = members
            .filter(|member| member.id == self.member.id)
            .filter_map(|member| member.silent_ms);
        here.into_iter().chain(elsewhere).min()
    }
}

/// The report of this node itself.
async fn own_report(server: &Arc<CommonServer>) -> Result<NodeReport, ApiError> {
    let found = find(server.api, &Method::GET, "/status")?;
    let request = ApiRequest {
        route: found.route,
        path_parameter: found.path_parameter,
        query: Query::default(),
        headers: HeaderMap::new(),
        body: bytes::Bytes::new(),
        client: Arc::default(),
    };
    let response = found.route.action.respond(server, &request).await?;
    let status = serde_json::from_slice(&response.into_bytes()).expect("the status is JSON");
    Ok(NodeReport::of(status))
}

/// Requests the status and the new metrics of a node; `None` if it does not respond.
async fn request(
    cluster: &Cluster,
    address: String,
    after_s: u64,
) -> Option<(NodeReport, Metrics)> {
    let sent_ms = host_io::wall_ms();
    let status = cluster.ask_one(&address, &Request::get("/status"), REQUEST_TIMEOUT).await;
    let status = status.ok().filter(|reply| reply.status == 200)?.body;
    let report = NodeReport::new(address, status, sent_ms, host_io::wall_ms());
    let path = format!("/metrics/history?after={after_s}");
    // A node of an earlier version has no history.
    let metrics = cluster.ask_one(&report.address, &Request::get(&path), REQUEST_TIMEOUT).await;
    let metrics =
        metrics.map(|reply| api::read::<OwnMetrics>(&reply.body).metrics).unwrap_or_default();
    Some((report, metrics))
}
