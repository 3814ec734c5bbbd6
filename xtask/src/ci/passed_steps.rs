//! [`PassedSteps`]: the steps that have passed on the current sources, so that the full level continues after an
//! interruption. Each has an empty file, `target/ci-passed/FINGERPRINT/STEP`.

use std::{
    env, fs,
    hash::{DefaultHasher, Hash, Hasher},
    path::{Path, PathBuf},
    process::Command,
};

use crate::{files, output_of};

/// The steps that have passed with the same sources, compiler and settings.
pub(super) struct PassedSteps {
    root: PathBuf,
    /// The hash of the sources at the beginning of the run.
    sources: u64,
    folder: PathBuf,
}

impl PassedSteps {
    /// Opens the record for the sources in `root`, below `target`. `tests` is the command of the step `test`.
    pub(super) fn open(root: &Path, target: &Path, tests: &[&str]) -> Result<Self, String> {
        let sources = hash_sources(root)?;
        let compiler = output_of(Command::new("rustc").arg("--version").current_dir(root))?;
        // These variables select seeds, samples and programs.
        let mut settings: Vec<_> = env::vars_os()
            .filter(|(name, _)| name.to_string_lossy().starts_with("ARCHIPEL_"))
            .collect();
        settings.sort();
        let mut hasher = DefaultHasher::new();
        (sources, compiler, settings, tests).hash(&mut hasher);
        let folder = target.join(format!("ci-passed/{:016x}", hasher.finish()));
        Ok(Self { root: root.to_path_buf(), sources, folder })
    }

    pub(super) fn has_passed(&self, step: &str) -> bool {
        self.folder.join(step).exists()
    }

    /// Records that a step has passed, unless the sources have changed during this run.
    pub(super) fn record(&self, step: &str) -> Result<(), String> {
        if hash_sources(&self.root)? != self.sources {
            return Err("the sources have changed during this run".to_owned());
        }
        files::write_if_changed(&self.folder.join(step), b"")
    }
}

/// Hashes the names and contents of all files that git does not ignore, committed or not.
fn hash_sources(root: &Path) -> Result<u64, String> {
    let mut paths = files::source_files(root)?;
    paths.sort();
    let mut hasher = DefaultHasher::new();
    for path in paths {
        let bytes = fs::read(root.join(&path)).map_err(|error| format!("{path}: {error}"))?;
        (path, bytes).hash(&mut hasher);
    }
    Ok(hasher.finish())
}

#[cfg(test)]
mod tests {
    use std::fs;

    use harness::{Folder, command, run};

    use super::PassedSteps;

    #[test]
    fn a_step_has_passed_only_for_the_sources_and_the_command_that_it_ran_with() {
        let root = Folder::new("sources");
        let target = Folder::new("target");
        run(command("git").arg("init").current_dir(root.path())).success();
        let open = |text, tests| {
            fs::write(root.join("lib.rs"), text).unwrap();
            PassedSteps::open(&root, &target, &[tests]).unwrap()
        };
        let first = open("one", "cargo test");
        first.record("real").unwrap();
        assert!(!open("one", "true").has_passed("real"));
        assert!(!open("two", "cargo test").has_passed("real"));
        assert!(first.record("pages").unwrap_err().contains("have changed"));
        let again = open("one", "cargo test");
        assert!(again.has_passed("real") && !again.has_passed("pages"));
    }
}
