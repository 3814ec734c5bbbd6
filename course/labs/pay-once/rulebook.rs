//! The rulebook of the lab `pay-once`.

pub(crate) mod model;
pub(crate) mod peers;
pub(crate) mod scenes;
pub(crate) mod workload;

use tester::{rulebook::Rulebook, scenes::Generator};

pub(crate) const RULEBOOK: Rulebook = Rulebook {
    lab: "pay-once",
    rules: &[scenes::RULES, workload::RULES],
    model: |_| Some(Box::new(model::Account::default())),
    workload: Some(workload::KIND),
    mixes_programs: false,
    scenes: scenes::SCENES,
    group: ("pay-once", "copies"),
    generator: Some(Generator::of::<peers::Payers>()),
};
