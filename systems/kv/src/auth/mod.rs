//! Authorization as in etcd: users have roles, and roles have permissions to read or write keys.
//!
//! ```text
//! Caller ─▶ authorize ─▶ required_permissions   what a command or a query needs
//!               └──────▶ grants                 what the roles of the caller allow
//! Change ─▶ state_machine/auth.rs ─▶ the tables of users and roles
//! ```
//! While authentication is off, every request is allowed. While it is on, a command without a caller is refused, unless
//! a member proposed it itself. A command is checked when it is applied, and a query is checked against the tables that
//! it reads. Each change to users and roles increases the auth revision, and a command that was authenticated at an
//! earlier auth revision is refused: its client must authenticate again. A user with the role `root` may do everything.
//!
//! Passwords arrive as hashes and the secret for tokens arrives ready-made: expensive and random work is done before a
//! command enters the log.

pub(crate) mod authorize;
pub(crate) mod change;
pub(crate) mod failure;
mod grants;
mod required_permissions;

pub use change::AuthChange;
pub use failure::AuthFailure;

use grants::Grants;

use alloc::{string::String, vec::Vec};

use bytes::Bytes;
use kernel::{DecodeError, FatalError, ReadView, Reader, Wire, Writer};

use crate::{
    keys::KeyRange,
    response::take_flag,
    store::{self, guards, users},
};

/// The name of the user and of the role that may do everything.
pub const ROOT: &str = "root";

/// The user on whose behalf a request runs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Caller {
    /// The auth revision at which the server authenticated the user.
    pub auth_revision: u64,
    /// The user's name.
    pub user: String,
}

/// A user.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct User {
    /// True if nobody can log in as this user with a password.
    pub no_password: bool,
    /// The hash of the password.
    pub password: Bytes,
    /// The names of the user's roles, ascending.
    pub roles: Vec<String>,
}

/// A permission of a role.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Permission {
    /// The keys that it covers.
    pub keys: KeyRange,
    /// The access that the permission allows.
    pub access: Access,
}

/// The kinds of access to keys.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Access {
    /// Read.
    Read,
    /// Write.
    Write,
    /// Read and write.
    ReadWrite,
}

/// What a server needs to authenticate its clients.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AuthStatus {
    /// True if authentication is on.
    pub is_on: bool,
    /// The current auth revision.
    pub revision: u64,
    /// The secret with which tokens are signed; empty if authentication has never been on.
    pub key: Bytes,
}

impl Access {
    const fn reads(self) -> bool {
        matches!(self, Self::Read | Self::ReadWrite)
    }

    const fn writes(self) -> bool {
        matches!(self, Self::Write | Self::ReadWrite)
    }
}

impl User {
    pub(crate) fn is_root(&self) -> bool {
        self.roles.iter().any(|role| role == ROOT)
    }
}

/// What a server needs to authenticate its clients.
///
/// # Errors
/// A [`FatalError`] if the tables cannot be read.
pub fn auth_status(view: &ReadView) -> Result<AuthStatus, FatalError> {
    Ok(AuthStatus {
        is_on: guards::active(view)?.has(guards::AUTH),
        revision: store::auth_revision(view)?,
        key: store::token_key(view)?,
    })
}

/// The user with this name.
///
/// # Errors
/// A [`FatalError`] if the tables cannot be read.
pub fn user(view: &ReadView, name: &str) -> Result<Option<User>, FatalError> {
    users::user(view, name)
}

/// Whether a user may read a key, and whether they may write it. If no key is given: whether they may read or write any
/// key at all. While authentication is off, everybody may do everything.
///
/// # Errors
/// A [`FatalError`] if the tables cannot be read.
pub fn key_access(
    view: &ReadView,
    user: Option<&str>,
    key: Option<&[u8]>,
) -> Result<(bool, bool), FatalError> {
    if !guards::active(view)?.has(guards::AUTH) {
        return Ok((true, true));
    }
    let user = user.map(|name| users::user(view, name)).transpose()?.flatten();
    let Some(user) = user else {
        return Ok((false, false));
    };
    let grants = Grants::of(view, &user)?;
    Ok(match key {
        None => (grants.allow_some_reading(), grants.allow_some_writing()),
        Some(key) => {
            let key = KeyRange::One(Bytes::copy_from_slice(key));
            (grants.allow_reading(&key), grants.allow_writing(&key))
        }
    })
}

impl Wire for Caller {
    fn encode(&self, writer: &mut Writer) {
        writer.put_u64(self.auth_revision);
        writer.put_bytes(self.user.as_bytes());
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        Ok(Self { auth_revision: reader.take_u64()?, user: reader.take_string()? })
    }
}

impl Wire for User {
    fn encode(&self, writer: &mut Writer) {
        writer.put_u8(u8::from(self.no_password));
        writer.put_bytes(&self.password);
        put_names(&self.roles, writer);
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        let no_password = take_flag(reader)?;
        let password = reader.take_bytes()?;
        Ok(Self { no_password, password, roles: take_names(reader)? })
    }
}

impl Wire for Permission {
    fn encode(&self, writer: &mut Writer) {
        self.keys.encode(writer);
        writer.put_u8(match self.access {
            Access::Read => 1,
            Access::Write => 2,
            Access::ReadWrite => 3,
        });
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        let keys = KeyRange::decode(reader)?;
        let access = match reader.take_u8()? {
            1 => Access::Read,
            2 => Access::Write,
            3 => Access::ReadWrite,
            _ => return Err(DecodeError("an access from 1 to 3")),
        };
        Ok(Self { keys, access })
    }
}

/// Appends a list of names.
pub(crate) fn put_names(names: &[String], writer: &mut Writer) {
    writer.put_count(names.len());
    names.iter().for_each(|name| writer.put_bytes(name.as_bytes()));
}

pub(crate) fn take_names(reader: &mut Reader) -> Result<Vec<String>, DecodeError> {
    (0..reader.take_u32()?).map(|_| reader.take_string()).collect()
}
