//! Runs work only once if several steps of a CI run need its result. Even a Cargo call with nothing to do would wait
//! for the lock held by another step, which may run at the lowest priority.

use std::{env, path::PathBuf};

use crate::files;

/// The environment variable that names the folder of the current run. The folder is empty when the run begins.
pub(crate) const RUN_FOLDER: &str = "ARCHIPEL_CI_RUN";

/// Does `work`, unless a step of the same run has done it. Outside a run, it is always done.
///
/// # Errors
/// The error of `work`.
pub(crate) fn in_run(name: &str, work: impl FnOnce() -> Result<(), String>) -> Result<(), String> {
    let Some(folder) = env::var_os(RUN_FOLDER).map(PathBuf::from) else {
        return work();
    };
    let _lock = files::lock(&folder.join(format!("{name}.lock")))?;
    let marker = folder.join(format!("{name}.done"));
    if marker.exists() {
        return Ok(());
    }
    work()?;
    files::write_if_changed(&marker, b"")
}
