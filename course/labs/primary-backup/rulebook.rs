//! The rulebook of the lab `primary-backup`.

pub(crate) mod model;
pub(crate) mod peers;
pub(crate) mod scenes;
pub(crate) mod workload;

use tester::{rulebook::Rulebook, scenes::Generator};

use crate::shared::store;

pub(crate) const RULEBOOK: Rulebook = Rulebook {
    lab: "primary-backup",
    rules: &[store::cluster::RULES, scenes::RULES],
    model: |at| Some(Box::new(model::Replica::new(at))),
    workload: Some(workload::KIND),
    mixes_programs: false,
    scenes: scenes::SCENES,
    group: ("store", "primary-backup"),
    generator: Some(Generator::of::<peers::Cluster>()),
};
