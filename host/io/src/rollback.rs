//! Rollback detection: finds a node that was started from an old copy of its data folder, such as a VM snapshot.
//!
//! Such a node has forgotten votes and acknowledged entries. With its vote, a candidate that lacks a committed entry
//! could win an election. Only other nodes can detect a rollback, in one of two ways:
//!
//! - The handshake of the node carries a lower incarnation than one that they have seen. They refuse the connection.
//! - The log of the node ends before an entry that it acknowledged to the leader. Raft then stops the node.
//!
//! Either way, the node marks its folder, because the nodes that detected the rollback may be down at its next start.
//! A node with a marked folder is fenced: it exchanges no messages and serves no clients. It cannot simply catch up,
//! because nothing tells it in which terms it has voted. It must join again as a new member.
//!
//! ```text
//! archipel incarnations 1    the file `incarnations`: the latest incarnation that was seen on each other disk
//! disk 9ab3... 4
//! checksum 1a2b3c4d
//! ```
//! The mark is the file `old-copy`, whose content is only for people. Versions up to 0.4.0 ignore both files.

use std::{collections::BTreeMap, path::Path};

use bootstrap::PEERS_MAX;
use kernel::{DiskId, Incarnation, NodeId};

use crate::{
    config::NoticeSink,
    disk_files::{self, read_file},
    folder::Layout,
    identity::{hexadecimal, number, with_checksum},
    start_error::StartError,
};

pub(crate) const INCARNATIONS: &str = "incarnations";
const INCARNATIONS_HEADER: &str = "archipel incarnations 1";
const MARK: &str = "old-copy";

/// The text that follows the node's name in each refusal of an old copy. Nodes of different versions exchange refusals,
/// so this text must not change.
pub const OLD_COPY: &str = "was started from an old copy of its data folder";

/// What this node knows about rollbacks: its own, and those of other nodes.
#[derive(Debug, Default)]
pub(crate) struct RollbackDetector {
    /// False if detections last only as long as the process, and never fence this node.
    is_durable: bool,
    /// The latest incarnation that was seen on each other disk.
    incarnations: BTreeMap<DiskId, Incarnation>,
    has_unwritten_incarnations: bool,
    is_old_copy: bool,
    has_unwritten_mark: bool,
}

impl RollbackDetector {
    /// Creates a durable detector from the files in the data folder `root`.
    pub(crate) fn read(root: &Path) -> Result<Self, StartError> {
        let incarnations = read_file(root.join(INCARNATIONS), INCARNATIONS_HEADER, parse_line)?;
        Ok(Self {
            is_durable: true,
            incarnations: incarnations.unwrap_or_default(),
            is_old_copy: is_old_copy(root)?,
            ..Self::default()
        })
    }

    /// True if this node runs on an old copy of its folder.
    pub(crate) const fn is_old_copy(&self) -> bool {
        self.is_old_copy
    }

    /// Records the incarnation in a handshake, or returns the refusal for a node whose incarnation has decreased.
    pub(crate) fn check_peer(
        &mut self,
        node: NodeId,
        disk: DiskId,
        incarnation: Incarnation,
    ) -> Result<(), String> {
        let latest = self.incarnations.get(&disk).copied();
        if latest.is_some_and(|latest| latest > incarnation) {
            let evidence = earlier_incarnation(node);
            if !self.is_durable {
                return Err(evidence);
            }
            return Err(format!("node {node} {OLD_COPY}: {evidence}"));
        }
        let has_room = latest.is_some() || self.incarnations.len() < PEERS_MAX;
        if has_room && latest != Some(incarnation) {
            self.incarnations.insert(disk, incarnation);
            self.has_unwritten_incarnations = self.is_durable;
        }
        Ok(())
    }

    /// Fences this node, `me`, if another node refuses it for an earlier incarnation. The folder's lock allows only one
    /// process at a time, so a running process has the latest incarnation unless its folder is an old copy.
    pub(crate) fn handle_refusal(&mut self, me: NodeId, refusal: &str) {
        if self.is_durable && !self.is_old_copy && refusal.ends_with(&earlier_incarnation(me)) {
            self.is_old_copy = true;
            self.has_unwritten_mark = true;
        }
    }

    /// Returns the new content of the file `incarnations`, once after each change.
    pub(crate) fn take_unwritten_incarnations(&mut self) -> Option<String> {
        if !std::mem::take(&mut self.has_unwritten_incarnations) {
            return None;
        }
        let mut text = format!("{INCARNATIONS_HEADER}\n");
        for (disk, incarnation) in &self.incarnations {
            text.push_str(&format!("disk {:032x} {incarnation}\n", disk.0));
        }
        Some(with_checksum(text))
    }

    /// Returns true exactly once after this node has learned that its folder is an old copy.
    pub(crate) const fn take_unwritten_mark(&mut self) -> bool {
        std::mem::replace(&mut self.has_unwritten_mark, false)
    }
}

/// True if the data folder `root` is marked as an old copy. Does not lock the folder.
///
/// # Errors
/// [`StartError`] if the folder cannot be read.
pub fn is_old_copy(root: &Path) -> Result<bool, StartError> {
    let path = root.join(MARK);
    path.try_exists().map_err(|error| StartError::cannot_read(path, error))
}

/// Marks the data folder durably as an old copy. Blocks until the mark is on disk.
pub(crate) fn mark_old_copy(layout: &Layout, notices: &NoticeSink) {
    let text = format!(
        "This node {OLD_COPY}, so it is fenced.\nDeleting this file can lose acknowledged writes. See `archipel docs \
         replace-disk`.\n"
    );
    if let Err(error) = disk_files::write(layout, MARK, &text) {
        notices.send(&format!(
            "Cannot mark the data folder as an old copy: {error}. Do not start this node on the folder again."
        ));
    }
}

/// The end of the message that refuses an earlier incarnation. Earlier versions send the same text, so it must not
/// change.
fn earlier_incarnation(node: NodeId) -> String {
    format!("it is from an earlier incarnation of node {node}.")
}

fn parse_line(words: &[&str]) -> Result<(DiskId, Incarnation), &'static str> {
    let ["disk", disk, incarnation] = words else {
        return Err("a line does not consist of a disk and an incarnation");
    };
    Ok((DiskId(hexadecimal(disk)?), Incarnation(number(incarnation)?)))
}

#[cfg(test)]
mod tests {
    use kernel::{DiskId, Incarnation, NodeId};

    use super::{INCARNATIONS, OLD_COPY, RollbackDetector, mark_old_copy};
    use crate::{config::NoticeSink, disk_files, folder::Layout, scratch::scratch};

    const NODE: NodeId = NodeId(2);
    const DISK: DiskId = DiskId(22);

    #[test]
    fn an_earlier_incarnation_is_refused_after_a_restart_and_later_ones_are_accepted() {
        let folder = scratch("incarnations");
        let layout = Layout::create(folder.to_path_buf()).unwrap();
        let mut detector = RollbackDetector::read(&folder).unwrap();
        assert_eq!(detector.check_peer(NODE, DISK, Incarnation(5)), Ok(()));
        let text = detector.take_unwritten_incarnations().unwrap();
        disk_files::write(&layout, INCARNATIONS, &text).unwrap();

        let mut restarted = RollbackDetector::read(&folder).unwrap();
        let refusal = restarted.check_peer(NODE, DISK, Incarnation(4)).unwrap_err();
        assert!(refusal.starts_with(&format!("node 2 {OLD_COPY}")), "{refusal}");
        assert_eq!(restarted.check_peer(NODE, DISK, Incarnation(5)), Ok(()));
        assert_eq!(restarted.take_unwritten_incarnations(), None, "a reconnection writes nothing");
        assert_eq!(restarted.check_peer(NODE, DISK, Incarnation(6)), Ok(()));
        assert_eq!(restarted.check_peer(NodeId(3), DiskId(33), Incarnation(1)), Ok(()));
    }

    #[test]
    fn only_a_refusal_of_its_own_incarnation_fences_a_node() {
        let folder = scratch("old-copy");
        let layout = Layout::create(folder.to_path_buf()).unwrap();
        let mut detector = RollbackDetector::read(&folder).unwrap();
        detector.handle_refusal(NODE, "");
        detector.handle_refusal(NODE, "it is from an earlier incarnation of node 22.");
        detector.handle_refusal(NODE, &format!("node 3 {OLD_COPY}."));
        assert!(!detector.is_old_copy() && !detector.take_unwritten_mark());

        // This is how version 0.4.0 refuses the node.
        detector.handle_refusal(NODE, "it is from an earlier incarnation of node 2.");
        assert!(detector.is_old_copy() && detector.take_unwritten_mark());
        mark_old_copy(&layout, &NoticeSink::default());
        assert!(RollbackDetector::read(&folder).unwrap().is_old_copy());
    }

    #[test]
    fn a_detector_that_is_not_durable_neither_writes_nor_fences() {
        let mut detector = RollbackDetector::default();
        assert_eq!(detector.check_peer(NODE, DISK, Incarnation(5)), Ok(()));
        assert_eq!(detector.take_unwritten_incarnations(), None);
        let refusal = detector.check_peer(NODE, DISK, Incarnation(4)).unwrap_err();
        detector.handle_refusal(NODE, &refusal);
        assert!(!detector.is_old_copy());
    }
}
