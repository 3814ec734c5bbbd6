//! Problems for practice and for exams. A seed gives a variant of a classic question, with its figure, its answer and a
//! worked explanation, in English or French.
//!
//! ```text
//!   seed ─▶ dice ─▶ kinds/ ─▶ Problem ─▶ responder ─▶ the book's page, as JSON
//!    ▲                │
//!   exam              └─▶ core/raft (through raft_cluster/), the history checker, the ring of systems/dynamo
//! ```
//! Each kind plays a random run by the rules of its protocol, so its state can really occur. It draws again until the
//! run is small and instructive. Its tests compare the answers with a brute-force solver, and measure how often a guess
//! or a tempting wrong rule would be right.

mod dice;
mod exam;
mod kinds;
mod problem;
mod raft_cluster;
mod responder;
#[cfg(test)]
mod sample;
mod wording;

pub use exam::{SECRET_LENGTH_MIN, VARIANTS_MAX};
pub use kinds::{KINDS, Kind};
pub use problem::{Answer, Figure, Problem, Question};
pub use responder::respond;
