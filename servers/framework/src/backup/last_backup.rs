//! [`LastBackup`]: when the last backup was completed. The client reports the completion, because the node cannot see
//! whether the file was stored.

use std::{
    fs,
    io::Write,
    path::{Path, PathBuf},
    sync::atomic::{AtomicU64, Ordering},
};

use tokio::task::spawn_blocking;

/// The time of the last backup. A file in the data folder keeps it across restarts.
#[derive(Debug, Default)]
pub(crate) struct LastBackup {
    file: Option<PathBuf>,
    seconds: AtomicU64,
}

impl LastBackup {
    /// Reads the time from a data folder. A damaged file counts as no backup, which at worst raises the alert.
    pub(crate) fn open(folder: &Path) -> Self {
        let file = folder.join("last-backup");
        let seconds = fs::read_to_string(&file).ok().and_then(|text| text.trim().parse().ok());
        Self { file: Some(file), seconds: AtomicU64::new(seconds.unwrap_or(0)) }
    }

    /// The time in seconds since 1970; 0 if there was no backup.
    pub(crate) fn seconds(&self) -> u64 {
        self.seconds.load(Ordering::Relaxed)
    }

    /// Records that a backup was completed now.
    pub(super) async fn record(&self) {
        let seconds = host_io::wall_ms() / 1000;
        self.seconds.store(seconds, Ordering::Relaxed);
        let Some(file) = self.file.clone() else { return };
        let write = move || writeln!(host_io::create_private_file(&file)?, "{seconds}");
        if let Ok(Err(error)) = spawn_blocking(write).await {
            tracing::warn!(
                "The time of the last backup cannot be stored, so a restart will reset it: {error}."
            );
        }
    }
}
