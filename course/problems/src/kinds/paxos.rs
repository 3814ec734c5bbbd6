//! Session 8: which value a Paxos proposer must propose.

use node_tester::{language::Language, translate};

use super::Variant;
use crate::{
    Answer, Figure, Problem, Question,
    dice::Dice,
    problem::row,
    wording::{capitalized, joined, node_label, node_list},
};

const NODES: usize = 5;
const MAJORITY: usize = 3;
const ROUNDS: usize = 4;
const DISHES: [&str; 4] = ["curry", "pizza", "sushi", "tacos"];

/// Four rounds of Paxos, and the promises for a fifth one. A value is a position in [`DISHES`].
#[derive(Debug)]
pub(super) struct Paxos {
    rounds: Vec<Round>,
    /// What the next proposer would like. Nobody has voted for it.
    wish: usize,
    promisers: Vec<usize>,
}

#[derive(Debug)]
struct Round {
    promisers: Vec<usize>,
    value: usize,
    /// The promisers that the request to vote has reached.
    voters: Vec<usize>,
}

/// What the three promises report.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Case {
    NoVote,
    /// Two report a value, and the third reports another value from a higher round.
    Outvoted,
    /// They do not report the value of the last round.
    LastValueMissed,
    LastValueReported,
}

/// The cases that a variant aims for.
const TARGETS: [Case; 8] = [
    Case::NoVote,
    Case::Outvoted,
    Case::Outvoted,
    Case::Outvoted,
    Case::LastValueMissed,
    Case::LastValueMissed,
    Case::LastValueMissed,
    Case::LastValueReported,
];

/// The position of the last round in which one of these nodes has voted.
fn latest_vote(rounds: &[Round], nodes: &[usize]) -> Option<usize> {
    rounds.iter().rposition(|round| round.voters.iter().any(|voter| nodes.contains(voter)))
}

/// The value of a proposer that has promises from these nodes.
fn proposal(rounds: &[Round], promisers: &[usize], wish: usize) -> usize {
    latest_vote(rounds, promisers).map_or(wish, |round| rounds[round].value)
}

impl Variant for Paxos {
    fn draw(dice: &mut Dice) -> Self {
        let target = dice.pick(&TARGETS);
        dice.until(|dice| {
            let paxos = Self::play(dice);
            // Some node must still report another value than that of the last round.
            let mut latest_votes =
                (0..NODES).filter_map(|node| latest_vote(&paxos.rounds, &[node]));
            let has_rivals = latest_votes
                .any(|round| paxos.rounds[round].value != paxos.rounds[ROUNDS - 1].value);
            (has_rivals && paxos.case() == target).then_some(paxos)
        })
    }

    fn describe(&self, language: Language) -> Problem {
        let next = ROUNDS + 1;
        let wish = DISHES[self.wish];
        let statement = translate!(
            language,
            "Five acceptors choose a dish with Paxos. For each round so far, the table shows who has promised, and \
             under each node the dish that it has voted for, if any. All other messages were lost. The proposer of \
             round {next} would like {wish}. It goes on as soon as it has three promises, and learns only what these \
             three report.",
            "Cinq accepteurs choisissent un plat avec Paxos. Pour chaque tour passé, le tableau montre qui a promis \
             et, sous chaque nœud, le plat pour lequel il a voté, s'il a voté. Tous les autres messages se sont \
             perdus. Le proposant du tour {next} préférerait {wish}. Il continue dès qu'il a trois promesses, et \
             n'apprend que ce qu'elles lui signalent."
        );
        Problem {
            statement: vec![statement],
            figure: self.figure(language),
            questions: vec![self.ask_for_proposal(language), self.ask_for_possible(language)],
        }
    }
}

impl Paxos {
    fn play(dice: &mut Dice) -> Self {
        let wishes = dice.shuffled(0..DISHES.len());
        let mut rounds = Vec::new();
        for number in 0..ROUNDS {
            let promisers = dice.subset(0..NODES, MAJORITY);
            let value = proposal(&rounds, &promisers, wishes[1 + number % (DISHES.len() - 1)]);
            let votes = dice.pick(&[1, 1, 1, 2, 2, 3]);
            let voters = dice.subset(promisers.iter().copied(), votes);
            rounds.push(Round { promisers, value, voters });
        }
        Self { rounds, wish: wishes[0], promisers: dice.subset(0..NODES, MAJORITY) }
    }

    fn case(&self) -> Case {
        let value = proposal(&self.rounds, &self.promisers, self.wish);
        let reports = self.promisers.iter().filter_map(|node| latest_vote(&self.rounds, &[*node]));
        let others: Vec<usize> =
            reports.map(|round| self.rounds[round].value).filter(|other| *other != value).collect();
        match others[..] {
            _ if value == self.wish => Case::NoVote,
            [first, second] if first == second => Case::Outvoted,
            _ if value == self.rounds[ROUNDS - 1].value => Case::LastValueReported,
            _ => Case::LastValueMissed,
        }
    }

    /// A majority whose promises make the proposer propose this value.
    fn majority_for(&self, value: usize) -> Option<Vec<usize>> {
        // `None` stands for a node that has not voted, and is below every round.
        let latest = |node: usize| latest_vote(&self.rounds, &[node]);
        let mut reporters =
            (0..NODES).filter(|node| proposal(&self.rounds, &[*node], self.wish) == value);
        reporters.find_map(|reporter| {
            let others =
                (0..NODES).filter(|node| *node != reporter && latest(*node) <= latest(reporter));
            let mut majority: Vec<usize> = others.take(MAJORITY - 1).chain([reporter]).collect();
            majority.sort_unstable();
            (majority.len() == MAJORITY).then_some(majority)
        })
    }

    fn figure(&self, language: Language) -> Figure {
        let mut head = row(
            language.choose(["round", "tour"]),
            [language.choose(["promises from", "promesses de"])],
        );
        head.extend((0..NODES).map(|node| node_label(node, language)));
        let mut rows = vec![head];
        for (number, round) in (1..).zip(&self.rounds) {
            let promisers = joined(round.promisers.iter().map(|node| node + 1), ", ");
            let vote = |node| if round.voters.contains(&node) { DISHES[round.value] } else { "" };
            rows.push(row(
                format!("{number}"),
                [&*promisers].into_iter().chain((0..NODES).map(vote)),
            ));
        }
        Figure::Table(rows)
    }

    fn ask_for_proposal(&self, language: Language) -> Question {
        let report = |node: &usize| {
            let name = capitalized(&node_list(&[*node], language));
            let Some(round) = latest_vote(&self.rounds, &[*node]) else {
                return translate!(
                    language,
                    "{name} reports no vote.",
                    "{name} ne signale aucun vote."
                );
            };
            let dish = DISHES[self.rounds[round].value];
            let number = round + 1;
            translate!(
                language,
                "{name} reports its latest vote: {dish} in round {number}.",
                "{name} signale son dernier vote : {dish} au tour {number}."
            )
        };
        let right = proposal(&self.rounds, &self.promisers, self.wish);
        let dish = DISHES[right];
        let mut why: Vec<String> = self.promisers.iter().map(report).collect();
        why.push(match latest_vote(&self.rounds, &self.promisers).map(|round| round + 1) {
            Some(number) => translate!(
                language,
                "The highest reported round is {number}, so the proposer must propose {dish}. Neither the number of \
                 votes nor the votes of the other nodes matter.",
                "Le plus grand tour signalé est le {number} : le proposant doit proposer {dish}. Ni le nombre de votes \
                 ni les votes des autres nœuds ne comptent."
            ),
            None => translate!(
                language,
                "No vote is reported, so the proposer is free to propose {dish}.",
                "Aucun vote n'est signalé : le proposant est libre de proposer {dish}."
            ),
        });
        let promisers = node_list(&self.promisers, language);
        Question {
            asks: translate!(
                language,
                "Suppose that {promisers} promise. Which value does the proposer propose?",
                "Supposez que {promisers} promettent. Quelle valeur le proposant propose-t-il ?"
            ),
            answer: Answer::One { choices: DISHES.map(str::to_owned).into(), right },
            why,
        }
    }

    fn ask_for_possible(&self, language: Language) -> Question {
        let explain = |value: usize| {
            let dish = capitalized(DISHES[value]);
            if let Some(majority) = self.majority_for(value) {
                let majority = node_list(&majority, language);
                return translate!(
                    language,
                    "{dish}: yes, if {majority} promise.",
                    "{dish} : oui, si {majority} promettent."
                );
            }
            let is_reported = |node: usize| proposal(&self.rounds, &[node], self.wish) == value;
            let reason = language.choose(if value == self.wish {
                ["Any three nodes include one that has voted.", "Sur trois nœuds, il y en a toujours un qui a voté."]
            } else if (0..NODES).any(is_reported) {
                [
                    "Any three nodes that report it also report another value from a higher round.",
                    "Trois nœuds qui le signalent signalent toujours aussi une autre valeur, d'un tour plus grand.",
                ]
            } else {
                ["It is not the latest vote of any node.", "Ce n'est le dernier vote d'aucun nœud."]
            });
            translate!(language, "{dish}: no. {reason}", "{dish} : non. {reason}")
        };
        let values = 0..DISHES.len();
        Question {
            asks: translate!(
                language,
                "Suppose instead that any three nodes may be the ones that promise. Which values could it propose?",
                "Supposez plutôt que les promesses puissent venir de trois nœuds quelconques. Quelles valeurs \
                 pourrait-il proposer ?"
            ),
            answer: Answer::Several {
                choices: DISHES.map(str::to_owned).into(),
                right: values.clone().filter(|value| self.majority_for(*value).is_some()).collect(),
            },
            why: values.map(explain).collect(),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::{MAJORITY, NODES, Paxos, ROUNDS};
    use crate::sample::{Sample, subsets};

    /// An acceptor's latest vote, as the number of its round and its value.
    type Vote = Option<(usize, usize)>;

    fn highest(votes: &[Vote], promisers: &[usize]) -> Option<usize> {
        promisers.iter().filter_map(|node| votes[*node]).max().map(|(_, value)| value)
    }

    /// Plays the rounds with acceptors that store one vote, and checks that each proposer has kept the rule.
    fn votes(paxos: &Paxos) -> Vec<Vote> {
        let mut votes = vec![None; NODES];
        for (number, round) in paxos.rounds.iter().enumerate() {
            assert!(highest(&votes, &round.promisers).is_none_or(|value| value == round.value));
            for voter in &round.voters {
                votes[*voter] = Some((number, round.value));
            }
        }
        votes
    }

    #[test]
    fn the_proposals_match_brute_force_and_cannot_be_guessed() {
        let sample = Sample::<Paxos>::draw();
        sample.assert_agrees_with(|paxos| {
            let votes = votes(paxos);
            let propose = |promisers: &Vec<usize>| highest(&votes, promisers).unwrap_or(paxos.wish);
            let majorities = subsets(&[0, 1, 2, 3, 4], MAJORITY);
            let possible: BTreeSet<usize> = majorities.iter().map(propose).collect();
            vec![vec![propose(&paxos.promisers)], possible.into_iter().collect()]
        });
        sample.assert_best_guess_at_most(30);
        sample.assert_rule_fails("the last round of the table counts", 0, 50, |paxos| {
            vec![paxos.rounds[ROUNDS - 1].value]
        });
        sample.assert_rule_fails("the most frequent of the reported votes wins", 0, 35, |paxos| {
            let votes = votes(paxos);
            let reported: Vec<(usize, usize)> =
                paxos.promisers.iter().filter_map(|node| votes[*node]).collect();
            let count = |value: usize| reported.iter().filter(|(_, other)| *other == value).count();
            let winner = reported.iter().max_by_key(|(round, value)| (count(*value), *round));
            vec![winner.map_or(paxos.wish, |(_, value)| *value)]
        });
    }
}
