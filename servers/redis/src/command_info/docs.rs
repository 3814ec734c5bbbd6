//! What `COMMAND DOCS` says of each command and subcommand.

use std::sync::LazyLock;

use store::commands::{COMMAND_DESCRIPTIONS, COMMAND_TABLE};

use super::subcommand_docs::SUBCOMMAND_DOCS;

/// The documentation of a command or a subcommand. [`CommandDescription`](store::commands::CommandDescription) explains
/// the fields.
#[derive(Clone, Copy, Debug)]
pub(super) struct CommandDocs {
    pub(super) name: &'static str,
    pub(super) group: &'static str,
    /// The version of Redis that introduced it.
    pub(super) since: &'static str,
    pub(super) summary: &'static str,
    pub(super) syntax: &'static str,
}

/// All commands in the order of their names.
pub(super) static DOCS: LazyLock<Vec<CommandDocs>> = LazyLock::new(|| {
    let rows = COMMAND_TABLE.iter().zip(COMMAND_DESCRIPTIONS);
    rows.map(|(spec, description)| CommandDocs {
        name: spec.name,
        group: description.group,
        since: description.redis_version,
        summary: description.summary,
        syntax: description.syntax,
    })
    .collect()
});

/// The documentation of a command, or of a subcommand by `command|subcommand`.
pub(super) fn docs_of(name: &str) -> Option<&'static CommandDocs> {
    let table = if name.contains('|') { SUBCOMMAND_DOCS } else { &DOCS };
    table.binary_search_by(|docs| docs.name.cmp(name)).ok().map(|index| &table[index])
}

#[cfg(test)]
mod tests {
    use super::SUBCOMMAND_DOCS;
    use crate::command_info::details_of;

    #[test]
    fn every_described_subcommand_exists() {
        assert!(SUBCOMMAND_DOCS.is_sorted_by(|one, next| one.name < next.name));
        for docs in SUBCOMMAND_DOCS {
            assert!(details_of(docs.name).is_some(), "{} does not exist", docs.name);
        }
    }
}
