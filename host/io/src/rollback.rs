//! The files and sentences of rollback detection. [`Starts`] makes the decisions.
//!
//! ```text
//! archipel incarnations 1    the file `incarnations`: the latest incarnation that was believed on each other disk
//! disk 9ab3... 4
//! checksum 1a2b3c4d
//! ```
//! A [`Fence`] is the file `old-copy` or `diverged`, whose content is only for people. Versions up to 0.4.0 ignore all
//! three files, and 0.5.0 ignores `diverged`.

use std::path::Path;

use bootstrap::{Fence, Incarnations, Starts};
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

/// The text that follows the node's name in each refusal of an old copy. Nodes of different versions exchange refusals,
/// so this text must not change.
pub const OLD_COPY: &str = "was started from an old copy of its data folder";

/// The text that follows the name of a node that has [diverged](Fence::Diverged), and must not change either.
pub const DIVERGED: &str = "has writes that the other members have forgotten";

/// Ends the advice for a node that its cluster no longer lists. The node cannot tell a removal from a rollback.
pub const FORGOTTEN_ADVICE: &str = "If the node has been a member and nobody has removed it, the others run on copies \
    from before it joined: keep its data folder, which may be the only one with some writes, and see `archipel docs \
    copies`.";

/// Why a node is fenced, as the text that follows its name.
#[must_use]
pub const fn fence_reason(fence: Fence) -> &'static str {
    match fence {
        Fence::OldCopy => OLD_COPY,
        Fence::Diverged => DIVERGED,
    }
}

/// What the operator of a fenced node must know first.
#[must_use]
pub const fn fence_advice(fence: Fence) -> &'static str {
    match fence {
        Fence::OldCopy => {
            "It may have forgotten votes and acknowledged writes, and deleting the file `old-copy` can lose them for \
             good. If its current folder still exists, start the node on that folder. See `archipel docs copies`."
        }
        Fence::Diverged => {
            "Some members were probably restored from older copies. Keep this node's data folder, which may be the \
             only one with some writes, and follow \"The members have diverged\" in `archipel docs copies`."
        }
    }
}

const fn file_name(fence: Fence) -> &'static str {
    match fence {
        Fence::OldCopy => "old-copy",
        Fence::Diverged => "diverged",
    }
}

/// Reads the files in the data folder `root`.
pub(crate) fn read_starts(root: &Path) -> Result<Starts, StartError> {
    let incarnations = read_file(root.join(INCARNATIONS), INCARNATIONS_HEADER, parse_line)?;
    Ok(Starts::new(incarnations.unwrap_or_default(), stored_fence(root)?))
}

/// The fence of the data folder `root`, if it has one. Does not lock the folder.
///
/// # Errors
/// [`StartError`] if the folder cannot be read.
pub fn stored_fence(root: &Path) -> Result<Option<Fence>, StartError> {
    for fence in [Fence::OldCopy, Fence::Diverged] {
        let path = root.join(file_name(fence));
        if path.try_exists().map_err(|error| StartError::cannot_read(path, error))? {
            return Ok(Some(fence));
        }
    }
    Ok(None)
}

/// Stores a fence durably. Blocks until it is on disk.
pub(crate) fn store_fence(fence: Fence, layout: &Layout, notices: &NoticeSink) {
    let name = file_name(fence);
    let text =
        format!("This node {}, so it is fenced.\n{}\n", fence_reason(fence), fence_advice(fence));
    if let Err(error) = disk_files::write(layout, name, &text) {
        notices.send(&format!(
            "Cannot write the file `{name}`: {error}. Do not start this node on the folder again."
        ));
    }
}

pub(crate) fn encode_incarnations(incarnations: &Incarnations) -> String {
    let mut text = format!("{INCARNATIONS_HEADER}\n");
    for (disk, incarnation) in incarnations {
        text.push_str(&format!("disk {:032x} {incarnation}\n", disk.0));
    }
    with_checksum(text)
}

/// The end of the message that refuses an earlier incarnation. Earlier versions send the same text, so it must not
/// change.
pub(crate) fn earlier_incarnation(node: NodeId) -> String {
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
    use bootstrap::Fence;
    use kernel::{DiskId, Incarnation};

    use super::{INCARNATIONS, encode_incarnations, read_starts, store_fence};
    use crate::{config::NoticeSink, disk_files, folder::Layout, scratch::scratch};

    #[test]
    fn incarnations_and_fences_survive_a_restart() {
        for fence in [Fence::OldCopy, Fence::Diverged] {
            let folder = scratch("incarnations");
            let layout = Layout::create(folder.to_path_buf()).unwrap();
            assert_eq!(read_starts(&folder).unwrap().fence(), None);

            let incarnations =
                [(DiskId(22), Incarnation(5)), (DiskId(33), Incarnation(u64::MAX))].into();
            disk_files::write(&layout, INCARNATIONS, &encode_incarnations(&incarnations)).unwrap();
            store_fence(fence, &layout, &NoticeSink::default());
            let restarted = read_starts(&folder).unwrap();
            assert_eq!((restarted.incarnations(), restarted.fence()), (&incarnations, Some(fence)));
        }
    }
}
