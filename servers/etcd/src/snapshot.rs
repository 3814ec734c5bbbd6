//! Writes the store's contents as an etcd snapshot. `etcdctl snapshot save` receives it, and etcd itself can be
//! restored from it.
//!
//! ```text
//! read view ─▶ first pass, to measure the file ─▶ second pass ─▶ chunks of the file ─▶ its SHA-256
//! ```
//! Buckets and keys are those of etcd 3.4 and 3.5. Members and the cluster's version are left out, since a restored
//! file starts a new cluster.

use std::{io, thread};

use ::etcd_messages::{
    authpb::{Role, User, UserAddOptions},
    etcdserverpb::{ResponseHeader, SnapshotResponse},
};
use ::kv::{export, protobuf};
use bbolt::{Layout, Sink, WriteError, Writer};
use bytes::{Bytes, BytesMut};
use kernel::{FatalError, ReadView};
use prost::Message;
use sha2::{Digest, Sha256};
use tokio::sync::mpsc;
use tonic::Status;

use super::{auth, errors};

/// The maximum number of chunks queued for writing to a file.
const CHUNKS_WAITING_MAX: usize = 8;

/// The bytes of the file in one message, as in etcd.
const CHUNK_BYTES: usize = 32 << 10;

/// Where the chunks of a file are sent.
pub(super) type ChunkSender = mpsc::Sender<Result<SnapshotResponse, Status>>;

/// A lease in etcd's encoding.
#[derive(Clone, PartialEq, Message)]
pub(super) struct Lease {
    #[prost(int64, tag = "1")]
    pub(super) id: i64,
    #[prost(int64, tag = "2")]
    pub(super) seconds: i64,
}

/// Why a snapshot is incomplete.
enum SnapshotError {
    /// The tables cannot be read.
    Fatal(FatalError),
    /// The store contains something that the file format does not allow, described by this text.
    Unsupported(String),
    /// The receiver has disconnected.
    Disconnected,
}

impl From<FatalError> for SnapshotError {
    fn from(error: FatalError) -> Self {
        Self::Fatal(error)
    }
}

impl<E> From<WriteError<E>> for SnapshotError {
    fn from(error: WriteError<E>) -> Self {
        match error {
            WriteError::Sink(_) => Self::Disconnected,
            WriteError::NoBucket => Self::Unsupported("a pair before the first bucket".to_owned()),
            WriteError::EmptyKey => Self::Unsupported("an empty key".to_owned()),
            WriteError::LongKey { bytes } => Self::Unsupported(format!("a key of {bytes} bytes")),
            WriteError::LongValue { bytes } => {
                Self::Unsupported(format!("a value of {bytes} bytes"))
            }
            WriteError::OutOfOrder => Self::Unsupported("keys out of order".to_owned()),
            WriteError::NotAsMeasured => {
                Self::Unsupported("different contents in the second pass".to_owned())
            }
        }
    }
}

/// Sends the file in chunks until it is complete or the receiver disconnects. Blocks, and reads the whole store twice.
pub(super) fn send(view: &ReadView, header: Option<ResponseHeader>, chunks: &ChunkSender) {
    let status = match write_snapshot(view, header, chunks) {
        Ok(()) | Err(SnapshotError::Disconnected) => return,
        Err(SnapshotError::Fatal(error)) => errors::fatal_error(&error),
        Err(SnapshotError::Unsupported(reason)) => Status::internal(format!(
            "cannot write a snapshot, because the store returned {reason}"
        )),
    };
    // If the receiver has disconnected, it needs no error.
    let _ = chunks.blocking_send(Err(status));
}

/// Writes the file to `output`. Blocks, and must not be called by an async task.
///
/// # Errors
/// If the output cannot be written, or if the tables contain something that the file format does not allow.
pub fn save_snapshot(view: &ReadView, output: &mut impl io::Write) -> io::Result<()> {
    thread::scope(|scope| {
        // After a failed write, the receiver must be dropped before the scope waits for the sender.
        let (chunks, mut outgoing) = mpsc::channel(CHUNKS_WAITING_MAX);
        scope.spawn(move || send(view, None, &chunks));
        while let Some(chunk) = outgoing.blocking_recv() {
            output.write_all(&chunk.map_err(|status| io::Error::other(status.message()))?.blob)?;
        }
        Ok(())
    })
}

fn write_snapshot(
    view: &ReadView,
    header: Option<ResponseHeader>,
    chunks: &ChunkSender,
) -> Result<(), SnapshotError> {
    let layout = write_buckets(view, chunks, Writer::measuring())?;
    let mut file = SnapshotFile {
        chunks,
        header,
        hash: Sha256::new(),
        remaining: layout.file_bytes(),
        chunk: BytesMut::with_capacity(CHUNK_BYTES),
    };
    write_buckets(
        view,
        chunks,
        Writer::new(layout, |bytes: &[u8]| file.write(bytes))
            .map_err(|()| SnapshotError::Disconnected)?,
    )?;
    file.finish().map_err(|()| SnapshotError::Disconnected)
}

/// A file that is being sent.
struct SnapshotFile<'a> {
    chunks: &'a ChunkSender,
    header: Option<ResponseHeader>,
    hash: Sha256,
    /// The bytes that are not sent yet.
    remaining: u64,
    chunk: BytesMut,
}

impl SnapshotFile<'_> {
    fn write(&mut self, mut bytes: &[u8]) -> Result<(), ()> {
        while !bytes.is_empty() {
            let free_bytes = CHUNK_BYTES - self.chunk.len();
            let (fitting, rest) = bytes.split_at(free_bytes.min(bytes.len()));
            self.chunk.extend_from_slice(fitting);
            bytes = rest;
            if self.chunk.len() == CHUNK_BYTES {
                self.send_chunk()?;
            }
        }
        Ok(())
    }

    fn send_chunk(&mut self) -> Result<(), ()> {
        let blob = self.chunk.split().freeze();
        self.hash.update(&blob);
        self.remaining -= blob.len() as u64;
        self.send(blob)
    }

    fn send(&self, blob: Bytes) -> Result<(), ()> {
        let header = self.header;
        let response = SnapshotResponse {
            header,
            remaining_bytes: self.remaining,
            blob,
            ..Default::default()
        };
        self.chunks.blocking_send(Ok(response)).map_err(|_| ())
    }

    /// Sends the last chunk, and then the hash of the whole file.
    fn finish(mut self) -> Result<(), ()> {
        if !self.chunk.is_empty() {
            self.send_chunk()?;
        }
        assert_eq!(self.remaining, 0, "the file has the measured length");
        let hash = self.hash.clone().finalize();
        self.send(Bytes::copy_from_slice(&hash))
    }
}

/// Writes all buckets in the order of their names.
fn write_buckets<S: Sink>(
    view: &ReadView,
    chunks: &ChunkSender,
    mut writer: Writer<S>,
) -> Result<Layout, SnapshotError> {
    writer.bucket(b"alarm")?;
    write_auth(view, &mut writer)?;
    writer.bucket(b"cluster")?;
    writer.bucket(b"key")?;
    export::each_change(view, |change| {
        // The first pass sends nothing, so without this check it would hold the view until it finishes, even after a
        // disconnect.
        if chunks.is_closed() {
            return Err(SnapshotError::Disconnected);
        }
        let key =
            protobuf::revision_key(change.revision, change.sub_revision, change.item.is_err());
        let value = match &change.item {
            Ok(item) => protobuf::key_value(item),
            Err(key) => protobuf::tombstone(key),
        };
        writer.pair(&key, &value).map_err(SnapshotError::from)
    })?;
    writer.bucket(b"lease")?;
    export::each_lease(view, |id, seconds| {
        let lease = Lease { id: id.0, seconds: seconds.cast_signed() };
        writer.pair(&id.0.to_be_bytes(), &lease.encode_to_vec()).map_err(SnapshotError::from)
    })?;
    writer.bucket(b"members")?;
    writer.bucket(b"members_removed")?;
    writer.bucket(b"meta")?;
    let applied = view.meta().applied.index.0;
    writer.pair(b"consistent_index", &applied.to_be_bytes())?;
    if let Some(compacted) = ::kv::events::compact_revision(view)? {
        // The file contains none of the compacted revisions, so the compaction is also marked as finished.
        let revision_key = protobuf::revision_key(compacted, 0, false);
        writer.pair(b"finishedCompactRev", &revision_key)?;
        writer.pair(b"scheduledCompactRev", &revision_key)?;
    }
    Ok(writer.finish()?)
}

fn write_auth<S: Sink>(view: &ReadView, writer: &mut Writer<S>) -> Result<(), SnapshotError> {
    let status = ::kv::auth::auth_status(view)?;
    writer.bucket(b"auth")?;
    writer.pair(b"authEnabled", &[u8::from(status.is_on)])?;
    writer.pair(b"authRevision", &status.revision.to_be_bytes())?;
    writer.bucket(b"authRoles")?;
    for (name, permissions) in export::roles(view)? {
        let role = Role {
            name: Bytes::copy_from_slice(name.as_bytes()),
            key_permission: permissions.into_iter().map(auth::permission_into_etcd).collect(),
        };
        writer.pair(name.as_bytes(), &role.encode_to_vec())?;
    }
    writer.bucket(b"authUsers")?;
    for (name, user) in export::users(view)? {
        let user = User {
            name: Bytes::copy_from_slice(name.as_bytes()),
            password: user.password,
            roles: user.roles,
            options: Some(UserAddOptions { no_password: user.no_password }),
        };
        writer.pair(name.as_bytes(), &user.encode_to_vec())?;
    }
    Ok(())
}
