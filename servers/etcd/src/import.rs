//! Imports an etcd snapshot as the initial tables of a cluster: keys with their revisions, leases, users and roles.
//!
//! Members are not imported, since they belong to another cluster. Authentication is off until somebody enables it,
//! since the key for tokens is generated then.

use std::{
    fmt,
    fs::File,
    io::{self, Read, Seek},
    os::unix::fs::FileExt,
    path::Path,
};

use ::etcd_messages::{
    authpb::{Role, User},
    mvccpb::KeyValue,
};
use ::kv::{Item, LeaseId, export::ExportedChange, import::StoreImport};
use bbolt::{Reader, Source};
use host_io::InitialTables;
use kernel::FatalError;
use prost::Message;
use sha2::{Digest, Sha256};

use super::{auth, snapshot::Lease};

/// The length of the hash at the end of the file.
const HASH_BYTES: u64 = 32;
/// Without its hash, a file is a multiple of this size.
const SECTOR_BYTES: u64 = 512;

/// A snapshot of etcd with a valid hash.
pub struct EtcdSnapshot {
    file: File,
    bytes: u64,
    hash: [u8; HASH_BYTES as usize],
    on_read: Box<dyn Fn(usize)>,
}

/// Summary counts for a snapshot.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct SnapshotSummary {
    /// The revision of the store.
    pub revision: u64,
    /// The number of changes that can still be read: the last one of each key, and all that were not compacted.
    pub changes: u64,
    /// The number of leases.
    pub leases: u64,
    /// The number of users.
    pub users: u64,
    /// True if authentication was on.
    pub was_auth_enabled: bool,
}

impl fmt::Display for SnapshotSummary {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { revision, changes, leases, users, .. } = self;
        write!(
            formatter,
            "revision {revision}, with {changes} changes, {leases} leases and {users} users"
        )
    }
}

impl Source for &EtcdSnapshot {
    type Error = io::Error;

    fn bytes(&self) -> u64 {
        self.bytes
    }

    fn read(&self, offset: u64, into: &mut [u8]) -> Result<(), io::Error> {
        (self.on_read)(into.len());
        self.file.read_exact_at(into, offset)
    }
}

/// How much of a file [`archive_format`] needs.
const TAR_HEADER_BYTES: u64 = 512;

/// The format of a compressed file or an archive that begins with these bytes, and the command that unpacks it.
#[must_use]
pub fn archive_format(start: &[u8]) -> Option<(&'static str, &'static str)> {
    match start {
        [0x1f, 0x8b, ..] => Some(("gzip", "gunzip")),
        [0x28, 0xb5, 0x2f, 0xfd, ..] => Some(("zstd", "unzstd")),
        [0xfd, b'7', b'z', b'X', b'Z', ..] => Some(("xz", "unxz")),
        [b'B', b'Z', b'h', ..] => Some(("bzip2", "bunzip2")),
        [0x04, 0x22, 0x4d, 0x18, ..] => Some(("lz4", "unlz4")),
        [b'P', b'K', 3, 4, ..] => Some(("zip", "unzip")),
        [b'7', b'z', 0xbc, 0xaf, ..] => Some(("7-Zip", "7z x")),
        _ => (start.get(257..262) == Some(b"ustar")).then_some(("tar", "tar xf")),
    }
}

impl EtcdSnapshot {
    /// Opens the file and checks its hash.
    ///
    /// # Errors
    /// A sentence that says what is wrong with the file.
    pub fn open(path: &Path) -> Result<Self, String> {
        let name = path.display().to_string();
        let file = File::open(path).map_err(|error| format!("{name} cannot be read: {error}."))?;
        Self::from_file(&name, file, Box::new(drop))
    }

    /// Like [`EtcdSnapshot::open`], for an open file that is positioned at its start. Calls `on_read` with the size in
    /// bytes of each read, including reads after this call returns.
    ///
    /// # Errors
    /// A sentence that says what is wrong with the file, which it calls `name`.
    pub fn from_file(
        name: &str,
        mut file: File,
        on_read: Box<dyn Fn(usize)>,
    ) -> Result<Self, String> {
        let unreadable = |error| format!("{name} cannot be read: {error}.");
        let length = file.metadata().map_err(unreadable)?.len();
        let mut start = Vec::new();
        (&mut file).take(TAR_HEADER_BYTES).read_to_end(&mut start).map_err(unreadable)?;
        if let Some((format, tool)) = archive_format(&start) {
            return Err(format!(
                "{name} is a {format} file. Unpack it with `{tool}`, and give the name of the result."
            ));
        }
        file.rewind().map_err(unreadable)?;
        if length < HASH_BYTES || length % SECTOR_BYTES != HASH_BYTES {
            return Err(format!(
                "{name} does not end with a hash, so it is not a complete snapshot. Create a snapshot with \
                 `etcdctl snapshot save`."
            ));
        }
        let bytes = length - HASH_BYTES;
        let mut hash = Sha256::new();
        let mut buffer = vec![0; 1 << 20];
        let mut snapshot = (&mut file).take(bytes);
        loop {
            let count = snapshot.read(&mut buffer).map_err(unreadable)?;
            if count == 0 {
                break;
            }
            hash.update(&buffer[..count]);
            on_read(count);
        }
        let mut expected = [0; HASH_BYTES as usize];
        file.read_exact_at(&mut expected, bytes).map_err(unreadable)?;
        if hash.finalize()[..] != expected {
            return Err(format!(
                "{name} is damaged: its contents do not match its hash. Use another copy."
            ));
        }
        Ok(Self { file, bytes, hash: expected, on_read })
    }

    /// The SHA-256 of the file, which identifies the snapshot.
    #[must_use]
    pub const fn hash(&self) -> &[u8] {
        &self.hash
    }

    /// Writes the contents into the tables of a new cluster.
    ///
    /// # Errors
    /// [`FatalError::Corrupt`] if the contents are invalid, another [`FatalError`] if the tables cannot be written.
    pub fn import_into(&self, target: &mut InitialTables) -> Result<(), FatalError> {
        let mut import = StoreImport::begin(self.compacted()?, target.tables()?)?;
        self.for_each_pair("lease", |_, value| {
            let lease: Lease = decode_message(value)?;
            import.add_lease(LeaseId(lease.id), lease.seconds.cast_unsigned(), target.tables()?)
        })?;
        self.for_each_pair("key", |key, value| {
            import.add_change(&exported_change(key, value)?, target.tables()?)
        })?;
        self.for_each_pair("authRoles", |_, value| {
            let role: Role = decode_message(value)?;
            let permissions: Result<Vec<_>, _> =
                role.key_permission.into_iter().map(auth::permission_from_etcd).collect();
            let permissions = permissions.map_err(|status| corrupt(status.message()))?;
            import.add_role(&decode_name(&role.name)?, &permissions, target.tables()?)
        })?;
        self.for_each_pair("authUsers", |_, value| {
            let User { name: user_name, password, mut roles, options } = decode_message(value)?;
            roles.sort_unstable();
            let no_password = options.is_some_and(|options| options.no_password);
            let user = ::kv::User { no_password, password, roles };
            import.add_user(&decode_name(&user_name)?, &user, target.tables()?)
        })?;
        import.finish(target.tables()?)?;
        Ok(())
    }

    /// The revision of the last compaction, if there was one.
    fn compacted(&self) -> Result<Option<u64>, FatalError> {
        let mut compacted = None;
        self.for_each_pair("meta", |key, value| {
            // Once a compaction is scheduled, its revisions cannot be read any more, whether it has finished or not.
            if matches!(key, b"scheduledCompactRev" | b"finishedCompactRev") {
                compacted = compacted.max(Some(decode_u64(value)?));
            }
            Ok(())
        })?;
        Ok(compacted)
    }

    /// Reads the whole snapshot, and counts its contents.
    ///
    /// # Errors
    /// A sentence that says what is wrong with the contents.
    pub fn summary(&self) -> Result<SnapshotSummary, String> {
        self.summarize().map_err(|error| format!("The file cannot be used: {error}."))
    }

    fn summarize(&self) -> Result<SnapshotSummary, FatalError> {
        let mut summary = SnapshotSummary { revision: 1, ..SnapshotSummary::default() };
        self.for_each_pair("key", |key, value| {
            let change = exported_change(key, value)?;
            summary.revision = change.revision;
            summary.changes += 1;
            Ok(())
        })?;
        self.for_each_pair("lease", |_, value| {
            summary.leases += 1;
            decode_message::<Lease>(value).map(drop)
        })?;
        self.for_each_pair("authUsers", |_, value| {
            summary.users += 1;
            decode_message::<User>(value).map(drop)
        })?;
        self.for_each_pair("auth", |key, value| {
            summary.was_auth_enabled |= key == b"authEnabled" && value == [1];
            Ok(())
        })?;
        summary.revision = summary.revision.max(self.compacted()?.unwrap_or(0));
        Ok(summary)
    }

    /// Calls `visit` with each pair of a bucket, if the bucket exists.
    fn for_each_pair(
        &self,
        bucket: &str,
        mut visit: impl FnMut(&[u8], &[u8]) -> Result<(), FatalError>,
    ) -> Result<(), FatalError> {
        let reader = Reader::open(self).map_err(unreadable)?;
        let Some(bucket) = reader.bucket(bucket.as_bytes()).map_err(unreadable)? else {
            return Ok(());
        };
        let mut pairs = reader.pairs(&bucket).map_err(unreadable)?;
        while let Some(pair) = pairs.next_pair().map_err(unreadable)? {
            visit(pair.key, pair.value)?;
        }
        Ok(())
    }
}

/// Decodes a change. Its key consists of the revision, an underscore, the sub-revision and, for a deletion, one more
/// byte.
fn exported_change(revision_key: &[u8], value: &[u8]) -> Result<ExportedChange, FatalError> {
    let revision = decode_u64(revision_key)?;
    let rest = revision_key.get(9..).unwrap_or_default();
    let sub_revision =
        u32::try_from(decode_u64(rest)?).map_err(|_| corrupt("a sub-revision is too large"))?;
    let KeyValue { key, value, create_revision, mod_revision, version, lease } =
        decode_message(value)?;
    let item = match rest.get(8..) {
        Some([]) => Ok(Item {
            key,
            value,
            create_revision: create_revision.cast_unsigned(),
            mod_revision: mod_revision.cast_unsigned(),
            version: version.cast_unsigned(),
            lease: LeaseId(lease),
        }),
        _ => Err(key),
    };
    Ok(ExportedChange { revision, sub_revision, item })
}

fn decode_u64(bytes: &[u8]) -> Result<u64, FatalError> {
    let first = bytes.first_chunk().ok_or_else(|| corrupt("a number is truncated"))?;
    Ok(u64::from_be_bytes(*first))
}

fn decode_message<M: Message + Default>(value: &[u8]) -> Result<M, FatalError> {
    M::decode(value).map_err(|error| corrupt(&error.to_string()))
}

fn decode_name(bytes: &[u8]) -> Result<String, FatalError> {
    String::from_utf8(bytes.to_vec()).map_err(|_| corrupt("a name is not valid UTF-8"))
}

fn corrupt(reason: &str) -> FatalError {
    FatalError::Corrupt(format!("the snapshot is invalid: {reason}"))
}

fn unreadable(error: impl fmt::Display) -> FatalError {
    corrupt(&error.to_string())
}
