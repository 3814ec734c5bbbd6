//! The copy of the code to which mutants are applied: `zoo/code` in the target folder. Only files that differ are
//! written, so that Cargo rebuilds only what a mutant changed.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
    os::unix::process::ExitStatusExt,
    path::{Path, PathBuf},
    process::{Command, ExitStatus, Output, Stdio},
};

use super::mutant::Mutant;
use crate::tidy::{Repository, Workspace};

/// The crate with the simulator and its clusters.
const RUNNER: &str = "simulator/clusters";

/// The runner's manifest. The runner is a crate beside the others and uses the same packages.
const MANIFEST: &str = "\
[package]
name = \"zoo-runner\"
version = \"0.0.0\"
edition.workspace = true

[dependencies]
clusters.workspace = true
engine.workspace = true
";

/// The list of the mutants that a run can contain. In the copy it is empty, because a patch that is applied to the code
/// cannot be applied again.
const MUTANT_LIST: (&str, &str) = (
    "simulator/mutants/src/list.rs",
    "use super::Mutant;\n\npub const MUTANTS: &[Mutant] = &[];\n",
);

/// The Cargo profile for mutants. Most mutants take longer to build than to catch, so a small change must recompile as
/// little as possible.
const PROFILE: &str = "
[profile.zoo]
inherits = \"release\"
opt-level = 1
lto = \"off\"
codegen-units = 256
incremental = true
debug = false
";

/// The copy and its expected content.
#[derive(Debug)]
pub(crate) struct MutantWorkspace {
    folder: PathBuf,
    /// The files without a mutant, by path.
    files: BTreeMap<String, String>,
}

impl MutantWorkspace {
    /// Reads the code.
    ///
    /// # Errors
    /// If it cannot be read.
    pub(crate) fn open(root: &Path) -> Result<Self, String> {
        let target = crate::target_folder(root);
        let repository = Repository::read(root)?;
        let folders = needed(&Workspace::read(root)?);
        let mut files = BTreeMap::new();
        for file in repository.files {
            let is_needed = file.crate_folder().is_some_and(|folder| folders.contains(folder))
                || matches!(file.path.as_str(), "Cargo.lock");
            if let Some(text) = file.text
                && is_needed
            {
                files.insert(file.path, text);
            }
        }
        let read = |path: &str| {
            fs::read_to_string(root.join(path))
                .map_err(|error| format!("{path} cannot be read: {error}"))
        };
        let included: Vec<String> =
            files.iter().flat_map(|(path, text)| included_from_root(path, text)).collect();
        for path in included {
            files.insert(path.clone(), read(&path)?);
        }
        let manifest = manifest(&read("Cargo.toml")?, &folders);
        files.insert("Cargo.toml".to_owned(), manifest + PROFILE);
        files.insert(MUTANT_LIST.0.to_owned(), MUTANT_LIST.1.to_owned());
        files.insert("runner/Cargo.toml".to_owned(), MANIFEST.to_owned());
        files.insert("runner/src/main.rs".to_owned(), read("simulator/mutants/patches/runner.rs")?);
        Ok(Self { folder: target.join("zoo"), files })
    }

    /// Updates the copy and applies the mutant.
    ///
    /// # Errors
    /// If a file cannot be written, or the patch does not apply.
    pub(crate) fn prepare(&self, mutant: Option<&Mutant>) -> Result<(), String> {
        let mutated = match mutant {
            None => BTreeMap::new(),
            Some(mutant) => self.mutated(mutant)?,
        };
        self.remove_others(&self.code())?;
        for (path, text) in &self.files {
            let text = mutated.get(path).unwrap_or(text);
            let path = self.code().join(path);
            if fs::read_to_string(&path).is_ok_and(|present| present == *text) {
                continue;
            }
            write(&path, text)?;
        }
        Ok(())
    }

    /// Removes files from the copy that are no longer part of the code.
    fn remove_others(&self, folder: &Path) -> Result<(), String> {
        let wrong = |error| format!("{} cannot be cleaned up: {error}", folder.display());
        let Ok(present) = fs::read_dir(folder) else {
            return Ok(());
        };
        for file in present {
            let path = file.map_err(wrong)?.path();
            if path.is_dir() {
                self.remove_others(&path)?;
                continue;
            }
            let name = path.strip_prefix(self.code()).ok().and_then(Path::to_str);
            if !name.is_some_and(|name| self.files.contains_key(name)) {
                fs::remove_file(&path).map_err(wrong)?;
            }
        }
        Ok(())
    }

    /// The files that a mutant changes, with their new content.
    fn mutated(&self, mutant: &Mutant) -> Result<BTreeMap<String, String>, String> {
        let bench = self.folder.join("bench");
        let _ = fs::remove_dir_all(&bench);
        let changed = mutant.text.lines().filter_map(|line| line.strip_prefix("+++ b/"));
        let changed: BTreeSet<&str> = changed.map(str::trim_end).collect();
        for path in &changed {
            let text = self.files.get(*path);
            let text = text.ok_or_else(|| format!("the simulator does not use {path}"))?;
            write(&bench.join(path), text)?;
        }
        let patch = self.folder.join("mutant.patch");
        write(&patch, &mutant.text)?;
        let done = apply(&bench, &patch, &[])?;
        if !done.status.success() {
            return Err(String::from_utf8_lossy(&done.stderr).into_owned());
        }
        let read = |path: &&str| {
            let text = fs::read_to_string(bench.join(path));
            text.map(|text| ((*path).to_owned(), text)).map_err(|error| error.to_string())
        };
        changed.iter().map(read).collect()
    }

    /// Builds the runner.
    ///
    /// # Errors
    /// The compiler's output.
    pub(crate) fn build(&self) -> Result<(), String> {
        let built = crate::cargo()
            .args(["build", "--quiet", "--profile", "zoo", "--package", "zoo-runner"])
            .current_dir(self.code())
            .env("CARGO_TARGET_DIR", self.folder.join("built"))
            .env("RUSTFLAGS", "-Awarnings")
            .output()
            .map_err(|error| format!("cargo did not start: {error}"))?;
        if built.status.success() {
            return Ok(());
        }
        Err(String::from_utf8_lossy(&built.stderr).into_owned())
    }

    /// Runs seeds of a scenario, and returns the runner's output.
    ///
    /// # Errors
    /// If the runner fails.
    pub(crate) fn run(&self, scenario: &str, numbers: [u64; 5]) -> Result<String, String> {
        let runner = self.folder.join("built/zoo/zoo-runner");
        let ran = Command::new(&runner)
            .arg(scenario)
            .args(numbers.map(|number| number.to_string()))
            .stderr(Stdio::inherit())
            .output()
            .map_err(|error| format!("{} did not start: {error}", runner.display()))?;
        if ran.status.success() {
            return Ok(String::from_utf8_lossy(&ran.stdout).into_owned());
        }
        if !is_crash(ran.status) {
            return Err(format!("{} ended with {}", runner.display(), ran.status));
        }
        Ok(format!("seeds 0\nkind crash\nwhat the process ended with {}", ran.status))
    }

    fn code(&self) -> PathBuf {
        self.folder.join("code")
    }
}

/// True if the process has run out of stack or memory, which counts as a found bug: it ends with SIGABRT, SIGKILL or
/// SIGSEGV. A runner that fails or is interrupted has found nothing.
fn is_crash(status: ExitStatus) -> bool {
    matches!(status.signal(), Some(6 | 9 | 11))
}

/// Runs `git apply` in `folder`, which git must not treat as part of a repository.
///
/// # Errors
/// If git does not start.
pub(super) fn apply(folder: &Path, patch: &Path, flags: &[&str]) -> Result<Output, String> {
    Command::new("git")
        .arg("apply")
        .args(flags)
        .arg(patch)
        .current_dir(folder)
        .env("GIT_CEILING_DIRECTORIES", folder.parent().unwrap_or(folder))
        .output()
        .map_err(|error| format!("git did not start: {error}"))
}

/// The files that a source file includes by a path through the root. They may belong to crates that are not copied.
fn included_from_root(path: &str, text: &str) -> Vec<String> {
    let prefix = format!("include_str!(\"{}", "../".repeat(path.matches('/').count()));
    text.split(&prefix)
        .skip(1)
        .filter_map(|rest| Some(rest.split_once('"')?.0.to_owned()))
        .collect()
}

/// The folders of the crates that the simulator and its clusters need.
fn needed(workspace: &Workspace) -> BTreeSet<String> {
    let mut needed = BTreeSet::from([RUNNER.to_owned()]);
    loop {
        let members = workspace.crates.iter().filter(|member| needed.contains(&member.folder));
        let named = members.flat_map(|member| &member.dependencies);
        let more: BTreeSet<String> =
            named.filter(|line| line.is_ours).map(|line| line.name.clone()).collect();
        if more.is_subset(&needed) {
            return needed;
        }
        needed.extend(more);
    }
}

/// The workspace's manifest with other members.
fn manifest(text: &str, folders: &BTreeSet<String>) -> String {
    let members: Vec<String> = folders
        .iter()
        .map(|folder| format!("\"{folder}\", "))
        .chain(["\"runner\"".into()])
        .collect();
    let mut lines = Vec::new();
    let mut in_list = false;
    for line in text.lines() {
        let begins = line.starts_with("members = [") || line.starts_with("default-members = [");
        if line.starts_with("members = [") {
            lines.push(format!("members = [{}]", members.concat()));
        }
        // The simulator does not use HTTP, so the patched replacement for `httpdate` is not copied.
        if !begins && !in_list && !line.starts_with("httpdate = ") {
            lines.push(line.to_owned());
        }
        in_list = (begins || in_list) && !line.ends_with(']');
    }
    lines.join("\n") + "\n"
}

/// Writes a file, and creates its folder.
pub(super) fn write(path: &Path, text: &str) -> Result<(), String> {
    let unwritable = |error| format!("{} cannot be written: {error}", path.display());
    fs::create_dir_all(path.parent().unwrap_or(path)).map_err(unwritable)?;
    fs::write(path, text).map_err(unwritable)
}

#[cfg(test)]
mod tests {
    use super::{is_crash, manifest};
    use std::{collections::BTreeSet, process::Command};

    #[test]
    fn a_runner_that_fails_or_is_interrupted_has_found_no_bug() {
        let crashes =
            |script| is_crash(Command::new("sh").args(["-c", script]).status().expect("sh"));
        assert!(crashes("kill -KILL $$"));
        assert!(!crashes("kill -TERM $$") && !crashes("exit 101"));
    }

    #[test]
    fn replacing_the_members_of_a_manifest_keeps_the_rest() {
        let text =
            "[workspace]\nmembers = [\n    \"a\",\n    \"b\",\n]\ndefault-members = [\"a\"]\n[x]\n";
        let folders = BTreeSet::from(["a".to_owned()]);
        assert_eq!(manifest(text, &folders), "[workspace]\nmembers = [\"a\", \"runner\"]\n[x]\n");
    }

    #[test]
    fn a_file_that_is_included_from_another_crate_is_found() {
        let text =
            r#"include_str!("page.js"), include_str!("../../../servers/framework/base.css")"#;
        assert_eq!(
            super::included_from_root("simulator/clusters/src/lib.rs", text),
            ["servers/framework/base.css"]
        );
    }
}
