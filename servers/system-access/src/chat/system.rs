//! [`Chat`]: the chat's part in the server. Its users are the nicknames that have a password.

use bytes::Bytes;
use chat::{ClaimNick, Command, Query, Response, names::ROOT, query::secret};
use chat_service::ChatService;
use framework::{
    BoxFuture, LimitUsage, Limits, NodeServer, StorageLimit, SystemService,
    access::{AuthStatus, AuthenticatedUser, UserStore, random_key},
    error::ApiError,
    outcome,
};
use kernel::{FatalError, ReadView};
use service::{LocalNode, SessionPool};

use super::{ChatHandle, errors::chat_error};

/// The chat-specific part of the server.
#[derive(Debug)]
pub struct Chat {
    /// Rooms, subscriptions and presence on this node.
    pub service: ChatHandle,
    /// Idempotency keys for requests that cannot be retried on another connection.
    pub sessions: SessionPool,
}

impl Chat {
    /// Starts the chat's service on `node`.
    #[must_use]
    pub fn start(node: LocalNode) -> Self {
        Self {
            service: ChatHandle(ChatService::start(node)),
            sessions: SessionPool::new(host_io::random_u64()),
        }
    }
}

/// The server of a node of the chat.
pub type ChatServer = framework::SystemServer<Chat>;

impl SystemService for Chat {
    fn user_store(&self) -> BoxFuture<'_, Result<Box<dyn UserStore>, ApiError>> {
        Box::pin(async {
            Ok(Box::new(Names(self.service.local_view().await?)) as Box<dyn UserStore>)
        })
    }

    fn adopt_limits(&self, limits: &Limits) {
        self.service.limit_queued_events(limits.watches_bytes_max as usize);
    }

    fn limit_usage(&self, _: &NodeServer, view: &ReadView) -> Result<Vec<LimitUsage>, FatalError> {
        let (nicks, rooms) = chat::query::count_nicks_and_rooms(view)?;
        Ok(vec![
            StorageLimit::NICKNAMES.usage(nicks, chat::ROOMS_MAX),
            StorageLimit::ROOMS.usage(rooms, chat::ROOMS_MAX),
        ])
    }

    fn create_root(&self, password_hash: Bytes) -> BoxFuture<'_, Result<(), ApiError>> {
        Box::pin(async move {
            let name = ROOT;
            let claim = Command::ClaimNick(ClaimNick {
                name: name.clone(),
                client: host_io::random_client_id(),
                password_hash: Bytes::new(),
                allow_multiple: true,
                reserve_ms: 0,
                address: None,
            });
            self.service.check_and_write(&claim, None).await.map_err(chat_error)?;
            // The password is set even if another node or a visitor holds the nickname.
            let owner = self.service.query(&Query::NickOwner { name: name.clone() }).await?;
            if let Response::NickOwner { client, .. } = owner {
                let secret = random_key();
                let register = Command::Register {
                    name,
                    client,
                    old_password_hash: Bytes::new(),
                    password_hash,
                    secret,
                };
                self.service.check_and_write(&register, None).await.map_err(chat_error)?;
            }
            Ok(())
        })
    }
}

/// The nicknames in a read view.
struct Names(ReadView);

impl Names {
    fn password(&self, user: &[u8]) -> Result<Option<Bytes>, ApiError> {
        let query = Query::NickOwner { name: Bytes::copy_from_slice(user) };
        match query.respond(&self.0).map_err(|fault| outcome::storage_error(&fault))? {
            Response::NickOwner { password_hash, .. } if !password_hash.is_empty() => {
                Ok(Some(password_hash))
            }
            _ => Ok(None),
        }
    }
}

impl UserStore for Names {
    fn auth_status(&self) -> Result<AuthStatus, ApiError> {
        let key = secret(&self.0).map_err(|fault| outcome::storage_error(&fault))?;
        Ok(AuthStatus {
            is_enabled: !key.is_empty(),
            revision: 0,
            key_of_version_0_1: key.clone(),
            key,
        })
    }

    fn password_hash(&self, user: &str) -> Result<Option<Bytes>, ApiError> {
        self.password(user.as_bytes())
    }

    fn record(&self, user: &str) -> Result<Option<Bytes>, ApiError> {
        self.password(user.as_bytes())
    }

    fn has_root_access(&self, caller: Option<&AuthenticatedUser>) -> Result<bool, ApiError> {
        let is_root =
            caller.is_some_and(|caller| caller.user.as_bytes().eq_ignore_ascii_case(&ROOT));
        Ok(is_root || self.password(&ROOT)?.is_none())
    }
}
