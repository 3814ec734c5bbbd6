//! [`ServeError`]: why a node could not start, or has stopped.

use std::{fmt, io, net::SocketAddr, path::PathBuf};

use tester::{language::Language, turn::Misbehaviour};

/// Why a node could not start, or has stopped. It is displayed as sentences, which are not escaped.
#[derive(Debug)]
pub enum ServeError {
    /// The names of the nodes are not valid.
    Names(String),
    /// A port cannot be opened.
    Listen {
        /// Its address.
        address: SocketAddr,
        /// The error of the system.
        error: io::Error,
    },
    /// The data folder cannot be opened.
    Folder {
        /// The folder.
        path: PathBuf,
        /// The error of the system.
        error: io::Error,
    },
    /// Another process has locked this data folder.
    FolderInUse(PathBuf),
    /// The file is not the disk of this node.
    OtherDisk {
        /// The file.
        path: PathBuf,
        /// The node whose disk it is, if it is a disk at all.
        owner: Option<String>,
    },
    /// A record that was flushed has a wrong checksum.
    Damaged {
        /// The file.
        path: PathBuf,
        /// The offset of the record in bytes.
        offset: usize,
    },
    /// The disk has failed while the node ran.
    Disk {
        /// The file.
        path: PathBuf,
        /// The error of the system.
        error: io::Error,
    },
    /// The program has ended, or has broken the protocol.
    Program(Misbehaviour),
}

impl fmt::Display for ServeError {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let text = match self {
            Self::Names(sentence) => sentence.clone(),
            Self::Listen { address, error } => {
                format!(
                    "The node cannot listen on {address}: {error}. {}",
                    host_io::listen_advice(error)
                )
            }
            Self::Folder { path, error } => {
                format!("The data folder {} cannot be used: {error}.", path.display())
            }
            Self::FolderInUse(path) => format!(
                "Another process uses the data folder {}. Give each node its own --dir.",
                path.display()
            ),
            Self::OtherDisk { path, owner: Some(owner) } => {
                format!(
                    "{} belongs to the node {owner}. Give each node its own --dir.",
                    path.display()
                )
            }
            Self::OtherDisk { path, owner: None } => {
                format!(
                    "{} is not a disk of `archipel lab serve`. Choose another --dir.",
                    path.display()
                )
            }
            Self::Damaged { path, offset } => format!(
                "{} is damaged: the record at byte {offset} was flushed, but its checksum is wrong. Do not remove \
                 the file or replace it with an older copy: the node would forget its votes and the writes that it \
                 acknowledged, and the cluster could lose these writes. Leave this node stopped and read the data from \
                 the others. Then start all nodes again with empty folders.",
                path.display()
            ),
            Self::Disk { path, error } => {
                format!(
                    "The node has stopped, because its disk {} has failed: {error}.",
                    path.display()
                )
            }
            Self::Program(crash @ Misbehaviour { traceback: Some(_), .. }) => {
                crash.explain(Language::English)
            }
            Self::Program(Misbehaviour { sentence, last_input, log_end, .. }) => {
                let mut lines = vec![sentence.clone()];
                lines.extend(last_input.iter().map(|input| format!("Its last input was: {input}")));
                lines.extend(log_end.first().map(|_| "Its log ends with:".to_owned()));
                lines.extend(log_end.iter().map(|line| format!("  {line}")));
                lines.join("\n")
            }
        };
        formatter.write_str(&text)
    }
}

impl std::error::Error for ServeError {}
