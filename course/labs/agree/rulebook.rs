//! The rulebook of the lab `agree`.

pub(crate) mod scenes;
pub(crate) mod workload;

use tester::rulebook::Rulebook;

pub(crate) const RULEBOOK: Rulebook = Rulebook {
    lab: "agree",
    rules: &[scenes::RULES],
    model: |_| None,
    workload: Some(workload::KIND),
    mixes_programs: false,
    scenes: scenes::SCENES,
    group: ("agree", "agree"),
    generator: None,
};
