//! The certificates of a cluster that uses TLS. Each node gets a new one whenever it starts, so they do not expire.

use std::path::PathBuf;

use client::ConnectOptions;
use command::{authority::AuthorityFolder, cluster::EntryOptions, exit::CommandResult};

use crate::folder::ClusterFolder;

/// How long certificates are valid, in days.
const VALID_DAYS: u32 = 365;
/// The user name of this process in its own client certificate.
const NAME: &str = "up";

/// The certificate authority of a cluster on this machine.
pub(crate) struct Certificates {
    authority_folder: AuthorityFolder,
    /// How this process connects to the nodes.
    pub(crate) entry: ConnectOptions,
}

impl Certificates {
    /// Opens the authority in the cluster's folder, or creates it.
    pub(crate) fn of(folder: &ClusterFolder) -> CommandResult<Self> {
        let authority_folder = AuthorityFolder::open(&folder.path().join("certs"))?;
        let (cert, key) = authority_folder.for_user(NAME, VALID_DAYS)?;
        let entry =
            EntryOptions::from_files(authority_folder.authority_file(), cert, key).entry()?;
        Ok(Self { authority_folder, entry })
    }

    /// The authority's certificate, which clients need to trust the cluster.
    pub(crate) fn authority_file(&self) -> PathBuf {
        self.authority_folder.authority_file()
    }

    /// Issues a certificate for a node that is about to start, and returns the arguments for it.
    pub(crate) fn node_args(&self, name: &str) -> CommandResult<[String; 2]> {
        let hosts = ["127.0.0.1", "localhost"].map(str::to_owned);
        let (certificate, _) = self.authority_folder.for_node(name, &hosts, VALID_DAYS)?;
        Ok([
            format!("--cacert={}", self.authority_file().display()),
            format!("--cert={}", certificate.display()),
        ])
    }
}
