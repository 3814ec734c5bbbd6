//! [`Query`]: a read that does not go through the log. It sees the tables at one moment and can run on any thread.
//!
//! ```text
//! kind u8 | body
//!   1 Get    key
//!   2 List   prefix | after (0, or 1 and the key) | limit u32
//!   3 Range  range
//!   4 ReadTxn transaction
//!   5 Leases
//!   6 AsUser       auth revision u64 | user | query, of another kind
//!   7 CheckWatch   keys
//!   8 CheckRoot
//!   9 Users       10 Roles
//!  11 RolesOf      user
//!  12 Permissions  role
//!  13 AuthStatus  14 Alarms
//! ```

use alloc::{boxed::Box, string::String, vec::Vec};

use bytes::Bytes;
use kernel::{DecodeError, FatalError, ReadView, Reader, Wire, Writer, tables::successor};

use crate::{
    PAGE_BYTES_MAX, PAGE_ITEMS_MAX,
    auth::{Caller, authorize, failure::AuthFailure},
    command::check_key,
    failure::Failure,
    held_memory::HeldMemory,
    item::Item,
    keys::KeyRange,
    range::{self, Range},
    response::{Invalid, Response},
    state_machine::read_txn,
    store::{
        self, ITEMS, alarms, guards, items, leases,
        users::{self, ROLES, USERS},
    },
    transaction::Transaction,
};

/// How many rows are read at a time, so that a page of long values does not need much memory.
const ROWS_READ_MAX: usize = 32;

const AS: u8 = 6;

/// A read.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Query {
    /// Reads a key: [`Response::Found`] or [`Response::Missing`].
    Get {
        /// The key.
        key: Bytes,
    },
    /// Lists the items whose keys have a prefix, by key: [`Response::Page`].
    List {
        /// The prefix; empty for all keys.
        prefix: Bytes,
        /// Only keys above this one are returned: the last key of the previous page.
        after: Option<Bytes>,
        /// The maximum number of items; [`PAGE_ITEMS_MAX`] if it is 0 or larger than that.
        limit: u32,
    },
    /// Etcd's `Range`: [`Response::Range`] or [`Response::Failed`].
    Range(Range),
    /// A transaction without writes: [`Response::Txn`] or [`Response::Failed`].
    ReadTxn(Transaction),
    /// Lists all leases: [`Response::Leases`].
    Leases,
    /// Runs a query on behalf of a user.
    AsUser {
        /// The user.
        caller: Caller,
        /// The query, which must not be another `AsUser`.
        query: Box<Self>,
    },
    /// Checks whether the caller may watch these keys: [`Response::Revision`].
    CheckWatch(KeyRange),
    /// Checks whether the caller has the role root: [`Response::Revision`].
    CheckRoot,
    /// Lists all users: [`Response::Names`].
    Users,
    /// Lists all roles: [`Response::Names`].
    Roles,
    /// Lists the roles of a user: [`Response::Names`].
    RolesOf {
        /// The user.
        user: String,
    },
    /// Lists the permissions of a role: [`Response::Permissions`].
    Permissions {
        /// The role.
        role: String,
    },
    /// Reads whether authentication is on: [`Response::AuthStatus`].
    AuthStatus,
    /// Lists all alarms: [`Response::Alarms`].
    Alarms,
}

impl Query {
    /// Runs the query on the tables of one moment.
    ///
    /// # Errors
    /// A [`FatalError`] if the tables cannot be read.
    pub fn respond(&self, view: &ReadView) -> Result<Response, FatalError> {
        self.respond_within(view, &mut |_| true)
    }

    /// As [`Query::respond`]. While a range is read, `has_room` gets the memory that it needs so far, in bytes.
    ///
    /// # Errors
    /// [`FatalError::TooMuchWork`] as soon as `has_room` returns false, or another one if the tables cannot be read.
    pub fn respond_within(
        &self,
        view: &ReadView,
        has_room: &mut dyn FnMut(usize) -> bool,
    ) -> Result<Response, FatalError> {
        let (caller, query) = match self {
            Self::AsUser { caller, query } => (Some(caller), &**query),
            query => (None, query),
        };
        match authorize::check_query(view, caller, query)? {
            Some(failure) => Ok(Response::Failed(failure)),
            None => query.respond_authorized(view, &mut HeldMemory::new(has_room)),
        }
    }

    /// Wraps the query so that it runs on behalf of `caller`, if there is one.
    #[must_use]
    pub fn by(self, caller: Option<Caller>) -> Self {
        match caller {
            Some(caller) => Self::AsUser { caller, query: Box::new(self) },
            None => self,
        }
    }

    fn respond_authorized(
        &self,
        view: &ReadView,
        memory: &mut HeldMemory<'_>,
    ) -> Result<Response, FatalError> {
        let revision = || store::revision(view);
        match self {
            Self::Get { key } => get(view, key),
            Self::List { prefix, after, limit } => {
                list(view, prefix, after.as_ref(), page_limit(*limit))
            }
            Self::Range(range) => read(view, range, memory),
            Self::ReadTxn(transaction) if transaction.writes() => {
                Ok(Response::Invalid(Invalid::Malformed))
            }
            Self::ReadTxn(transaction) => read_txn(view, transaction, memory),
            Self::Leases => {
                Ok(Response::Leases { revision: revision()?, leases: leases::all(view)? })
            }
            Self::AsUser { .. } => Ok(Response::Invalid(Invalid::Malformed)),
            Self::CheckWatch(_) | Self::CheckRoot => Ok(Response::Revision(revision()?)),
            Self::Users => {
                Ok(Response::Names { revision: revision()?, names: users::names(view, USERS)? })
            }
            Self::Roles => {
                Ok(Response::Names { revision: revision()?, names: users::names(view, ROLES)? })
            }
            Self::RolesOf { user } => Ok(match users::user(view, user)? {
                Some(user) => Response::Names { revision: revision()?, names: user.roles },
                None => Response::Failed(Failure::Auth(AuthFailure::UserNotFound)),
            }),
            Self::Permissions { role } => Ok(match users::role(view, role)? {
                Some(permissions) => Response::Permissions { revision: revision()?, permissions },
                None => Response::Failed(Failure::Auth(AuthFailure::RoleNotFound)),
            }),
            Self::AuthStatus => Ok(Response::AuthStatus {
                revision: revision()?,
                is_on: guards::active(view)?.has(guards::AUTH),
                auth_revision: store::auth_revision(view)?,
            }),
            Self::Alarms => {
                Ok(Response::Alarms { revision: revision()?, alarms: alarms::all(view)? })
            }
        }
    }

    fn decode_kind(kind: u8, reader: &mut Reader) -> Result<Self, DecodeError> {
        match kind {
            1 => Ok(Self::Get { key: reader.take_bytes()? }),
            2 => {
                let prefix = reader.take_bytes()?;
                let after = match reader.take_u8()? {
                    0 => None,
                    1 => Some(reader.take_bytes()?),
                    _ => return Err(DecodeError("0 or 1 before an optional key")),
                };
                Ok(Self::List { prefix, after, limit: reader.take_u32()? })
            }
            3 => Ok(Self::Range(Range::decode(reader)?)),
            4 => Ok(Self::ReadTxn(Transaction::decode(reader)?)),
            5 => Ok(Self::Leases),
            7 => Ok(Self::CheckWatch(KeyRange::decode(reader)?)),
            8 => Ok(Self::CheckRoot),
            9 => Ok(Self::Users),
            10 => Ok(Self::Roles),
            11 => Ok(Self::RolesOf { user: reader.take_string()? }),
            12 => Ok(Self::Permissions { role: reader.take_string()? }),
            13 => Ok(Self::AuthStatus),
            14 => Ok(Self::Alarms),
            _ => Err(DecodeError("a query of kind 1 to 14, in which 6 can only come first")),
        }
    }
}

/// The maximum number of items on a page, given the client's requested `limit`.
pub(crate) fn page_limit(limit: u32) -> usize {
    let limit = if limit == 0 { PAGE_ITEMS_MAX } else { limit.min(PAGE_ITEMS_MAX) };
    usize::try_from(limit).expect("the limit of a page is small")
}

fn get(view: &ReadView, key: &Bytes) -> Result<Response, FatalError> {
    if let Err(invalid) = check_key(key) {
        return Ok(Response::Invalid(invalid));
    }
    Ok(match items::find(view, key)? {
        Some(meta) => Response::Found(meta.item(key.clone(), meta.value(view)?)),
        None => Response::Missing,
    })
}

fn read(
    view: &ReadView,
    range: &Range,
    memory: &mut HeldMemory<'_>,
) -> Result<Response, FatalError> {
    if range.keys.first().is_empty() {
        return Ok(Response::Failed(Failure::KeyEmpty));
    }
    if let Some(failure) = range::check_revision(view, range)? {
        return Ok(Response::Failed(failure));
    }
    let found = range::read(view, range, memory)?;
    Ok(Response::Range { revision: store::revision(view)?, found })
}

fn list(
    view: &ReadView,
    prefix: &Bytes,
    after: Option<&Bytes>,
    limit: usize,
) -> Result<Response, FatalError> {
    let mut from =
        after.map_or_else(|| prefix.clone(), |after| successor(after).max(prefix.clone()));
    let end = KeyRange::with_prefix(prefix.clone()).end();
    let mut items: Vec<Item> = Vec::new();
    let mut bytes = 0;
    loop {
        // One more row than requested shows whether more items follow.
        let row_limit = (limit + 1 - items.len()).min(ROWS_READ_MAX);
        let rows = view.scan(ITEMS, &from, end.as_deref(), row_limit)?;
        let is_last = rows.len() < row_limit;
        for (key, row) in rows {
            let meta = items::decode(&row)?;
            let item = meta.item(key, meta.value(view)?);
            bytes += item.key.len() + item.value.len();
            if items.len() == limit || (bytes > PAGE_BYTES_MAX && !items.is_empty()) {
                return Ok(Response::Page { items, more: true });
            }
            items.push(item);
        }
        if is_last {
            return Ok(Response::Page { items, more: false });
        }
        from = items.last().map_or(from, |item| successor(&item.key));
    }
}

impl Wire for Query {
    fn encode(&self, writer: &mut Writer) {
        match self {
            Self::Get { key } => {
                writer.put_u8(1);
                writer.put_bytes(key);
            }
            Self::List { prefix, after, limit } => {
                writer.put_u8(2);
                writer.put_bytes(prefix);
                writer.put_u8(u8::from(after.is_some()));
                if let Some(after) = after {
                    writer.put_bytes(after);
                }
                writer.put_u32(*limit);
            }
            Self::Range(range) => {
                writer.put_u8(3);
                range.encode(writer);
            }
            Self::ReadTxn(transaction) => {
                writer.put_u8(4);
                transaction.encode(writer);
            }
            Self::Leases => writer.put_u8(5),
            Self::AsUser { caller, query } => {
                writer.put_u8(AS);
                caller.encode(writer);
                query.encode(writer);
            }
            Self::CheckWatch(keys) => {
                writer.put_u8(7);
                keys.encode(writer);
            }
            Self::CheckRoot => writer.put_u8(8),
            Self::Users => writer.put_u8(9),
            Self::Roles => writer.put_u8(10),
            Self::RolesOf { user } => {
                writer.put_u8(11);
                writer.put_bytes(user.as_bytes());
            }
            Self::Permissions { role } => {
                writer.put_u8(12);
                writer.put_bytes(role.as_bytes());
            }
            Self::AuthStatus => writer.put_u8(13),
            Self::Alarms => writer.put_u8(14),
        }
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        match reader.take_u8()? {
            AS => {
                let caller = Caller::decode(reader)?;
                let kind = reader.take_u8()?;
                Ok(Self::AsUser { caller, query: Box::new(Self::decode_kind(kind, reader)?) })
            }
            kind => Self::decode_kind(kind, reader),
        }
    }
}
