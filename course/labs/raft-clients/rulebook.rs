//! The rulebook of the lab `raft-clients`.

pub(crate) mod scenes;

use node_tester::{rulebook::Rulebook, scenes::Generator};

use crate::shared::raft::{
    messages,
    model::{Level, Raft},
    peers::WithDisk,
    rules, workload,
};

pub(crate) const RULEBOOK: Rulebook = Rulebook {
    lab: "raft-clients",
    rules: &[rules::RULES],
    model: |at| Raft::create(Level::Clients, at),
    workload: Some(workload::KIND),
    mixes_programs: true,
    message_types: messages::TYPES,
    scenes: scenes::SCENES,
    group: ("raft", "clients"),
    generator: Some(Generator::of::<WithDisk>()),
};
