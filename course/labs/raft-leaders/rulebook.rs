//! The rulebook of the lab `raft-leaders`.

pub(crate) mod scenes;

use node_tester::{rulebook::Rulebook, scenes::Generator};

use crate::shared::raft::{
    messages,
    model::{Level, Raft},
    peers::WithoutDisk,
    rules, workload,
};

pub(crate) const RULEBOOK: Rulebook = Rulebook {
    lab: "raft-leaders",
    rules: &[rules::RULES],
    model: |at| Raft::create(Level::Leaders, at),
    workload: Some(workload::KIND),
    mixes_programs: true,
    message_types: messages::TYPES,
    scenes: scenes::SCENES,
    group: ("raft", "leaders"),
    generator: Some(Generator::of::<WithoutDisk>()),
};
