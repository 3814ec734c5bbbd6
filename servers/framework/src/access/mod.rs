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
mod root;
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
use root::lacks_required_root;
pub(crate) use root::require_existing_root;
pub use root::{ensure_required_root, require_root_password, root_exists};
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
    ensure_required_root(server).await?;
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
                check_password(server, &request.client, user_store, &user, password).await?;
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
    user: &str,
    password: String,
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
    if !check_password(server, client, user_store, &user, password).await? {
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
        // Another node may already have applied a change to the user that this node has not, so read the latest data
        // first.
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
        None if server.is_root_required && !root_exists(server).await? => {
            Err(ApiError::unauthorized(
                "Only root may do this, and root has no password yet. Start the nodes with a password in \
                 ARCHIPEL_ROOT_PASSWORD or --root-password-file.",
            ))
        }
        None => Err(unauthenticated()),
        Some(_) => Err(ApiError::forbidden("Only users with the role root may do this.")),
    }
}

/// True if the caller that [`authenticate`] returned for a request has full access.
///
/// # Errors
/// If the users cannot be read.
pub async fn has_root_access(
    server: &CommonServer,
    caller: Option<&AuthenticatedUser>,
) -> Result<bool, ApiError> {
    let user_store = server.system.user_store().await?;
    Ok(user_store.has_root_access(caller)? && !lacks_required_root(server, &*user_store)?)
}

/// `POST /token`: issues a token for a password or a certificate. A token cannot be exchanged for a new token, because
/// a stolen token would then be valid forever.
pub async fn token(server: &CommonServer, request: &ApiRequest) -> Result<ApiResponse, ApiError> {
    let Some(caller) = authenticate(server, request).await? else {
        return Err(unauthenticated());
    };
    if matches!(PresentedCredential::from_request(request)?, Some(PresentedCredential::Token(_))) {
        return Err(ApiError::forbidden(
            "A token cannot be used to get another token. Authenticate with a password or a certificate.",
        ));
    }
    let user_store = server.system.user_store().await?;
    let record = user_store.record(&caller.user)?.ok_or_else(|| {
        ApiError::forbidden(format!(
            "There is no user {:?}, so no token can be issued.",
            caller.user
        ))
    })?;
    let (token, expires_s) = server.make_token(&caller, &record, &user_store.auth_status()?);
    let body = IssuedToken { token, user: caller.user, ends_ms: expires_s * 1000 };
    Ok(ApiResponse::json(StatusCode::CREATED, &body))
}

/// `GET /access`: what the caller may do, so that a user interface can offer only those actions. Each later request is
/// still checked on its own.
pub async fn describe(
    server: &CommonServer,
    request: &ApiRequest,
) -> Result<ApiResponse, ApiError> {
    let caller = authenticate(server, request).await?;
    let user_store = server.system.user_store().await?;
    let is_locked = lacks_required_root(server, &*user_store)?;
    let is_root = !is_locked && user_store.has_root_access(caller.as_ref())?;
    if caller.is_none() && !is_root {
        return Err(unauthenticated());
    }
    let NameAccess { reads, writes } = user_store
        .name_access(caller.as_ref(), request.query.read::<AccessQuery>()?.name.as_deref())?;
    let user = caller.map(|caller| caller.user);
    let body =
        Permissions { user, root: is_root, read: reads && !is_locked, write: writes && !is_locked };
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

    /// True if all members can verify proofs (message authentication codes), so that this node may issue data that
    /// contains one.
    #[must_use]
    pub fn gives_proofs(&self) -> bool {
        self.formats.supports_proofs()
    }

    /// The cluster time until which members of an earlier version may have issued data without a proof. `None` unless
    /// this process has seen the last of those members go.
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
