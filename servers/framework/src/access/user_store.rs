//! [`UserStore`]: where the users of a system are stored.

use bytes::Bytes;

use super::AuthenticatedUser;
use crate::error::ApiError;

/// The users at one moment. Without any users, authentication is off.
pub trait UserStore: Send {
    /// Whether authentication is on, and the keys for tokens.
    ///
    /// # Errors
    /// If the users cannot be read. The same applies to all methods.
    fn auth_status(&self) -> Result<AuthStatus, ApiError>;

    /// The hash of a user's password; `None` if the user does not exist or has no password.
    ///
    /// # Errors
    /// If the users cannot be read.
    fn password_hash(&self, user: &str) -> Result<Option<Bytes>, ApiError>;

    /// The stored record of a user, which differs after each change; `None` if the user does not exist.
    ///
    /// # Errors
    /// If the users cannot be read.
    fn record(&self, user: &str) -> Result<Option<Bytes>, ApiError>;

    /// True if `caller` has full access. Without a caller, true if authentication is off.
    ///
    /// # Errors
    /// If the users cannot be read.
    fn has_root_access(&self, caller: Option<&AuthenticatedUser>) -> Result<bool, ApiError>;

    /// What `caller` may do with a name, which is a key or a queue. Without a name: whether the caller may read or
    /// write any name at all. Systems without per-name permissions grant access to users with full access.
    ///
    /// # Errors
    /// If the users cannot be read.
    fn name_access(
        &self,
        caller: Option<&AuthenticatedUser>,
        _name: Option<&str>,
    ) -> Result<NameAccess, ApiError> {
        let is_root = self.has_root_access(caller)?;
        Ok(NameAccess { reads: is_root, writes: is_root })
    }
}

/// A user's access to a given name or, if no name is given, to at least one name.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct NameAccess {
    /// True if the user has read access.
    pub reads: bool,
    /// True if the user has write access.
    pub writes: bool,
}

/// The status of authentication.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct AuthStatus {
    /// True if authentication is on.
    pub is_enabled: bool,
    /// Increases with each change of users and roles.
    pub revision: u64,
    /// The secret of the cluster with which tokens are signed.
    pub key: Bytes,
    /// The secret with which tokens of version 0.1 are signed.
    pub key_of_version_0_1: Bytes,
}
