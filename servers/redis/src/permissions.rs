//! Permissions of connected clients. They are checked when a request arrives, and again whenever users or roles change,
//! because a client may be blocked, subscribed or tracking keys.

use std::sync::Arc;

use bytes::Bytes;
use framework::access::{Access, Users};
use store_service::{ChannelFilter, Invalidation};
use tokio::sync::watch;

use super::{
    Server,
    client::{Client, NextStep},
    clients::ClientEntry,
    connection::DEFAULT_USER,
};

impl Server {
    fn users(&self) -> Option<&Arc<Users>> {
        self.node_server.system.users.as_ref()
    }

    /// True if clients must authenticate.
    pub(super) fn has_users(&self) -> bool {
        self.users().is_some()
    }

    /// True if there is a user of this name. Without a file of users there is only the default one.
    pub(super) fn has_user(&self, name: &str) -> bool {
        self.users().map_or(name == DEFAULT_USER, |users| users.has(name))
    }

    /// Changes when users or roles do; nothing if the store has no users.
    pub(super) fn user_changes(&self) -> Option<watch::Receiver<()>> {
        self.users().map(|users| users.changes())
    }
}

impl Client {
    /// True if the client may read all of these keys or channels.
    pub(super) fn may_read(&self, names: &[Bytes]) -> bool {
        let Some(users) = self.server.users() else {
            return true;
        };
        self.user.as_ref().is_some_and(|user| users.is_allowed(user, Access::Read, names))
    }

    /// True if the client may learn how many keys there are.
    pub(super) fn may_count_keys(&self) -> bool {
        self.server.users().is_none_or(|users| {
            self.user.as_ref().is_some_and(|user| system_access::store::may_count_keys(users, user))
        })
    }

    /// True if the client may see another one in `CLIENT LIST`. Without the role root it sees only clients of its own
    /// user.
    pub(super) fn may_see(&self, other: &ClientEntry) -> bool {
        let Some(users) = self.server.users() else {
            return true;
        };
        self.user.as_ref().is_some_and(|user| users.is_root(user) || *user == other.user)
    }

    /// Checks the client's permissions again. As in Redis, it is disconnected if its user was deleted or may no longer
    /// read its channels.
    pub(super) fn recheck_permissions(&mut self) -> NextStep {
        if let Some(changes) = &mut self.user_changes {
            changes.mark_unchanged();
        }
        let Some(users) = self.server.users() else {
            return NextStep::Continue;
        };
        let is_deleted = self.user.as_ref().is_some_and(|user| !users.has(user));
        let names: Vec<Bytes> = self.filters.iter().map(ChannelFilter::name).cloned().collect();
        let prefixes = self.tracking.as_ref().map_or(&[][..], |tracking| &tracking.prefixes);
        let may_stay = !is_deleted
            && (names.is_empty() || self.may_read(&names))
            && (prefixes.is_empty() || self.may_read(prefixes));
        if may_stay { NextStep::Continue } else { NextStep::Close }
    }

    /// Checks the commands of a transaction again before `EXEC`. If one is no longer permitted, none is executed.
    pub(super) fn check_transaction(&mut self) {
        let Some(transaction) = self.transaction.as_ref().filter(|_| self.server.users().is_some())
        else {
            return;
        };
        let has_errors =
            transaction.requests().any(|(spec, args)| self.permission_error(spec, args).is_some());
        if let Some(transaction) = &mut self.transaction {
            transaction.has_errors |= has_errors;
        }
    }

    /// True if users or roles have changed since the last check.
    pub(super) fn have_permissions_changed(&self) -> bool {
        let changes = self.user_changes.as_ref();
        changes.is_some_and(|changes| changes.has_changed().unwrap_or(false))
    }

    /// Replaces an invalidation by one of everything if it names keys that the client may no longer read.
    pub(super) fn hide_forbidden_keys(&self, invalidation: Invalidation) -> Invalidation {
        match invalidation {
            Invalidation::Keys(keys) if !self.may_read(&keys) => Invalidation::All,
            invalidation => invalidation,
        }
    }
}
