//! [`Membership`]: the class that this user has joined or teaches. The book and the terminal share its file.

use std::{fs, io, path::PathBuf};

use serde::{Deserialize, Serialize};

use crate::{ClassError, Status, files, protocol::Report};

const FILE: &str = "class.json";
/// The maximum number of reports queued for an unreachable class. The oldest are dropped.
const UNSENT_MAX: usize = 50;

/// A server, and the token for it.
#[derive(Clone, Debug, Default, Deserialize, PartialEq, Eq, Serialize)]
pub(crate) struct Access {
    /// Its `host:port`.
    pub(crate) server: String,
    pub(crate) token: String,
}

#[derive(Clone, Debug, Default, Deserialize, Serialize)]
#[serde(default)]
pub(crate) struct Membership {
    /// The secret from which the learner's tokens are derived. It is kept after the learner leaves, so that they can
    /// return under the same name.
    pub(crate) secret: String,
    pub(crate) name: String,
    pub(crate) joined: Option<Access>,
    pub(crate) taught: Option<Access>,
    pub(crate) last_serial: u64,
    pub(crate) unsent: Vec<Report>,
}

impl Membership {
    pub(crate) fn queue(&mut self, lab: &str, status: Status) {
        // A verdict replaces all queued reports for its lab. `Working`, which opening the editor reports, must not
        // replace a verdict.
        let is_verdict = status != Status::Working;
        self.unsent.retain(|old| old.lab != lab || (!is_verdict && old.status != Status::Working));
        self.last_serial += 1;
        self.unsent.push(Report { serial: self.last_serial, lab: lab.to_owned(), status });
        self.unsent.drain(..self.unsent.len().saturating_sub(UNSENT_MAX));
    }
}

/// The folder that contains the membership file; `None` if this user has no state folder.
#[derive(Clone, Debug)]
pub(crate) struct MembershipFile(pub(crate) Option<PathBuf>);

impl MembershipFile {
    /// A missing or damaged file means that no class was joined.
    pub(crate) fn load(&self) -> Membership {
        let bytes = self.0.as_ref().and_then(|folder| fs::read(folder.join(FILE)).ok());
        serde_json::from_slice(&bytes.unwrap_or_default()).unwrap_or_default()
    }

    /// Changes the file under a lock, which is never held during a request.
    pub(crate) fn update(
        &self,
        change: impl FnOnce(&mut Membership),
    ) -> Result<Membership, ClassError> {
        let folder = self.0.as_ref().ok_or(ClassError::LocalDisk)?;
        let update = || -> io::Result<Membership> {
            fs::create_dir_all(folder)?;
            let lock = fs::File::options()
                .write(true)
                .create(true)
                .truncate(false)
                .open(folder.join("class.lock"))?;
            lock.lock()?;
            let mut membership = self.load();
            change(&mut membership);
            files::replace(folder, FILE, &membership)?;
            Ok(membership)
        };
        update().map_err(|_| ClassError::LocalDisk)
    }
}
