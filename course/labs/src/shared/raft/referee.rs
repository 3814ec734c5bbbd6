//! [`Referee`]: the rules that hold for every message of the node, in every scene.
//!
//! It records what the lab has granted and acknowledged. So a script only has to set a trap and let time pass.

use std::collections::{BTreeMap, BTreeSet};

use tester::{language::Language, scenes::Rule, translate};

use super::{
    messages::{Append, Sent},
    rules,
};

/// A broken rule, and the last sentences of the story.
pub(crate) type Foul = (Rule, String);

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
    /// For each term and peer, the highest index that the peer has acknowledged.
    acknowledged: BTreeMap<u64, BTreeMap<String, usize>>,
    /// For each term that the node leads, the index of its first entry of that term.
    first_own_index: BTreeMap<u64, usize>,
    /// The highest index that the node may take for committed.
    commit_max: usize,
}

impl Referee {
    pub(crate) fn new(node_count: usize, language: Language) -> Self {
        Self { node_count, language, ..Self::default() }
    }

    pub(crate) fn record_vote(&mut self, term: u64, voter: &str) {
        self.voters.entry(term).or_default().insert(voter.to_owned());
    }

    /// A leader that the lab plays has told the node that this index is committed.
    pub(crate) fn record_commit(&mut self, index: usize) {
        self.commit_max = self.commit_max.max(index);
    }

    pub(crate) fn record_acknowledgement(&mut self, term: u64, peer: &str, index: usize) {
        let highest =
            self.acknowledged.entry(term).or_default().entry(peer.to_owned()).or_default();
        *highest = index.max(*highest);
        let on_majority = self.acknowledged_by(term, self.node_count / 2);
        if self.first_own_index.get(&term).is_some_and(|first| on_majority >= *first) {
            self.record_commit(on_majority);
        }
        // No leader can replace an entry that all nodes have, whatever its term is (§5.4.2).
        self.record_commit(self.acknowledged_by(term, self.node_count - 1));
    }

    pub(crate) fn record_power_cut(&mut self, lost_records: usize) {
        self.votes_of_node.retain(|_, vote| vote.is_binding);
        for vote in self.votes_of_node.values_mut() {
            vote.lost_records.get_or_insert(lost_records);
        }
    }

    /// The highest index that this many peers have acknowledged in the term.
    fn acknowledged_by(&self, term: u64, peer_count: usize) -> usize {
        let by_peer = self.acknowledged.get(&term).into_iter().flat_map(BTreeMap::values);
        let mut indexes: Vec<usize> = by_peer.copied().collect();
        indexes.sort_unstable();
        indexes.iter().rev().nth(peer_count - 1).copied().unwrap_or(0)
    }

    /// # Errors
    /// If the message breaks a rule.
    pub(crate) fn check(&mut self, dest: &str, sent: &Sent) -> Result<(), Foul> {
        match sent {
            Sent::RequestVote { term, .. } => self.check_vote(*term, None, false),
            Sent::Vote { term, is_granted: true } => self.check_vote(*term, Some(dest), true),
            Sent::Append(append) => {
                self.check_majority(append.term)?;
                self.check_vote(append.term, None, true)?;
                self.check_commit(append)
            }
            _ => Ok(()),
        }
    }

    fn check_vote(
        &mut self,
        term: u64,
        candidate: Option<&str>,
        is_binding: bool,
    ) -> Result<(), Foul> {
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

    fn check_majority(&self, term: u64) -> Result<(), Foul> {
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

    fn check_commit(&mut self, append: &Append) -> Result<(), Foul> {
        let Append { term, commit, .. } = *append;
        if let Some(position) = append.entries.iter().position(|entry| entry.term == term) {
            let index = append.previous.index + 1 + position;
            let first = self.first_own_index.entry(term).or_insert(index);
            *first = index.min(*first);
        }
        if commit <= self.commit_max {
            Ok(())
        } else if commit <= self.acknowledged_by(term, self.node_count / 2) {
            let sentence = translate!(
                self.language,
                "You announced `commit` {commit}, although no entry of term {term} was on a majority yet.",
                "Vous avez annoncé `commit` {commit}, alors qu'aucune entrée du mandat {term} n'était encore sur \
             une majorité."
            );
            Err((rules::COMMIT_OWN_TERM, sentence))
        } else {
            let sentence = translate!(
                self.language,
                "You announced `commit` {commit}, although no majority had acknowledged that entry in term \
             {term}.",
                "Vous avez annoncé `commit` {commit}, alors qu'aucune majorité n'avait acquitté cette entrée \
             pendant le mandat {term}."
            );
            Err((rules::COMMIT_MAJORITY, sentence))
        }
    }
}
