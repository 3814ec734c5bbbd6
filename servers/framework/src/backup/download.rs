//! [`Download`]: a backup in progress. A task of its own reads it, so a request that is cancelled loses no rows.

use std::time::Duration;

use bytes::Bytes;
use host_io::backup::BackupEncoder;
use tokio::{
    sync::{mpsc, oneshot},
    time::timeout,
};

use super::{BackupSource, BackupsInProgress, NewBackup, no_such_backup};
use crate::error::ApiError;

/// The longest part.
const PART_BYTES_MAX: usize = 2 << 20;

enum Request {
    Part(u64, oneshot::Sender<Result<Bytes, ApiError>>),
    Renew,
}

/// A handle to a backup in progress. The backup ends when the last handle is dropped.
#[derive(Clone, Debug)]
pub(super) struct Download(mpsc::Sender<Request>);

impl Download {
    /// Starts a backup that ends after `lease` without a request, because the database cannot reuse the space of old
    /// rows while a backup lasts.
    pub(super) fn start(
        backup: NewBackup,
        lease: Duration,
        in_progress: &BackupsInProgress,
    ) -> Self {
        let (sender, mut requests) = mpsc::channel(1);
        let counted = in_progress.begin();
        let (encoder, part) = BackupEncoder::begin(&backup.header);
        let mut parts = Parts {
            source: backup.source,
            encoder: Some(encoder),
            number: 0,
            part,
            rest: Bytes::new(),
        };
        tokio::spawn(async move {
            while let Ok(Some(request)) = timeout(lease, requests.recv()).await {
                if let Request::Part(number, reply) = request {
                    let _ = reply.send(parts.read(number).await);
                }
            }
            drop((parts, counted));
        });
        Self(sender)
    }

    /// Renews the backup's lease.
    pub(super) async fn renew(&self) -> Result<(), ApiError> {
        self.0.send(Request::Renew).await.map_err(|_| no_such_backup())
    }

    /// The part with this number.
    pub(super) async fn part(&self, number: u64) -> Result<Bytes, ApiError> {
        let (reply, part) = oneshot::channel();
        self.0.send(Request::Part(number, reply)).await.map_err(|_| no_such_backup())?;
        part.await.map_err(|_| no_such_backup())?
    }
}

/// Cuts a backup into parts.
struct Parts {
    source: Box<dyn BackupSource>,
    /// `None` after the end.
    encoder: Option<BackupEncoder>,
    /// The number of `part`.
    number: u64,
    part: Bytes,
    /// The bytes after `part` that are already encoded.
    rest: Bytes,
}

impl Parts {
    async fn read(&mut self, number: u64) -> Result<Bytes, ApiError> {
        if number == self.number + 1 {
            if self.rest.is_empty() {
                self.rest = self.next_frame().await?;
            }
            self.part = self.rest.split_to(self.rest.len().min(PART_BYTES_MAX));
            self.number = number;
        }
        if number != self.number {
            let last = self.number;
            let next = self.number + 1;
            let message = format!(
                "Parts must be read in order. Ask for part {last} or {next}, not {number}."
            );
            return Err(ApiError::bad_request("bad_query", message));
        }
        Ok(self.part.clone())
    }

    async fn next_frame(&mut self) -> Result<Bytes, ApiError> {
        if let Some(encoder) = &mut self.encoder
            && let Some(rows) = self.source.next_page().await?
        {
            return Ok(encoder.rows(&rows));
        }
        Ok(self.encoder.take().map(BackupEncoder::end).unwrap_or_default())
    }
}
