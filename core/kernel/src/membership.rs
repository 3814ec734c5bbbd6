//! The membership of a group: its voters, its learners, and the old voters during a joint change.

use alloc::{collections::BTreeMap, collections::BTreeSet, string::String, vec::Vec};

use crate::{
    codec::{DecodeError, Reader, Wire, Writer},
    ids::{DiskId, NodeId},
};

/// A member's name and addresses.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Member {
    /// The name for people, such as `node1`.
    pub name: String,
    /// The `host:port` for other members.
    pub peer_address: String,
    /// The `host:port` for clients.
    pub client_address: String,
    /// The id of the member's data folder; 0 if it is not known yet.
    pub disk: DiskId,
}

/// The configuration of a group (§6, thesis §4). It follows from the snapshot and the log alone.
///
/// While `outgoing` is not empty, the configuration is joint: every decision needs a majority of `voters` and a
/// majority of `outgoing`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Membership {
    /// All members by id: the voters, the outgoing voters and the learners.
    pub members: BTreeMap<NodeId, Member>,
    /// The members that vote.
    pub voters: BTreeSet<NodeId>,
    /// The old voters, during a joint change.
    pub outgoing: BTreeSet<NodeId>,
    /// The members that receive the log without a vote.
    pub learners: BTreeSet<NodeId>,
}

impl Membership {
    /// A configuration in which all of `members` vote.
    #[must_use]
    pub fn of_voters(members: BTreeMap<NodeId, Member>) -> Self {
        let voters = members.keys().copied().collect();
        Self { members, voters, ..Self::default() }
    }

    /// True during a joint change from `outgoing` to `voters`.
    #[must_use]
    pub fn is_joint(&self) -> bool {
        !self.outgoing.is_empty()
    }

    /// True if `node` votes, in either half of a joint configuration.
    #[must_use]
    pub fn is_voter(&self, node: NodeId) -> bool {
        self.voters.contains(&node) || self.outgoing.contains(&node)
    }

    /// True if `node` is a member and receives the log.
    #[must_use]
    pub fn contains(&self, node: NodeId) -> bool {
        self.members.contains_key(&node)
    }

    /// True if both have the same voters and learners, whatever their addresses.
    #[must_use]
    pub fn has_same_members(&self, other: &Self) -> bool {
        [&self.voters, &self.outgoing, &self.learners]
            == [&other.voters, &other.outgoing, &other.learners]
    }

    /// Asserts the invariants of a configuration.
    ///
    /// # Panics
    /// If a member is neither a voter nor a learner, if a voter or learner is not a member, or if a learner is also a
    /// voter.
    pub fn check(&self) {
        for node in self.members.keys() {
            assert!(
                self.is_voter(*node) || self.learners.contains(node),
                "member {node} is neither a voter nor a learner"
            );
        }
        for node in self.voters.iter().chain(&self.outgoing).chain(&self.learners) {
            assert!(
                self.members.contains_key(node),
                "{node} is a voter or learner but not a member"
            );
        }
        assert!(self.learners.iter().all(|node| !self.is_voter(*node)), "a learner is not a voter");
    }
}

impl Wire for Member {
    fn encode(&self, writer: &mut Writer) {
        writer.put_bytes(self.name.as_bytes());
        writer.put_bytes(self.peer_address.as_bytes());
        writer.put_bytes(self.client_address.as_bytes());
        self.disk.encode(writer);
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        Ok(Self {
            name: reader.take_string()?,
            peer_address: reader.take_string()?,
            client_address: reader.take_string()?,
            disk: DiskId::decode(reader)?,
        })
    }
}

impl Wire for Membership {
    fn encode(&self, writer: &mut Writer) {
        writer.put_count(self.members.len());
        for (node, member) in &self.members {
            node.encode(writer);
            member.encode(writer);
        }
        for nodes in [&self.voters, &self.outgoing, &self.learners] {
            writer.put_list(&nodes.iter().copied().collect::<Vec<_>>());
        }
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        let count = reader.take_u32()?;
        let mut members = BTreeMap::new();
        for _ in 0..count {
            let node = NodeId::decode(reader)?;
            members.insert(node, Member::decode(reader)?);
        }
        let mut nodes = || -> Result<BTreeSet<NodeId>, DecodeError> {
            Ok(reader.take_list::<NodeId>()?.into_iter().collect())
        };
        Ok(Self { members, voters: nodes()?, outgoing: nodes()?, learners: nodes()? })
    }
}
