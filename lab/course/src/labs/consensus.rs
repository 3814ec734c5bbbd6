//! The labs that build agreement and Raft.

use super::raft;
use crate::Lab;

pub(super) const LABS: &[Lab] =
    &[raft::VOTE, raft::LOG, raft::LEADERS, raft::DISK, raft::CLIENTS, raft::TOGETHER];
