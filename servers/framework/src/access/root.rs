//! The user `root` of a chat or a shop, whose other users register themselves.

use super::{Login, UserStore, too_many_logins};
use crate::{client_info::ClientInfo, error::ApiError, node_server::CommonServer};

/// True if nobody may administer the cluster, because this node requires a root that does not exist.
pub(super) fn lacks_required_root(
    server: &CommonServer,
    user_store: &dyn UserStore,
) -> Result<bool, ApiError> {
    Ok(server.is_root_required && user_store.has_root_access(None)?)
}

/// Creates `root` if this node requires that user and has a password for it. Returns false if a required root is still
/// missing. Logins call this too, so that the first one need not wait for the node's own attempt.
///
/// # Errors
/// If the users cannot be read, or root cannot be created now.
pub async fn ensure_required_root(server: &CommonServer) -> Result<bool, ApiError> {
    if !server.is_root_required || root_exists(server).await? {
        return Ok(true);
    }
    let Some(hash) = server.root_password_hash.clone() else {
        return Ok(false);
    };
    server.system.create_root(hash).await?;
    root_exists(server).await
}

/// True if the user `root` exists in this node's data.
///
/// # Errors
/// If the users cannot be read.
pub async fn root_exists(server: &CommonServer) -> Result<bool, ApiError> {
    Ok(server.system.user_store().await?.password_hash("root")?.is_some())
}

/// A chat or a shop without the user `root` lets everybody administer it. But once it has other users, access to its
/// recordings and backups is denied, because they contain private messages, password hashes and the secret that signs
/// tokens.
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
/// If the node has no root password, or the password does not match.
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
