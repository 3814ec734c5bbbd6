//! Joins a running cluster: find the members, be added as a learner, catch up, become a voter.

use std::{path::PathBuf, sync::Arc, time::Duration};

use api::dynamo::JoiningMember;
use api::node::{Bootstrap, ListedMember, MemberId, Members, NewMember, Promotion};
use api::to_json;
use client::{Cluster, Request};
use command::{
    cluster::node_entry,
    exit::{CommandError, CommandResult, Exit},
};
use framework::{NodeHandle, NodeKind};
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
/// After so many attempts, a former member that is not listed says that it was removed. A single node may be behind and
/// not list it yet.
const NOT_LISTED_ATTEMPTS: u32 = 10;
/// How long such a node waits between two attempts. Somebody may add it again.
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
    /// It has become a voter, or is a learner that stays one.
    Done,
    /// It has been added, but is not a voter yet.
    InProgress,
    /// It was a member, but the cluster does not list it any more.
    NotListed,
    /// The node that has responded is fenced or belongs to another bootstrap, so its members mean nothing.
    AskedOtherCluster,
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

    /// Asks for the running cluster, until a node responds, and plans how this node starts.
    pub(crate) async fn plan(&self) -> CommandResult<StartPlan> {
        loop {
            match self.members().await {
                Ok(response) => {
                    self.check_system(&response)?;
                    let text = &response.cluster;
                    let cluster = u128::from_str_radix(text, 16).map(ClusterId).map_err(|_| {
                        CommandError::usage(
                            "The server at the address to join is not a node of archipel.",
                        )
                    })?;
                    leaderless::check_replicas(self.replicas, cluster)?;
                    let members = leaderless::members_of(&response);
                    return Ok(plan::joiner(
                        cluster,
                        (!self.system.has_leader()).then_some(members),
                    ));
                }
                Err(error) => {
                    tracing::warn!("The cluster to join does not respond yet. {error}");
                }
            }
            sleep(RETRY_PAUSE).await;
        }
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

    /// Makes `node` a member, and a voter unless it should stay a learner. A node that was removed is not added again.
    pub(crate) async fn join(
        mut self,
        node: &NodeKind,
        addresses: &Addresses,
    ) -> CommandResult<()> {
        let (mut has_logged_wait, mut not_listed) = (false, 0);
        let began_at = Instant::now();
        loop {
            match self.advance(node, addresses, began_at.elapsed()).await {
                // The response to its promotion may have been lost.
                Ok(JoinState::Voter) if has_logged_wait => {
                    tracing::info!("{IS_VOTER}");
                    return Ok(());
                }
                Ok(JoinState::Voter | JoinState::Done) => return Ok(()),
                Ok(JoinState::InProgress) => not_listed = 0,
                Ok(JoinState::AskedOtherCluster) => self.addresses.rotate_left(1),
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
            "{} was removed from its cluster, and stays out. To add this machine as a new member, stop the node, move \
             its data folder {} away, and start it again.",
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
        node: &NodeKind,
        addresses: &Addresses,
        waited: Duration,
    ) -> CommandResult<JoinState> {
        let response = self.members().await?;
        if response.bootstrap.as_ref().is_some_and(|other| is_other_cluster(other, node)) {
            return Ok(JoinState::AskedOtherCluster);
        }
        let node = match node {
            NodeKind::Replica(node) => node,
            NodeKind::Leaderless(node) => {
                return self.advance_leaderless(node.id(), addresses, &response, waited).await;
            }
        };
        let id = node.me().node.to_string();
        let members = &response.members;
        let listed = members.iter().find(|member| member.id == id.as_str());
        let part = listed.map(|listed| listed.part.as_str());
        if part.is_some() {
            self.record_joined();
        }
        match part {
            Some("voter") => Ok(JoinState::Voter),
            Some("learner") if self.stays_learner => Ok(JoinState::Done),
            Some("learner") => self.promote(&id, members).await.map(|()| JoinState::Done),
            Some(_) => Ok(JoinState::InProgress),
            None if self.may_join(node) => {
                self.add(&id, addresses).await?;
                self.record_joined();
                Ok(JoinState::InProgress)
            }
            None => Ok(JoinState::NotListed),
        }
    }

    /// The same for a system without a leader, whose nodes are members at once.
    async fn advance_leaderless(
        &self,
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
        if let Err(mut error) = self.send("POST", "/members", &to_json(&body)).await {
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

    async fn add(&self, id: &str, addresses: &Addresses) -> CommandResult<()> {
        let body = NewMember {
            id: Some(MemberId::Digits(id.into())),
            name: self.name.clone(),
            peer_address: addresses.peer.clone(),
            client_address: addresses.client.clone(),
        };
        self.send("POST", "/members", &to_json(&body)).await?;
        tracing::info!(
            "The cluster has added this node as a learner. It is receiving the data now."
        );
        Ok(())
    }

    async fn promote(&self, id: &str, members: &[ListedMember]) -> CommandResult<()> {
        let body = Promotion { replacing: self.find_replaced(id, members)? };
        self.send("POST", &format!("/members/{id}/promote"), &to_json(&body)).await?;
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

    async fn members(&self) -> CommandResult<Members> {
        Ok(api::read(
            &self.client().send(&Request::get("/members")).await?.error_for_status()?.body,
        ))
    }

    async fn send(&self, method: &'static str, path: &str, body: &str) -> CommandResult<()> {
        let request = Request { method, path, body };
        self.client().send(&request).await?.error_for_status()?;
        Ok(())
    }
}

/// True if a node with this bootstrap does not serve, or has stored another disk for a first member than `node` has.
fn is_other_cluster(other: &Bootstrap, node: &NodeKind) -> bool {
    other.state != "serving"
        || other.disputed_founder(&framework::bootstrap_json(&node.bootstrap())).is_some()
}
