//! Permissions for HTTP requests, which are those of the corresponding Redis commands.

use bytes::Bytes;
use framework::{
    access::{self, AuthenticatedUser},
    api_request::ApiRequest,
    error::ApiError,
    level::ConsistencyLevel,
};
use store::{CommandArgs, commands::lookup_command};
use system_access::store::StoreServer;
use system_access::store::is_allowed;

use super::{edit, table::Action};

/// The consistency level of requests that do not set one.
pub(super) fn default_level(
    server: &StoreServer,
    caller: Option<&AuthenticatedUser>,
) -> ConsistencyLevel {
    server.system.level_of(caller.map(|caller| caller.user.as_str()))
}

/// Checks that the client may read or write the key. Listing keys needs read access to all of them.
pub(super) async fn check(
    server: &StoreServer,
    request: &ApiRequest,
    action: Action,
) -> Result<Option<AuthenticatedUser>, ApiError> {
    let Some(users) = &server.system.users else {
        return Ok(None);
    };
    let caller =
        access::authenticate(server, request).await?.ok_or_else(access::unauthenticated)?;
    let key = match action {
        Action::Entry | Action::WriteItem | Action::RemoveItem | Action::Expire => request.key()?,
        _ => Bytes::copy_from_slice(request.path_parameter.as_bytes()),
    };
    let name: &[u8] = match action {
        // This action lists only the keys that the caller may read.
        Action::Entries => return Ok(Some(caller)),
        Action::WriteItem | Action::RemoveItem | Action::Expire => {
            let is_permitted = |CommandArgs(args): &CommandArgs| {
                let spec = lookup_command(&args[0]).expect("the store has this command");
                is_allowed(users, &caller.user, spec, args)
            };
            if edit::commands(request, action)?.iter().all(is_permitted) {
                return Ok(Some(caller));
            }
            let key = String::from_utf8_lossy(&key);
            return Err(ApiError::forbidden(format!("{} may not write {key:?}.", caller.user)));
        }
        Action::Get | Action::Entry => b"get",
        Action::Put => b"set",
        Action::Delete => b"del",
        Action::Keys => b"keys",
    };
    let args = [Bytes::from_static(name), key.clone()];
    let spec = lookup_command(name).expect("the store has this command");
    if is_allowed(users, &caller.user, spec, &args) {
        return Ok(Some(caller));
    }
    let operation = match action {
        Action::Keys | Action::Entries => "list all keys".to_owned(),
        Action::Get | Action::Entry => format!("read {:?}", String::from_utf8_lossy(&key)),
        _ => format!("write {:?}", request.path_parameter),
    };
    Err(ApiError::forbidden(format!("{} may not {operation}.", caller.user)))
}
