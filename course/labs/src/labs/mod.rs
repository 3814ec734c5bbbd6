//! All labs, in the order of the course.

/// The [`crate::Source`] in `course/labs/solutions/` with this name.
macro_rules! source {
    ($name:literal) => {
        $crate::Source {
            python: include_str!(concat!("../../solutions/", $name, ".py")),
            typescript: include_str!(concat!("../../solutions/", $name, ".ts")),
        }
    };
}

mod chat;
mod consensus;
mod queue;
mod raft;
mod store;
mod workshop;

use crate::Lab;

/// A part of the course.
#[derive(Clone, Copy, Debug)]
pub struct Part {
    /// Its title in English and in French.
    pub title: [&'static str; 2],
    /// Its labs.
    pub labs: &'static [Lab],
}

/// The parts of the course.
pub const PARTS: &[Part] = &[
    Part { title: ["The queue", "La file de tâches"], labs: queue::LABS },
    Part { title: ["The store", "Le stockage"], labs: store::LABS },
    Part { title: ["The chat", "Le chat"], labs: chat::LABS },
    Part { title: ["Consensus", "Le consensus"], labs: consensus::LABS },
    Part { title: ["Workshop", "Atelier"], labs: workshop::LABS },
];

/// All labs, in order.
pub fn labs() -> impl Iterator<Item = &'static Lab> {
    PARTS.iter().flat_map(|part| part.labs)
}
