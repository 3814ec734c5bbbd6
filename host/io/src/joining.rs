//! The file `joining`: whether a node may still ask to join its cluster.
//!
//! ```text
//! joining     "asks": the folder was created to join a cluster, and has not been accepted yet
//!             "taken": the node is a member
//! ```
//! A node joins only once. A removed node does not receive the entry that removes it, and must not join again by
//! itself: its vote would count again without anybody expecting it. Folders that were created otherwise, or by an
//! earlier version, have no such file.

use std::{fs, io, path::Path};

use crate::{config::StartMode, folder::Layout, start_error::StartError};

const WAITING: &str = "asks\n";
const JOINED: &str = "taken\n";

/// Writes the file for a new folder if the node must join a cluster.
pub(crate) fn write_initial_state(layout: &Layout, begin: &StartMode) -> Result<(), StartError> {
    let path = layout.joining();
    let result = match begin {
        StartMode::Join { .. } => layout.replace(&path, WAITING.as_bytes()),
        // An earlier attempt may have left the file.
        StartMode::Resume | StartMode::Bootstrap { .. } => match fs::remove_file(&path) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => Err(error),
            _ => Ok(()),
        },
    };
    result.map_err(|error| StartError::cannot_write(path, error))
}

/// True if the node in the data folder `folder` has not joined its cluster yet, false if it has; `None` if there is no
/// such file.
#[must_use]
pub fn may_ask_to_join(folder: &Path) -> Option<bool> {
    let text = fs::read_to_string(Layout::of(folder).joining()).ok()?;
    // If the content is unclear, the node must not ask.
    Some(text == WAITING)
}

/// Records durably that the node in the data folder `folder` has joined its cluster.
///
/// # Errors
/// If the file cannot be written.
pub fn record_joined(folder: &Path) -> io::Result<()> {
    let layout = Layout::of(folder);
    layout.replace(&layout.joining(), JOINED.as_bytes())
}

#[cfg(test)]
mod tests {
    use kernel::{ClusterId, Membership};

    use super::{may_ask_to_join, record_joined, write_initial_state};
    use crate::{config::StartMode, folder::Layout, scratch::scratch};

    #[test]
    fn a_joining_node_asks_until_it_has_joined() {
        let path = scratch("joining");
        let layout = Layout::create(path.clone()).unwrap();
        assert_eq!(may_ask_to_join(&path), None);
        write_initial_state(&layout, &StartMode::Join { cluster: ClusterId(1) }).unwrap();
        assert_eq!(may_ask_to_join(&path), Some(true));
        record_joined(&path).unwrap();
        assert_eq!(may_ask_to_join(&path), Some(false));
        write_initial_state(
            &layout,
            &StartMode::Bootstrap { cluster: ClusterId(1), membership: Membership::default() },
        )
        .unwrap();
        assert_eq!(may_ask_to_join(&path), None);
    }
}
