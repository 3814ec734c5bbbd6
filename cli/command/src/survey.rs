//! [`Survey`]: asks all given nodes for the members, and decides whose response describes the cluster.
//!
//! The first response is not good enough. It may come from a node that is fenced, removed or partitioned, or from one
//! that has lost its data folder and started again as a cluster of its own. So the responses are ranked:
//!
//! ```text
//! 1. the node is not fenced, and has finished listening for earlier members
//! 2. its cluster has several voters, and a majority of them has confirmed a read
//! 3. more of the given addresses belong to its cluster
//! 4. its cluster has more voters
//! 5. the node itself has confirmed a read
//! ```
//! A cluster with one voter confirms its reads alone, which proves nothing. The survey uses only `GET /members` and
//! `GET /ready`, which all versions offer without a login.

use std::{cmp::Reverse, time::Duration};

use api::node::{Bootstrap, Members};
use client::{Cluster, Request};
use framework::Isolation;
use serde_json::Value;
use tokio::{
    task::JoinSet,
    time::{Instant, sleep, timeout_at},
};

use crate::exit::CommandResult;

/// How long a node may take to respond. This is longer than a node's own limit for `GET /ready`.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(5);
/// How long to wait for the other nodes once a majority has confirmed one response. A hung node delays the survey by
/// this much.
const STRAGGLER_TIMEOUT: Duration = Duration::from_secs(1);
/// How long to wait for a confirmed response. An election takes less time than this.
const ELECTION_MAX: Duration = Duration::from_secs(2);
/// The pause before the nodes are asked again.
const RETRY_PAUSE: Duration = Duration::from_millis(200);

/// What one node says about its cluster.
#[derive(Clone, Debug)]
pub struct NodeView {
    /// The address that was asked.
    pub address: String,
    /// The response to `GET /members`; null if the server has responded with an error.
    pub json: Value,
    /// The fields of that response.
    pub members: Members,
    /// True if the node has confirmed a linearizable read just before it responded.
    pub is_confirmed: bool,
}

/// The sort key that ranks the clusters found in the responses. The fields are compared in this order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct ClusterRank {
    has_quorum_of_several: bool,
    responses: usize,
    voters: usize,
    is_confirmed: bool,
}

impl NodeView {
    fn new(address: String, json: Value, is_confirmed: bool) -> Self {
        Self { address, members: api::read(&json), json, is_confirmed }
    }

    /// False if the node is fenced, or may still turn out to be fenced. Its cluster id is then derived only from its
    /// options.
    pub fn is_serving(&self) -> bool {
        self.members.bootstrap.as_ref().is_none_or(|bootstrap| bootstrap.state == "serving")
    }

    /// True if the node belongs to the cluster with this id, and agrees about the disks of its first members.
    pub fn belongs_to(&self, cluster: &str, bootstrap: Option<&Bootstrap>) -> bool {
        let bootstraps = self.members.bootstrap.as_ref().zip(bootstrap);
        let is_disputed =
            bootstraps.is_some_and(|(own, other)| own.disputed_founder(other).is_some());
        self.is_serving() && self.members.cluster == cluster && !is_disputed
    }

    fn agrees_with(&self, other: &Self) -> bool {
        other.is_serving()
            && self.belongs_to(&other.members.cluster, other.members.bootstrap.as_ref())
    }

    /// The number of voters. In a leaderless system, all members count.
    fn voters(&self) -> usize {
        let members = self.members.members.iter();
        members.filter(|member| matches!(&*member.part, "voter" | "member")).count()
    }

    fn has_quorum_of_several(&self) -> bool {
        self.is_confirmed && self.voters() > 1
    }

    fn cluster_rank(&self, all: &[Self]) -> ClusterRank {
        let cluster = || all.iter().filter(|view| view.agrees_with(self));
        ClusterRank {
            has_quorum_of_several: cluster().any(Self::has_quorum_of_several),
            responses: cluster().count(),
            voters: cluster().map(Self::voters).max().unwrap_or_default(),
            is_confirmed: cluster().any(|view| view.is_confirmed),
        }
    }

    /// Why the node has not confirmed its response, as a sentence.
    fn problem(&self) -> String {
        let is_fenced =
            self.members.bootstrap.as_ref().is_some_and(|bootstrap| bootstrap.state == "fenced");
        if is_fenced {
            return Isolation::Fenced.problem(&self.address);
        }
        match self.members.isolation.as_deref().and_then(Isolation::of_name) {
            Some(isolation) => isolation.problem(&self.address),
            None => format!("{} is not ready.", self.address),
        }
    }
}

/// The responses of the nodes at the addresses of a [`Cluster`].
#[derive(Debug)]
pub struct Survey {
    /// The responses, the most trustworthy one first.
    pub views: Vec<NodeView>,
    /// The addresses at which no node has responded in time.
    pub silent: Vec<String>,
}

impl Survey {
    /// Asks all nodes once, at the same time. There may be no response at all.
    pub async fn once(cluster: &Cluster) -> Self {
        let mut requests = JoinSet::new();
        for address in cluster.addresses() {
            requests.spawn(request_view(cluster.clone(), address.clone()));
        }
        let mut views = Vec::new();
        // Each of the up to three requests to a node has a timeout of its own.
        let mut deadline = Instant::now() + 3 * REQUEST_TIMEOUT;
        while let Ok(Some(result)) = timeout_at(deadline, requests.join_next()).await {
            let Ok(Some(view)) = result else { continue };
            if view.has_quorum_of_several() {
                deadline = deadline.min(Instant::now() + STRAGGLER_TIMEOUT);
            }
            views.push(view);
        }
        Self::rank(views, cluster.addresses())
    }

    /// Waits for a response, and for the end of an election. There is at least one view, perhaps unconfirmed.
    ///
    /// # Errors
    /// If no node responds within the cluster's timeout, or if the request is refused.
    pub async fn of(cluster: &Cluster) -> CommandResult<Self> {
        let deadline = Instant::now() + cluster.timeout().min(ELECTION_MAX);
        loop {
            // This request is retried until some node responds. If none does, its error explains why.
            let first = cluster.send(&Request::get("/members")).await?.error_for_status()?;
            let mut survey = Self::once(cluster).await;
            survey.views.retain(|view| !view.json.is_null());
            if survey.confirmed().is_ok() {
                return Ok(survey);
            }
            if Instant::now() >= deadline {
                if survey.views.is_empty() {
                    let address = cluster.addresses()[0].clone();
                    survey.views.push(NodeView::new(address, first.body, false));
                }
                return Ok(survey);
            }
            sleep(RETRY_PAUSE).await;
        }
    }

    fn rank(all: Vec<NodeView>, addresses: &[String]) -> Self {
        let mut views = all.clone();
        views.sort_by_key(|view| {
            let position = addresses.iter().position(|address| *address == view.address);
            (Reverse((view.cluster_rank(&all), view.is_confirmed)), position)
        });
        let is_silent = |address: &&String| views.iter().all(|view| view.address != **address);
        let silent = addresses.iter().filter(is_silent).cloned().collect();
        Self { views, silent }
    }

    /// The most trustworthy response, even if it is unconfirmed.
    ///
    /// # Panics
    /// If there is no response, which only [`Survey::once`] allows.
    pub fn best(&self) -> &NodeView {
        &self.views[0]
    }

    /// The response that describes the cluster as it is now.
    ///
    /// # Errors
    /// Sentences that say why no response can be trusted.
    pub fn confirmed(&self) -> Result<&NodeView, String> {
        let Some(best) = self.views.first() else {
            return Err("No node responds.".to_owned());
        };
        let best_rank = best.cluster_rank(&self.views);
        let is_rival = |view: &&NodeView| {
            view.is_confirmed
                && !view.agrees_with(best)
                && (!best.is_confirmed || view.cluster_rank(&self.views) == best_rank)
        };
        if let Some(rival) = self.views.iter().skip(1).find(is_rival) {
            return Err(format!(
                "{} and {} belong to different clusters. Give only the addresses of one cluster.",
                best.address, rival.address
            ));
        }
        if !best.is_confirmed {
            let problems: Vec<String> = self.views.iter().map(NodeView::problem).collect();
            return Err(problems.join(" "));
        }
        Ok(best)
    }

    /// A client for requests that depend on a current member list. It tries the confirmed nodes first, and only uses
    /// nodes from the cluster of the [best response](Survey::best).
    pub fn client(&self, cluster: Cluster) -> Cluster {
        let same_cluster = self.views.iter().filter(|view| view.agrees_with(self.best()));
        let mut addresses: Vec<String> = same_cluster.map(|view| view.address.clone()).collect();
        if addresses.is_empty() {
            // All responding nodes are fenced or starting. Keep the given addresses, so that the user gets those nodes'
            // own errors.
            return cluster;
        }
        if !self.best().is_confirmed {
            addresses.extend(self.silent.iter().cloned());
        }
        cluster.with_addresses(addresses)
    }
}

/// Asks one node for the members; `None` if it does not respond.
async fn request_view(cluster: Cluster, address: String) -> Option<NodeView> {
    let wait = cluster.timeout().min(REQUEST_TIMEOUT);
    let reply = cluster.send_to(&address, &Request::get("/members"), wait).await.ok()?;
    let json = if reply.status == 200 { reply.body } else { Value::Null };
    let view = NodeView::new(address, json, false);
    // Without a leader, the read behind `/ready` would only time out, so it is skipped.
    let may_be_ready = view.members.leader.is_some() || view.members.system == "dynamo";
    if !view.is_serving() || !may_be_ready {
        return Some(view);
    }
    let ready = cluster.send_to(&view.address, &Request::get("/ready"), wait).await;
    let is_ready = ready.is_ok_and(|reply| reply.status == 200);
    // Request the members again: only a list fetched after the confirmed read includes all earlier changes.
    match cluster.send_to(&view.address, &Request::get("/members"), wait).await {
        Ok(reply) if reply.status == 200 => Some(NodeView::new(view.address, reply.body, is_ready)),
        _ => Some(view),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::{NodeView, Survey};

    /// The response of a node, given its cluster's id and the disk id of the cluster's founder.
    fn view(address: &str, cluster: &str, disk: &str, voters: usize, state: &str) -> NodeView {
        let bootstrap = json!({
            "founders": [{ "id": "1", "disk": disk }],
            "state": if state == "fenced" { "fenced" } else { "serving" },
        });
        let members = vec![json!({ "part": "voter" }); voters];
        let json = json!({ "cluster": cluster, "members": members, "bootstrap": bootstrap });
        NodeView::new(address.to_owned(), json, state == "ready")
    }

    fn choose(views: &[NodeView]) -> Result<String, String> {
        let addresses: Vec<String> = views.iter().map(|view| view.address.clone()).collect();
        Survey::rank(views.to_vec(), &addresses).confirmed().map(|view| view.address.clone())
    }

    #[test]
    fn a_confirmed_node_outranks_fenced_and_outdated_ones() {
        let healthy = view("healthy", "new", "a", 3, "ready");
        let fenced = view("fenced", "old", "b", 3, "fenced");
        let outdated = view("outdated", "old", "c", 3, "leaderless");
        let partitioned = view("partitioned", "new", "a", 3, "leaderless");
        let views = [fenced.clone(), outdated.clone(), outdated, partitioned, healthy];
        assert_eq!(choose(&views).unwrap(), "healthy");
        assert!(choose(&[fenced]).unwrap_err().contains("is fenced"));
    }

    #[test]
    fn an_erased_node_that_elected_itself_is_not_trusted_even_while_the_others_hold_an_election() {
        let erased = view("erased", "same", "new", 1, "ready");
        let member = |state| view("member", "same", "old", 2, state);
        assert_eq!(choose(&[erased.clone(), member("ready")]).unwrap(), "member");
        assert!(
            choose(&[erased.clone(), member("leaderless")])
                .unwrap_err()
                .contains("different clusters")
        );
        assert_eq!(choose(&[erased]).unwrap(), "erased");
    }

    #[test]
    fn a_tie_between_two_clusters_is_an_error() {
        let views = [view("one", "a", "a", 3, "ready"), view("other", "b", "b", 3, "ready")];
        assert!(choose(&views).unwrap_err().contains("different clusters"));
    }
}
