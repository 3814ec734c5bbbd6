//! Joins a running cluster: find the members, be added as a learner, catch up, become a voter.
//!
//! A node stores its cluster's id permanently, so it acts only on a response that a [`Survey`] has confirmed.

use std::{path::PathBuf, sync::Arc, time::Duration};

use api::dynamo::JoiningMember;
use api::node::{ListedMember, MemberId, Members, NewMember, Promotion};
use api::to_json;
use client::{Cluster, Request};
use command::{
    cluster::node_entry,
    exit::{CommandError, CommandResult, Exit},
    survey::Survey,
};
use framework::{CommonServer, Isolation, NodeHandle, NodeKind};
use host_io::FORGOTTEN_ADVICE;
use kernel::{ClusterId, Index, NodeId};
use tls::Credentials;
use tokio::time::{Instant, sleep};

use crate::{
    leaderless,
    options::NodeOptions,
    plan::{self, Addresses, StartPlan},
    security::Security,
    system::{self, System},
};

/// The timeout of one request.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(5);
/// How long to wait between two attempts.
const RETRY_PAUSE: Duration = Duration::from_millis(500);
/// After this many attempts, a former member that is not listed reports that it was removed. One attempt is not enough,
/// because a lagging node may not list it yet.
const NOT_LISTED_ATTEMPTS: u32 = 10;
/// How long a removed node waits between attempts. Somebody may add it again.
const NOT_LISTED_PAUSE: Duration = Duration::from_secs(10);
/// How long a node of the leaderless store waits for the member that it replaces to fall silent. Gossip still relays
/// the last heartbeat of a node after its death, so it may seem to respond for some seconds.
const REPLACEMENT_TIMEOUT: Duration = Duration::from_secs(30);

const IS_VOTER: &str = "This node has caught up and is a voter now.";

/// Adds this node to a cluster.
#[derive(Debug)]
pub(crate) struct Joiner {
    addresses: Vec<String>,
    folder: PathBuf,
    credentials: Option<Arc<Credentials>>,
    name: String,
    replace: Option<String>,
    stays_learner: bool,
    replicas: Option<u8>,
    system: System,
}

/// The state of the node in the cluster that it joins.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum JoinState {
    /// The node was a voter before this step.
    Voter,
    /// The node has become a voter, or is meant to remain a learner.
    Done,
    /// It has been added, but is not a voter yet.
    InProgress,
    /// It was a member, but the cluster does not list it any more.
    NotListed,
    /// No node of its own cluster has confirmed the list of members.
    Unconfirmed,
    /// The node has no data, and its stored cluster id differs from the id that the other nodes confirm.
    WrongCluster,
}

impl Joiner {
    /// Creates a joiner, if the options contain `--join`.
    pub(crate) fn new(options: &NodeOptions, security: &Security) -> Option<Self> {
        if options.join.is_empty() {
            return None;
        }
        Some(Self {
            addresses: options.join.clone(),
            folder: plan::folder(options),
            credentials: security.credentials.clone(),
            name: options.name.clone(),
            replace: options.replace.clone(),
            stays_learner: options.learner,
            replicas: options.replicas,
            system: options.system,
        })
    }

    /// Queries the running cluster until a node gives a confirmed response, and then plans how this node starts.
    pub(crate) async fn plan(&self) -> CommandResult<StartPlan> {
        let mut logged = String::new();
        loop {
            let warning = match Survey::of(&self.client()).await {
                Ok(survey) => {
                    let cluster = parse_cluster_id(&survey.best().members)?;
                    match survey.confirmed() {
                        Ok(view) => return self.plan_for(cluster, &view.members),
                        Err(reason) => {
                            format!("The cluster to join is not available yet. {reason}")
                        }
                    }
                }
                Err(error) => format!("The cluster to join does not respond yet. {error}"),
            };
            if warning != logged {
                tracing::warn!("{warning}");
                logged = warning;
            }
            sleep(RETRY_PAUSE).await;
        }
    }

    fn plan_for(&self, cluster: ClusterId, response: &Members) -> CommandResult<StartPlan> {
        self.check_system(response)?;
        leaderless::check_replicas(self.replicas, cluster)?;
        let members = leaderless::members_of(response);
        Ok(plan::joiner(cluster, (!self.system.has_leader()).then_some(members)))
    }

    /// Checks that the cluster runs the same system as this node.
    fn check_system(&self, response: &Members) -> CommandResult<()> {
        let name = &response.system;
        if system::by_name(name) == Ok(self.system) {
            return Ok(());
        }
        let name = system::display_name(name);
        Err(CommandError::usage(format!(
            "The cluster to join runs {name}, but this node would run {}. Start it with --system {name}.",
            self.system
        )))
    }

    /// Makes the node a member, and a voter unless it should stay a learner. A removed node is not added again.
    pub(crate) async fn join(
        self,
        server: &CommonServer,
        addresses: &Addresses,
    ) -> CommandResult<()> {
        let mut has_logged_wait = false;
        let mut not_listed = 0;
        let began_at = Instant::now();
        loop {
            match self.advance(server, addresses, began_at.elapsed()).await {
                // The response to its promotion may have been lost.
                Ok(JoinState::Voter) if has_logged_wait => {
                    tracing::info!("{IS_VOTER}");
                    return Ok(());
                }
                Ok(JoinState::Voter | JoinState::Done) => return Ok(()),
                Ok(JoinState::InProgress) => not_listed = 0,
                Ok(JoinState::Unconfirmed) => {}
                Ok(JoinState::WrongCluster) => {
                    if server.set_leaderless_cause(Isolation::WrongCluster) {
                        tracing::error!("{}", self.wrong_cluster_message());
                    }
                }
                Ok(JoinState::NotListed) => {
                    not_listed += 1;
                    if not_listed == NOT_LISTED_ATTEMPTS {
                        tracing::warn!("{}", self.removed_message());
                    }
                    if not_listed >= NOT_LISTED_ATTEMPTS {
                        sleep(NOT_LISTED_PAUSE).await;
                    }
                }
                Err(error) if error.exit == Exit::Usage => return Err(error),
                Err(error) if !has_logged_wait => {
                    let goal = if self.system.has_leader() { "voter" } else { "member" };
                    tracing::info!("This node is not a {goal} yet: {error} It keeps trying.");
                    has_logged_wait = true;
                }
                Err(_) => {}
            }
            sleep(RETRY_PAUSE).await;
        }
    }

    fn removed_message(&self) -> String {
        format!(
            "{} was removed from its cluster, and will not rejoin it. To add this machine as a new member, stop the \
             node, move its data folder {} away, and start it again. {FORGOTTEN_ADVICE}",
            self.name,
            self.folder.display()
        )
    }

    fn wrong_cluster_message(&self) -> String {
        format!(
            "{} has joined the wrong cluster: the nodes in --join have a different cluster id from the one that this \
             node has stored, so it receives no data. Stop the node, move its data folder {} away, and start it \
             again. If `archipel member list` shows it as a learner, first remove that member.",
            self.name,
            self.folder.display()
        )
    }

    /// True if the node has never been a member. If it was removed, its own log may not say so.
    fn may_join(&self, node: &NodeHandle) -> bool {
        host_io::may_ask_to_join(&self.folder).unwrap_or_else(|| {
            let status = node.status();
            status.last == Index(0) && status.membership.members.is_empty()
        })
    }

    /// Records in the data folder that the cluster has accepted the node. If it is not listed later, it was removed.
    fn record_joined(&self) {
        if host_io::may_ask_to_join(&self.folder) == Some(true)
            && let Err(error) = host_io::record_joined(&self.folder)
        {
            tracing::warn!(
                "The data folder could not be updated after joining the cluster: {error}."
            );
        }
    }

    /// Takes the next step towards membership, for which the node has already waited this long.
    async fn advance(
        &self,
        server: &CommonServer,
        addresses: &Addresses,
        waited: Duration,
    ) -> CommandResult<JoinState> {
        let survey = Survey::of(&self.client()).await?;
        let is_empty = server.node.replica().is_some_and(|node| node.status().last == Index(0));
        let view = match survey.confirmed() {
            Ok(view) => view,
            Err(reason) if is_empty => return Err(CommandError::new(Exit::Unavailable, reason)),
            // A member that restarts together with the others has nothing to report.
            Err(_) => return Ok(JoinState::Unconfirmed),
        };
        let own_cluster = format!("{:032x}", server.cluster.0);
        if is_empty && view.members.cluster != own_cluster {
            return Ok(JoinState::WrongCluster);
        }
        // This node may hold the only copy of the data, so it is not told to discard its data.
        if !view
            .belongs_to(&own_cluster, Some(&framework::bootstrap_json(&server.node.bootstrap())))
        {
            return Ok(JoinState::Unconfirmed);
        }
        let cluster = &survey.client(self.client());
        let response = &view.members;
        let node = match &server.node {
            NodeKind::Replica(node) => node,
            NodeKind::Leaderless(node) => {
                return self
                    .advance_leaderless(cluster, node.id(), addresses, response, waited)
                    .await;
            }
        };
        let id = node.me().node.to_string();
        let members = &response.members;
        let listed = members.iter().find(|member| member.id == id.as_str());
        let part = listed.map(|listed| listed.part.as_str());
        if part.is_some() {
            server.set_leaderless_cause(Isolation::NoLeader);
            self.record_joined();
        }
        match part {
            Some("voter") => Ok(JoinState::Voter),
            Some("learner") if self.stays_learner => Ok(JoinState::Done),
            Some("learner") => self.promote(cluster, &id, members).await.map(|()| JoinState::Done),
            Some(_) => Ok(JoinState::InProgress),
            None if self.may_join(node) => {
                self.add(cluster, &id, addresses).await?;
                self.record_joined();
                Ok(JoinState::InProgress)
            }
            None => Ok(JoinState::NotListed),
        }
    }

    /// Takes the next step towards membership in a leaderless system, where nodes become members immediately.
    async fn advance_leaderless(
        &self,
        cluster: &Cluster,
        node: NodeId,
        addresses: &Addresses,
        response: &Members,
        waited: Duration,
    ) -> CommandResult<JoinState> {
        let id = node.to_string();
        let members = &response.members;
        let listed = members.iter().find(|member| member.id == id.as_str());
        match listed.map(|listed| listed.part.as_str()) {
            Some("member") => return Ok(JoinState::Done),
            Some(_) => return Ok(JoinState::NotListed),
            None => {}
        }
        let body = JoiningMember {
            replacing: self.find_replaced(&id, members)?,
            id: Some(MemberId::Digits(id)),
            name: self.name.clone(),
            peer_address: addresses.peer.clone(),
            client_address: addresses.client.clone(),
        };
        if let Err(mut error) = post(cluster, "/members", &to_json(&body)).await {
            if body.replacing.is_some() && waited < REPLACEMENT_TIMEOUT {
                error.exit = Exit::Unavailable;
            }
            return Err(error);
        }
        tracing::info!(
            "The cluster has added this node. `archipel dynamo ring` shows how much of its data has arrived."
        );
        Ok(JoinState::InProgress)
    }

    async fn add(&self, cluster: &Cluster, id: &str, addresses: &Addresses) -> CommandResult<()> {
        let body = NewMember {
            id: Some(MemberId::Digits(id.into())),
            name: self.name.clone(),
            peer_address: addresses.peer.clone(),
            client_address: addresses.client.clone(),
        };
        post(cluster, "/members", &to_json(&body)).await?;
        tracing::info!(
            "The cluster has added this node as a learner. It is receiving the data now."
        );
        Ok(())
    }

    async fn promote(
        &self,
        cluster: &Cluster,
        id: &str,
        members: &[ListedMember],
    ) -> CommandResult<()> {
        let body = Promotion { replacing: self.find_replaced(id, members)? };
        post(cluster, &format!("/members/{id}/promote"), &to_json(&body)).await?;
        tracing::info!("{IS_VOTER}");
        Ok(())
    }

    /// The id of the member that this node replaces: the one given with `--replace`, or the one with the same name.
    fn find_replaced(&self, id: &str, members: &[ListedMember]) -> CommandResult<Option<String>> {
        let name = self.replace.as_deref().unwrap_or(&self.name);
        let mut others = members
            .iter()
            .filter(|member| member.id != id && (member.name == name || member.id == name));
        let member = others.next().map(|member| member.id.as_str());
        if member.is_none() && self.replace.is_some() {
            return Err(CommandError::usage(format!(
                "There is no member {name:?} to replace. `archipel member list` shows all members."
            )));
        }
        Ok(member.map(str::to_owned))
    }

    /// A client for the cluster to join. It uses the current certificate, which may have been renewed.
    fn client(&self) -> Cluster {
        let config = self.credentials.as_ref().map(|credentials| credentials.for_dialing());
        let cluster = Cluster::new(self.addresses.clone()).with_timeout(REQUEST_TIMEOUT);
        cluster.with_connect_options(node_entry(config))
    }
}

async fn post(cluster: &Cluster, path: &str, body: &str) -> CommandResult<()> {
    cluster.send(&Request::post(path, body)).await?.error_for_status()?;
    Ok(())
}

fn parse_cluster_id(response: &Members) -> CommandResult<ClusterId> {
    let id = u128::from_str_radix(&response.cluster, 16).map_err(|_| {
        CommandError::usage("The server at the address to join is not an archipel node.")
    })?;
    Ok(ClusterId(id))
}
