//! The rulebook of the lab `raft-disk`.

pub(crate) mod scenes;

use node_tester::{rulebook::Rulebook, scenes::Generator};

use crate::shared::raft::{
    messages,
    model::{Level, Raft},
    peers::WithDisk,
    rules, workload,
};

pub(crate) const RULEBOOK: Rulebook = Rulebook {
    lab: "raft-disk",
    rules: &[rules::RULES],
    model: |at| Raft::create(Level::Disk, at),
    workload: Some(workload::KIND),
    mixes_programs: true,
    message_types: messages::TYPES,
    scenes: scenes::SCENES,
    group: ("raft", "disk"),
    generator: Some(Generator::of::<WithDisk>()),
};
