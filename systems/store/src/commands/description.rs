//! [`CommandDescription`]: the part of a row of the command table that is only shown to clients.

/// What `COMMAND INFO`, `COMMAND DOCS` and `ACL CAT` say of a command, apart from what follows from its
/// [`CommandSpec`](super::CommandSpec). A test compares the result with a real Redis.
#[derive(Clone, Copy, Debug)]
pub struct CommandDescription {
    /// How the command uses its keys, in the words of Redis' key specifications: `"RW access delete"`. If the first key
    /// is used differently from the others, a semicolon separates the two. A command that only reads needs none.
    pub key_use: Option<&'static str>,
    /// Flags that Redis shows but that change nothing here, such as `loading`. A minus hides a flag that the command
    /// has here but not in Redis.
    pub info_flags: &'static str,
    /// The categories of `ACL CAT` besides those that follow from the flags, unless there is only that of the group.
    pub categories: Option<&'static str>,
    /// Redis' tips for clients of a sharded cluster, such as `request:all_shards`, `nondeterministic` and `unordered`.
    pub tips: &'static str,
    /// The group in Redis' documentation.
    pub group: &'static str,
    /// The version of Redis that introduced the command.
    pub redis_version: &'static str,
    /// What the command does, in one sentence.
    pub summary: &'static str,
    /// The syntax of the arguments: words in capitals are literal, `[ ]` is optional, `< | >` is a choice, and `...`
    /// means that the preceding argument can be repeated.
    pub syntax: &'static str,
}

impl CommandDescription {
    pub(super) const fn new(
        group: &'static str,
        redis_version: &'static str,
        summary: &'static str,
    ) -> Self {
        Self {
            key_use: None,
            info_flags: "",
            categories: None,
            tips: "",
            group,
            redis_version,
            summary,
            syntax: "",
        }
    }
}
