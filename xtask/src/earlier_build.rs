//! Builds the program of an earlier commit below `target`, without changing the work tree or its index.

use std::{
    env, fs,
    path::{Path, PathBuf},
    process::Command,
};

use crate::{output_of, succeed::succeed};

/// The short id of the commit with this name.
///
/// # Errors
/// If the clone has no such commit.
pub(crate) fn commit_id(root: &Path, name: &str) -> Result<String, String> {
    let mut git = Command::new("git");
    git.current_dir(root).args(["rev-parse", "--quiet", "--verify", "--short"]);
    output_of(git.arg(format!("{name}^{{commit}}"))).map(|id| id.trim().to_owned()).map_err(|_| {
        format!(
            "This clone has no commit {name}; `git fetch --unshallow` fetches the whole history."
        )
    })
}

/// Returns the program of the commit with this id, and builds it with a profile of that commit if necessary.
///
/// # Errors
/// If the clone has no such commit, or the build fails.
pub(crate) fn program(root: &Path, commit: &str, profile: &str) -> Result<PathBuf, String> {
    let folder = crate::target_folder(root).join(commit);
    let code = folder.join("code");
    let built = folder.join("built");
    let program = built.join(profile).join(format!("archipel{}", env::consts::EXE_SUFFIX));
    if program.exists() {
        return Ok(program);
    }
    let id = commit_id(root, commit)?;
    let git = |arguments: &[&str]| {
        let mut git = Command::new("git");
        succeed(git.current_dir(root).args(arguments).env("GIT_INDEX_FILE", folder.join("index")))
    };
    let _ = fs::remove_dir_all(&code);
    fs::create_dir_all(&code).map_err(|error| format!("{}: {error}", code.display()))?;
    git(&["read-tree", &id])?;
    git(&["checkout-index", "--all", &format!("--prefix={}/", code.display())])?;
    eprintln!("Building {commit}, which takes a while the first time.");
    let mut cargo = crate::cargo();
    cargo.args(["build", "--quiet", "--locked", "--profile", profile, "--bin", "archipel"]);
    succeed(cargo.arg("--target-dir").arg(&built).current_dir(&code))
        .map_err(|error| format!("{commit} could not be built: {error}."))?;
    Ok(program)
}
