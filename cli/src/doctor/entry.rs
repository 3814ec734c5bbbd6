//! The log entry at which a node stopped with a fatal error, and how to get past it.

use std::path::Path;

use command::exit::{CommandError, CommandResult, Exit};
use framework::doctor::{Finding, NodeReport};
use host_io::{FatalEntry, HostConfig, StartMode};
use node::{check_folder, folder_error};

/// Checks whether the node of this folder stopped at an entry and has not applied it since.
pub(super) fn check(dir: &Path) -> Option<Finding> {
    // If the folder cannot be read, `folder::check` reports that.
    let fatal = host_io::fatal_entry(dir).ok().flatten()?;
    Some(stopped_at_entry(&dir.display().to_string(), &fatal))
}

fn stopped_at_entry(dir: &str, fatal: &FatalEntry) -> Finding {
    let FatalEntry { id, description, error } = fatal;
    let index = id.index;
    Finding::problem(
        "fatal-entry",
        format!(
            "The node stopped while it applied log entry {index}, {description}: {}. It will stop there again after \
             each start.",
            error.trim_end_matches('.')
        ),
        format!(
            "If the other members have applied this entry, run the same version as they do. If that does not help, \
             replace this node, as `archipel docs replace-disk` describes. If all members stop at this entry, \
             upgrade to a version that can apply it. If there is no such version, stop all members and make each of \
             them refuse the entry with `archipel doctor --dir {dir} --refuse-entry {index}` before you start the \
             first member. Only that one request is lost. `archipel docs disaster` describes all steps."
        ),
    )
}

/// Makes the node of this folder refuse the entry at which it stopped. All members must refuse it: one that applied it
/// would have different data.
pub(super) fn refuse(dir: &Path, index: u64, reports: &[NodeReport]) -> CommandResult {
    let path = dir.display();
    let has_applied = |report: &&NodeReport| report.responded() && report.status.applied >= index;
    if let Some(report) = reports.iter().find(has_applied) {
        return Err(CommandError::new(
            Exit::Refused,
            format!(
                "Nothing was changed: {} is already past entry {index}. If that member refused the entry, repeat the \
                 command with --others-refused. If that member applied the entry, this node must not refuse it, \
                 because the two would then hold different data. Replace this node instead, as \
                 `archipel docs replace-disk` describes.",
                report.name()
            ),
        ));
    }
    let not_found = || {
        CommandError::usage(format!(
            "Nothing was changed: no node in {path} has stopped at entry {index}. `archipel doctor --dir {path}` \
             shows whether it stopped at a different entry."
        ))
    };
    let identity =
        host_io::read_identity(dir).map_err(|error| folder_error(&error))?.ok_or_else(not_found)?;
    let fatal = host_io::fatal_entry(dir).map_err(|error| folder_error(&error))?;
    fatal.filter(|fatal| fatal.id.index.0 == index).ok_or_else(not_found)?;
    if host_io::find_orphaned_files(dir).is_ok_and(|files| !files.damaged_tables.is_empty())
        || check_folder(dir, &identity).is_err_and(|error| error.is_damage())
    {
        return Err(CommandError::new(
            Exit::Damaged,
            format!(
                "Nothing was changed: the data in {path} is damaged, so refusing an entry cannot help. Replace this \
                 node, as `archipel docs replace-disk` describes."
            ),
        ));
    }
    let config = HostConfig::new(dir, identity.node, StartMode::Resume);
    host_io::refuse_fatal_entry(&config)
        .map_err(|error| folder_error(&error))?
        .ok_or_else(not_found)?;
    println!(
        "{} will refuse entry {index} when it starts again. Do the same on all other members before you start the \
         first member.",
        identity.name
    );
    Ok(Exit::Success)
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use command::exit::Exit;
    use serde_json::json;

    use super::{NodeReport, refuse};

    #[test]
    fn refusing_an_entry_is_not_allowed_if_another_member_has_applied_it() {
        let status = json!({ "node": { "name": "b" }, "applied": 12 });
        let report = NodeReport::of(status);
        let result =
            |index| refuse(Path::new("/nothing/there"), index, std::slice::from_ref(&report));
        assert_eq!(result(12).unwrap_err().exit, Exit::Refused);
        assert_eq!(result(13).unwrap_err().exit, Exit::Usage, "there is no node");
    }
}
