//! [`Choice`]: what to lint and test for a list of changed files.
//!
//! | a change to | runs |
//! |---|---|
//! | any file of a crate | the crate's tests, and clippy if the file is Rust or the manifest |
//! | a layer of a server | also the tests of the layers above it |
//! | a folder in [`areas`] | also its end-to-end tests |
//! | a file that Rust code reads | also the tests beside that code |
//! | the workspace's settings | everything |

use std::collections::BTreeSet;

use super::{
    areas::{self, is_within},
    readers::Readers,
};
use crate::tidy::{Crate, Workspace};

/// The package that gives dependencies the features that they have in `cargo test`.
pub(super) const FEATURES: &str = "archipel-features";

/// The package of the end-to-end tests, which are chosen by module.
const END_TO_END: &str = "archipel-tests";

/// The files that affect the build of every crate, and the one that affects its lints.
const BUILD_SETTINGS: [&str; 3] = ["Cargo.toml", "Cargo.lock", ".cargo/config.toml"];
const LINT_SETTINGS: &str = "clippy.toml";

/// The folders whose tests compile on Windows.
const ON_WINDOWS: [&str; 5] =
    ["core", "systems", "black-box/node-tester", "course/labs", "course/book"];

/// What to run.
#[derive(Debug, Default)]
pub(super) struct Choice {
    /// The packages for clippy.
    pub(super) linted: BTreeSet<String>,
    /// The packages whose own tests run.
    pub(super) tested: BTreeSet<String>,
    /// Modules of the end-to-end tests, or [`areas::ALL`].
    pub(super) end_to_end: BTreeSet<String>,
    /// The changed files for which there is no such test, apart from Markdown, which tidy checks.
    pub(super) untested_files: Vec<String>,
    /// The packages that were chosen, but cannot be tested on this system.
    pub(super) unsupported: BTreeSet<String>,
}

impl Choice {
    pub(super) fn new(files: &[String], workspace: &Workspace, readers: &Readers) -> Self {
        let mut choice = Self::default();
        for file in files {
            choice.add_lints(file, workspace);
            let (packages, modules) = tests_for(file, workspace, readers);
            if packages.is_empty() && modules.is_empty() && !is_markdown(file) {
                choice.untested_files.push(file.clone());
            }
            choice.tested.extend(packages.into_iter().map(str::to_owned));
            choice.end_to_end.extend(modules.into_iter().map(str::to_owned));
        }
        if choice.end_to_end.contains(areas::ALL) {
            choice.end_to_end.retain(|module| module == areas::ALL);
        }
        choice
    }

    fn add_lints(&mut self, file: &str, workspace: &Workspace) {
        if BUILD_SETTINGS.contains(&file) || file == LINT_SETTINGS {
            self.linted.extend(members(workspace).map(|member| member.package.clone()));
        } else if file.ends_with(".rs") || file.ends_with("/Cargo.toml") {
            self.linted.extend(owner(file, workspace).map(|member| member.package.clone()));
        }
    }

    /// Leaves out the servers and the end-to-end tests, which do not run on Windows.
    pub(super) fn limit_to_windows(&mut self, workspace: &Workspace) {
        for member in members(workspace) {
            if !ON_WINDOWS.iter().any(|folder| is_within(&member.folder, folder)) {
                self.unsupported.extend(self.linted.take(&member.package));
                self.unsupported.extend(self.tested.take(&member.package));
            }
        }
        if !self.end_to_end.is_empty() {
            self.end_to_end.clear();
            self.unsupported.insert(END_TO_END.to_owned());
        }
    }
}

pub(super) fn is_markdown(file: &str) -> bool {
    file.ends_with(".md")
}

/// The packages and the modules of the end-to-end tests that test a file.
fn tests_for<'a>(
    file: &'a str,
    workspace: &'a Workspace,
    readers: &'a Readers,
) -> (Vec<&'a str>, Vec<&'a str>) {
    let mut crates = Vec::new();
    let mut modules = Vec::new();
    if BUILD_SETTINGS.contains(&file) {
        crates.extend(members(workspace));
        modules.push(areas::ALL);
    }

    // A README describes its crate, and is not a part of it.
    let own_crate = owner(file, workspace);
    if !file.ends_with("/README.md") && !is_in_excluded_package(file, workspace) {
        crates.extend(own_crate);
        crates.extend(areas::layers_from(file).filter_map(|layer| owner(layer, workspace)));
        modules.extend(areas::module_of(file));
        modules.extend(areas::modules_for(file));
    }

    if !file.ends_with(".rs") {
        for reader in readers.of(file, own_crate.map_or("", |member| &member.folder)) {
            crates.extend(owner(reader, workspace));
            modules.extend(areas::module_of(reader));
        }
    }
    let packages = crates.into_iter().map(|member| member.package.as_str());
    (packages.filter(|package| ![END_TO_END, FEATURES].contains(package)).collect(), modules)
}

fn members(workspace: &Workspace) -> impl Iterator<Item = &Crate> {
    workspace.crates.iter().filter(|member| !member.is_excluded)
}

/// The member of the workspace whose folder is the innermost one around a path.
fn owner<'a>(path: &str, workspace: &'a Workspace) -> Option<&'a Crate> {
    let around = workspace.crates.iter().filter(|member| is_within(path, &member.folder));
    around.max_by_key(|member| member.folder.len()).filter(|member| !member.is_excluded)
}

fn is_in_excluded_package(path: &str, workspace: &Workspace) -> bool {
    workspace.crates.iter().any(|package| package.is_excluded && is_within(path, &package.folder))
}

#[cfg(test)]
mod tests {
    use std::{collections::BTreeSet, sync::LazyLock};

    use super::{Choice, Readers, Workspace};

    static REPOSITORY: LazyLock<(Workspace, Readers)> = LazyLock::new(|| {
        let root = crate::workspace_root();
        let sources = crate::files::source_files(&root).unwrap();
        let workspace = Workspace::read_with_excluded(&root, sources.iter().map(String::as_str));
        (workspace.unwrap(), Readers::read(&root, &sources).unwrap())
    });

    fn choice(file: &str) -> Choice {
        Choice::new(&[file.to_owned()], &REPOSITORY.0, &REPOSITORY.1)
    }

    fn words(names: &BTreeSet<String>) -> String {
        Vec::from_iter(names.iter().map(|name| name.trim_start_matches("archipel-"))).join(" ")
    }

    /// What is linted, what is tested, and the end-to-end tests.
    fn chosen(file: &str) -> [String; 3] {
        let choice = choice(file);
        [&choice.linted, &choice.tested, &choice.end_to_end].map(words)
    }

    #[test]
    fn a_source_is_linted_and_tested_with_its_innermost_crate() {
        assert_eq!(chosen("core/raft/src/election.rs"), ["raft", "raft", ""]);
        assert_eq!(chosen("simulator/player/excerpt/src/lib.rs")[0], "excerpt");
    }

    #[test]
    fn golden_scripts_and_lessons_are_tested_with_their_crates() {
        assert_eq!(chosen("core/raft/tests/scripts/election/log_up_to_date"), ["", "raft", ""]);
        assert_eq!(chosen("course/book/en/a-new-lesson.md")[1], "book");
    }

    #[test]
    fn a_layer_of_a_server_is_tested_with_the_layers_above_it_and_end_to_end() {
        let [linted, tested, end_to_end] = chosen("services/queue/src/lib.rs");
        assert_eq!([linted, tested], ["queue-service", "beanstalkd http-queue queue-service"]);
        assert_eq!(end_to_end, "beanstalkd operations::access::rights promises queue reference");
    }

    #[test]
    fn an_end_to_end_test_runs_with_its_folder_and_shared_code_with_all() {
        assert_eq!(chosen("tests/tests/queue/shell.rs"), ["tests", "", "queue"]);
        assert_eq!(chosen("tests/tests/support/load.rs")[2], "all");
    }

    #[test]
    fn a_page_of_the_manual_is_tested_by_the_tests_that_read_it() {
        assert!(choice("docs/store.md").end_to_end.contains("redis"));
        assert!(choice("docs/deploy/a-new-page.md").end_to_end.contains("deploy"));
        assert_eq!(chosen("core/README.md"), ["", "", ""]);
    }

    #[test]
    fn the_lock_file_selects_everything() {
        let choice = choice("Cargo.lock");
        assert!(
            choice.linted.contains("archipel-tests") && choice.tested.contains("archipel-raft")
        );
        assert_eq!(words(&choice.end_to_end), "all");
    }

    #[test]
    fn a_file_without_a_test_is_reported() {
        for file in [".github/workflows/ci.yml", "servers/etcd/messages/generate/src/main.rs"] {
            assert_eq!(choice(file).untested_files, [file]);
        }
    }

    #[test]
    fn windows_tests_a_state_machine_and_reports_the_rest_of_its_server() {
        let mut choice = choice("systems/queue/src/lib.rs");
        choice.limit_to_windows(&REPOSITORY.0);
        assert_eq!([&choice.tested, &choice.end_to_end].map(words), ["queue", ""]);
        assert_eq!(words(&choice.unsupported), "beanstalkd http-queue queue-service tests");
    }
}
