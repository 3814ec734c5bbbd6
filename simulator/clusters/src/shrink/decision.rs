//! [`Decision`]: one override of a scenario, so that each can be undone alone.

use engine::Fault;

use crate::Scenario;

/// An override of a scenario.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Decision {
    /// A numeric setting.
    Number(&'static str),
    /// A kind of fault is skipped.
    SkipKind(Fault),
    /// Some of the skipped faults come after the last injected fault.
    SkipsAfterLast,
    /// One fault is skipped.
    SkipFault(u64),
    /// No faults are injected after a certain fault.
    LastFault,
}

impl Decision {
    /// All overrides of a scenario.
    pub(super) fn all(scenario: &Scenario) -> Vec<Self> {
        let numbers = scenario.overrides.keys().map(|name| Self::Number(name));
        let kinds = scenario.skipped_faults.kinds.iter().map(|kind| Self::SkipKind(*kind));
        let faults = scenario.skipped_faults.numbers.iter().map(|number| Self::SkipFault(*number));
        numbers
            .chain(kinds)
            .chain([Self::SkipsAfterLast])
            .chain(faults)
            .chain([Self::LastFault])
            .collect()
    }

    /// The scenario without this override. `None` if the scenario does not contain the override.
    pub(super) fn undone_in(self, scenario: &Scenario) -> Option<Scenario> {
        let mut other = scenario.clone();
        let skipped = &mut other.skipped_faults;
        match self {
            Self::Number(name) => drop(other.overrides.remove(name)),
            Self::SkipKind(kind) => drop(skipped.kinds.remove(&kind)),
            Self::SkipFault(number) => drop(skipped.numbers.remove(&number)),
            Self::LastFault => skipped.after = None,
            Self::SkipsAfterLast => {
                let last = skipped.after?;
                skipped.numbers.retain(|number| *number <= last);
            }
        }
        (other != *scenario).then_some(other)
    }
}

#[cfg(test)]
mod tests {
    use super::Decision;
    use crate::Scenario;

    #[test]
    fn every_decision_can_be_undone() {
        let text = "--seed 3 --nodes 5 --without pause --skip-faults 2,9 --max-faults 7";
        let mut scenario: Scenario = text.parse().expect("a scenario");
        for decision in Decision::all(&scenario) {
            // Fault 9 lies beyond `--max-faults`, so undoing `SkipsAfterLast` has already removed it.
            let other = decision.undone_in(&scenario);
            assert_eq!(other.is_none(), decision == Decision::SkipFault(9), "{decision:?}");
            scenario = other.unwrap_or(scenario);
        }
        assert_eq!(scenario, Scenario::from_seed(3));
    }
}
