//! Session 9: which of five logs can win a Raft election.

use node_tester::{language::Language, translate};
use raft::VoteDecision;

use super::Variant;
use crate::{
    Answer, Problem, Question,
    dice::Dice,
    raft_cluster::{MAJORITY, NODES, NodeState, Replica, Run, log_table},
    wording::{are_down, capitalized, joined, node_label, node_list},
};

/// A cluster without a leader.
#[derive(Debug)]
pub(super) struct Election {
    nodes: [NodeState; NODES],
    down: Vec<usize>,
}

impl Variant for Election {
    fn draw(dice: &mut Dice) -> Self {
        let down_count = dice.pick(&[0, 0, 0, 1, 1, 2]);
        let needs_misleading_lengths = !dice.one_in(5);
        dice.until(|dice| {
            let last_messages = dice.roll(0..=3);
            let Run { nodes, .. } = Run::play(dice, last_messages)?;
            let election = Self { nodes, down: dice.subset(0..NODES, down_count) };
            if election.nodes.iter().any(|node| node.log.is_empty()) {
                return None;
            }
            let winners = election.winners();
            let log_of = |node: &usize| &election.nodes[*node].log;
            let are_all_equal = winners.iter().all(|winner| log_of(winner) == log_of(&winners[0]));
            // Of three running nodes, only those with the most up-to-date log can win.
            let is_instructive = (down_count == 2 || !are_all_equal)
                && winners.len() < election.running().count()
                && (election.winners_by_length() != winners) == needs_misleading_lengths;
            is_instructive.then_some(election)
        })
    }

    fn describe(&self, language: Language) -> Problem {
        let failures = if self.down.is_empty() {
            translate!(language, "All nodes are running", "Tous les nœuds sont en marche")
        } else {
            capitalized(&are_down(&self.down, language))
        };
        let statement = translate!(
            language,
            "A Raft cluster of five nodes has no leader. The table shows the term of each entry in their logs. \
             {failures}. One node is about to ask for votes, in a term that is new to everybody, and every running \
             node will answer.",
            "Un cluster Raft de cinq nœuds n'a pas de leader. Le tableau donne le mandat de chaque entrée de leurs \
             journaux. {failures}. Un nœud va demander des voix, pour un mandat nouveau pour tous, et chaque nœud en \
             marche lui répondra."
        );
        let log = |node: usize| {
            let mut heading = node_label(node, language);
            if self.down.contains(&node) {
                heading += language.choose([" (down)", " (en panne)"]);
            }
            (heading, self.nodes[node].log.iter().copied().map(Some).collect())
        };
        let question = Question {
            asks: translate!(
                language,
                "Which nodes would win as that candidate?",
                "Quels nœuds gagneraient s'ils étaient ce candidat ?"
            ),
            answer: Answer::Several {
                choices: (0..NODES).map(|node| node_label(node, language)).collect(),
                right: self.winners(),
            },
            why: self.explain(language),
        };
        let logs: Vec<_> = (0..NODES).map(log).collect();
        Problem { statement: vec![statement], figure: log_table(&logs), questions: vec![question] }
    }
}

impl Election {
    fn running(&self) -> impl Iterator<Item = usize> {
        (0..NODES).filter(|node| !self.down.contains(node))
    }

    /// How each of the other running nodes votes on a candidate.
    fn votes(&self, candidate: usize) -> impl Iterator<Item = (usize, VoteDecision)> {
        self.running().filter(move |voter| *voter != candidate).map(move |voter| {
            let replica = Replica::start(voter, &self.nodes[voter]);
            (voter, replica.vote_on(candidate, &self.nodes[candidate]))
        })
    }

    /// The number of votes for a candidate, with its own.
    fn tally(&self, candidate: usize) -> usize {
        1 + self.votes(candidate).filter(|(_, vote)| *vote == VoteDecision::Granted).count()
    }

    fn winners(&self) -> Vec<usize> {
        self.running().filter(|candidate| self.tally(*candidate) >= MAJORITY).collect()
    }

    /// Who would win if voters compared only the lengths of the logs.
    fn winners_by_length(&self) -> Vec<usize> {
        let length = |node: usize| self.nodes[node].log.len();
        let votes = |candidate: usize| {
            self.running().filter(|voter| length(*voter) <= length(candidate)).count()
        };
        self.running().filter(|candidate| votes(*candidate) >= MAJORITY).collect()
    }

    fn explain(&self, language: Language) -> Vec<String> {
        let rule = translate!(
            language,
            "A candidate needs three votes, however many nodes are down. A voter compares the terms of the two last \
             entries, and the lengths of the logs only if these terms are equal.",
            "Il faut trois voix à un candidat, quel que soit le nombre de nœuds en panne. Un électeur compare les \
             mandats des deux dernières entrées, et les longueurs des journaux seulement à mandat égal."
        );
        let paragraph = |candidate: usize| {
            let name = capitalized(&node_list(&[candidate], language));
            let tally = self.tally(candidate);
            let result = language.choose(if tally >= MAJORITY {
                ["wins", "gagne"]
            } else {
                ["loses", "perd"]
            });
            let votes = self
                .votes(candidate)
                .map(|(voter, vote)| self.explain_vote(voter, candidate, vote, language));
            let votes = joined(votes, " ");
            translate!(
                language,
                "{name} {result} with {tally} of 5 votes, counting its own. {votes}",
                "{name} {result} avec {tally} voix sur 5, dont la sienne. {votes}"
            )
        };
        std::iter::once(rule).chain(self.running().map(paragraph)).collect()
    }

    fn explain_vote(
        &self,
        voter: usize,
        candidate: usize,
        vote: VoteDecision,
        language: Language,
    ) -> String {
        let logs = [&self.nodes[voter], &self.nodes[candidate]];
        let [own_term, other_term] = logs.map(NodeState::last_term);
        let [own_length, other_length] = logs.map(|node| node.log.len());
        let is_granted = vote == VoteDecision::Granted;
        let reason = if own_term == other_term {
            let sign = if is_granted { '≤' } else { '>' };
            translate!(
                language,
                "same last term, length {own_length} {sign} {other_length}",
                "même dernier mandat, longueur {own_length} {sign} {other_length}"
            )
        } else {
            let sign = if is_granted { '<' } else { '>' };
            translate!(
                language,
                "last term {own_term} {sign} {other_term}",
                "dernier mandat {own_term} {sign} {other_term}"
            )
        };
        let name = capitalized(&node_list(&[voter], language));
        let verb =
            language.choose(if is_granted { ["agrees", "accepte"] } else { ["refuses", "refuse"] });
        format!("{name} {verb} ({reason}).")
    }
}

#[cfg(test)]
mod tests {
    use super::{Election, MAJORITY};
    use crate::sample::{Sample, subsets};

    /// The last term and the length of a node's log.
    fn end_of(election: &Election, node: usize) -> (usize, usize) {
        let log = &election.nodes[node].log;
        (log[log.len() - 1], log.len())
    }

    /// The running nodes with the highest score.
    fn best<Score: Ord>(election: &Election, score: impl Fn(usize) -> Score) -> Vec<usize> {
        let highest = election.running().map(&score).max();
        election.running().filter(|node| Some(score(*node)) == highest).collect()
    }

    #[test]
    fn the_winners_match_brute_force_and_cannot_be_guessed() {
        let sample = Sample::<Election>::draw();
        sample.assert_agrees_with(|election| {
            let running: Vec<usize> = election.running().collect();
            let majorities = subsets(&running, MAJORITY);
            let can_win = |candidate: &usize| {
                let is_behind =
                    |voter: &usize| end_of(election, *voter) <= end_of(election, *candidate);
                majorities
                    .iter()
                    .any(|voters| voters.contains(candidate) && voters.iter().all(is_behind))
            };
            vec![election.running().filter(can_win).collect()]
        });
        sample.assert_best_guess_at_most(10);
        sample.assert_rule_fails("the longest log wins", 0, 75, |election| {
            best(election, |node| election.nodes[node].log.len())
        });
        sample.assert_rule_fails("voters compare lengths", 0, 75, Election::winners_by_length);
        sample.assert_rule_fails("only the most up-to-date log wins", 0, 75, |election| {
            best(election, |node| end_of(election, node))
        });
    }
}
