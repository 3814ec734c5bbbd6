//! The file `client-addresses` in a data folder: where clients reach the members of the cluster, one address on each
//! line. With it, `archipel doctor --dir` finds the cluster of a folder while the node runs or is stopped.

use std::{
    fs,
    io::{self, Write},
    path::{Path, PathBuf},
    time::Duration,
};

use framework::NodeKind;
use kernel::Membership;
use tokio::time::sleep;

const FILE: &str = "client-addresses";
const NEW_FILE: &str = "client-addresses.new";
/// How often to check whether the members have changed.
const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// The addresses stored in a data folder, starting with the address of the folder's own node. Empty if no node of this
/// version has run there.
pub fn read(folder: &Path) -> Vec<String> {
    let text = fs::read_to_string(folder.join(FILE)).unwrap_or_default();
    text.lines().map(str::to_owned).collect()
}

/// Writes the file, and again after each change of the members, for as long as the node runs. `own` is the address of
/// the node itself, which may have been removed from the cluster.
pub(crate) async fn keep_current(node: NodeKind, folder: PathBuf, own: String) {
    let mut written = Vec::new();
    while !node.is_stopped() {
        let addresses = addresses(&node.membership(), &own);
        // Without the file, the doctor merely has to be given the addresses. So after an error, such as a full disk,
        // the write is just retried later.
        if addresses != written && write(&folder, &addresses).is_ok() {
            written = addresses;
        }
        sleep(POLL_INTERVAL).await;
    }
}

/// The members' addresses, starting with this node's own.
fn addresses(membership: &Membership, own: &str) -> Vec<String> {
    let members = membership.members.values().map(|member| member.client_address.as_str());
    let others = members.filter(|address| *address != own && !address.is_empty());
    [own].into_iter().chain(others).map(str::to_owned).collect()
}

/// Replaces the file atomically.
fn write(folder: &Path, addresses: &[String]) -> io::Result<()> {
    let new = folder.join(NEW_FILE);
    let mut file = host_io::create_private_file(&new)?;
    file.write_all((addresses.join("\n") + "\n").as_bytes())?;
    fs::rename(new, folder.join(FILE))
}

#[cfg(test)]
mod tests {
    use super::{read, write};

    #[test]
    fn addresses_are_read_as_they_were_written() {
        let folder = harness::Folder::new("addresses");
        assert_eq!(read(&folder), [""; 0]);
        let addresses = ["127.0.0.1:3001", "node2:3000"].map(str::to_owned);
        write(&folder, &addresses).unwrap();
        assert_eq!(read(&folder), addresses);
    }
}
