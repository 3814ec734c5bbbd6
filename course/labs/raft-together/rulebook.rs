//! The rulebook of the lab `raft-together`. It has no rules or scenes of its own.

use node_tester::rulebook::Rulebook;

use crate::registry::raft_clients;

pub(crate) const RULEBOOK: Rulebook =
    Rulebook { lab: "raft-together", scenes: &[], ..raft_clients::RULEBOOK };
