//! The rulebook of the lab `quorums`.

pub(crate) mod model;
pub(crate) mod peers;
pub(crate) mod replicas;
pub(crate) mod scenes;
pub(crate) mod workload;

use tester::{rulebook::Rulebook, scenes::Generator};

use crate::shared::store;

pub(crate) const RULEBOOK: Rulebook = Rulebook {
    lab: "quorums",
    rules: &[store::cluster::RULES, scenes::RULES],
    model: |at| (at.names.len() > 1).then(|| Box::new(model::Node::default()) as _),
    workload: Some(workload::KIND),
    mixes_programs: false,
    scenes: scenes::SCENES,
    group: ("store", "quorums"),
    generator: Some(Generator::of::<peers::Cluster>()),
};
