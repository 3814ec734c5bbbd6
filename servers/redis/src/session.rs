//! [`Session`]: who a client is, and the settings that apply to all its requests.

use std::{
    net::IpAddr,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
};

use bytes::Bytes;
use framework::{ClientInfo, access::user_store_of, level::ConsistencyLevel};
use kernel::Index;
use service::RetryBudget;
use store::commands::CommandSpec;
use tokio::{sync::watch, time::Instant};

use super::{
    Server,
    clients::{ClientControl, ClientEntry},
    command_info::{short_name, subcommand_in},
};

/// The identity and the settings of a connection. Most command handlers need nothing else.
pub(super) struct Session {
    pub(super) server: Arc<Server>,
    /// The id in `CLIENT LIST`.
    pub(super) number: u64,
    pub(super) address: Option<IpAddr>,
    /// How other clients reach this client.
    pub(super) control: Arc<ClientControl>,
    /// Becomes true when the client closes its side of the connection. It may have given up on its requests.
    pub(super) has_disconnected: Arc<AtomicBool>,
    user: Option<String>,
    /// The user name in the client's certificate.
    certificate_user: Option<String>,
    /// Signals changes to users or roles.
    pub(super) user_changes: Option<watch::Receiver<()>>,
    pub(super) database: u8,
    /// The consistency level of the client's requests.
    pub(super) level: ConsistencyLevel,
    /// The last log entry that the client has seen at another node.
    pub(super) last_seen: Index,
}

impl Session {
    pub(super) fn new(
        server: Arc<Server>,
        number: u64,
        client_info: &ClientInfo,
        control: Arc<ClientControl>,
    ) -> Self {
        let mut session = Self {
            user_changes: server.user_changes(),
            server,
            number,
            address: client_info.address,
            control,
            has_disconnected: Arc::default(),
            user: None,
            certificate_user: client_info.name().map(str::to_owned),
            database: 0,
            level: ConsistencyLevel::default(),
            last_seen: Index(0),
        };
        match session.initial_user() {
            Some(user) => session.log_in(user),
            None => session.level = session.default_level(),
        }
        session
    }

    /// The user, if the store has users and the client is authenticated.
    pub(super) fn user(&self) -> Option<&str> {
        self.user.as_deref()
    }

    /// Switches to an authenticated user, and to that user's consistency level.
    pub(super) fn log_in(&mut self, user: String) {
        self.update_entry(|entry| entry.user.clone_from(&user));
        self.user = Some(user);
        self.level = self.default_level();
    }

    /// Returns to the state of a new connection.
    pub(super) fn reset(&mut self) {
        self.last_seen = Index(0);
        self.database = 0;
        self.user = self.initial_user();
        self.level = self.default_level();
        self.update_entry(|entry| {
            entry.user = self.user.clone().unwrap_or_default();
            entry.name = String::new();
        });
    }

    /// The client's user before it authenticates: the one in its certificate, if that user exists.
    fn initial_user(&self) -> Option<String> {
        let users = self.server.node_server.system.users.as_ref()?;
        let certificate_user = self.certificate_user.as_ref()?;
        user_store_of(Some(users))
            .record(certificate_user)
            .ok()
            .flatten()
            .map(|_| certificate_user.clone())
    }

    /// The consistency level of the client's requests until it sets another one.
    pub(super) fn default_level(&self) -> ConsistencyLevel {
        self.server.node_server.system.level_of(self.user.as_deref())
    }

    /// True if the client has to authenticate first.
    pub(super) fn must_authenticate(&self) -> bool {
        self.user.is_none() && self.server.node_server.system.users.is_some()
    }

    /// Changes the client's entry in `CLIENT LIST`.
    pub(super) fn update_entry(&self, change: impl FnOnce(&mut ClientEntry)) {
        if let Some(entry) = self.server.clients().get_mut(&self.number) {
            change(entry);
        }
    }

    /// Notes the subcommand for `CLIENT LIST`.
    pub(super) fn record_subcommand(&self, spec: &CommandSpec, args: &[Bytes]) {
        let subcommand = subcommand_in(spec, args).map_or("", short_name);
        self.update_entry(|entry| subcommand.clone_into(&mut entry.subcommand));
    }

    /// Sets whether this client is blocked, and hence whether other clients can unblock it.
    pub(super) fn set_blocked(&self, is_blocked: bool) {
        self.control.is_blocked.store(is_blocked, Ordering::SeqCst);
        if is_blocked {
            self.control.take_unblock();
        }
    }

    /// How long the store may retry the client's request.
    pub(super) fn retry_budget(&self) -> RetryBudget {
        let length = self.server.node_server.limits.request_timeout;
        RetryBudget::of_client(
            Instant::now().into_std(),
            length,
            Arc::clone(&self.has_disconnected),
        )
    }
}
