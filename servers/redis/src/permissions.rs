//! Permissions of connected clients. They are checked when a request arrives, and again whenever users or roles change,
//! because a client may be blocked, subscribed or tracking keys.

use std::sync::Arc;

use bytes::Bytes;
use framework::access::{Access, Users};
use store::{
    CARRIES_PERMISSIONS, CommandArgs, Permissions,
    commands::{CommandSpec, lookup_command},
};
use store_service::Invalidation;
use tokio::sync::watch;

use super::{
    Server,
    client::NextStep,
    clients::ClientEntry,
    connection::{DEFAULT_USER, needs_root},
    format::format_error,
    pubsub::Subscriptions,
    session::Session,
    tracking::Tracking,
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

    /// Signals changes to users or roles; `None` if the store has no users.
    pub(super) fn user_changes(&self) -> Option<watch::Receiver<()>> {
        self.users().map(|users| users.changes())
    }
}

impl Session {
    /// True if the client may read all of these keys or channels.
    pub(super) fn may_read(&self, names: &[Bytes]) -> bool {
        let Some(users) = self.server.users() else {
            return true;
        };
        self.user().is_some_and(|user| users.is_allowed(user, Access::Read, names))
    }

    /// True if the client may learn how many keys there are.
    pub(super) fn may_count_keys(&self) -> bool {
        self.server.users().is_none_or(|users| {
            self.user().is_some_and(|user| system_access::store::may_count_keys(users, user))
        })
    }

    /// True if the client may see another client in `CLIENT LIST`. Without the role root it sees only clients of its
    /// own user.
    pub(super) fn may_see(&self, other: &ClientEntry) -> bool {
        let Some(users) = self.server.users() else {
            return true;
        };
        self.user().is_some_and(|user| users.is_root(user) || user == other.user)
    }

    /// Checks the client's permissions again. As in Redis, it is disconnected if its user was deleted or may no longer
    /// read its channels.
    pub(super) fn recheck_permissions(
        &mut self,
        subscriptions: &Subscriptions,
        tracking: &Tracking,
    ) -> NextStep {
        if let Some(changes) = &mut self.user_changes {
            changes.mark_unchanged();
        }
        let Some(users) = self.server.users() else {
            return NextStep::Continue;
        };
        let is_deleted = self.user().is_some_and(|user| !users.has(user));
        let names: Vec<Bytes> = subscriptions.names().cloned().collect();
        let prefixes = tracking.prefixes();
        let may_stay = !is_deleted
            && (names.is_empty() || self.may_read(&names))
            && (prefixes.is_empty() || self.may_read(prefixes));
        if may_stay { NextStep::Continue } else { NextStep::Close }
    }

    /// True if users or roles have changed since the last check.
    pub(super) fn have_permissions_changed(&self) -> bool {
        let changes = self.user_changes.as_ref();
        changes.is_some_and(|changes| changes.has_changed().unwrap_or(false))
    }

    /// Replaces an invalidation with an invalidation of all keys if it names keys that the client may no longer read.
    pub(super) fn hide_forbidden_keys(&self, invalidation: Invalidation) -> Invalidation {
        match invalidation {
            Invalidation::Keys(keys) if !self.may_read(&keys) => Invalidation::All,
            invalidation => invalidation,
        }
    }

    /// The error for a command that the client may not run; `None` if the command is permitted.
    pub(super) fn permission_error(&self, spec: &CommandSpec, args: &[Bytes]) -> Option<Vec<u8>> {
        let written = self.server.node_server.written_format();
        if let Some(text) = format_error(&self.server, spec, args) {
            return Some(text.into_bytes());
        }
        let users = self.server.node_server.system.users.as_ref()?;
        if spec.has(CommandSpec::NO_AUTH) {
            return None;
        }
        let Some(user) = self.user() else {
            return Some(b"NOAUTH Authentication required.".to_vec());
        };
        let no_permission = |what: &str| {
            Some(format!("NOPERM User {user} has no permissions to {what}").into_bytes())
        };
        if needs_root(spec, args) && !users.is_root(user) {
            return no_permission(&format!("run the '{}' command", spec.name));
        }
        if !system_access::store::is_allowed(users, user, spec, args) {
            return no_permission("access one of the keys used as arguments");
        }
        // Earlier versions do not check which keys a script uses.
        if spec.has(CommandSpec::RUNS_SCRIPT)
            && written < CARRIES_PERMISSIONS
            && users.permitted_names(user).is_some()
        {
            let text = format!(
                "NOPERM User {user} cannot run scripts until all nodes run the new version. For now, only users who \
                 may read and write all keys can run them."
            );
            return Some(text.into_bytes());
        }
        None
    }

    /// The permissions for the scripts among these commands; `None` if the user may do everything or there is no
    /// script. While some nodes cannot check script permissions, only users who may do everything can run scripts.
    pub(super) fn script_permissions(&self, calls: &[CommandArgs]) -> Option<Permissions> {
        if self.server.node_server.written_format() < CARRIES_PERMISSIONS {
            return None;
        }
        let users = self.server.node_server.system.users.as_ref()?;
        let runs_script = |command: &CommandArgs| {
            lookup_command(&command.0[0]).is_some_and(|spec| spec.has(CommandSpec::RUNS_SCRIPT))
        };
        if !calls.iter().any(runs_script) {
            return None;
        }
        system_access::store::script_permissions(users, self.user()?)
    }
}
