//! Session 3: which keys move when a machine joins, with modulo and on a ring. The ring is that of `systems/dynamo`.

use std::{collections::BTreeMap, f64::consts::TAU};

use kernel::NodeId;
use node_tester::{language::Language, translate};

use super::Variant;
use crate::{
    Answer, Figure, Problem, Question,
    dice::Dice,
    wording::{joined, letter, list},
};

/// The hashes go round like the minutes on a clock.
const RING_SIZE: usize = 60;
const KEYS: usize = 6;
/// The least distance between two things on the ring, at which their boxes do not touch.
const GAP_MIN: usize = 4;

/// The figure's width, and the middle and the radius of its ring, in pixels.
const WIDTH: f64 = 320.0;
const MIDDLE_Y: f64 = 150.0;
const RADIUS: f64 = 128.0;

/// Keys and machines on a ring.
#[derive(Debug)]
pub(super) struct Sharding {
    /// The position of each machine. The last machine is the one that joins.
    machines: Vec<usize>,
    /// The hash of each key, ascending.
    hashes: Vec<usize>,
}

/// How keys are assigned to machines.
#[derive(Clone, Copy, Debug)]
enum Placement {
    Modulo,
    Ring,
}

impl Variant for Sharding {
    fn draw(dice: &mut Dice) -> Self {
        let machines = dice.roll(4..=5);
        let moving_on_ring = dice.pick(&[1, 2, 2, 3]);
        dice.until(|dice| {
            let positions = spread_on_ring(dice, machines + KEYS);
            let mut machines = dice.shuffled(positions);
            let mut hashes = machines.split_off(machines.len() - KEYS);
            hashes.sort_unstable();
            let sharding = Self { machines, hashes };
            let is_instructive = sharding.moving(Placement::Ring).len() == moving_on_ring
                && (3..KEYS).contains(&sharding.moving(Placement::Modulo).len());
            is_instructive.then_some(sharding)
        })
    }

    fn describe(&self, language: Language) -> Problem {
        let count = self.machines.len() - 1;
        let old = list((0..count).map(letter), language);
        let new = letter(count);
        let hashes = list(&self.hashes, language);
        let statement = translate!(
            language,
            "The machines {old} store six keys, whose hashes are {hashes}. Then machine {new} joins. The figure shows \
             a ring of the hashes from 0 to 59, which grow clockwise. The circles are the keys, and the rectangles \
             are the machines, each with its one position.",
            "Les machines {old} conservent six clés, dont les hachages valent {hashes}. Puis la machine {new} arrive. \
             La figure montre l'anneau des hachages de 0 à 59, qui croissent dans le sens des aiguilles d'une montre. \
             Les cercles sont les clés, et les rectangles sont les machines, chacune avec sa seule position."
        );
        let questions = [Placement::Modulo, Placement::Ring];
        Problem {
            statement: vec![statement],
            figure: self.figure(language),
            questions: questions.map(|placement| self.question(placement, language)).into(),
        }
    }
}

/// Random positions that are at least [`GAP_MIN`] apart.
fn spread_on_ring(dice: &mut Dice, count: usize) -> Vec<usize> {
    let mut gaps = vec![GAP_MIN; count];
    for _ in count * GAP_MIN..RING_SIZE {
        gaps[dice.roll(0..=count - 1)] += 1;
    }
    let advance = |position: &mut usize, gap: usize| {
        *position = (*position + gap) % RING_SIZE;
        Some(*position)
    };
    gaps.into_iter().scan(dice.roll(0..=RING_SIZE - 1), advance).collect()
}

impl Sharding {
    /// The machine of a key before and after the last machine joins.
    fn owners(&self, hash: usize, placement: Placement) -> [usize; 2] {
        let counts = [self.machines.len() - 1, self.machines.len()];
        counts.map(|count| match placement {
            Placement::Modulo => hash % count,
            Placement::Ring => {
                let positions = self.machines[..count].iter().map(|position| *position as u64);
                let tokens: BTreeMap<u64, NodeId> = positions.zip((0..).map(NodeId)).collect();
                let NodeId(owner) = dynamo::walk_ring(&tokens, hash as u64, 1)[0];
                usize::try_from(owner).expect("there are few machines")
            }
        })
    }

    /// The positions in `hashes` of the keys that move.
    fn moving(&self, placement: Placement) -> Vec<usize> {
        let moves = |key: &usize| {
            let [before, after] = self.owners(self.hashes[*key], placement);
            before != after
        };
        (0..KEYS).filter(moves).collect()
    }

    fn figure(&self, language: Language) -> Figure {
        let place = |position: usize| {
            let angle = TAU * position as f64 / RING_SIZE as f64;
            let across_percent = 50.0 + 100.0 * RADIUS * angle.sin() / WIDTH;
            format!("{across_percent:.1},{:.0}", MIDDLE_Y - RADIUS * angle.cos())
        };
        let mut parts = vec![format!("ring 50,{MIDDLE_Y} {RADIUS}")];
        let mut description = Vec::new();
        for (machine, position) in self.machines.iter().enumerate() {
            let name = letter(machine);
            parts.push(format!("{name} {} 13x26: {name} {position}", place(*position)));
            description.push(translate!(
                language,
                "Machine {name} is at {position}.",
                "La machine {name} est en {position}."
            ));
        }
        let key = |hash: &usize| format!("key{hash} {} 9x29 round: {hash}", place(*hash));
        parts.extend(self.hashes.iter().map(key));
        let lines = vec![format!("{} on", letter(self.machines.len() - 1))];
        Figure::Diagram { kind: "boxes", parts, lines, description }
    }

    fn question(&self, placement: Placement, language: Language) -> Question {
        let count = self.machines.len();
        let old_count = count - 1;
        let numbering = joined(
            (0..count).map(|machine| format!("{}\u{a0}=\u{a0}{machine}", letter(machine))),
            ", ",
        );
        let asks = match placement {
            Placement::Modulo => translate!(
                language,
                "Ignore the ring, and number the machines: {numbering}. Which keys move if a key's machine is its \
                 hash modulo the number of machines?",
                "Ignorez l'anneau, et numérotez les machines : {numbering}. Quelles clés se déplacent si la machine \
                 d'une clé est son hachage modulo le nombre de machines ?"
            ),
            Placement::Ring => translate!(
                language,
                "Which keys move with consistent hashing on this ring?",
                "Quelles clés se déplacent avec le hachage cohérent sur cet anneau ?"
            ),
        };
        let explain = |hash: &usize| {
            let [before, after] = self.owners(*hash, placement);
            let [from, to] = [before, after].map(letter);
            let position = self.machines[after];
            let reason = match placement {
                Placement::Modulo => {
                    format!("{hash} mod {old_count} = {before}, {hash} mod {count} = {after}")
                }
                Placement::Ring => translate!(
                    language,
                    "Clockwise from {hash}, the next machine is {to} at {position}",
                    "Après {hash}, la machine suivante est {to}, en {position}"
                ),
            };
            if before == after {
                translate!(
                    language,
                    "{reason}: the key stays on {from}.",
                    "{reason} : la clé reste sur {from}."
                )
            } else {
                translate!(
                    language,
                    "{reason}: the key moves from {from} to {to}.",
                    "{reason} : la clé passe de {from} à {to}."
                )
            }
        };
        let choices = self.hashes.iter().map(usize::to_string).collect();
        Question {
            asks,
            answer: Answer::Several { choices, right: self.moving(placement) },
            why: self.hashes.iter().map(explain).collect(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{KEYS, RING_SIZE, Sharding};
    use crate::sample::Sample;

    fn keys_where(sharding: &Sharding, moves: impl Fn(usize) -> bool) -> Vec<usize> {
        (0..KEYS).filter(|key| moves(sharding.hashes[*key])).collect()
    }

    /// Steps round the ring from each key, and compares the first machine that it meets with and without the new one.
    fn moving_by_steps(sharding: &Sharding, step: usize) -> Vec<usize> {
        let owner = |hash: usize, machines: &[usize]| {
            let mut positions = (0..RING_SIZE).map(|count| (hash + count * step) % RING_SIZE);
            positions.find(|position| machines.contains(position))
        };
        let (_, old) = sharding.machines.split_last().unwrap();
        keys_where(sharding, |hash| owner(hash, old) != owner(hash, &sharding.machines))
    }

    #[test]
    fn the_moving_keys_match_brute_force_and_cannot_be_guessed() {
        let sample = Sample::<Sharding>::draw();
        sample.assert_agrees_with(|sharding| {
            let count = sharding.machines.len();
            let deal = |hash: usize, machines: usize| (0..machines).cycle().nth(hash);
            let by_modulo = keys_where(sharding, |hash| deal(hash, count - 1) != deal(hash, count));
            vec![by_modulo, moving_by_steps(sharding, 1)]
        });
        sample.assert_best_guess_at_most(15);
        sample.assert_rule_fails("keys move only to the new machine", 0, 90, |sharding| {
            let count = sharding.machines.len();
            keys_where(sharding, |hash| hash % count == count - 1)
        });
        sample.assert_rule_fails("a machine gets the keys after it", 1, 90, |sharding| {
            moving_by_steps(sharding, RING_SIZE - 1)
        });
    }
}
