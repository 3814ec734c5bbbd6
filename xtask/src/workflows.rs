//! Checks the workflows of GitHub with actionlint, and the scripts that they run with ShellCheck.

use std::{path::Path, process::Command};

use crate::{conda, python, succeed::succeed};

/// Installs the two programs if they are missing.
///
/// # Errors
/// If one cannot be installed.
pub(crate) fn needs(root: &Path) -> Result<(), String> {
    conda::install(root, "actionlint", &["actionlint=1.7.12", "shellcheck"])
}

/// Checks all files in `.github/workflows`, and the scripts in `.ci`.
///
/// # Errors
/// If something is reported.
pub(crate) fn check(root: &Path) -> Result<(), String> {
    let programs = python::folder(root, "actionlint/bin");
    succeed(
        Command::new(programs.join("shellcheck"))
            .args([".ci/run", ".ci/with-docker"])
            .current_dir(root),
    )?;
    let mut actionlint = Command::new(programs.join("actionlint"));
    succeed(actionlint.arg("-shellcheck").arg(programs.join("shellcheck")).current_dir(root))
}

#[cfg(test)]
mod tests {
    use std::fs;

    use clap::Parser;

    use crate::{cross::Target, task::Task, workspace_root};

    /// What follows `prefix` in the lines of all workflows, their action and `.ci/run`.
    fn after(prefix: &str) -> Vec<String> {
        let root = workspace_root();
        let workflows = folder_listing::read_dir(root.join(".github/workflows")).unwrap();
        let others = [".github/actions/prepare/action.yml", ".ci/run"].map(|path| root.join(path));
        let paths = workflows.map(|entry| entry.unwrap().path()).chain(others);
        let text: String = paths.map(|path| fs::read_to_string(path).unwrap()).collect();
        let found: Vec<String> =
            text.lines().filter_map(|line| Some(line.split_once(prefix)?.1.to_owned())).collect();
        assert!(!found.is_empty(), "{prefix}");
        found
    }

    #[test]
    fn third_party_actions_are_pinned_to_a_commit() {
        for action in after("uses: ").iter().filter(|action| !action.starts_with("./")) {
            let revision = action.split(['@', ' ']).nth(1).unwrap();
            assert!(
                revision.len() == 40 && revision.bytes().all(|byte| byte.is_ascii_hexdigit()),
                "{action}"
            );
        }
    }

    #[test]
    fn the_xtask_commands_in_the_workflows_are_valid() {
        for line in after("cargo xtask ") {
            let line = line
                .replace("${{ matrix.shard }}", "real")
                .replace("${{ matrix.target }}", Target::MacArm.triple())
                .replace("\"$URL\"", "https://example.com");
            Task::try_parse_from(format!("xtask {line}").split(' ')).unwrap();
        }
    }

    #[test]
    fn the_packages_have_a_program_for_each_target() {
        let workflow = include_str!("../../.github/workflows/packages.yml");
        for triple in Target::ALL.map(Target::triple) {
            assert!(workflow.contains(&format!("- {triple}\n")), "{triple}");
        }
    }
}
