//! [`Referee`]: the rules about votes, which hold for every message of the node in every scene.
//!
//! It records what the lab has granted. So a script only has to set a trap and let time pass.

use std::collections::{BTreeMap, BTreeSet};

use tester::{language::Language, rulebook::Rule, translate};

use super::{messages::Sent, rules};

/// A broken rule, and the last sentences of the story.
pub(crate) type Objection = (Rule, String);

/// The vote of the node in one term.
struct Vote {
    /// The peer that got it, or `None` for the node itself.
    candidate: Option<String>,
    /// False if the node has only campaigned. That vote may be lost in a crash, because nobody has counted it.
    is_binding: bool,
    /// The number of records that the power cut after the vote took, if there was one.
    lost_records: Option<usize>,
}

/// What the node may rely on, and what it has promised.
#[derive(Default)]
pub(crate) struct Referee {
    node_count: usize,
    language: Language,
    votes_of_node: BTreeMap<u64, Vote>,
    /// For each term, the peers that have voted for the node.
    voters: BTreeMap<u64, BTreeSet<String>>,
}

impl Referee {
    pub(crate) fn new(node_count: usize, language: Language) -> Self {
        Self { node_count, language, ..Self::default() }
    }

    pub(crate) fn record_vote(&mut self, term: u64, voter: &str) {
        self.voters.entry(term).or_default().insert(voter.to_owned());
    }

    pub(crate) fn record_power_cut(&mut self, lost_records: usize) {
        self.votes_of_node.retain(|_, vote| vote.is_binding);
        for vote in self.votes_of_node.values_mut() {
            vote.lost_records.get_or_insert(lost_records);
        }
    }

    /// # Errors
    /// If the message breaks a rule.
    pub(crate) fn check(&mut self, dest: &str, sent: &Sent) -> Result<(), Objection> {
        match sent {
            Sent::RequestVote { term, .. } => self.check_vote(*term, None, false),
            Sent::Vote { term, is_granted: true } => self.check_vote(*term, Some(dest), true),
            Sent::Append(append) => {
                self.check_majority(append.term)?;
                self.check_vote(append.term, None, true)
            }
            _ => Ok(()),
        }
    }

    fn check_vote(
        &mut self,
        term: u64,
        candidate: Option<&str>,
        is_binding: bool,
    ) -> Result<(), Objection> {
        let vote = Vote { candidate: candidate.map(str::to_owned), is_binding, lost_records: None };
        let first = self.votes_of_node.entry(term).or_insert(vote);
        if first.candidate.as_deref() == candidate {
            first.is_binding |= is_binding;
            return Ok(());
        }
        let second = match candidate {
            Some(peer) => translate!(
                self.language,
                "you gave {peer} your vote in term {term}",
                "vous avez donné votre voix à {peer} pour le mandat {term}"
            ),
            None => translate!(
                self.language,
                "you campaigned in term {term}, which is a vote for yourself",
                "vous vous êtes présenté au mandat {term}, ce qui revient à voter pour vous"
            ),
        };
        Err(match first.lost_records {
            None => (
                rules::ONE_VOTE,
                translate!(
                    self.language,
                    "Then {second}. That was your second vote in this term.",
                    "Puis {second}. C'était votre deuxième voix dans ce mandat."
                ),
            ),
            Some(0) => (
                rules::DURABLE_VOTE,
                translate!(
                    self.language,
                    "Afterwards {second}. The first vote was not on your disk, or you did not load it.",
                    "Ensuite, {second}. La première voix n'était pas sur votre disque, ou vous ne l'avez pas chargée."
                ),
            ),
            Some(_) => (
                rules::DURABLE_VOTE,
                translate!(
                    self.language,
                    "Afterwards {second}. The first vote had not been flushed.",
                    "Ensuite, {second}. La première voix n'avait pas été rendue durable par un `flush`."
                ),
            ),
        })
    }

    fn check_majority(&self, term: u64) -> Result<(), Objection> {
        let votes = 1 + self.voters.get(&term).map_or(0, BTreeSet::len);
        if votes > self.node_count / 2 {
            return Ok(());
        }
        let node_count = self.node_count;
        let sentence = translate!(
            self.language,
            "You sent `append` as the leader of term {term}, although only {votes} of the {node_count} nodes, \
             counting you, had voted for you in that term.",
            "Vous avez envoyé `append` en tant que leader du mandat {term}, alors que vous n'aviez dans ce \
             mandat que {votes} voix sur {node_count}, la vôtre comprise."
        );
        Err((rules::MAJORITY, sentence))
    }
}
