//! [`Mutant`]: a known bug.

/// A known bug that a simulated run can contain.
#[derive(Debug, PartialEq, Eq)]
pub struct Mutant {
    /// The mutant's name on the command line. The name of its patch in `simulator/mutants/patches/` begins with this
    /// name.
    pub name: &'static str,
    /// The name of the system that contains the bug, or `raft` if the bug affects all systems built on Raft.
    pub system: &'static str,
    /// What the code does wrong, in English and in French.
    pub description: [&'static str; 2],
}
