//! [`ClusterState`]: what all nodes store about the cluster. It spreads by gossip, and states can be joined in any
//! order, so nobody needs to lead.

use alloc::{collections::BTreeMap, vec::Vec};

use bytes::Bytes;
use kernel::{DecodeError, Member, NodeId, Reader, Wire, Writer, tables::pair_hash};

use crate::{
    layout::Layout,
    notes::{Note, Notes},
};

/// The members, the layout of the ring and the settings of buckets.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ClusterState {
    /// All nodes that are or were members.
    pub members: BTreeMap<NodeId, MemberRow>,
    /// The layout with the highest version that this node has received.
    pub layout: Layout,
    /// The buckets whose settings were changed.
    pub buckets: BTreeMap<Bytes, BucketRow>,
    /// The formats and checkpoints of the members. A node keeps them apart from the rest, because they change often.
    pub notes: Notes,
}

/// What all nodes store about a member. The highest version wins.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MemberRow {
    /// The node.
    pub node: NodeId,
    /// How often this row has changed.
    pub version: u64,
    /// The state of the member.
    pub state: MemberState,
    /// Its name and addresses.
    pub member: Member,
}

/// Whether a node should be part of the ring. The layout is then changed to match.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum MemberState {
    /// The node is part of the ring, or joins it.
    Active,
    /// The node is leaving the ring, and hands its data off to other nodes.
    Leaving,
    /// The node has left, or was removed. It never returns under this id.
    Removed,
}

/// The settings of a bucket. The highest version wins.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct BucketRow {
    /// How often this row has changed.
    pub version: u64,
    /// True if only the last of several concurrent writes is kept. Otherwise all of them are kept as siblings.
    pub is_last_write_wins: bool,
}

impl ClusterState {
    /// Merges another state into this state, except for its notes. True if anything changed.
    pub(crate) fn join(&mut self, other: Self) -> bool {
        let mut has_changed = false;
        for (node, row) in other.members {
            if self.members.get(&node).is_none_or(|known| row.replaces(known)) {
                self.members.insert(node, row);
                has_changed = true;
            }
        }
        for (bucket, row) in other.buckets {
            if self.buckets.get(&bucket).is_none_or(|known| row > *known) {
                self.buckets.insert(bucket, row);
                has_changed = true;
            }
        }
        if other.layout > self.layout {
            assert!(
                other.layout.version >= self.layout.version,
                "the layout never takes a step back"
            );
            self.layout = other.layout;
            has_changed = true;
        }
        has_changed
    }

    /// The members whose state is `state`, ascending.
    pub(crate) fn members_in(&self, state: MemberState) -> impl Iterator<Item = NodeId> {
        self.members.values().filter(move |row| row.state == state).map(|row| row.node)
    }

    /// A hash of the members. Equal members have equal hashes. Founding members whose rows never changed are hashed
    /// without their addresses, which may differ from node to node.
    pub(crate) fn members_hash(&self) -> u128 {
        let mut writer = Writer::default();
        for row in self.members.values() {
            if row.version == 0 {
                MemberRow { member: Member::default(), ..row.clone() }.encode(&mut writer);
            } else {
                row.encode(&mut writer);
            }
        }
        pair_hash(&[], writer.as_slice())
    }
}

impl MemberRow {
    /// True if this row replaces `other`. Two different rows with the same version come from concurrent requests, and
    /// all nodes must choose the same winner. Version 0 is the row that each node was started with. A node keeps its
    /// own version 0 rows, since other nodes may reach the member at a different address.
    fn replaces(&self, other: &Self) -> bool {
        let order = |row: &Self| (row.version, row.state);
        order(self) > order(other)
            || (order(self) == order(other)
                && self.version > 0
                && self.member != other.member
                && self.member.to_bytes() > other.member.to_bytes())
    }
}

impl Wire for MemberRow {
    fn encode(&self, writer: &mut Writer) {
        self.node.encode(writer);
        writer.put_u64(self.version);
        writer.put_u8(match self.state {
            MemberState::Active => 1,
            MemberState::Removed => 2,
            MemberState::Leaving => 3,
        });
        self.member.encode(writer);
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        let node = NodeId::decode(reader)?;
        let version = reader.take_u64()?;
        let state = match reader.take_u8()? {
            1 => MemberState::Active,
            2 => MemberState::Removed,
            3 => MemberState::Leaving,
            _ => return Err(DecodeError("a state of a member from 1 to 3")),
        };
        Ok(Self { node, version, state, member: Member::decode(reader)? })
    }
}

impl Wire for ClusterState {
    fn encode(&self, writer: &mut Writer) {
        writer.put_count(self.members.len());
        self.members.values().for_each(|row| row.encode(writer));
        self.layout.encode(writer);
        writer.put_count(self.buckets.len() + self.notes.iter().len());
        for (note, number) in self.notes.iter() {
            writer.put_bytes(&note.bucket());
            writer.put_u64(number);
            writer.put_u8(0);
        }
        for (bucket, row) in &self.buckets {
            writer.put_bytes(bucket);
            writer.put_u64(row.version);
            writer.put_u8(u8::from(row.is_last_write_wins));
        }
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        let members: Vec<MemberRow> = reader.take_list()?;
        let layout = Layout::decode(reader)?;
        let mut buckets = BTreeMap::new();
        let mut notes = Notes::default();
        for _ in 0..reader.take_u32()? {
            let bucket = reader.take_bytes()?;
            let version = reader.take_u64()?;
            let is_last_write_wins = reader.take_u8()? == 1;
            if let Some(note) = Note::of_bucket(&bucket) {
                notes.raise(note, version);
            } else {
                buckets.insert(bucket, BucketRow { version, is_last_write_wins });
            }
        }
        Ok(Self {
            members: members.into_iter().map(|row| (row.node, row)).collect(),
            layout,
            buckets,
            notes,
        })
    }
}

#[cfg(test)]
mod tests {
    use alloc::collections::BTreeMap;

    use bytes::Bytes;
    use kernel::{Member, NodeId, Wire};

    use super::{BucketRow, ClusterState, MemberRow, MemberState, Note};

    fn state(version: u64, state: MemberState, name: &str) -> ClusterState {
        let member = Member { name: name.into(), ..Member::default() };
        let row = MemberRow { node: NodeId(1), version, state, member };
        ClusterState { members: BTreeMap::from([(NodeId(1), row)]), ..ClusterState::default() }
    }

    #[test]
    fn two_nodes_that_changed_a_member_at_once_agree() {
        let rows = [
            state(1, MemberState::Active, "a"),
            state(1, MemberState::Active, "b"),
            state(1, MemberState::Leaving, "a"),
            state(0, MemberState::Removed, "c"),
        ];
        for (left, right) in
            rows.iter().flat_map(|left| rows.iter().map(move |right| (left, right)))
        {
            let mut one = left.clone();
            let mut other = right.clone();
            one.join(right.clone());
            other.join(left.clone());
            assert_eq!(one, other);
            assert!(!one.join(other), "nothing is new");
        }
    }

    #[test]
    fn nodes_may_disagree_about_the_addresses_of_the_initial_members() {
        let mut one = state(0, MemberState::Active, "a");
        let other = state(0, MemberState::Active, "b");
        assert!(!one.join(other.clone()));
        assert_ne!(one, other);
        assert_eq!(one.members_hash(), other.members_hash());
    }

    #[test]
    fn a_state_survives_its_encoding() {
        let mut state = state(3, MemberState::Leaving, "node1");
        let row = BucketRow { version: 1, is_last_write_wins: true };
        state.buckets.insert(Bytes::from_static(b"sessions"), row);
        for note in [Note::CommonFormat, Note::Format(NodeId(7)), Note::Checkpoint(NodeId(7))] {
            state.notes.raise(note, 10);
        }
        assert_eq!(ClusterState::from_bytes(state.to_bytes()), Ok(state));
    }
}
