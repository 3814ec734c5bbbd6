//! Session 10: a leader's new commit index, with the trap of the Raft paper's figure 8.

use node_tester::{language::Language, translate};

use super::Variant;
use crate::{
    Answer, Figure, Problem, Question,
    dice::Dice,
    raft_cluster::{NODES, NodeState, Replica, Run, index_on_majority, log_table},
    wording::{joined, node_label},
};

const ATTEMPTS_PER_RUN: usize = 20;

/// A leader, what its followers have acknowledged, and one more acknowledgement.
#[derive(Debug)]
pub(super) struct Commit {
    leader: usize,
    /// The leader's state before any acknowledgement.
    state: NodeState,
    matched: [usize; NODES],
    /// The follower whose acknowledgement arrives in the second question.
    follower: usize,
    /// The last index that it acknowledges.
    acknowledged: usize,
}

impl Variant for Commit {
    fn draw(dice: &mut Dice) -> Self {
        // Whether the majority ends at an entry of an earlier term, before and after the acknowledgement.
        let traps = dice.pick(&[
            [true, false],
            [true, false],
            [true, true],
            [false, false],
            [false, false],
        ]);
        let commit_min = dice.roll(0..=2);
        dice.until(|dice| {
            let run = Run::play(dice, 0)?;
            if run.nodes[run.leader].commit < commit_min {
                return None;
            }
            let mut attempts = (0..ATTEMPTS_PER_RUN).map(|_| Self::replicate(&run, dice));
            attempts.find(|commit| {
                let [before, after] =
                    [commit.matched, commit.matched_afterwards()].map(index_on_majority);
                let is_old = |index: usize| commit.state.term_at(index) != Some(commit.state.term);
                commit.state.commit < before
                    && before < after
                    && [before, after].map(is_old) == traps
            })
        })
    }

    fn describe(&self, language: Language) -> Problem {
        let leader = self.leader + 1;
        let term = self.state.term;
        let commit = self.state.commit;
        let statement = translate!(
            language,
            "Node {leader} leads a Raft cluster of five nodes in term {term}. When it was elected, its commit index \
             was {commit}. The table shows the term of each entry in its log. A follower's row has only the entries \
             that it has acknowledged to this leader, which may be none.",
            "Le nœud {leader} est le leader d'un cluster Raft de cinq nœuds, au mandat {term}. À son élection, son \
             index de validation valait {commit}. Le tableau donne le mandat de chaque entrée de son journal. La \
             ligne d'un suiveur n'a que les entrées qu'il a acquittées auprès de ce leader, et peut donc être vide."
        );
        let follower = self.follower + 1;
        let acknowledged = self.acknowledged;
        let now = translate!(
            language,
            "What is the leader's commit index now?",
            "Que vaut maintenant l'index de validation du leader ?"
        );
        let afterwards = translate!(
            language,
            "Then node {follower} acknowledges all entries up to index {acknowledged}. What is the leader's commit \
             index after that?",
            "Le nœud {follower} acquitte ensuite toutes les entrées jusqu'à l'index {acknowledged}. Que vaut alors \
             l'index de validation du leader ?"
        );
        let questions = vec![
            self.question(now, self.matched, language),
            self.question(afterwards, self.matched_afterwards(), language),
        ];
        Problem { statement: vec![statement], figure: self.figure(language), questions }
    }
}

impl Commit {
    /// The new leader of a run reaches some followers, and sends each some of the entries that it lacks.
    fn replicate(run: &Run, dice: &mut Dice) -> Self {
        let state = run.nodes[run.leader].clone();
        let draw_index =
            |node: usize, dice: &mut Dice| dice.roll(run.common_length(node)..=state.log.len());
        let matched = std::array::from_fn(|node| {
            if node != run.leader && dice.one_in(4) { 0 } else { draw_index(node, dice) }
        });
        let follower = (run.leader + dice.roll(1..=NODES - 1)) % NODES;
        let acknowledged = draw_index(follower, dice);
        Self { leader: run.leader, state, matched, follower, acknowledged }
    }

    const fn matched_afterwards(&self) -> [usize; NODES] {
        let mut matched = self.matched;
        matched[self.follower] = self.acknowledged;
        matched
    }

    fn figure(&self, language: Language) -> Figure {
        let log = |node: usize| {
            let role = if node == self.leader { " (leader)" } else { "" };
            let entries = self.state.log[..self.matched[node]].iter().copied().map(Some);
            (node_label(node, language) + role, entries.collect())
        };
        log_table(&(0..NODES).map(log).collect::<Vec<_>>())
    }

    fn question(&self, asks: String, matched: [usize; NODES], language: Language) -> Question {
        let mut replica = Replica::lead(self.leader, &self.state);
        replica.acknowledge(matched);
        let commit = replica.state().commit;

        let indexes = joined(matched, ", ");
        let index = index_on_majority(matched);
        let term = self.state.log[index - 1];
        let majority = translate!(
            language,
            "The five nodes, including the leader, have got as far as {indexes}. The last entry on at least three of \
             them is entry {index}.",
            "Les cinq nœuds, leader compris, en sont à {indexes}. La dernière entrée présente sur au moins trois \
             d'entre eux est l'entrée {index}."
        );
        let rule = if term == self.state.term {
            translate!(
                language,
                "It is of the current term, {term}. So it is committed, and all entries before it.",
                "Elle date du mandat actuel, le {term}. Elle est donc validée, avec toutes celles qui la précèdent."
            )
        } else {
            translate!(
                language,
                "It is of term {term}, and a leader counts copies only for entries of its own term. So the commit \
                 index stays at {commit}.",
                "Elle date du mandat {term}, or un leader ne compte les copies que pour les entrées de son propre \
                 mandat. L'index de validation reste donc à {commit}."
            )
        };
        Question { asks, answer: Answer::Numbers(vec![commit]), why: vec![majority, rule] }
    }
}

#[cfg(test)]
mod tests {
    use super::{Commit, NODES};
    use crate::sample::Sample;

    /// Tries every index, as the leader's last rule in figure 2 of the Raft paper says.
    fn solve(commit: &Commit, matched: [usize; NODES], checks_term: bool) -> Vec<usize> {
        let is_committed = |index: &usize| {
            let copies = matched.iter().filter(|last| *last >= index).count();
            2 * copies > NODES && (!checks_term || commit.state.log[index - 1] == commit.state.term)
        };
        let highest = (commit.state.commit + 1..=commit.state.log.len()).rfind(is_committed);
        vec![highest.unwrap_or(commit.state.commit)]
    }

    #[test]
    fn the_commit_index_matches_brute_force_and_cannot_be_guessed() {
        let sample = Sample::<Commit>::draw();
        sample.assert_agrees_with(|commit| {
            [commit.matched, commit.matched_afterwards()]
                .map(|matched| solve(commit, matched, true))
                .into()
        });
        sample.assert_best_guess_at_most(30);
        sample.assert_rule_fails("a majority is enough", 0, 50, |commit| {
            solve(commit, commit.matched, false)
        });
        sample.assert_rule_fails("nothing is committed yet", 0, 35, |commit| {
            vec![commit.state.commit]
        });
    }
}
