//! [`Advice`]: where a node departs from the paper, although neither safety nor progress suffers.

use std::collections::BTreeSet;

use super::{
    facts::Facts,
    state::{FLUSHES_NS, TIMEOUT_MIN_NS},
};
use crate::shared::raft::messages::Sent;

const EARLY_CAMPAIGN: [&str; 2] = [
    "You campaigned just after you had voted for another node. That is safe, but it disturbs an election that was \
     about to succeed. Restart your election timer when you grant a vote.",
    "Vous vous êtes présenté juste après avoir voté pour un autre nœud. C'est sans danger, mais cela perturbe une \
     élection qui allait aboutir. Relancez votre minuteur d'élection quand vous accordez votre voix.",
];
const SKIPPED_TERM: [&str; 2] = [
    "One of your campaigns skipped a term. That is safe, but adding 1 is enough, and the check requires it once your \
     node uses the disk.",
    "Une de vos candidatures a sauté un mandat. C'est sans danger, mais ajouter 1 suffit, et la vérification l'exige \
     dès que votre nœud utilise le disque.",
];

#[derive(Default)]
pub(super) struct Advice {
    pub sentences: BTreeSet<&'static str>,
    /// The latest term in which the node has granted its vote, and when it first did.
    vote: Option<(u64, u64)>,
}

impl Advice {
    pub(super) fn on_send(&mut self, sent: &Sent, facts: &Facts) {
        match *sent {
            Sent::Vote { term, is_granted: true } if self.vote.is_none_or(|vote| vote.0 < term) => {
                self.vote = Some((term, facts.now_ns));
            }
            Sent::RequestVote { term, .. } => {
                if term > 1 && !facts.uses_disk && !facts.term_events.contains_key(&(term - 1)) {
                    self.sentences.insert(facts.language.choose(SKIPPED_TERM));
                }
                if self.has_just_voted_before(term, facts) {
                    self.sentences.insert(facts.language.choose(EARLY_CAMPAIGN));
                }
            }
            _ => {}
        }
    }

    /// Even a node that resets its timer when it votes may campaign at once after a power cut, or while its vote is
    /// being flushed.
    fn has_just_voted_before(&self, term: u64, facts: &Facts) -> bool {
        let Some((voted_term, voted_ns)) = self.vote else { return false };
        let flush_ns = if facts.uses_disk { FLUSHES_NS } else { 0 };
        let too_soon = flush_ns..(TIMEOUT_MIN_NS - flush_ns).saturating_sub(facts.tolerance_ns());
        !facts.is_real_time
            && voted_term < term
            && voted_ns > facts.started_ns
            && too_soon.contains(&(facts.now_ns - voted_ns))
    }
}
