//! The service Cluster: the members.
//!
//! A new member is a learner: it receives the log without a vote. It becomes a voter once it has started and caught up,
//! by itself or by a promotion.

use std::{borrow::Cow, net::Ipv6Addr};

use ::etcd_messages::etcdserverpb::{
    Member, MemberAddRequest, MemberAddResponse, MemberListRequest, MemberListResponse,
    MemberPromoteRequest, MemberPromoteResponse, MemberRemoveRequest, MemberRemoveResponse,
    MemberUpdateRequest, MemberUpdateResponse, ResponseHeader,
};
use kernel::{Membership, NodeId};
use raft::MembershipChange;
use tonic::Status;
use xxhash_rust::xxh3::xxh3_64;

use super::{EtcdService, errors};

impl EtcdService {
    pub(crate) async fn member_add(
        &self,
        request: MemberAddRequest,
    ) -> Result<MemberAddResponse, Status> {
        self.prepare_change().await?;
        let peer_address = parse_peer_urls(&request.peer_urls)?;
        let membership = self.membership();
        if membership.members.values().any(|member| member.peer_address == peer_address) {
            return Err(Status::failed_precondition("etcdserver: Peer URLs already exists"));
        }
        let node =
            NodeId(xxh3_64(format!("{}/{peer_address}", self.node_server.cluster).as_bytes()));
        let member = kernel::Member { peer_address, ..kernel::Member::default() };
        self.change_membership(MembershipChange::AddLearner { node, member: member.clone() })
            .await?;
        let mut members = self.members();
        let added = self.etcd_member(node, &member, true);
        if !members.iter().any(|member| member.id == node.0) {
            members.push(added.clone());
        }
        let header = self.cluster_header();
        Ok(MemberAddResponse { header, member: Some(added), members })
    }

    pub(crate) async fn member_remove(
        &self,
        request: MemberRemoveRequest,
    ) -> Result<MemberRemoveResponse, Status> {
        self.prepare_change().await?;
        let node = self.find_member(request.id)?;
        self.change_membership(MembershipChange::Remove { node }).await?;
        let mut members = self.members();
        members.retain(|member| member.id != node.0);
        Ok(MemberRemoveResponse { header: self.cluster_header(), members })
    }

    pub(crate) async fn member_update(
        &self,
        request: MemberUpdateRequest,
    ) -> Result<MemberUpdateResponse, Status> {
        self.prepare_change().await?;
        let node = self.find_member(request.id)?;
        let peer_address = parse_peer_urls(&request.peer_urls)?;
        let current = self.membership().members.get(&node).cloned().unwrap_or_default();
        if current.peer_address != peer_address {
            let member = kernel::Member { peer_address, ..current };
            self.change_membership(MembershipChange::AddLearner { node, member }).await?;
        }
        let header = self.cluster_header();
        let members = self.members();
        Ok(MemberUpdateResponse { header, members })
    }

    pub(crate) async fn member_list(
        &self,
        request: MemberListRequest,
    ) -> Result<MemberListResponse, Status> {
        self.check_membership()?;
        if request.linearizable {
            self.read_view(false).await?;
        }
        let header = self.cluster_header();
        let members = self.members();
        Ok(MemberListResponse { header, members })
    }

    pub(crate) async fn member_promote(
        &self,
        request: MemberPromoteRequest,
    ) -> Result<MemberPromoteResponse, Status> {
        self.prepare_change().await?;
        let node = self.find_member(request.id)?;
        if self.membership().is_voter(node) {
            return Err(Status::failed_precondition(
                "etcdserver: can only promote a learner member",
            ));
        }
        self.change_membership(MembershipChange::Promote { node, replacing: None }).await?;
        let mut members = self.members();
        for member in &mut members {
            member.is_learner &= member.id != node.0;
        }
        Ok(MemberPromoteResponse { header: self.cluster_header(), members })
    }

    /// Refuses to describe the cluster if this node no longer belongs to it. In etcd, such a member stops. A member
    /// that only lacks a leader responds with what it has stored, also as in etcd.
    pub(crate) fn check_membership(&self) -> Result<(), Status> {
        match self.node_server.permanent_isolation() {
            Some(isolation) => Err(Status::unavailable(isolation.problem("This node"))),
            None => Ok(()),
        }
    }

    /// Checks the caller's permission, and brings this node's list of members up to date. An outdated list could
    /// produce a final error such as "member not found", after which the client would not try another node.
    async fn prepare_change(&self) -> Result<(), Status> {
        self.require_operator().await?;
        self.read_view(false).await.map(drop)
    }

    async fn change_membership(&self, change: MembershipChange) -> Result<(), Status> {
        let request = raft::Request::ChangeMembership(change);
        self.node_server.node.request(request).await.map_err(errors::write_error)?;
        Ok(())
    }

    fn membership(&self) -> Membership {
        self.node_server.node.status().membership.clone()
    }

    fn members(&self) -> Vec<Member> {
        let membership = self.membership();
        let is_learner = |node: &NodeId| membership.learners.contains(node);
        let members = membership.members.iter();
        members.map(|(node, member)| self.etcd_member(*node, member, is_learner(node))).collect()
    }

    fn find_member(&self, id: u64) -> Result<NodeId, Status> {
        let node = NodeId(id);
        if self.membership().contains(node) {
            return Ok(node);
        }
        Err(Status::not_found("etcdserver: member not found"))
    }

    /// A member with its URLs. Nodes use TLS among each other if they use it with clients.
    fn etcd_member(&self, node: NodeId, member: &kernel::Member, is_learner: bool) -> Member {
        let scheme = if self.node_server.speaks_tls() { "https" } else { "http" };
        let urls = |address: &str| match address {
            "" => vec![],
            address => vec![format!("{scheme}://{}", with_brackets(address))],
        };
        Member {
            id: node.0,
            name: member.name.clone(),
            peer_urls: urls(&member.peer_address),
            client_urls: urls(&member.client_address),
            is_learner,
        }
    }

    /// As in etcd, the responses of this service have no revision.
    fn cluster_header(&self) -> Option<ResponseHeader> {
        self.header(0)
    }
}

/// Adds the brackets of an IPv6 address. Nodes of earlier versions may have stored theirs without them.
fn with_brackets(address: &str) -> Cow<'_, str> {
    match address.rsplit_once(':') {
        Some((host, port)) if host.parse::<Ipv6Addr>().is_ok() => format!("[{host}]:{port}").into(),
        _ => address.into(),
    }
}

/// The address `host:port` of the only URL.
fn parse_peer_urls(urls: &[String]) -> Result<String, Status> {
    let invalid = || Status::invalid_argument("etcdserver: given member URLs are invalid");
    let [url] = urls else {
        return Err(invalid());
    };
    let address = url.strip_prefix("http://").or_else(|| url.strip_prefix("https://"));
    let address = address.ok_or_else(invalid)?.trim_end_matches('/');
    let port = address.rsplit_once(':').filter(|(host, _)| !host.is_empty());
    match port.and_then(|(_, port)| port.parse::<u16>().ok()) {
        Some(port) if port > 0 => Ok(address.to_owned()),
        _ => Err(invalid()),
    }
}

#[cfg(test)]
mod tests {
    use super::with_brackets;

    #[test]
    fn an_ipv6_address_has_brackets_in_a_url() {
        assert_eq!(with_brackets("::1:3000"), "[::1]:3000");
        for address in ["[::1]:3000", "127.0.0.1:3000", "node1:3000"] {
            assert_eq!(with_brackets(address), address);
        }
    }
}
