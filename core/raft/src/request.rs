//! The requests that clients make.

use alloc::{collections::BTreeSet, vec::Vec};

use kernel::{
    Bytes, ClusterTime, DecodeError, FormatVersion, Index, Member, NodeId, Reader, Session, Wire,
    Writer,
};

/// A client's request, which any member accepts.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Request {
    /// Executes a command through the log. Ends with the state machine's response.
    Command {
        /// The command.
        data: Bytes,
        /// Makes a repeated command take effect once.
        session: Option<Session>,
    },
    /// Reads what is committed now. Ends with [`kernel::Effect::ReadReady`].
    Read,
    /// Changes the membership. Ends with the id of the entry that contains the change.
    ChangeMembership(MembershipChange),
    /// Transfers leadership to a voter: the given one, or the most up-to-date one.
    Transfer {
        /// The voter that should lead.
        to: Option<NodeId>,
    },
    /// Tells the group which format this node can read. Ends with the id of the entry that contains it.
    AnnounceFormat(FormatVersion),
    /// Asks the leader for the last entry on the disk of each voter. Ends with a response for [`decode_match_indexes`].
    /// It needs no format check: only systems that were added after this request use it, so all their members support
    /// it.
    MatchIndexes,
    /// Asks the leader whether cluster time stands still because nothing can be committed. Ends with a [`Stall`] if so,
    /// and otherwise with an empty response. The group's format must be at least [`READ_STALL_SINCE`].
    ReadStall,
}

/// The first format in which all members support [`Request::ReadStall`].
pub const READ_STALL_SINCE: FormatVersion = FormatVersion(17);

/// Where the log and the clock of the current leader have stopped.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Stall {
    /// The last committed entry.
    pub commit: Index,
    /// The cluster time at which the clock has stopped. So far, no entry that may still be committed has a later time.
    pub cluster_time: ClusterTime,
}

impl Wire for Stall {
    fn encode(&self, writer: &mut Writer) {
        self.commit.encode(writer);
        self.cluster_time.encode(writer);
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        Ok(Self { commit: Index::decode(reader)?, cluster_time: ClusterTime::decode(reader)? })
    }
}

/// The response to [`Request::MatchIndexes`]: the last entry on the disk of each voter.
///
/// # Errors
/// If it is malformed.
pub fn decode_match_indexes(response: Bytes) -> Result<Vec<Index>, DecodeError> {
    Reader::new(response).take_list()
}

/// A membership change (§6, thesis §4). It is a single step if at most one vote changes, and otherwise goes through a
/// joint configuration.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum MembershipChange {
    /// Adds a learner, or changes the addresses of one.
    AddLearner {
        /// The node.
        node: NodeId,
        /// Its name and addresses.
        member: Member,
    },
    /// Gives a vote to a learner that has caught up.
    Promote {
        /// The learner.
        node: NodeId,
        /// The voter that it replaces, if any.
        replacing: Option<NodeId>,
    },
    /// Removes a member.
    Remove {
        /// The member.
        node: NodeId,
    },
    /// Makes exactly these members voters. Other voters are removed.
    SetVoters(BTreeSet<NodeId>),
}

impl Request {
    /// About how many bytes of memory the request takes while it waits.
    #[must_use]
    pub fn size(&self) -> u64 {
        const OVERHEAD: u64 = 128;
        match self {
            Self::Command { data, .. } => OVERHEAD + data.len() as u64,
            Self::Read
            | Self::ChangeMembership(_)
            | Self::Transfer { .. }
            | Self::AnnounceFormat(_)
            | Self::MatchIndexes
            | Self::ReadStall => OVERHEAD,
        }
    }
}

impl Wire for Request {
    fn encode(&self, writer: &mut Writer) {
        match self {
            Self::Command { data, session } => {
                match session.and_then(|session| Some((session, session.fingerprint?))) {
                    None => {
                        writer.put_u8(1);
                        writer.put_option(session.as_ref());
                    }
                    Some((session, fingerprint)) => {
                        writer.put_u8(7);
                        session.encode(writer);
                        writer.put_u64(fingerprint);
                    }
                }
                writer.put_bytes(data);
            }
            Self::Read => writer.put_u8(2),
            Self::ChangeMembership(change) => {
                writer.put_u8(3);
                change.encode(writer);
            }
            Self::Transfer { to } => {
                writer.put_u8(4);
                writer.put_option(to.as_ref());
            }
            Self::AnnounceFormat(format) => {
                writer.put_u8(5);
                format.encode(writer);
            }
            Self::MatchIndexes => writer.put_u8(6),
            Self::ReadStall => writer.put_u8(8),
        }
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        Ok(match reader.take_u8()? {
            1 => {
                let session = reader.take_option()?;
                Self::Command { data: reader.take_bytes()?, session }
            }
            2 => Self::Read,
            3 => Self::ChangeMembership(MembershipChange::decode(reader)?),
            4 => Self::Transfer { to: reader.take_option()? },
            5 => Self::AnnounceFormat(FormatVersion::decode(reader)?),
            6 => Self::MatchIndexes,
            7 => {
                let session = Session::decode(reader)?;
                let session = Session { fingerprint: Some(reader.take_u64()?), ..session };
                Self::Command { data: reader.take_bytes()?, session: Some(session) }
            }
            8 => Self::ReadStall,
            _ => return Err(DecodeError("a request kind from 1 to 8")),
        })
    }
}

impl Wire for MembershipChange {
    fn encode(&self, writer: &mut Writer) {
        match self {
            Self::AddLearner { node, member } => {
                writer.put_u8(1);
                node.encode(writer);
                member.encode(writer);
            }
            Self::Promote { node, replacing } => {
                writer.put_u8(2);
                node.encode(writer);
                writer.put_option(replacing.as_ref());
            }
            Self::Remove { node } => {
                writer.put_u8(3);
                node.encode(writer);
            }
            Self::SetVoters(voters) => {
                writer.put_u8(4);
                writer.put_count(voters.len());
                for voter in voters {
                    voter.encode(writer);
                }
            }
        }
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        Ok(match reader.take_u8()? {
            1 => {
                Self::AddLearner { node: NodeId::decode(reader)?, member: Member::decode(reader)? }
            }
            2 => Self::Promote { node: NodeId::decode(reader)?, replacing: reader.take_option()? },
            3 => Self::Remove { node: NodeId::decode(reader)? },
            4 => Self::SetVoters(reader.take_list::<NodeId>()?.into_iter().collect()),
            _ => return Err(DecodeError("a change kind from 1 to 4")),
        })
    }
}
