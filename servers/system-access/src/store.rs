//! [`ReplicatedStore`]: the store's part in the server, and the permissions for its commands.

use std::sync::Arc;

use bytes::Bytes;
use framework::{
    BoxFuture, LimitUsage, Limits, NodeServer, StorageLimit, SystemService,
    access::{Access, UserStore, Users, user_store_of},
    error::ApiError,
    level::ConsistencyLevel,
};
use kernel::{FatalError, ReadView};
use service::LocalNode;
use store::{
    OverheadUsage, Permissions,
    commands::{CommandSpec, lookup_command},
};
use store_service::StoreService;
pub use store_service::Waiters;

/// The part of the server that is specific to the Redis-compatible store.
#[derive(Debug)]
pub struct ReplicatedStore {
    /// Access to the node, blocked clients and subscribers.
    pub service: Arc<StoreService>,
    /// The users and their roles, if there are any.
    pub users: Option<Arc<Users>>,
}

impl ReplicatedStore {
    /// Starts the store's service on `node`, whose state machine reports to `waiters`.
    #[must_use]
    pub fn start(node: LocalNode, waiters: Arc<Waiters>, users: Option<Arc<Users>>) -> Self {
        Self { service: StoreService::start(node, waiters), users }
    }

    /// The consistency level of a user's requests that do not set one.
    #[must_use]
    pub fn level_of(&self, user: Option<&str>) -> ConsistencyLevel {
        let user = self.users.as_ref().zip(user);
        user.map_or_else(ConsistencyLevel::default, |(users, user)| users.level(user))
    }
}

/// The server of a node of the Redis-compatible store.
pub type StoreServer = framework::SystemServer<ReplicatedStore>;

impl SystemService for ReplicatedStore {
    fn user_store(&self) -> BoxFuture<'_, Result<Box<dyn UserStore>, ApiError>> {
        Box::pin(async { Ok(user_store_of(self.users.as_ref())) })
    }

    fn adopt_limits(&self, limits: &Limits) {
        self.service.limit_entries(limits.entry_bytes_max());
        self.service.limit_subscriber_queues(limits.responses_bytes_max as usize);
        if let Some(bytes) = limits.response_bytes_max {
            self.service.limit_excess_replies(bytes / 4);
        }
    }

    fn limit_usage(&self, _: &NodeServer, view: &ReadView) -> Result<Vec<LimitUsage>, FatalError> {
        let OverheadUsage { chunks, subscriptions, loaded_scripts } = OverheadUsage::of(view)?;
        let all = [
            (StorageLimit::CHUNKS, chunks),
            (StorageLimit::SUBSCRIPTIONS, subscriptions),
            (StorageLimit::LOADED_SCRIPTS, loaded_scripts),
        ];
        Ok(all.map(|(limit, (used, max))| limit.usage(used, max)).into())
    }
}

/// True if a user may run a command. Commands inside scripts are checked when the script runs them.
#[must_use]
pub fn is_allowed(users: &Users, user: &str, command: &CommandSpec, args: &[Bytes]) -> bool {
    let required = command.required_permissions(args);
    // Storing a script needs some role, even if the script uses no key.
    if command.has(CommandSpec::WRITE) && required.iter().all(|(_, names)| names.is_empty()) {
        return users
            .permitted_names(user)
            .is_none_or(|(read, write)| !read.is_empty() || !write.is_empty());
    }
    required.iter().all(|(access, names)| {
        let access = match access {
            store::Access::Read => Access::Read,
            store::Access::Write => Access::Write,
            store::Access::ReadWrite => Access::ReadWrite,
        };
        users.is_allowed(user, access, names)
    })
}

/// True if a user may learn how many keys there are, as by `DBSIZE`.
#[must_use]
pub fn may_count_keys(users: &Users, user: &str) -> bool {
    let command = lookup_command(b"dbsize").expect("the store has this command");
    is_allowed(users, user, command, &[Bytes::from_static(b"dbsize")])
}

/// The permissions of a user's scripts; `None` if they are unrestricted.
#[must_use]
pub fn script_permissions(users: &Users, user: &str) -> Option<Permissions> {
    users.permitted_names(user).map(|(read, write)| Permissions { read, write })
}
