//! [`Exclusion`]: why a running node of a system without a leader serves no clients until its operator acts.

/// What has excluded a node from its cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Exclusion {
    /// It has left, or was removed.
    Removed,
    /// It was started from an old copy of its data folder.
    OldCopy,
}

impl Exclusion {
    /// The role that an excluded node reports in its status.
    #[must_use]
    pub const fn role(self) -> &'static str {
        match self {
            Self::Removed => "removed",
            Self::OldCopy => "old-copy",
        }
    }

    /// The exclusion that a role stands for, if any.
    #[must_use]
    pub fn of_role(role: &str) -> Option<Self> {
        [Self::Removed, Self::OldCopy].into_iter().find(|exclusion| exclusion.role() == role)
    }

    /// What has happened to the node of this name, as a sentence.
    #[must_use]
    pub fn problem(self, name: &str) -> String {
        match self {
            Self::Removed => format!("{name} was removed from the cluster, but still runs."),
            Self::OldCopy => format!(
                "{name} was started from an old copy of its data folder. It serves no requests, because deleted keys \
                 could return."
            ),
        }
    }

    /// What its operator can do.
    #[must_use]
    pub const fn advice(self) -> &'static str {
        match self {
            Self::Removed => {
                "Stop the node. To use its machine again, move its data folder away and start it with --join: it then \
                 joins as a new member."
            }
            Self::OldCopy => {
                "Stop the node, move the folder away, and start it with --join and its old name: it returns as a new \
                 member, and gets the data from the others. `archipel docs dynamo` says what to do if this is its \
                 current folder, and how to restore a whole cluster."
            }
        }
    }
}
