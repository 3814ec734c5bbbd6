//! [`ChannelUsers`]: the users of a channel as one client knows them. Every client in a large channel has such a list,
//! so it is compact: sorted by nickname, with all nicknames in one buffer.

use std::cmp::Ordering;

use bytes::{Bytes, BytesMut};
use chat::PresenceStatus;

/// Nicknames and their status, sorted without regard to case.
#[derive(Clone, Debug, Default)]
pub(crate) struct ChannelUsers(Vec<(Bytes, PresenceStatus)>);

impl ChannelUsers {
    /// Creates the list. The nicknames are copied, because they may be slices of a larger buffer.
    pub(crate) fn of(users: impl IntoIterator<Item = (Bytes, PresenceStatus)>) -> Self {
        let mut users: Vec<_> = users.into_iter().collect();
        users.sort_by(|(one, _), (other, _)| compare(one, other));
        let mut names_buffer =
            BytesMut::with_capacity(users.iter().map(|(user, _)| user.len()).sum());
        users.iter().for_each(|(user, _)| names_buffer.extend_from_slice(user));
        let mut names_buffer = names_buffer.freeze();
        let entries =
            users.iter().map(|(user, status)| (names_buffer.split_to(user.len()), *status));
        Self(entries.collect())
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = &(Bytes, PresenceStatus)> {
        self.0.iter()
    }

    pub(crate) fn has(&self, user: &[u8]) -> bool {
        self.search(user).is_ok()
    }

    /// Adds a user or changes their status. Returns the previous status.
    pub(crate) fn insert(&mut self, user: &[u8], status: PresenceStatus) -> Option<PresenceStatus> {
        match self.search(user) {
            Ok(index) => Some(std::mem::replace(&mut self.0[index].1, status)),
            Err(index) => {
                self.0.insert(index, (Bytes::copy_from_slice(user), status));
                None
            }
        }
    }

    /// Removes a user. Returns the previous status.
    pub(crate) fn remove(&mut self, user: &[u8]) -> Option<PresenceStatus> {
        self.search(user).ok().map(|index| self.0.remove(index).1)
    }

    /// Gives a user another nickname. Returns false if the user is not in the list.
    pub(crate) fn rename(&mut self, user: &[u8], new_user: &[u8]) -> bool {
        let status = self.remove(user);
        if let Some(status) = status {
            self.insert(new_user, status);
        }
        status.is_some()
    }

    fn search(&self, user: &[u8]) -> Result<usize, usize> {
        self.0.binary_search_by(|(other, _)| compare(other, user))
    }
}

/// Compares nicknames without regard to case.
fn compare(one: &[u8], other: &[u8]) -> Ordering {
    one.iter().map(u8::to_ascii_lowercase).cmp(other.iter().map(u8::to_ascii_lowercase))
}

#[cfg(test)]
mod tests {
    use super::{Bytes, ChannelUsers, PresenceStatus};

    #[test]
    fn names_are_compared_without_regard_to_case() {
        let names = ["zoe", "Anna", "bo"]
            .map(|name| (Bytes::from_static(name.as_bytes()), PresenceStatus::Online));
        let mut users = ChannelUsers::of(names);
        let names =
            |users: &ChannelUsers| users.iter().map(|(user, _)| user.clone()).collect::<Vec<_>>();
        assert_eq!(names(&users), ["Anna", "bo", "zoe"]);
        assert_eq!(users.insert(b"ANNA", PresenceStatus::Away), Some(PresenceStatus::Online));
        assert_eq!(
            (users.insert(b"Cy", PresenceStatus::Online), users.remove(b"zoe")),
            (None, Some(PresenceStatus::Online))
        );
        assert!(users.has(b"cy") && !users.has(b"zoe") && users.remove(b"zoe").is_none());
        assert_eq!(names(&users), ["Anna", "bo", "Cy"]);
        assert!(users.rename(b"cy", b"Cyril") && users.rename(b"anna", b"zoe"));
        assert!(!users.rename(b"anna", b"anna"));
        assert_eq!(names(&users), ["bo", "Cyril", "zoe"]);
    }
}
