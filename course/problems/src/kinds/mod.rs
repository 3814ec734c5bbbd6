//! The kinds of problems, in the order of the course.

mod append;
mod clocks;
mod commit;
mod election;
mod history;
mod leases;
mod paxos;
mod quorums;
mod retries;
mod sharding;

use node_tester::language::Language;

use crate::{Problem, dice::Dice};

/// The data of one problem, which does not depend on the language.
pub(crate) trait Variant: Sized {
    fn draw(dice: &mut Dice) -> Self;

    fn describe(&self, language: Language) -> Problem;
}

/// A kind of problem.
#[derive(Debug)]
pub struct Kind {
    /// Its name in links and in the learner's progress.
    pub id: &'static str,
    /// The numbers of the sessions that it belongs to.
    pub sessions: &'static [usize],
    titles: [&'static str; 2],
    generate: fn(u64, Language) -> Problem,
}

/// All kinds.
pub static KINDS: [Kind; 11] = [
    Kind {
        id: "retries",
        sessions: &[1],
        titles: ["Retries and idempotency keys", "Nouvelles tentatives et clés d'idempotence"],
        generate: generate::<retries::Retries>,
    },
    Kind {
        id: "leases",
        sessions: &[2],
        titles: ["Leases and tokens", "Baux et jetons"],
        generate: generate::<leases::Leases>,
    },
    Kind {
        id: "sharding",
        sessions: &[3],
        titles: ["A machine joins", "Une machine arrive"],
        generate: generate::<sharding::Sharding>,
    },
    Kind {
        id: "quorums",
        sessions: &[4, 5],
        titles: ["Reading from replicas", "Lire sur des répliques"],
        generate: generate::<quorums::Quorums>,
    },
    Kind {
        id: "history",
        sessions: &[5],
        titles: ["Consistency models", "Modèles de cohérence"],
        generate: generate::<history::ClientHistory>,
    },
    Kind {
        id: "lamport",
        sessions: &[6],
        titles: ["Lamport clocks", "Horloges de Lamport"],
        generate: generate::<clocks::LamportClocks>,
    },
    Kind {
        id: "vectors",
        sessions: &[7],
        titles: ["Vector clocks", "Horloges vectorielles"],
        generate: generate::<clocks::VectorClocks>,
    },
    Kind {
        id: "paxos",
        sessions: &[8],
        titles: ["A round of Paxos", "Un tour de Paxos"],
        generate: generate::<paxos::Paxos>,
    },
    Kind {
        id: "election",
        sessions: &[9],
        titles: ["A Raft election", "Une élection de Raft"],
        generate: generate::<election::Election>,
    },
    Kind {
        id: "append",
        sessions: &[10],
        titles: ["A follower's log", "Le journal d'un suiveur"],
        generate: generate::<append::Delivery>,
    },
    Kind {
        id: "commit",
        sessions: &[10],
        titles: ["The leader's commit index", "L'index de validation du leader"],
        generate: generate::<commit::Commit>,
    },
];

fn generate<V: Variant>(seed: u64, language: Language) -> Problem {
    V::draw(&mut Dice::new(seed)).describe(language)
}

impl Kind {
    /// The kind with this id.
    #[must_use]
    pub fn named(id: &str) -> Option<&'static Self> {
        KINDS.iter().find(|kind| kind.id == id)
    }

    /// Its title.
    #[must_use]
    pub fn title(&self, language: Language) -> &'static str {
        language.choose(self.titles)
    }

    /// The problem of a seed. It has the same data in both languages.
    #[must_use]
    pub fn problem(&self, seed: u64, language: Language) -> Problem {
        (self.generate)(seed, language)
    }
}
