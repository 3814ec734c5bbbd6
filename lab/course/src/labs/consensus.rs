//! The labs that build agreement and Raft.

use crate::Lab;

pub(super) const LABS: &[Lab] = &[];
