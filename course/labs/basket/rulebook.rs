//! The rulebook of the lab `basket`.

pub(crate) mod peers;
pub(crate) mod scenes;
pub(crate) mod workload;

use tester::{rulebook::Rulebook, scenes::Generator};

use crate::shared::store;

pub(crate) const RULEBOOK: Rulebook = Rulebook {
    lab: "basket",
    rules: &[store::cluster::RULES, scenes::RULES],
    model: |_| None,
    workload: Some(workload::KIND),
    mixes_programs: false,
    scenes: scenes::SCENES,
    group: ("store", "basket"),
    generator: Some(Generator::of::<peers::Shoppers>()),
};
