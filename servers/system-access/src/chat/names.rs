//! The names and ids by which clients know rooms and messages.

use bytes::Bytes;
use chat::names::other_user;
use kernel::ClusterId;
use xxhash_rust::xxh3::xxh3_64;

/// The public id of a room's epoch, which scopes message numbers. The id also depends on the cluster, so that a client
/// does not mistake the messages of a copied cluster for messages it has already seen.
#[must_use]
pub fn epoch_id(cluster: ClusterId, epoch: u64) -> String {
    format!("{:016x}", xxh3_64(&[&cluster.0.to_le_bytes()[..], &epoch.to_le_bytes()].concat()))
}

/// A message's id, which is unique across rooms, and across clusters with different ids.
#[must_use]
pub fn message_id(cluster: ClusterId, epoch: u64, number: u64) -> String {
    format!("{}-{number}", epoch_id(cluster, epoch))
}

/// The room's name as `user` sees it. A direct conversation is named after the other user, as in `@bo`.
#[must_use]
pub fn room_name_for(room: &Bytes, user: &[u8]) -> String {
    match other_user(room, user) {
        Some(other_user) => format!("@{}", text(other_user)),
        None => text(room),
    }
}

/// Decodes bytes that were checked to be UTF-8 when they arrived.
#[must_use]
pub fn text(bytes: &[u8]) -> String {
    String::from_utf8_lossy(bytes).into_owned()
}

#[cfg(test)]
mod tests {
    use super::{Bytes, ClusterId, epoch_id, room_name_for};
    use chat::names::direct_room;

    #[test]
    fn another_cluster_or_another_epoch_number_gives_another_epoch_id() {
        let first = epoch_id(ClusterId(1), 7);
        assert_eq!((first.len(), &first), (16, &epoch_id(ClusterId(1), 7)));
        assert!(first != epoch_id(ClusterId(2), 7) && first != epoch_id(ClusterId(1), 8));
    }

    #[test]
    fn a_direct_room_is_named_after_the_other_user() {
        let room = direct_room(b"anna", b"Bo");
        assert_eq!(
            (room_name_for(&room, b"ANNA"), room_name_for(&room, b"bo")),
            ("@bo".into(), "@anna".into())
        );
        assert_eq!(room_name_for(&Bytes::from("general"), b"bo"), "general");
    }
}
