//! [`Chat`]: the chat's part in the server. Its users are the nicknames that have a password.

use bytes::Bytes;
use chat::{Query, Response, query::secret};
use chat_service::ChatService;
use framework::{
    BoxFuture, SystemService,
    access::{AuthStatus, AuthenticatedUser, UserStore},
    error::ApiError,
    outcome,
};
use kernel::ReadView;
use service::LocalNode;

use super::ChatHandle;

/// The administrator's nickname. Until it has a password, everybody may do everything.
pub(super) const ROOT: &[u8] = b"root";

/// The chat's part in the server.
#[derive(Debug)]
pub struct Chat {
    /// Rooms, subscriptions and presence on this node.
    pub service: ChatHandle,
}

impl Chat {
    /// Starts the chat's service on `node`.
    #[must_use]
    pub fn start(node: LocalNode) -> Self {
        Self { service: ChatHandle(ChatService::start(node)) }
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
}

/// The nicknames, as a read view has them.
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
        let is_root = caller.is_some_and(|it| it.user.as_bytes().eq_ignore_ascii_case(ROOT));
        Ok(is_root || self.password(ROOT)?.is_none())
    }
}
