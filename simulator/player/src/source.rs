//! The source code of the functions that the page shows, taken from this build.

use excerpt::{Item, find_item};

/// The files from which the page shows functions.
const SOURCES: &[(&str, &str)] = &[
    ("core/log/src/recovery.rs", include_str!("../../../core/log/src/recovery.rs")),
    ("core/raft/src/commitment.rs", include_str!("../../../core/raft/src/commitment.rs")),
    ("core/raft/src/election.rs", include_str!("../../../core/raft/src/election.rs")),
    ("core/raft/src/follower.rs", include_str!("../../../core/raft/src/follower.rs")),
    ("core/raft/src/leader.rs", include_str!("../../../core/raft/src/leader.rs")),
    ("core/raft/src/node.rs", include_str!("../../../core/raft/src/node.rs")),
    ("core/raft/src/proposal.rs", include_str!("../../../core/raft/src/proposal.rs")),
    ("core/raft/src/read.rs", include_str!("../../../core/raft/src/read.rs")),
    ("core/raft/src/replication.rs", include_str!("../../../core/raft/src/replication.rs")),
    ("core/raft/src/transfer.rs", include_str!("../../../core/raft/src/transfer.rs")),
    ("core/replica/src/sessions.rs", include_str!("../../../core/replica/src/sessions.rs")),
    (
        "simulator/clusters/src/dht/byzantine_node.rs",
        include_str!("../../clusters/src/dht/byzantine_node.rs"),
    ),
    ("systems/dht/src/lookup.rs", include_str!("../../../systems/dht/src/lookup.rs")),
    ("systems/dht/src/node/queries.rs", include_str!("../../../systems/dht/src/node/queries.rs")),
    ("systems/dht/src/node/mod.rs", include_str!("../../../systems/dht/src/node/mod.rs")),
    ("systems/dht/src/node/serve.rs", include_str!("../../../systems/dht/src/node/serve.rs")),
    ("systems/dht/src/node/tasks.rs", include_str!("../../../systems/dht/src/node/tasks.rs")),
    (
        "systems/dht/src/node/maintenance.rs",
        include_str!("../../../systems/dht/src/node/maintenance.rs"),
    ),
    ("systems/dht/src/table/bucket.rs", include_str!("../../../systems/dht/src/table/bucket.rs")),
    ("systems/dht/src/table/mod.rs", include_str!("../../../systems/dht/src/table/mod.rs")),
    (
        "systems/dynamo/src/node/anti_entropy.rs",
        include_str!("../../../systems/dynamo/src/node/anti_entropy.rs"),
    ),
    (
        "systems/dynamo/src/node/coordinate.rs",
        include_str!("../../../systems/dynamo/src/node/coordinate.rs"),
    ),
    (
        "systems/dynamo/src/node/forward.rs",
        include_str!("../../../systems/dynamo/src/node/forward.rs"),
    ),
    (
        "systems/dynamo/src/node/hand_off.rs",
        include_str!("../../../systems/dynamo/src/node/hand_off.rs"),
    ),
    (
        "systems/dynamo/src/node/members.rs",
        include_str!("../../../systems/dynamo/src/node/members.rs"),
    ),
    ("systems/dynamo/src/node/mod.rs", include_str!("../../../systems/dynamo/src/node/mod.rs")),
    ("systems/dynamo/src/value/mod.rs", include_str!("../../../systems/dynamo/src/value/mod.rs")),
];

/// The source code of a function.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Excerpt {
    /// The path of its file in the repository.
    pub path: &'static str,
    /// The number of the function's first line, including its comment.
    pub line: usize,
    /// Its lines, without their common indentation.
    pub text: String,
}

/// Finds a function by its path and its name, such as `core/raft/src/election.rs#on_vote`.
#[must_use]
pub fn excerpt(item: &str) -> Option<Excerpt> {
    let (wanted_path, name) = item.split_once('#')?;
    let (path, source) = SOURCES.iter().find(|(path, _)| *path == wanted_path)?;
    let Item { line, text } = find_item(source, name)?;
    Some(Excerpt { path, line, text })
}

#[cfg(test)]
mod tests {
    use super::excerpt;

    #[test]
    fn a_function_is_shown_with_its_comment_and_nothing_else() {
        let found = excerpt("core/raft/src/election.rs#enter_term").expect("the function exists");
        assert!(found.text.starts_with("/// Follows a later term"), "{}", found.text);
        assert!(found.text.ends_with("self.become_follower(None);\n}"), "{}", found.text);
        assert!(found.line > 100);
        assert_eq!(excerpt("core/raft/src/election.rs#enter"), None);
        assert_eq!(excerpt("core/raft/src/nowhere.rs#enter_term"), None);
    }
}
