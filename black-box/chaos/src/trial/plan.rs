//! [`Plan`]: which episodes of a scenario can be played, and why its other faults cannot be injected.

use crate::{FaultKind, scenarios::Episode};

/// Why a kind of fault cannot be injected.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Obstacle {
    NotListed,
    TooFewNodes,
    NoTraffic,
    /// The operating system does not support the fault, for the given reason.
    Unsupported(&'static str),
}

impl Obstacle {
    pub(super) const fn reason(self) -> &'static str {
        match self {
            Self::NotListed => "`faults` does not list it",
            Self::TooFewNodes => "it needs more nodes",
            Self::NoTraffic => "no traffic between the nodes was seen",
            Self::Unsupported(reason) => reason,
        }
    }
}

pub(super) struct Plan {
    /// The episodes that can be played.
    pub(super) episodes: Vec<Episode>,
    /// The scenario's kinds of faults that none of these episodes injects.
    pub(super) omitted: Vec<(FaultKind, Obstacle)>,
}

impl Plan {
    pub(super) fn new(
        all: &[Episode],
        node_count: usize,
        obstacle: impl Fn(FaultKind) -> Option<Obstacle>,
    ) -> Self {
        let is_possible = |episode: &Episode| {
            episode.nodes_min <= node_count
                && episode.needs.iter().all(|kind| obstacle(*kind).is_none())
        };
        let episodes: Vec<Episode> =
            all.iter().filter(|episode| is_possible(episode)).cloned().collect();

        // Each kind has an episode that needs no other kind, so without an obstacle of its own it lacks nodes.
        let omitted = FaultKind::ALL
            .into_iter()
            .filter(|kind| is_needed(all, *kind) && !is_needed(&episodes, *kind))
            .map(|kind| (kind, obstacle(kind).unwrap_or(Obstacle::TooFewNodes)))
            .collect();
        Self { episodes, omitted }
    }

    /// Explains why the random scenario has no episode. Only the faults that the configuration asks for matter.
    pub(super) fn explain_lack_of_episodes(&self) -> String {
        let wanted = self.omitted.iter().filter(|(_, obstacle)| *obstacle != Obstacle::NotListed);
        let reasons: Vec<String> =
            wanted.map(|(kind, obstacle)| describe_omission(*kind, *obstacle)).collect();
        if reasons.is_empty() { "`faults` is empty".to_owned() } else { reasons.join("; ") }
    }
}

/// True if one of the episodes injects this kind of fault.
pub(super) fn is_needed(episodes: &[Episode], kind: FaultKind) -> bool {
    episodes.iter().any(|episode| episode.needs.contains(&kind))
}

pub(super) fn describe_omission(kind: FaultKind, obstacle: Obstacle) -> String {
    format!("the fault `{}` was not injected: {}", kind.name(), obstacle.reason())
}

#[cfg(test)]
mod tests {
    use kernel::Rng;

    use super::{FaultKind, Obstacle, Plan, is_needed};
    use crate::Scenario;

    fn plan_random(node_count: usize, listed: &[FaultKind]) -> Plan {
        let obstacle = |kind| (!listed.contains(&kind)).then_some(Obstacle::NotListed);
        Plan::new(
            &Scenario::Random.episodes(&FaultKind::ALL, &mut Rng::new(1)),
            node_count,
            obstacle,
        )
    }

    #[test]
    fn a_single_node_can_be_paused() {
        assert!(is_needed(&plan_random(1, &[FaultKind::Pause]).episodes, FaultKind::Pause));
    }

    #[test]
    fn three_nodes_are_enough_for_each_kind_of_fault_alone() {
        for kind in FaultKind::ALL {
            assert!(is_needed(&plan_random(3, &[kind]).episodes, kind), "{kind:?}");
        }
    }

    #[test]
    fn a_skipped_random_scenario_is_explained_in_terms_of_the_listed_faults_only() {
        for node_count in [1, 2] {
            assert_eq!(
                plan_random(node_count, &[FaultKind::Partition]).explain_lack_of_episodes(),
                "the fault `partition` was not injected: it needs more nodes"
            );
        }
        assert_eq!(plan_random(3, &[]).explain_lack_of_episodes(), "`faults` is empty");
    }
}
