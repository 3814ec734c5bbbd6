//! Session 10: a follower's log and commit index after an `AppendEntries`.

use node_tester::{language::Language, translate};

use super::Variant;
use crate::{
    Answer, Figure, Problem, Question,
    dice::Dice,
    raft_cluster::{Append, NodeState, Replica, Run, log_table},
    wording::joined,
};

/// A message that reaches a follower, perhaps late.
#[derive(Debug)]
pub(super) struct Delivery {
    follower: NodeState,
    append: Append,
}

/// Which rule decides what happens to the log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Case {
    /// The message is from the leader of an earlier term.
    EarlierTerm,
    /// The follower lacks the entry before the new ones.
    Mismatch,
    /// A new entry conflicts with one of the follower's.
    Conflict,
    /// The follower has all entries of the message.
    Known,
    /// The message adds entries to the end of the log.
    Extension,
}

/// The cases that a variant aims for. The log changes in more than half of them.
const TARGETS: [Case; 9] = [
    Case::EarlierTerm,
    Case::Mismatch,
    Case::Known,
    Case::Known,
    Case::Conflict,
    Case::Conflict,
    Case::Conflict,
    Case::Conflict,
    Case::Extension,
];

impl Variant for Delivery {
    fn draw(dice: &mut Dice) -> Self {
        let target = dice.pick(&TARGETS);
        dice.until(|dice| {
            let run = Run::play(dice, 8)?;
            let deliveries = run
                .possible_deliveries
                .into_iter()
                .map(|(append, follower)| Self { follower, append });
            let mut deliveries = dice.shuffled(deliveries).into_iter();
            deliveries.find(|delivery| delivery.case() == target && delivery.is_instructive())
        })
    }

    fn describe(&self, language: Language) -> Problem {
        let NodeState { term: own_term, commit: own_commit, .. } = self.follower;
        let Append { term, previous_index, previous_term, commit, .. } = self.append;
        let statement = vec![
            translate!(
                language,
                "A Raft follower is in term {own_term}, and its commit index is {own_commit}. It receives an \
                 AppendEntries, which may have been delayed, with term = {term}, prevLogIndex = {previous_index}, \
                 prevLogTerm = {previous_term} and leaderCommit = {commit}, which is the leader's commit index.",
                "Un suiveur de Raft en est au mandat {own_term}, et son index de validation vaut {own_commit}. Il \
                 reçoit un AppendEntries, peut-être retardé, avec term = {term}, prevLogIndex = {previous_index}, \
                 prevLogTerm = {previous_term} et leaderCommit = {commit}, qui est l'index de validation du leader."
            ),
            translate!(
                language,
                "The table shows the term of each entry in the follower's log and in the message.",
                "Le tableau donne le mandat de chaque entrée du journal du suiveur et du message."
            ),
        ];
        let mut replica = Replica::start(self.append.to, &self.follower);
        replica.receive(&self.append);
        let after = replica.state();
        let about_log = Question {
            asks: translate!(
                language,
                "What is its log afterwards? Write the terms of all its entries, in order.",
                "Quel est ensuite son journal ? Écrivez dans l'ordre les mandats de toutes ses entrées."
            ),
            answer: Answer::Numbers(after.log),
            why: self.explain_log(language),
        };
        let about_commit = Question {
            asks: translate!(
                language,
                "What is its commit index afterwards?",
                "Que vaut ensuite son index de validation ?"
            ),
            answer: Answer::Numbers(vec![after.commit]),
            why: vec![self.explain_commit(language)],
        };
        Problem {
            statement,
            figure: self.figure(language),
            questions: vec![about_log, about_commit],
        }
    }
}

impl Delivery {
    /// The index of the first entry of the message that the follower does not have.
    fn first_new_index(&self) -> Option<usize> {
        let mut entries = (self.append.previous_index + 1..).zip(&self.append.entries);
        let new = entries.find(|(index, term)| self.follower.term_at(*index) != Some(**term));
        new.map(|(index, _)| index)
    }

    fn case(&self) -> Case {
        if self.append.term < self.follower.term {
            return Case::EarlierTerm;
        }
        if self.follower.term_at(self.append.previous_index) != Some(self.append.previous_term) {
            return Case::Mismatch;
        }
        match self.first_new_index() {
            None => Case::Known,
            Some(index) if index <= self.follower.log.len() => Case::Conflict,
            Some(_) => Case::Extension,
        }
    }

    fn is_instructive(&self) -> bool {
        let Self { follower, append } = self;
        let has_trap = match self.case() {
            Case::EarlierTerm => {
                follower.term_at(append.previous_index) == Some(append.previous_term)
                    && self.first_new_index().is_some()
            }
            Case::Known => follower.log.len() > append.last_index(),
            Case::Mismatch | Case::Conflict | Case::Extension => append.commit > follower.commit,
        };
        // If the message ended before the commit index, the paper's formula would lower that index.
        has_trap && follower.log.len() >= 3 && append.previous_index >= follower.commit.max(1)
    }

    fn figure(&self, language: Language) -> Figure {
        let cells = |log: &[usize]| log.iter().copied().map(Some).collect::<Vec<_>>();
        let message =
            [vec![None; self.append.previous_index], cells(&self.append.entries)].concat();
        let follower = translate!(language, "follower", "suiveur");
        log_table(&[(follower, cells(&self.follower.log)), ("message".to_owned(), message)])
    }

    fn explain_log(&self, language: Language) -> Vec<String> {
        let Append { term, previous_index, previous_term, .. } = self.append;
        let own_term = self.follower.term;
        let first_new = self.first_new_index().unwrap_or_default();
        let check = translate!(
            language,
            "The message is not from an earlier term, and the follower's entry {previous_index} is of term \
             {previous_term}. So the follower accepts the message.",
            "Le message ne date pas d'un mandat antérieur, et l'entrée {previous_index} du suiveur est bien du mandat \
             {previous_term}. Le suiveur accepte donc le message."
        );
        match self.case() {
            Case::EarlierTerm => vec![translate!(
                language,
                "The message is from term {term}, and the follower is already in term {own_term}. It rejects the \
                 message without looking at the entries, and its log stays as it is.",
                "Le message date du mandat {term}, et le suiveur en est déjà au mandat {own_term}. Il le rejette sans \
                 regarder les entrées, et son journal ne change pas."
            )],
            Case::Mismatch => vec![translate!(
                language,
                "The follower has no entry {previous_index} of term {previous_term}, so the consistency check fails. \
                 It rejects the message, and its log stays as it is. The leader will try earlier entries.",
                "Le suiveur n'a pas d'entrée {previous_index} du mandat {previous_term} : le contrôle de cohérence \
                 échoue. Il rejette le message, et son journal ne change pas. Le leader essaiera des entrées \
                 antérieures."
            )],
            Case::Conflict => {
                let deleted = joined(&self.follower.log[first_new - 1..], ", ");
                let conflict = translate!(
                    language,
                    "Its entry {first_new} has another term than in the message. It deletes its log from there on \
                     ({deleted}), and appends the message's entries from index {first_new}.",
                    "Son entrée {first_new} n'a pas le même mandat que dans le message. Il supprime son journal à \
                     partir de là ({deleted}), et ajoute les entrées du message dès l'index {first_new}."
                );
                vec![check, conflict]
            }
            Case::Known => {
                let known = translate!(
                    language,
                    "It already has every entry of the message. Without a conflict it deletes nothing: the message \
                     may be late, and the leader may be counting on the later entries.",
                    "Il a déjà toutes les entrées du message. Sans conflit, il ne supprime rien : le message est \
                     peut-être en retard, et le leader compte peut-être sur les entrées suivantes."
                );
                vec![check, known]
            }
            Case::Extension => {
                let extension = translate!(
                    language,
                    "No entry conflicts, so it only appends those that it lacks, from index {first_new}.",
                    "Aucune entrée n'est en conflit : il ajoute seulement celles qui lui manquent, dès l'index \
                     {first_new}."
                );
                vec![check, extension]
            }
        }
    }

    fn explain_commit(&self, language: Language) -> String {
        let own_commit = self.follower.commit;
        let commit = self.append.commit;
        let last_index = self.append.last_index();
        if matches!(self.case(), Case::EarlierTerm | Case::Mismatch) {
            translate!(
                language,
                "The follower rejects the message, so it ignores leaderCommit, and stays at {own_commit}.",
                "Le suiveur rejette le message : il ignore leaderCommit, et reste à {own_commit}."
            )
        } else if commit <= own_commit {
            translate!(
                language,
                "A commit index never decreases, and leaderCommit = {commit} does not exceed {own_commit}.",
                "Un index de validation ne recule jamais, et leaderCommit = {commit} ne dépasse pas {own_commit}."
            )
        } else {
            translate!(
                language,
                "The message shows that the logs match up to index {last_index}, and no further. So the follower \
                 takes the smaller of {last_index} and leaderCommit = {commit}.",
                "Le message prouve que les journaux concordent jusqu'à l'index {last_index}, et pas au-delà. Le \
                 suiveur prend donc le minimum de {last_index} et de leaderCommit = {commit}."
            )
        }
    }
}

#[cfg(test)]
mod tests {
    use super::Delivery;
    use crate::sample::{Keys, Sample};

    /// The five rules of the receiver in figure 2 of the Raft paper, entry by entry.
    fn solve(Delivery { follower, append }: &Delivery) -> Keys {
        let mut log = follower.log.clone();
        if append.term < follower.term
            || log.get(append.previous_index - 1) != Some(&append.previous_term)
        {
            return vec![log, vec![follower.commit]];
        }
        let mut position = append.previous_index;
        for term in &append.entries {
            if log.get(position).is_some_and(|own| own != term) {
                log.truncate(position);
            }
            if position == log.len() {
                log.push(*term);
            }
            position += 1;
        }
        let commit = if append.commit > follower.commit {
            append.commit.min(position)
        } else {
            follower.commit
        };
        vec![log, vec![commit]]
    }

    #[test]
    fn the_followers_state_matches_the_papers_rules_and_cannot_be_guessed() {
        let sample = Sample::<Delivery>::draw();
        sample.assert_agrees_with(solve);
        sample.assert_best_guess_at_most(35);
        sample
            .assert_rule_fails("nothing changes", 0, 50, |delivery| delivery.follower.log.clone());
        sample.assert_rule_fails(
            "the message replaces the end of the log",
            0,
            35,
            |Delivery { follower, append }| {
                follower
                    .log
                    .iter()
                    .take(append.previous_index)
                    .chain(&append.entries)
                    .copied()
                    .collect()
            },
        );
        sample.assert_rule_fails("the follower copies leaderCommit", 1, 35, |delivery| {
            vec![delivery.append.commit]
        });
    }
}
