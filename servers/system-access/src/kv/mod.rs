//! [`KeyValueStore`]: the key/value store's part in the server. Like etcd, it keeps its users in its own tables.

pub mod compaction;
pub mod quota;

use std::sync::{Arc, OnceLock};

use bytes::Bytes;
use framework::{
    BoxFuture, LimitUsage, Limits, NodeHandle, NodeServer, SystemService,
    access::{self, AuthStatus, NameAccess, UserStore},
    consistency::local_view,
    error::ApiError,
    outcome,
};
use kernel::{FatalError, ReadView, Wire};
use kv::{AuthFailure, Caller, Command, Failure, LeaseId, Query, Response, auth};
use kv_service::WatchHub;
use service::CeilingAnnouncer;

/// How many times a command is retried because users or roles changed before it was applied.
pub const AUTH_RETRIES_MAX: usize = 3;

/// The part of the server that is specific to the key/value store.
#[derive(Debug)]
pub struct KeyValueStore {
    node: NodeHandle,
    watch_hub: OnceLock<Arc<WatchHub>>,
}

/// The server of a node of the key/value store.
pub type KvServer = framework::SystemServer<KeyValueStore>;

impl KeyValueStore {
    /// Creates the store on top of the tables of `node`.
    #[must_use]
    pub const fn new(node: NodeHandle) -> Self {
        Self { node, watch_hub: OnceLock::new() }
    }

    /// The hub in which the clients of all protocols wait for changes. The first call starts it, with the limits of
    /// `server`.
    pub fn watch_hub(&self, server: &NodeServer) -> &Arc<WatchHub> {
        self.watch_hub.get_or_init(|| {
            let node = framework::local_node(&self.node);
            WatchHub::start(node, server.limits.watches_bytes_max, server.limits.response_bytes_max)
        })
    }
}

impl SystemService for KeyValueStore {
    fn user_store(&self) -> BoxFuture<'_, Result<Box<dyn UserStore>, ApiError>> {
        Box::pin(async move {
            let view = local_view(&self.node).await.map_err(outcome::read_error)?;
            Ok(Box::new(KvUsers(view)) as Box<dyn UserStore>)
        })
    }

    fn adopt_limits(&self, limits: &Limits) {
        let node = framework::local_node(&self.node);
        let encode = |ceiling| Command::Ceiling(ceiling).to_bytes();
        CeilingAnnouncer::start(node, kv::CEILINGS, limits.entry_bytes_max(), encode);
    }

    fn limit_usage(
        &self,
        server: &NodeServer,
        view: &ReadView,
    ) -> Result<Vec<LimitUsage>, FatalError> {
        Ok(quota::usage(server, view)?.into_iter().collect())
    }

    fn alarms(&self) -> BoxFuture<'_, Result<Vec<&'static str>, ApiError>> {
        Box::pin(async move {
            // A node that has applied nothing yet and has no leader knows of no alarm.
            let Ok(view) = self.node.read_local().await else {
                return Ok(Vec::new());
            };
            let alarms = kv::alarm::all(&view).map_err(|error| outcome::storage_error(&error))?;
            Ok(alarms.iter().map(|alarm| alarm.kind.name()).collect())
        })
    }
}

/// A read view of the tables, as a user store.
struct KvUsers(ReadView);

impl UserStore for KvUsers {
    fn auth_status(&self) -> Result<AuthStatus, ApiError> {
        auth_status(&self.0).map_err(|error| outcome::storage_error(&error))
    }

    fn password_hash(&self, user: &str) -> Result<Option<Bytes>, ApiError> {
        let user = auth::user(&self.0, user).map_err(|error| outcome::storage_error(&error))?;
        Ok(user.filter(|user| !user.no_password).map(|user| user.password))
    }

    fn record(&self, user: &str) -> Result<Option<Bytes>, ApiError> {
        user_record(&self.0, user).map_err(|error| outcome::storage_error(&error))
    }

    fn has_root_access(
        &self,
        caller: Option<&access::AuthenticatedUser>,
    ) -> Result<bool, ApiError> {
        let response = Query::CheckRoot.by(caller.cloned().map(kv_caller)).respond(&self.0);
        let response = response.map_err(|error: FatalError| outcome::storage_error(&error))?;
        Ok(!matches!(response, Response::Failed(Failure::Auth(_))))
    }

    fn name_access(
        &self,
        caller: Option<&access::AuthenticatedUser>,
        name: Option<&str>,
    ) -> Result<NameAccess, ApiError> {
        let user = caller.map(|caller| caller.user.as_str());
        let access = auth::key_access(&self.0, user, name.map(str::as_bytes));
        let (reads, writes) = access.map_err(|error| outcome::storage_error(&error))?;
        Ok(NameAccess { reads, writes })
    }
}

/// Whether authentication is on, and the key for tokens.
///
/// # Errors
/// If the tables are damaged.
pub fn auth_status(view: &ReadView) -> Result<AuthStatus, FatalError> {
    let auth::AuthStatus { is_on: is_enabled, revision, key } = auth::auth_status(view)?;
    Ok(AuthStatus { is_enabled, revision, key_of_version_0_1: key.clone(), key })
}

/// The stored record of a user; `None` if there is no such user.
///
/// # Errors
/// If the tables are damaged.
pub fn user_record(view: &ReadView, user: &str) -> Result<Option<Bytes>, FatalError> {
    Ok(auth::user(view, user)?.map(|user| user.to_bytes()))
}

/// An authenticated user, as the store represents them.
#[must_use]
pub fn kv_caller(caller: access::AuthenticatedUser) -> Caller {
    Caller { auth_revision: caller.auth_revision, user: caller.user }
}

/// True if users or roles changed while a command was in flight. It was not executed, and its caller must be
/// authenticated again. Clients should not notice this.
#[must_use]
pub const fn is_auth_outdated(response: &Response) -> bool {
    matches!(response, Response::Failed(Failure::Auth(AuthFailure::OldRevision)))
}

/// A random lease id of 63 bits, so that a collision is practically impossible.
#[must_use]
pub fn random_lease_id() -> LeaseId {
    let number = host_io::random_u64() >> 1;
    LeaseId(number.max(1).cast_signed())
}
