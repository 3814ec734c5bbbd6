//! [`AuthFailure`]: why a request was not authorized, or why users and roles were not changed.

use core::fmt;

/// Why a request was not authorized, or why users and roles were not changed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AuthFailure {
    /// The request names no user, or a new user has no name.
    UserEmpty,
    /// There is no such user.
    UserNotFound,
    /// There is already such a user.
    UserExists,
    /// The name of a role is empty.
    RoleEmpty,
    /// There is no such role.
    RoleNotFound,
    /// There is already such a role.
    RoleExists,
    /// The user does not have the role.
    RoleNotGranted,
    /// The role has no permission for exactly these keys.
    PermissionNotGranted,
    /// The caller lacks the permission.
    PermissionDenied,
    /// There is no user root, without whom nobody could turn authentication off again.
    RootMissing,
    /// The user root does not have the role root.
    RootWithoutRole,
    /// The change would take away root's rights, or the range of keys is empty.
    InvalidManagement,
    /// Users or roles have changed since the caller was authenticated.
    OldRevision,
}

pub(crate) const ALL: [AuthFailure; 13] = [
    AuthFailure::UserEmpty,
    AuthFailure::UserNotFound,
    AuthFailure::UserExists,
    AuthFailure::RoleEmpty,
    AuthFailure::RoleNotFound,
    AuthFailure::RoleExists,
    AuthFailure::RoleNotGranted,
    AuthFailure::PermissionNotGranted,
    AuthFailure::PermissionDenied,
    AuthFailure::RootMissing,
    AuthFailure::RootWithoutRole,
    AuthFailure::InvalidManagement,
    AuthFailure::OldRevision,
];

impl AuthFailure {
    /// The failure's code in responses. The codes of [`Failure`](crate::Failure) come first.
    pub(crate) const fn number(self) -> u8 {
        match self {
            Self::UserEmpty => 12,
            Self::UserNotFound => 13,
            Self::UserExists => 14,
            Self::RoleEmpty => 15,
            Self::RoleNotFound => 16,
            Self::RoleExists => 17,
            Self::RoleNotGranted => 18,
            Self::PermissionNotGranted => 19,
            Self::PermissionDenied => 20,
            Self::RootMissing => 21,
            Self::RootWithoutRole => 22,
            Self::InvalidManagement => 23,
            Self::OldRevision => 24,
        }
    }
}

impl fmt::Display for AuthFailure {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(match self {
            Self::UserEmpty => "no user name is given",
            Self::UserNotFound => "there is no such user",
            Self::UserExists => "the user exists already",
            Self::RoleEmpty => "a role must have a name",
            Self::RoleNotFound => "there is no such role",
            Self::RoleExists => "the role exists already",
            Self::RoleNotGranted => "the user does not have the role",
            Self::PermissionNotGranted => "the role has no permission for exactly these keys",
            Self::PermissionDenied => "permission denied",
            Self::RootMissing => "there is no user root",
            Self::RootWithoutRole => "the user root does not have the role root",
            Self::InvalidManagement => {
                "the change would take rights away from root, or its range of keys is empty"
            }
            Self::OldRevision => "users or roles have changed since the user was authenticated",
        })
    }
}
