//! The rulebook of the lab `work-queue`.

pub(crate) mod model;
pub(crate) mod peers;
pub(crate) mod scenes;
pub(crate) mod workers;
pub(crate) mod workload;

use tester::{rulebook::Rulebook, scenes::Generator};

pub(crate) const RULEBOOK: Rulebook = Rulebook {
    lab: "work-queue",
    rules: &[workload::RULES],
    model: |_| Some(Box::new(model::Queue::default())),
    workload: Some(workload::KIND),
    mixes_programs: false,
    scenes: scenes::SCENES,
    group: ("work-queue", "leases"),
    generator: Some(Generator::of::<peers::Users<false>>()),
};
