//! [`AuthChange`]: a change of users, roles or permissions. Each kind is also a kind of command.
//!
//! ```text
//! kind u8 | body
//!  10 Enable       secret for tokens
//!  11 Disable
//!  12 AddUser      name | user: no password u8, hash, roles
//!  13 DeleteUser   name
//!  14 SetPassword  name | hash
//!  15 GrantRole    user | role
//!  16 RevokeRole   user | role
//!  17 AddRole      name
//!  18 DeleteRole   name
//!  19 Permit       role | keys | access u8: 1 read, 2 write, 3 both
//!  20 Forbid       role | keys
//! ```

use alloc::string::String;
use core::ops::RangeInclusive;

use bytes::Bytes;
use kernel::{DecodeError, Reader, Wire, Writer};

use super::{Permission, User};
use crate::keys::KeyRange;

/// The kinds of commands that are changes of users and roles.
pub(crate) const KINDS: RangeInclusive<u8> = 10..=20;

/// A change of users, roles or permissions.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum AuthChange {
    /// Turns authentication on.
    Enable {
        /// The secret with which all members sign tokens. A server has generated it.
        key: Bytes,
    },
    /// Turns authentication off.
    Disable,
    /// Adds a user.
    AddUser {
        /// The name.
        name: String,
        /// The user's password, or the flag that the user has no password. The roles are ignored; they are granted
        /// later.
        user: User,
    },
    /// Deletes a user.
    DeleteUser {
        /// The name.
        name: String,
    },
    /// Changes a user's password.
    SetPassword {
        /// The user.
        name: String,
        /// The hash of the new password.
        password: Bytes,
    },
    /// Grants a role to a user.
    GrantRole {
        /// The user.
        user: String,
        /// The role.
        role: String,
    },
    /// Revokes a role of a user.
    RevokeRole {
        /// The user.
        user: String,
        /// The role.
        role: String,
    },
    /// Adds a role.
    AddRole {
        /// The name.
        name: String,
    },
    /// Deletes a role and revokes it from its users.
    DeleteRole {
        /// The name.
        name: String,
    },
    /// Grants a permission to a role. It replaces an earlier one for exactly the same keys.
    GrantPermission {
        /// The role.
        role: String,
        /// The permission.
        permission: Permission,
    },
    /// Revokes the permission for exactly these keys.
    RevokePermission {
        /// The role.
        role: String,
        /// The keys.
        keys: KeyRange,
    },
}

impl AuthChange {
    const fn kind(&self) -> u8 {
        match self {
            Self::Enable { .. } => 10,
            Self::Disable => 11,
            Self::AddUser { .. } => 12,
            Self::DeleteUser { .. } => 13,
            Self::SetPassword { .. } => 14,
            Self::GrantRole { .. } => 15,
            Self::RevokeRole { .. } => 16,
            Self::AddRole { .. } => 17,
            Self::DeleteRole { .. } => 18,
            Self::GrantPermission { .. } => 19,
            Self::RevokePermission { .. } => 20,
        }
    }

    pub(crate) fn encode(&self, writer: &mut Writer) {
        writer.put_u8(self.kind());
        match self {
            Self::Enable { key } => writer.put_bytes(key),
            Self::Disable => {}
            Self::AddUser { name, user } => {
                writer.put_bytes(name.as_bytes());
                user.encode(writer);
            }
            Self::SetPassword { name, password } => {
                writer.put_bytes(name.as_bytes());
                writer.put_bytes(password);
            }
            Self::GrantRole { user, role } | Self::RevokeRole { user, role } => {
                writer.put_bytes(user.as_bytes());
                writer.put_bytes(role.as_bytes());
            }
            Self::DeleteUser { name } | Self::AddRole { name } | Self::DeleteRole { name } => {
                writer.put_bytes(name.as_bytes());
            }
            Self::GrantPermission { role, permission } => {
                writer.put_bytes(role.as_bytes());
                permission.encode(writer);
            }
            Self::RevokePermission { role, keys } => {
                writer.put_bytes(role.as_bytes());
                keys.encode(writer);
            }
        }
    }

    /// Decodes the body of a change of this kind.
    pub(crate) fn decode(kind: u8, reader: &mut Reader) -> Result<Self, DecodeError> {
        if kind == 10 {
            return Ok(Self::Enable { key: reader.take_bytes()? });
        }
        if kind == 11 {
            return Ok(Self::Disable);
        }
        let name = reader.take_string()?;
        Ok(match kind {
            12 => Self::AddUser { name, user: User::decode(reader)? },
            13 => Self::DeleteUser { name },
            14 => Self::SetPassword { name, password: reader.take_bytes()? },
            15 => Self::GrantRole { user: name, role: reader.take_string()? },
            16 => Self::RevokeRole { user: name, role: reader.take_string()? },
            17 => Self::AddRole { name },
            18 => Self::DeleteRole { name },
            19 => Self::GrantPermission { role: name, permission: Permission::decode(reader)? },
            20 => Self::RevokePermission { role: name, keys: KeyRange::decode(reader)? },
            _ => return Err(DecodeError("a change of kind 10 to 20")),
        })
    }
}
