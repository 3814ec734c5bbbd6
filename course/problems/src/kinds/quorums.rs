//! Sessions 4 and 5: which values a read can return, for given quorums and failures.

use node_tester::{language::Language, translate};

use super::Variant;
use crate::{
    Answer, Figure, Problem, Question,
    dice::Dice,
    problem::row,
    wording::{are_down, capitalized, node_label, node_list},
};

const NODES: usize = 5;
/// The initial value and three writes.
const VERSIONS: usize = 4;
const COLOURS: [[&str; 2]; 6] = [
    ["red", "rouge"],
    ["green", "vert"],
    ["blue", "bleu"],
    ["yellow", "jaune"],
    ["white", "blanc"],
    ["black", "noir"],
];

/// The writes of one key, and a read.
#[derive(Debug)]
pub(super) struct Quorums {
    write_quorum: usize,
    read_quorum: usize,
    /// The value of each version.
    colours: Vec<[&'static str; 2]>,
    /// The nodes that each version has reached. Version 0 is on all of them.
    reached: Vec<Vec<usize>>,
    /// The nodes that are down in the second question.
    down: Vec<usize>,
}

impl Variant for Quorums {
    fn draw(dice: &mut Dice) -> Self {
        // While all nodes are running, a read can always return the last version.
        let is_targeted = |version: &usize| match version {
            0 => dice.one_in(4),
            _ => *version == VERSIONS - 1 || dice.one_in(2),
        };
        let target: Vec<usize> = (0..VERSIONS).filter(is_targeted).collect();
        dice.until(|dice| {
            let mut reached = vec![(0..NODES).collect()];
            for _ in 1..VERSIONS {
                let count = dice.pick(&[1, 1, 2, 2, 3, 4]);
                reached.push(dice.subset(0..NODES, count));
            }
            let down_count = dice.roll(1..=3);
            let quorums = Self {
                write_quorum: dice.roll(2..=4),
                read_quorum: dice.pick(&[1, 2, 2, 3, 3]),
                colours: dice.shuffled(COLOURS).into_iter().take(VERSIONS).collect(),
                reached,
                down: dice.subset(0..NODES, down_count),
            };
            // Unless a read can return the initial value, some node must store a value that no read returns.
            let is_hidden = |node: usize| !target.contains(&quorums.version_on(node));
            let has_trap = target.contains(&0) || (0..NODES).any(is_hidden);
            if !has_trap || quorums.possible(&[]) != target {
                return None;
            }
            let afterwards = quorums.possible(&quorums.down);
            // Otherwise, "it fails" and "the last version" would be good guesses.
            let is_common = afterwards.is_empty() || afterwards == [VERSIONS - 1];
            let is_instructive = (1..VERSIONS).any(|version| quorums.is_acknowledged(version))
                && afterwards != target
                && (!is_common || dice.one_in(8));
            is_instructive.then_some(quorums)
        })
    }

    fn describe(&self, language: Language) -> Problem {
        let Self { write_quorum, read_quorum, .. } = self;
        let statement = vec![
            translate!(
                language,
                "Five nodes store a colour. A client has written three new versions, one after the other. A write is \
                 acknowledged if it reaches at least W = {write_quorum} of the nodes, and otherwise times out. The \
                 table shows which nodes each version has reached; it will never reach the others. A node keeps the \
                 highest version that it has received.",
                "Cinq nœuds conservent une couleur. Un client a écrit trois nouvelles versions, l'une après l'autre. \
                 Une écriture est confirmée si elle atteint au moins W = {write_quorum} des nœuds ; sinon, son délai \
                 expire. Le tableau montre les nœuds que chaque version a atteints ; elle n'atteindra jamais les \
                 autres. Un nœud garde la plus grande version reçue."
            ),
            translate!(
                language,
                "A read asks R = {read_quorum} of the running nodes, chosen at random, and returns the colour of the \
                 highest version that it finds. It fails if too few nodes are running, and it repairs nothing.",
                "Une lecture interroge au hasard R = {read_quorum} des nœuds en marche, et renvoie la couleur de la \
                 plus grande version trouvée. Elle échoue si trop peu de nœuds sont en marche, et ne répare rien."
            ),
        ];
        let questions = vec![self.question(&[], language), self.question(&self.down, language)];
        Problem { statement, figure: self.figure(language), questions }
    }
}

impl Quorums {
    fn is_acknowledged(&self, version: usize) -> bool {
        self.reached[version].len() >= self.write_quorum
    }

    fn version_on(&self, node: usize) -> usize {
        let version = self.reached.iter().rposition(|nodes| nodes.contains(&node));
        version.expect("every node has version 0")
    }

    /// The running nodes that have nothing newer than this version, beginning with those that have it.
    fn nodes_up_to(&self, version: usize, down: &[usize]) -> Vec<usize> {
        let running = (0..NODES).filter(|node| !down.contains(node));
        let mut nodes: Vec<usize> =
            running.filter(|node| self.version_on(*node) <= version).collect();
        nodes.sort_by_key(|node| self.version_on(*node) != version);
        nodes
    }

    fn is_on_running_node(&self, version: usize, down: &[usize]) -> bool {
        (0..NODES).any(|node| !down.contains(&node) && self.version_on(node) == version)
    }

    /// The versions that a read can return.
    fn possible(&self, down: &[usize]) -> Vec<usize> {
        let is_possible = |version: &usize| {
            self.is_on_running_node(*version, down)
                && self.nodes_up_to(*version, down).len() >= self.read_quorum
        };
        (0..VERSIONS).filter(is_possible).collect()
    }

    fn figure(&self, language: Language) -> Figure {
        let mut head = row("version", (0..NODES).map(|node| node_label(node, language)));
        head.push(translate!(language, "outcome", "issue"));
        let mut rows = vec![head];
        for (version, nodes) in self.reached.iter().enumerate() {
            let colour = language.choose(self.colours[version]);
            let cell = |node: usize| if nodes.contains(&node) { colour } else { "" };
            let outcome = language.choose(match version {
                0 => ["initial value", "valeur initiale"],
                _ if self.is_acknowledged(version) => ["acknowledged", "confirmée"],
                _ => ["timed out", "délai expiré"],
            });
            rows.push(row(version.to_string(), (0..NODES).map(cell).chain([outcome])));
        }
        Figure::Table(rows)
    }

    fn question(&self, down: &[usize], language: Language) -> Question {
        let situation = if down.is_empty() {
            translate!(language, "All nodes are running", "Tous les nœuds sont en marche")
        } else {
            let failure = are_down(down, language);
            translate!(language, "Now {failure}", "À présent, {failure}")
        };
        let asks = translate!(
            language,
            "{situation}. Which results can a read have?",
            "{situation}. Quels résultats une lecture peut-elle avoir ?"
        );
        let choices = self.colours.iter().chain(&[["it fails", "elle échoue"]]);
        let choices = choices.map(|choice| language.choose(*choice).to_owned()).collect();
        let running = NODES - down.len();
        let read_quorum = self.read_quorum;
        if running < read_quorum {
            let why = vec![translate!(
                language,
                "A read needs {read_quorum} answers, but only {running} nodes are running.",
                "Il faut {read_quorum} réponses à une lecture, mais seuls {running} nœuds sont en marche."
            )];
            return Question {
                asks,
                answer: Answer::Several { choices, right: vec![VERSIONS] },
                why,
            };
        }
        Question {
            asks,
            answer: Answer::Several { choices, right: self.possible(down) },
            why: (0..VERSIONS).map(|version| self.explain(version, down, language)).collect(),
        }
    }

    fn explain(&self, version: usize, down: &[usize], language: Language) -> String {
        let colour = capitalized(language.choose(self.colours[version]));
        let read_quorum = self.read_quorum;
        if !self.is_on_running_node(version, down) {
            return translate!(
                language,
                "{colour}: no. It is not the highest version of any running node.",
                "{colour} : non. Ce n'est la plus grande version d'aucun nœud en marche."
            );
        }
        let mut nodes = self.nodes_up_to(version, down);
        let is_possible = nodes.len() >= read_quorum;
        nodes.truncate(read_quorum);
        nodes.sort_unstable();
        let nodes = node_list(&nodes, language);
        if !is_possible {
            return translate!(
                language,
                "{colour}: no. Apart from {nodes}, all running nodes have a higher version, so any {read_quorum} \
                 answers include one.",
                "{colour} : non. À part {nodes}, tous les nœuds en marche ont une plus grande version : sur \
                 {read_quorum} réponses, il y en a toujours une."
            );
        }
        let is_stale = (version + 1..VERSIONS).any(|later| self.is_acknowledged(later));
        let remark = language.choose(if is_stale {
            [
                " This read misses an acknowledged write.",
                " Cette lecture manque une écriture confirmée.",
            ]
        } else if self.is_acknowledged(version) {
            ["", ""]
        } else {
            [" A timeout does not undo a write.", " Un délai expiré n'annule pas une écriture."]
        });
        translate!(
            language,
            "{colour}: yes, if the read asks {nodes}.{remark}",
            "{colour} : oui, si la lecture interroge {nodes}.{remark}"
        )
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::{NODES, Quorums, VERSIONS};
    use crate::sample::{Sample, subsets};

    /// Tries every set of nodes that a read could ask.
    fn solve(quorums: &Quorums, down: &[usize], read_quorum: usize) -> Vec<usize> {
        let mut stored = [0; NODES];
        for (version, nodes) in quorums.reached.iter().enumerate() {
            for node in nodes {
                stored[*node] = version;
            }
        }
        let running: Vec<usize> = (0..NODES).filter(|node| !down.contains(node)).collect();
        let read = |asked: &Vec<usize>| asked.iter().map(|node| stored[*node]).max().unwrap();
        let results: BTreeSet<usize> = subsets(&running, read_quorum).iter().map(read).collect();
        if results.is_empty() { vec![VERSIONS] } else { results.into_iter().collect() }
    }

    #[test]
    fn the_results_of_a_read_match_brute_force_and_cannot_be_guessed() {
        let sample = Sample::<Quorums>::draw();
        sample.assert_agrees_with(|quorums| {
            [&[][..], &quorums.down].map(|down| solve(quorums, down, quorums.read_quorum)).into()
        });
        sample.assert_best_guess_at_most(25);
        sample.assert_rule_fails("a read returns the last acknowledged write", 0, 75, |quorums| {
            vec![(0..VERSIONS).rfind(|version| quorums.is_acknowledged(*version)).unwrap()]
        });
        sample.assert_rule_fails("a read can return what any node stores", 0, 70, |quorums| {
            solve(quorums, &[], 1)
        });
    }
}
