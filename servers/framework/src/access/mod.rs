//! Authentication: who sends a request, for all protocols.
//!
//! ```text
//! password, token ─ header ─┐
//!                           ├▶ credential ─▶ caller ◀─ user store: the tables of the system, or a file
//! certificate ─ connection ─┘
//! ```
//! A server only authenticates users; the system decides what they may do. While there are no users, authentication is
//! off.

mod credential;
mod hashing_queue;
mod password;
mod proof;
mod session;
mod token;
mod user_store;
mod users_file;

use api::node::{AccessQuery, IssuedToken, Permissions};
use hyper::StatusCode;
use kernel::ClusterTime;

use crate::{
    api_request::ApiRequest, client_info::ClientInfo, error::ApiError,
    node_requests::linearizable_view, node_server::CommonServer, outcome, response::ApiResponse,
};
use credential::PresentedCredential;
pub use hashing_queue::{Login, TooManyLogins};
pub use password::{Passwords, hash as hash_password};
pub use proof::{is_proof, prove};
pub use session::{session_after_refusal, session_of_caller};
pub use token::{Token, TokenOwner, random_key};
pub use user_store::{AuthStatus, NameAccess, UserStore};
pub use users_file::{Access, Users, items_of_line, user_store_of, wait_for_change};

/// An authenticated user.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AuthenticatedUser {
    /// The revision of users and roles at the time of authentication.
    pub auth_revision: u64,
    /// The user's name.
    pub user: String,
}

/// Authenticates the user of a request. `None` if it has no credential, or if authentication is off.
///
/// # Errors
/// If the credential is wrong.
pub async fn authenticate(
    server: &CommonServer,
    request: &ApiRequest,
) -> Result<Option<AuthenticatedUser>, ApiError> {
    let Some(credential) = PresentedCredential::from_request(request)? else {
        return Ok(None);
    };
    let user_store = server.system.user_store().await?;
    let status = user_store.auth_status()?;
    if !status.is_enabled {
        return Ok(None);
    }
    let authenticated = |user| AuthenticatedUser { auth_revision: status.revision, user };
    let caller = match credential {
        PresentedCredential::Certificate(user) => Some(authenticated(user)),
        PresentedCredential::Token(token) => {
            authenticate_token(server, user_store, &Token::received_now(&token)).await?
        }
        PresentedCredential::Password { user, password } => {
            let is_right =
                check_password(server, &request.client, user_store, (&user, password)).await?;
            is_right.then(|| authenticated(user))
        }
    };
    caller.map(Some).ok_or_else(wrong_credentials)
}

fn wrong_credentials() -> ApiError {
    ApiError::unauthorized("The user name, the password or the token is wrong, or no longer valid.")
}

async fn check_password(
    server: &CommonServer,
    client: &ClientInfo,
    user_store: Box<dyn UserStore>,
    (user, password): (&str, String),
) -> Result<bool, ApiError> {
    let hash = user_store.password_hash(user)?.unwrap_or_default();
    drop(user_store);
    let login = Login { address: client.address, user: user.to_owned() };
    server.passwords.verify(login, password, hash).await.map_err(too_many_logins)
}

/// Issues a token for the password in an `Authorization` header, for protocols that accept only tokens. `None` if the
/// header has no password, or if authentication is off.
///
/// # Errors
/// If the password is wrong.
pub async fn token_by_password(
    server: &CommonServer,
    client: &ClientInfo,
    authorization: &str,
) -> Result<Option<String>, ApiError> {
    let PresentedCredential::Password { user, password } =
        PresentedCredential::parse(authorization)?
    else {
        return Ok(None);
    };
    let user_store = server.system.user_store().await?;
    let status = user_store.auth_status()?;
    if !status.is_enabled {
        return Ok(None);
    }
    let record = user_store.record(&user)?;
    if !check_password(server, client, user_store, (&user, password)).await? {
        return Err(wrong_credentials());
    }
    let caller = AuthenticatedUser { auth_revision: status.revision, user };
    Ok(record.map(|record| server.make_token(&caller, &record, &status).0))
}

async fn authenticate_token(
    server: &CommonServer,
    user_store: Box<dyn UserStore>,
    token: &Token,
) -> Result<Option<AuthenticatedUser>, ApiError> {
    let find_owner = |user_store: Box<dyn UserStore>| {
        token.owner(&user_store.auth_status()?, server.limits.token_lifetime, |user| {
            user_store.record(user)
        })
    };
    let mut owner = find_owner(user_store)?;
    if owner == TokenOwner::Changed
        && let Some(node) = server.node.replica()
    {
        // Another node may already know a change of the user that this one does not, so read the latest data first.
        linearizable_view(node).await.map_err(outcome::read_error)?;
        owner = find_owner(server.system.user_store().await?)?;
    }
    Ok(match owner {
        TokenOwner::Known(caller) => Some(caller),
        TokenOwner::Changed | TokenOwner::Nobody => None,
    })
}

/// Allows a change of the cluster itself only to users with full access, and to nodes that are joining.
pub async fn require_root(server: &CommonServer, request: &ApiRequest) -> Result<(), ApiError> {
    if request.client.is_node() {
        return Ok(());
    }
    let caller = authenticate(server, request).await?;
    match &caller {
        user if has_root_access(server, user.as_ref()).await? => Ok(()),
        None => Err(unauthenticated()),
        Some(_) => Err(ApiError::forbidden("Only users with the role root may do this.")),
    }
}

/// A chat or a shop without the user `root` lets everybody administer it. Its recordings and backups stay closed once
/// it has other users, because they contain private messages, hashes of passwords and the secret that signs tokens.
pub(crate) async fn require_existing_root(
    server: &CommonServer,
    what: &str,
) -> Result<(), ApiError> {
    let user_store = server.system.user_store().await?;
    if user_store.auth_status()?.is_enabled && user_store.has_root_access(None)? {
        return Err(ApiError::forbidden(format!(
            "The {what} contains the data of all users, so only root may open it. This cluster has no user root \
             yet: start a node with --root-password-file, register the name root there with that password, and log in."
        )));
    }
    Ok(())
}

/// Allows the first registration of `root` in a chat or a shop only with the password that the operator gave this node.
/// The client's address would prove nothing: behind a proxy, every visitor comes from the same machine.
///
/// # Errors
/// If the node has no such password, or another one.
pub async fn require_root_password(
    server: &CommonServer,
    client: &ClientInfo,
    password: &str,
) -> Result<(), ApiError> {
    if let Some(hash) = server.root_password_hash.clone() {
        let login = Login { address: client.address, user: "root".to_owned() };
        let is_right = server.passwords.verify(login, password.to_owned(), hash).await;
        if is_right.map_err(too_many_logins)? {
            return Ok(());
        }
    }
    Err(ApiError::forbidden(
        "The name root is reserved for the operator, who registers it with the password in the node's \
         --root-password-file. Choose another name.",
    ))
}

/// True if the sender of a request has full access, as [`authenticate`] has returned them.
///
/// # Errors
/// If the users cannot be read.
pub async fn has_root_access(
    server: &CommonServer,
    caller: Option<&AuthenticatedUser>,
) -> Result<bool, ApiError> {
    server.system.user_store().await?.has_root_access(caller)
}

/// `POST /token`: issues a token for a password or a certificate. A token cannot get a new one, because a stolen token
/// would then be valid forever.
pub async fn token(server: &CommonServer, request: &ApiRequest) -> Result<ApiResponse, ApiError> {
    let Some(caller) = authenticate(server, request).await? else {
        return Err(unauthenticated());
    };
    if matches!(PresentedCredential::from_request(request)?, Some(PresentedCredential::Token(_))) {
        return Err(ApiError::forbidden(
            "A token cannot be used to get another one. Authenticate with a password or a certificate.",
        ));
    }
    let user_store = server.system.user_store().await?;
    let record = user_store.record(&caller.user)?.ok_or_else(|| {
        ApiError::forbidden(format!("There is no user {:?}, so there is no token.", caller.user))
    })?;
    let (token, expires_s) = server.make_token(&caller, &record, &user_store.auth_status()?);
    let body = IssuedToken { token, user: caller.user, ends_ms: expires_s * 1000 };
    Ok(ApiResponse::json(StatusCode::CREATED, &body))
}

/// `GET /access`: what the caller may do, so that a program offers only that. The permission is checked again when a
/// request needs it.
pub async fn describe(
    server: &CommonServer,
    request: &ApiRequest,
) -> Result<ApiResponse, ApiError> {
    let caller = authenticate(server, request).await?;
    let user_store = server.system.user_store().await?;
    let is_root = user_store.has_root_access(caller.as_ref())?;
    if caller.is_none() && !is_root {
        return Err(unauthenticated());
    }
    let NameAccess { reads, writes } = user_store
        .name_access(caller.as_ref(), request.query.read::<AccessQuery>()?.name.as_deref())?;
    let user = caller.map(|caller| caller.user);
    let body = Permissions { user, root: is_root, read: reads, write: writes };
    Ok(ApiResponse::ok(&body))
}

impl CommonServer {
    /// Issues a token for a user who has just logged in. `record` is the user's stored record. Also returns when the
    /// token expires, in seconds since 1970.
    #[must_use]
    pub fn make_token(
        &self,
        caller: &AuthenticatedUser,
        record: &[u8],
        status: &AuthStatus,
    ) -> (String, u64) {
        if self.formats.supports_proofs() {
            token::make(&caller.user, record, status, self.limits.token_lifetime)
        } else {
            token::make_v01(caller, status)
        }
    }

    /// True if all members support proofs, so that clients may get data that depends on them.
    #[must_use]
    pub fn gives_proofs(&self) -> bool {
        self.formats.supports_proofs()
    }

    /// Until when, in cluster time, clients may have received data without a proof. `None` if that was not recently.
    #[must_use]
    pub fn gave_no_proofs_until(&self) -> Option<ClusterTime> {
        self.formats.changed_at()
    }
}

/// The error for requests without a credential where one is required.
pub fn unauthenticated() -> ApiError {
    ApiError::unauthorized(
        "Authenticate with a password (basic authentication), a token (bearer) or a certificate. If there are no \
         users yet, authentication is off.",
    )
}

fn too_many_logins(_: TooManyLogins) -> ApiError {
    ApiError::unavailable("busy", "Too many passwords are waiting to be checked. Try again soon.")
}
