//! The rulebook of the lab `shards`.

pub(crate) mod model;
pub(crate) mod peers;
pub(crate) mod scenes;
pub(crate) mod workload;

use tester::{rulebook::Rulebook, scenes::Generator};

use crate::shared::store;

pub(crate) const RULEBOOK: Rulebook = Rulebook {
    lab: "shards",
    rules: &[store::cluster::RULES, scenes::RULES],
    model: |_| Some(Box::new(model::Shard::default())),
    workload: Some(workload::KIND),
    mixes_programs: false,
    scenes: scenes::SCENES,
    group: ("store", "shards"),
    generator: Some(Generator::of::<peers::Cluster>()),
};
