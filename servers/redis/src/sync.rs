//! `REPLCONF` and `SYNC`, with which `redis-cli --rdb` and `archipel export` fetch an RDB file.
//!
//! ```text
//! REPLCONF capa eof rdb-only 1 [rdb-filter-only functions] [version 9.0.0]
//! SYNC   ─▶   empty lines while the file is prepared | $EOF:mark | file | mark        then the connection is closed
//! ```
//! No changes follow the file, so a replica, which does not send `rdb-only`, is refused.

use std::{io, time::Duration};

use bytes::Bytes;
use framework::server::wait_for_stop;
use store::export::{ExportError, ExportOptions, export};
use tokio::{sync::mpsc, task::spawn_blocking, time::sleep};

use super::{
    client::{Client, NextStep},
    connection::equals_ignoring_case,
    info::parse_integer,
    pipeline::reply_error,
    transport::Transport,
};

/// How often a client that waits for the beginning of the file gets an empty line.
const KEEPALIVE_INTERVAL: Duration = Duration::from_secs(1);

/// What a client has asked for with `REPLCONF`.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct SyncOptions {
    accepts_mark: bool,
    wants_only_file: bool,
    export: ExportOptions,
}

impl SyncOptions {
    /// True if `SYNC` can be served.
    pub(super) const fn is_export(self) -> bool {
        self.accepts_mark && self.wants_only_file
    }

    /// Applies the arguments of `REPLCONF`; `None` if they are not those of an export.
    pub(super) fn with(mut self, args: &[Bytes]) -> Option<Self> {
        let (pairs @ [_, ..], []) = args.as_chunks() else {
            return None;
        };
        for [name, value] in pairs {
            match &name.to_ascii_lowercase()[..] {
                b"capa" => self.accepts_mark |= equals_ignoring_case(value, "eof"),
                b"rdb-only" => self.wants_only_file = parse_integer(value)? == 1,
                b"rdb-filter-only" if equals_ignoring_case(value, "functions") => {
                    self.export.has_only_functions = true;
                }
                // Only Valkey has this option.
                b"version" => self.export.is_for_valkey = true,
                _ => return None,
            }
        }
        Some(self)
    }
}

impl Client {
    /// Sends one linearizable read view as an RDB file. An interrupted transfer lacks the end marker.
    pub(super) async fn send_rdb(&mut self, transport: &mut Transport) -> io::Result<NextStep> {
        let view = match self
            .session
            .server
            .service
            .read_view(self.session.server.node_server.limits.request_timeout)
            .await
        {
            Ok(view) => view,
            Err(error) => {
                return reply_error(&mut self.reply, &error, 1).map(|()| NextStep::Continue);
            }
        };
        let (sender, mut chunks) = mpsc::channel(1);
        let options = self.sync.export;
        let counted = self.session.server.node_server.backups_in_progress.begin();
        let exporting = spawn_blocking(move || {
            let result = export(&view, options, &mut |chunk| {
                if chunk.is_empty() && !sender.is_closed() {
                    return Ok(());
                }
                sender.blocking_send(chunk).map_err(|_| ExportError::Cancelled)
            });
            drop((view, counted));
            result
        });
        let mark = format!("{:020x}{:020x}", host_io::random_u64(), host_io::random_u64());
        let mut header = Some(format!("$EOF:{mark}\r\n"));
        loop {
            tokio::select! {
                chunk = chunks.recv() => {
                    let Some(chunk) = chunk else { break };
                    self.reply.bytes.extend(header.take().unwrap_or_default().bytes());
                    self.reply.bytes.extend(chunk);
                }
                () = sleep(KEEPALIVE_INTERVAL), if header.is_some() => self.reply.bytes.push(b'\n'),
                () = wait_for_stop(&mut transport.stop) => return Ok(NextStep::Close),
            }
            self.send(transport).await?;
            if self.session.control.is_killed() || !self.session.may_read(&[Bytes::new()]) {
                return Ok(NextStep::Close);
            }
        }
        match exporting.await? {
            Ok(()) => self.reply.bytes.extend(mark.bytes()),
            Err(ExportError::Tables(error)) => tracing::error!("An export has failed: {error}."),
            Err(ExportError::Cancelled) => {}
        }
        Ok(NextStep::Close)
    }
}
