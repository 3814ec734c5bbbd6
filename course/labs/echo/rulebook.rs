//! The rulebook of the lab `echo`.

pub(crate) mod model;
pub(crate) mod scenes;

use tester::{rulebook::Rulebook, scenes::Generator};

pub(crate) const RULEBOOK: Rulebook = Rulebook {
    lab: "echo",
    rules: &[scenes::RULES],
    model: |_| Some(Box::new(model::Echo::default())),
    workload: None,
    mixes_programs: false,
    scenes: scenes::SCENES,
    group: ("echo", "replies"),
    generator: Some(Generator::of::<model::Senders>()),
};
