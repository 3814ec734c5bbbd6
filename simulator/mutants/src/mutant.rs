//! [`Mutant`]: a known bug.

/// A known bug that a simulated run can contain.
#[derive(Debug, PartialEq, Eq)]
pub struct Mutant {
    /// Its name on the command line, with which the name of its patch in `simulator/mutants/patches/` begins.
    pub name: &'static str,
    /// The name of the system that has it, or `raft`: then all systems on Raft have it.
    pub system: &'static str,
    /// What the code does wrong, in English and in French.
    pub description: [&'static str; 2],
}
