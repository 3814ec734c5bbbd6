//! [`Leadership`]: which node claimed to lead in which epoch, and when. A story shows this before the traffic, in
//! which competing leaders are hard to spot.

use std::time::Duration;

use chaos::node_name;
use node_tester::{language::Language, translate};

use super::{StageRun, log::GAP};

/// How many claims a story shows.
const SHOWN_CLAIMS_MAX: usize = 8;

/// The claims to leadership that the check has seen in one cluster.
#[derive(Default)]
pub(super) struct Leadership {
    /// Ordered by when they were last seen.
    claims: Vec<Claim>,
}

/// A node's claim to be the leader of an epoch. The times count from the start of the cluster.
struct Claim {
    node: usize,
    epoch: u64,
    first_seen: Duration,
    last_seen: Duration,
}

impl StageRun<'_> {
    /// Records that a node has just reported itself as the leader of `epoch`.
    pub(crate) fn record_leader(&self, node: usize, epoch: u64) {
        let mut state = self.state();
        let now = state.began.elapsed();
        state.leadership.record(node, epoch, now);
    }
}

impl Leadership {
    fn record(&mut self, node: usize, epoch: u64, now: Duration) {
        let known = self.claims.iter().position(|claim| claim.node == node && claim.epoch == epoch);
        let first_seen = match known {
            Some(index) => self.claims.remove(index).first_seen,
            None => now,
        };
        self.claims.push(Claim { node, epoch, first_seen, last_seen: now });
    }

    /// Formats one line for each recent claim. Returns no lines if the leader and its epoch have never changed.
    pub(super) fn lines(&self, language: Language) -> Vec<String> {
        let mut lines = Vec::new();
        if self.claims.len() < 2 {
            return lines;
        }

        // Select by the last sighting, so that an old leader that never steps down is not omitted.
        let omitted_count = self.claims.len().saturating_sub(SHOWN_CLAIMS_MAX);
        let mut shown = Vec::from_iter(&self.claims[omitted_count..]);
        shown.sort_by_key(|claim| claim.first_seen);

        if omitted_count > 0 {
            lines.push(GAP.to_owned());
        }
        for claim in shown {
            let conflict = self.describe_conflict(claim, language).unwrap_or_default();
            lines.push(claim.describe(language) + &conflict);
        }
        lines
    }

    /// Names another node that claimed the same epoch, or that claimed a later epoch before `claim` was last seen.
    fn describe_conflict(&self, claim: &Claim, language: Language) -> Option<String> {
        let mut rivals = self.claims.iter().rev().filter(|other| other.node != claim.node);
        if let Some(rival) = rivals.clone().find(|other| other.epoch == claim.epoch) {
            let name = node_name(rival.node);
            return Some(translate!(
                language,
                "  (the same epoch as {name})",
                "  (la même époque que {name})"
            ));
        }

        let successor =
            rivals.find(|other| other.epoch > claim.epoch && other.first_seen < claim.last_seen)?;
        let name = node_name(successor.node);
        let epoch = successor.epoch;
        Some(translate!(
            language,
            "  (even after {name} had claimed epoch {epoch})",
            "  (alors que {name} avait déjà revendiqué l'époque {epoch})"
        ))
    }
}

impl Claim {
    fn describe(&self, language: Language) -> String {
        let name = node_name(self.node);
        let epoch = self.epoch;
        let first = self.first_seen.as_secs_f64();
        let last = self.last_seen.as_secs_f64();
        translate!(
            language,
            "{first:7.3} to {last:7.3}  {name} in epoch {epoch}",
            "{first:7.3} à {last:7.3}  {name} à l'époque {epoch}"
        )
    }
}

#[cfg(test)]
mod tests {
    use super::{Duration, GAP, Language, Leadership, SHOWN_CLAIMS_MAX};

    /// Records the sightings, each a node and its epoch, one second apart. Returns the story's lines.
    fn describe(sightings: &[(usize, u64)]) -> Vec<String> {
        let mut leadership = Leadership::default();
        for (second, &(node, epoch)) in (0..).zip(sightings) {
            leadership.record(node, epoch, Duration::from_secs(second));
        }
        leadership.lines(Language::English)
    }

    #[test]
    fn no_leader_history_is_shown_if_the_leader_never_changes() {
        assert!(describe(&[(0, 1), (0, 1)]).is_empty());
    }

    #[test]
    fn two_leaders_of_the_same_epoch_are_pointed_out() {
        assert_eq!(
            describe(&[(0, 1), (2, 2), (1, 2), (2, 2)]),
            [
                "  0.000 to   0.000  n1 in epoch 1",
                "  1.000 to   3.000  n3 in epoch 2  (the same epoch as n2)",
                "  2.000 to   2.000  n2 in epoch 2  (the same epoch as n3)",
            ]
        );
    }

    #[test]
    fn a_leader_that_never_steps_down_is_still_listed_after_many_elections() {
        let mut sightings = vec![(0, 1)];
        sightings.extend((2..=20).map(|epoch| (1, epoch)));
        sightings.push((0, 1));

        let lines = describe(&sightings);
        assert_eq!(lines.len(), 1 + SHOWN_CLAIMS_MAX);
        assert_eq!(lines[0], GAP);
        assert_eq!(
            lines[1],
            "  0.000 to  20.000  n1 in epoch 1  (even after n2 had claimed epoch 20)"
        );
    }
}
