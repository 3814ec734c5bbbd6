//! [`StartError`]: why a host was not started, with advice for the operator.

use std::{fmt, io, path::PathBuf};

use kernel::{ClusterId, FatalError, NodeId};

/// Advice for a node whose data is damaged.
pub const REPLACE_NODE_ADVICE: &str = "\
    To replace this node, put its data folder aside and start it with an empty one and --join: it then becomes a new \
    member and receives the data from the others. If it was the only voter, restore a backup.";

/// True for errors that may disappear by themselves: a full disk, a port in use, an address that this machine does not
/// have yet.
#[must_use]
pub fn is_transient(error: &io::Error) -> bool {
    use io::ErrorKind::{
        AddrInUse, AddrNotAvailable, OutOfMemory, QuotaExceeded, StorageFull, WouldBlock,
    };
    matches!(
        error.kind(),
        AddrInUse | AddrNotAvailable | OutOfMemory | QuotaExceeded | StorageFull | WouldBlock
    )
}

/// What to do about an address on which a program cannot listen.
#[must_use]
pub fn listen_advice(error: &io::Error) -> &'static str {
    match error.kind() {
        io::ErrorKind::AddrInUse => "Stop the program that uses the port, or choose another port.",
        io::ErrorKind::AddrNotAvailable => {
            "This machine does not have that address. Correct it, or add it to a network interface."
        }
        io::ErrorKind::PermissionDenied if cfg!(windows) => {
            "Windows has reserved this port, for example for WSL or Docker: choose another one."
        }
        io::ErrorKind::PermissionDenied => {
            "Ports below 1024 are often reserved for the superuser: choose a higher one."
        }
        _ => "Check the address, or choose another one.",
    }
}

/// Why a host was not started. No message has been sent on the node's behalf.
#[derive(Debug)]
#[non_exhaustive]
pub enum StartError {
    /// Another process uses the folder.
    AlreadyRunning {
        /// The folder.
        folder: PathBuf,
    },
    /// The folder belongs to another cluster.
    OtherCluster {
        /// The folder.
        folder: PathBuf,
        /// Its cluster.
        actual: ClusterId,
        /// The expected cluster.
        expected: ClusterId,
    },
    /// The folder belongs to another node.
    OtherNode {
        /// The folder.
        folder: PathBuf,
        /// Its node.
        actual: NodeId,
        /// The expected node.
        expected: NodeId,
    },
    /// The folder should contain a node, but does not.
    NoNode {
        /// The folder.
        folder: PathBuf,
    },
    /// The folder contains files, but no node.
    NotEmpty {
        /// The folder.
        folder: PathBuf,
        /// One of the files.
        found: String,
    },
    /// The folder is read-only.
    ReadOnly {
        /// The read-only path.
        path: PathBuf,
    },
    /// The disk is full.
    DiskFull {
        /// What could not be written.
        path: PathBuf,
    },
    /// A path in the folder cannot be written.
    Unwritable {
        /// The path.
        path: PathBuf,
        /// The error.
        error: io::Error,
    },
    /// A path in the folder cannot be read.
    Unreadable {
        /// The path.
        path: PathBuf,
        /// The error.
        error: io::Error,
    },
    /// A file other than the log is missing or damaged.
    DamagedFolder {
        /// The file.
        path: PathBuf,
        /// What is wrong.
        what: String,
    },
    /// A segment of the log is missing.
    MissingSegment {
        /// The log's folder.
        folder: PathBuf,
        /// Number of the segment.
        segment: u64,
    },
    /// A segment of the log belongs to another cluster, node or disk, or has been renamed.
    ForeignSegment {
        /// The log's folder.
        folder: PathBuf,
        /// Number of the segment.
        segment: u64,
        /// What is wrong, and what to do.
        what: String,
    },
    /// Acknowledged data in the log is damaged.
    DamagedLog {
        /// The log's folder.
        folder: PathBuf,
        /// What is wrong, and what to do.
        what: String,
    },
    /// A later version has written the log.
    NewerLog {
        /// The log's folder.
        folder: PathBuf,
        /// What was found, and what to do.
        what: String,
    },
    /// The node cannot listen on its address for other nodes.
    Address {
        /// The address.
        address: String,
        /// The error.
        error: io::Error,
    },
    /// The state machine cannot use the tables.
    Tables {
        /// The error.
        error: FatalError,
    },
    /// The system cannot provide a thread or an event queue.
    System {
        /// The error.
        error: io::Error,
    },
}

impl StartError {
    /// The error for a path that cannot be written.
    pub(crate) fn cannot_write(path: impl Into<PathBuf>, error: io::Error) -> Self {
        let path = path.into();
        match error.kind() {
            io::ErrorKind::PermissionDenied | io::ErrorKind::ReadOnlyFilesystem => {
                Self::ReadOnly { path }
            }
            io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded => Self::DiskFull { path },
            _ => Self::Unwritable { path, error },
        }
    }

    /// True if data that the node once wrote is damaged or missing.
    #[must_use]
    pub const fn is_damage(&self) -> bool {
        match self {
            Self::Tables { error } => !matches!(error, FatalError::NewerFormat { .. }),
            _ => matches!(
                self,
                Self::DamagedFolder { .. }
                    | Self::MissingSegment { .. }
                    | Self::ForeignSegment { .. }
                    | Self::DamagedLog { .. }
            ),
        }
    }

    /// True if the same start may succeed later without any change.
    #[must_use]
    pub fn may_pass(&self) -> bool {
        match self {
            Self::AlreadyRunning { .. } | Self::DiskFull { .. } => true,
            Self::Address { error, .. } | Self::System { error } => is_transient(error),
            _ => false,
        }
    }

    /// The error for a path that cannot be read.
    pub(crate) fn cannot_read(path: impl Into<PathBuf>, error: io::Error) -> Self {
        Self::Unreadable { path: path.into(), error }
    }
}

impl fmt::Display for StartError {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(&self.what_happened())?;
        formatter.write_str(" ")?;
        formatter.write_str(self.what_to_do())?;
        if self.is_damage() { formatter.write_str(REPLACE_NODE_ADVICE) } else { Ok(()) }
    }
}

impl StartError {
    fn what_happened(&self) -> String {
        match self {
            Self::AlreadyRunning { folder } => {
                format!("The data folder {} is in use by another process.", folder.display())
            }
            Self::OtherCluster { folder, actual, expected } => format!(
                "The data folder {} belongs to cluster {:032x}, not to {:032x}.",
                folder.display(),
                actual.0,
                expected.0
            ),
            Self::OtherNode { folder, actual, expected } => format!(
                "The data folder {} belongs to node {actual}, not to node {expected}.",
                folder.display()
            ),
            Self::NoNode { folder } => {
                format!("There is no node in the data folder {}.", folder.display())
            }
            Self::NotEmpty { folder, found } => format!(
                "The folder {} contains no node, but it is not empty: it contains {found}.",
                folder.display()
            ),
            Self::ReadOnly { path } => format!("{} is read-only.", path.display()),
            Self::DiskFull { path } => {
                format!("There is no free disk space for {}.", path.display())
            }
            Self::Unwritable { path, error } => {
                format!("Cannot write {}: {error}.", path.display())
            }
            Self::Unreadable { path, error } => format!("Cannot read {}: {error}.", path.display()),
            Self::DamagedFolder { path, what } => {
                format!("{} is damaged: {what}.", path.display())
            }
            Self::MissingSegment { folder, segment } => {
                format!("The log in {} lacks its segment {segment}.", folder.display())
            }
            Self::ForeignSegment { folder, what, .. }
            | Self::DamagedLog { folder, what }
            | Self::NewerLog { folder, what } => {
                format!("The log in {} cannot be used: {what}.", folder.display())
            }
            Self::Address { address, error } => {
                format!("Cannot listen for other nodes on {address}: {error}.")
            }
            Self::Tables { error } => format!("The tables cannot be used: {error}."),
            Self::System { error } => {
                format!("The operating system refused a resource that the node needs: {error}.")
            }
        }
    }

    fn what_to_do(&self) -> &'static str {
        match self {
            Self::AlreadyRunning { .. } => "Stop that process first, or choose another folder.",
            Self::OtherCluster { .. } => {
                "Choose another folder, or start the node with the cluster that it belongs to."
            }
            Self::OtherNode { .. } => {
                "Choose another folder, or start the node that it belongs to."
            }
            Self::NoNode { .. } => {
                "Check the path. To use this folder for a new node, bootstrap a cluster or join one."
            }
            Self::NotEmpty { .. } => {
                "Choose an empty folder, or restore the missing file named `identity`."
            }
            Self::ReadOnly { .. } => {
                "Give this user write permission, or choose another data folder."
            }
            Self::DiskFull { .. } => "Free some space and start again; nothing is lost.",
            Self::Unwritable { .. } => "Check the disk and the path, then start again.",
            Self::Unreadable { .. } => "Check the disk and the permissions, then start again.",
            Self::MissingSegment { .. } => "Restore the file if it was moved. ",
            Self::Tables { error: FatalError::NewerFormat { .. } } => {
                "Start the version that the other nodes run, or a later one."
            }
            Self::NewerLog { .. } => "Nothing was changed.",
            Self::ForeignSegment { .. }
            | Self::DamagedLog { .. }
            | Self::DamagedFolder { .. }
            | Self::Tables { .. } => "",
            Self::Address { error, .. } => listen_advice(error),
            Self::System { .. } => "Check the limits on threads and open files.",
        }
    }
}

impl std::error::Error for StartError {
    fn source(&self) -> Option<&(dyn std::error::Error + 'static)> {
        match self {
            Self::Unwritable { error, .. }
            | Self::Unreadable { error, .. }
            | Self::Address { error, .. }
            | Self::System { error } => Some(error),
            Self::Tables { error } => Some(error),
            _ => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use std::io::{Error, ErrorKind};

    use super::{StartError, listen_advice};

    #[test]
    fn the_advice_for_an_address_depends_on_what_is_wrong_with_it() {
        let error = std::net::TcpListener::bind("192.0.2.1:3000").unwrap_err();
        assert!(listen_advice(&error).contains("does not have that address"), "{error}");
        let taken = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let error = std::net::TcpListener::bind(taken.local_addr().unwrap()).unwrap_err();
        assert!(listen_advice(&error).contains("Stop the program"), "{error}");
    }

    #[test]
    fn only_transient_errors_are_worth_a_retry() {
        let listen_error = |kind: ErrorKind| {
            let address = String::from("192.0.2.1:3000");
            let error = Error::from(kind);
            StartError::Address { address, error }.may_pass()
        };
        assert!(listen_error(ErrorKind::AddrInUse) && listen_error(ErrorKind::AddrNotAvailable));
        assert!(
            !listen_error(ErrorKind::PermissionDenied) && !listen_error(ErrorKind::InvalidInput)
        );
        let write_error =
            |kind: ErrorKind| StartError::cannot_write("log", Error::from(kind)).may_pass();
        assert!(write_error(ErrorKind::StorageFull) && write_error(ErrorKind::QuotaExceeded));
        assert!(!write_error(ErrorKind::ReadOnlyFilesystem) && !write_error(ErrorKind::Other));
    }
}
