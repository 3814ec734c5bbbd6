//! [`AdminRequest`]: what an operator asks of the cluster. Any node accepts it, and gossip spreads the decision.

use bytes::Bytes;
use kernel::{DecodeError, Member, NodeId, Reader, Wire, Writer};

/// A change of the members or of a bucket.
///
/// The response is an empty [`Response::Done`](crate::Response::Done) once the decision is on the disk of the node that
/// received the request. Keys move afterwards: [`Status::movement`](crate::Status::movement) shows the progress.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum AdminRequest {
    /// Adds a node. The node must have been started with an empty disk, and its [`Boot`](crate::Boot) must list the
    /// cluster's members but not the node itself.
    Join {
        /// The new node. The id of a removed node cannot be used again.
        node: NodeId,
        /// Its name and addresses.
        member: Member,
    },
    /// Makes a node leave. The node hands its data off to other nodes, so it must keep running until its
    /// [`Status::has_left`](crate::Status::has_left) is true.
    Leave {
        /// The node.
        node: NodeId,
    },
    /// Removes a node that has stopped and will not return. Data that was stored only on this node is lost.
    Remove {
        /// The node.
        node: NodeId,
    },
    /// Removes a node that has stopped and will not return, and adds its replacement. Keys move only once.
    Replace {
        /// The node to remove.
        node: NodeId,
        /// The new node, as for `Join`.
        by: NodeId,
        /// The name and addresses of the new node.
        member: Member,
    },
    /// Changes the setting of a bucket. A bucket consists of all keys whose names begin with the bucket's name and a
    /// slash.
    SetBucket {
        /// The name of the bucket, without the slash.
        bucket: Bytes,
        /// True if only the last of several concurrent writes is kept.
        is_last_write_wins: bool,
    },
}

impl Wire for AdminRequest {
    fn encode(&self, writer: &mut Writer) {
        match self {
            Self::Join { node, member } => {
                writer.put_u8(1);
                node.encode(writer);
                member.encode(writer);
            }
            Self::Leave { node } => {
                writer.put_u8(2);
                node.encode(writer);
            }
            Self::Remove { node } => {
                writer.put_u8(3);
                node.encode(writer);
            }
            Self::Replace { node, by, member } => {
                writer.put_u8(4);
                node.encode(writer);
                by.encode(writer);
                member.encode(writer);
            }
            Self::SetBucket { bucket, is_last_write_wins } => {
                writer.put_u8(5);
                writer.put_bytes(bucket);
                writer.put_u8(u8::from(*is_last_write_wins));
            }
        }
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        Ok(match reader.take_u8()? {
            1 => Self::Join { node: NodeId::decode(reader)?, member: Member::decode(reader)? },
            2 => Self::Leave { node: NodeId::decode(reader)? },
            3 => Self::Remove { node: NodeId::decode(reader)? },
            4 => Self::Replace {
                node: NodeId::decode(reader)?,
                by: NodeId::decode(reader)?,
                member: Member::decode(reader)?,
            },
            5 => Self::SetBucket {
                bucket: reader.take_bytes()?,
                is_last_write_wins: reader.take_u8()? == 1,
            },
            _ => return Err(DecodeError("a kind of administration from 1 to 5")),
        })
    }
}
