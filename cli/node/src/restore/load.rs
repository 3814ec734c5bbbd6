//! [`Restore`]: loads a backup into the tables of a new data folder.

use std::{
    fs,
    path::{Path, PathBuf},
};

use command::exit::{CommandError, CommandResult};
use host_io::{HostConfig, InitialTables, StartError, StartMode};
use http_dynamo::backup::RestoredNode;
use kernel::{ClusterTime, EntryId, FatalError, checksum::crc32c_of};

use super::{
    marker::{ENABLE_AUTH, UNFINISHED},
    protection::Protection,
};
use crate::{
    NodeOptions,
    backup::{
        input::{Input, is_stream},
        summary::Summary,
    },
    plan::{self, Addresses},
    run::{host_config, start_error},
    system::{self, System},
};

/// A restore or import in progress. Its data folder stays marked as unfinished, no matter how the process exits.
pub struct Restore {
    /// The opened backup.
    pub input: Input,
    addresses: Addresses,
    folder: MarkedFolder,
}

/// A finished restore or import.
pub struct Restored {
    /// The data folder.
    pub folder: PathBuf,
    /// What the backup contains.
    pub summary: Summary,
    /// A warning about protection that the restored node lacks, or may lack.
    pub warning: Option<String>,
}

impl Restore {
    /// Begins to restore a backup in either format.
    pub fn of_backup(node: &NodeOptions, file: &Path) -> CommandResult<Self> {
        Self::begin(node, is_stream(file), || open_checked(node, file))
    }

    /// Begins to import a snapshot of etcd.
    pub fn of_snapshot(node: &NodeOptions, file: &Path) -> CommandResult<Self> {
        if node.system != System::default() {
            return Err(CommandError::usage(format!(
                "The file contains data for the key/value store, but the node would run the system {}: leave --system \
                 out.",
                node.system
            )));
        }
        Self::begin(node, false, || Input::open_etcd(file).map_err(CommandError::usage))
    }

    /// Marks the folder first, because it can take long to check a file or to wait for a pipe.
    fn begin(
        node: &NodeOptions,
        is_piped: bool,
        open: impl FnOnce() -> CommandResult<Input>,
    ) -> CommandResult<Self> {
        let addresses = plan::addresses(node)?;
        let folder = MarkedFolder::mark(plan::unused_folder(node)?)?;
        match open() {
            Ok(input) => Ok(Self { input, addresses, folder }),
            // A pipe ends early if the command that feeds it is interrupted.
            Err(error) if is_piped => Err(folder.leave_unfinished(&error)),
            Err(error) => Err(folder.withdraw(error)),
        }
    }

    /// Creates the data of a first member. If the backup turns out to be invalid, none of its data stays.
    pub fn finish(self, node: &NodeOptions, bump: u64) -> CommandResult<Restored> {
        let Self { mut input, addresses, folder } = self;
        let plan = plan::restored_member(node, &addresses, origin(&input, bump));
        let config = host_config(node, &addresses, &plan);
        let Protection { enables_auth, warning } = Protection::of(node, &addresses, &input);
        let (mut base, cluster_time) = match &input {
            Input::Etcd(..) => (EntryId::default(), ClusterTime::default()),
            Input::Tables(header, _) => (header.applied, header.cluster_time),
        };
        // Log indexes are bumped too, because clients hold them: as revisions of the Redis-compatible store, and for
        // read-your-writes.
        base.index.0 += if node.system.has_leader() { bump } else { 0 };
        let share = share_of(node, &config);
        let mut invalid = None;
        let result = host_io::create_with_tables(&config, (base, cluster_time), &mut |initial| {
            let loaded = load_rows(&mut input, share.as_ref(), initial);
            let loaded =
                loaded.and_then(|()| (node.system.spec().backup.after_restore)(initial, bump));
            if let Err(FatalError::Corrupt(reason)) = &loaded {
                invalid =
                    Some(format!("The backup cannot be used: {}.", reason.trim_end_matches('.')));
            }
            loaded?;
            let path = &folder.path;
            let marked =
                if enables_auth { ENABLE_AUTH.create(path) } else { ENABLE_AUTH.remove(path) };
            marked.map_err(|error| FatalError::Storage(error.to_string()))
        });
        match (invalid, result) {
            (Some(message), _) => Err(folder.leave_unfinished(&CommandError::usage(message))),
            (None, Err(error @ (StartError::DiskFull { .. } | StartError::Unwritable { .. }))) => {
                Err(folder.leave_unfinished(&start_error(&error)))
            }
            (None, Err(error)) => Err(folder.withdraw(start_error(&error))),
            (None, Ok(())) => {
                let _ = UNFINISHED.remove(&folder.path);
                Ok(Restored { folder: folder.path, summary: input.summary()?, warning })
            }
        }
    }
}

/// A data folder that is marked as unfinished.
struct MarkedFolder {
    path: PathBuf,
    is_new: bool,
    /// True if an earlier attempt has left the marker.
    was_marked: bool,
}

impl MarkedFolder {
    fn mark(path: PathBuf) -> CommandResult<Self> {
        let is_new = !path.exists();
        let was_marked = UNFINISHED.is_in(&path);
        UNFINISHED.create(&path).map_err(|error| {
            let message = format!(
                "The data folder {} cannot be written: {error}. Check its disk and its permissions, or choose another \
                 one with --dir.",
                path.display()
            );
            CommandError::from_io_error(&error, message)
        })?;
        Ok(Self { path, is_new, was_marked })
    }

    /// Leaves the folder as it was, because the file or the folder is refused.
    fn withdraw(&self, error: CommandError) -> CommandError {
        if !self.was_marked {
            let _ = UNFINISHED.remove(&self.path);
        }
        if self.is_new {
            let _ = fs::remove_dir(&self.path);
        }
        error
    }

    /// Extends an error to say that the folder stays marked as unfinished.
    fn leave_unfinished(&self, error: &CommandError) -> CommandError {
        let message = format!(
            "{} Nothing was restored, and a node cannot start in {} until this command has succeeded or that folder is \
             emptied.",
            error.message,
            self.path.display()
        );
        CommandError::new(error.exit, message)
    }
}

/// Opens a backup for this node. A file is checked to its end first; a pipe can only be checked while it is loaded.
pub(super) fn open_checked(node: &NodeOptions, file: &Path) -> CommandResult<Input> {
    let mut input = Input::open(file, "Reading")?;
    let system = match &input {
        Input::Etcd(..) => System::default(),
        Input::Tables(header, _) => system::by_name(&header.system).map_err(CommandError::usage)?,
    };
    if system != node.system {
        return Err(CommandError::usage(format!(
            "This is a backup of the system {system}, but the node would run {}. Give the node the option --system \
             {system}.",
            node.system
        )));
    }
    if is_stream(file) || matches!(input, Input::Etcd(..)) {
        return Ok(input);
    }
    input.summary()?;
    Input::open(file, "Restoring")
}

/// Identifies the restored data. It is never 0, which stands for a cluster that began empty.
fn origin(input: &Input, bump: u64) -> u32 {
    let backup = match input {
        Input::Etcd(snapshot, _) => snapshot.hash().to_vec(),
        Input::Tables(header, _) => {
            [header.created_ms, header.applied.index.0].map(u64::to_le_bytes).concat()
        }
    };
    crc32c_of(&[&backup, &bump.to_le_bytes()]).max(1)
}

/// Which keys the node stores; `None` if it stores all of them.
fn share_of(node: &NodeOptions, config: &HostConfig) -> Option<RestoredNode> {
    let StartMode::Bootstrap { cluster, membership } = &config.start_mode else {
        unreachable!("a restored node is a first member");
    };
    let replicas = http_dynamo::replicas_of(*cluster).into();
    (!node.system.has_leader()).then(|| RestoredNode::new(config.node, membership, replicas))
}

fn load_rows(
    input: &mut Input,
    share: Option<&RestoredNode>,
    initial: &mut InitialTables,
) -> Result<(), FatalError> {
    let reader = match input {
        Input::Etcd(snapshot, _) => return snapshot.import_into(initial),
        Input::Tables(_, reader) => reader,
    };
    while let Some(rows) = reader.next_rows().map_err(|error| FatalError::Corrupt(error.message))? {
        for row in &rows {
            match share {
                Some(share) => share.restore_row(initial.tables()?, row)?,
                None => host_io::backup::restore_row(initial.tables()?, row),
            }
        }
    }
    Ok(())
}
