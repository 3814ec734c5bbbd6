//! [`KnownPermissions`]: users with different permissions. In some runs an administrator adds users and enables
//! authentication while the cluster works. After that:
//!
//! 1. Ann makes all recorded requests, and may read and write the recorded keys.
//! 2. Bob, who has no permissions, and requests without a user change nothing, whichever nodes crash.
//! 3. Bob uses the session ids of others, but their stored responses stay separate from his.

use std::cell::Cell;

use engine::ClientRequest;
use kernel::{Bytes, FatalError, ReadView, Rng, Session, Wire};
use kv::{
    Access, Caller, Command, Expect, KeyRange, Permission, Query, Response, User,
    auth::{AuthChange, ROOT},
    events::revision,
};
use raft::Request;
use replica::sessions::session_of_user;

const ANN: &str = "ann";
const BOB: &str = "bob";
/// The role of Ann. It has access to all recorded keys.
const OWNER: &str = "owner";
const RECORDED_PREFIX: &[u8] = b"key";

/// A key that nobody may write while authentication is enabled.
const FORBIDDEN: &[u8] = b"forbidden";

/// One in this many unrecorded requests concerns permissions.
const AUTH_REQUESTS_ONE_IN: u64 = 4;

/// What is known of users and authentication.
#[derive(Clone, Debug, Default)]
pub(super) struct KnownPermissions {
    /// The next change that is needed to enable authentication.
    next_change: Option<AuthChange>,
    /// The revision at which authentication was first seen enabled.
    enabled_at: Option<u64>,
    /// Ann's last session id, as her client sends it.
    last_session: Cell<Option<Session>>,
}

impl KnownPermissions {
    /// Sends a request as Ann.
    pub(super) fn as_ann(&self, client_request: ClientRequest<Request>) -> ClientRequest<Request> {
        let request = match client_request.request {
            Request::Command { data, session } => {
                self.last_session.set(session.or_else(|| self.last_session.get()));
                as_user(ANN, &data, session)
            }
            other => other,
        };
        let query = client_request.query.map(|query| {
            let query = Query::from_bytes(query).expect("it was just encoded");
            query.by(Some(caller(ANN))).to_bytes()
        });
        ClientRequest { request, query }
    }

    /// Sends a request as the administrator.
    pub(super) fn as_root(request: Request) -> Request {
        match request {
            Request::Command { data, session } => as_user(ROOT, &data, session),
            other => other,
        }
    }

    /// Draws the next change that is needed to enable authentication, or a forbidden request.
    pub(super) fn unrecorded_request(&self, rng: &mut Rng) -> Option<Request> {
        if !rng.ratio(1, AUTH_REQUESTS_ONE_IN) {
            return None;
        }
        if let Some(change) = self.next_change.clone()
            && rng.ratio(3, 4)
        {
            return Some(as_user(ROOT, &Command::Auth(change).to_bytes(), None));
        }
        let value = Bytes::from_static(b"bob was here");
        let key = Bytes::from_static(FORBIDDEN);
        let put = Command::Put { key, value, expect: Expect::Any }.to_bytes();
        if rng.ratio(1, 3) {
            return Some(Request::Command { data: put, session: None });
        }
        // Bob uses the serial that Ann's next request will have.
        let session =
            self.last_session.get().map(|last| Session { serial: last.serial + 1, ..last });
        Some(as_user(BOB, &put, session))
    }

    /// Checks the tables of one node.
    ///
    /// # Errors
    /// If a user changed something without permission.
    pub(super) fn check_view(&mut self, view: &ReadView) -> Result<(), String> {
        // An unreadable table is not a violation: a real node would stop and send nothing.
        self.find_violation(view).unwrap_or(Ok(()))
    }

    fn find_violation(&mut self, view: &ReadView) -> Result<Result<(), String>, FatalError> {
        if !kv::auth::auth_status(view)?.is_on {
            if self.enabled_at.is_none() {
                self.next_change = Some(next_change(view)?);
            }
            return Ok(Ok(()));
        }
        self.next_change = None;
        let enabled_at = *self.enabled_at.get_or_insert(revision(view)?);
        let query = Query::Get { key: Bytes::from_static(FORBIDDEN) }.by(Some(caller(ROOT)));
        Ok(match query.respond(view)? {
            Response::Found(item) if item.mod_revision > enabled_at => {
                Err(format!("revision {} was written without permission", item.mod_revision))
            }
            _ => Ok(()),
        })
    }
}

/// The next change that is needed to enable authentication.
fn next_change(view: &ReadView) -> Result<AuthChange, FatalError> {
    let has_role = |name: &str, role: &str| -> Result<Option<bool>, FatalError> {
        let user = kv::auth::user(view, name)?;
        Ok(user.map(|user| user.roles.iter().any(|its| its == role)))
    };
    for (name, role) in [(ROOT, ROOT), (ANN, OWNER), (BOB, "")] {
        match has_role(name, role)? {
            None => {
                let user = User { no_password: true, ..User::default() };
                return Ok(AuthChange::AddUser { name: name.to_owned(), user });
            }
            Some(false) if !role.is_empty() => return next_grant_change(name, role, view),
            Some(_) => {}
        }
    }
    Ok(AuthChange::Enable { key: Bytes::from_static(b"a key for tokens") })
}

/// The next change that is needed to grant `role` to `user`. A role gets its permissions before it is granted to
/// anybody.
fn next_grant_change(user: &str, role: &str, view: &ReadView) -> Result<AuthChange, FatalError> {
    let role = role.to_owned();
    if role != ROOT {
        let permission = Permission {
            keys: KeyRange::with_prefix(RECORDED_PREFIX.into()),
            access: Access::ReadWrite,
        };
        match (Query::Permissions { role: role.clone() }).respond(view)? {
            Response::Permissions { permissions, .. } if permissions.is_empty() => {
                return Ok(AuthChange::GrantPermission { role, permission });
            }
            Response::Permissions { .. } => {}
            _ => return Ok(AuthChange::AddRole { name: role }),
        }
    }
    Ok(AuthChange::GrantRole { user: user.to_owned(), role })
}

/// A command of a user, in the user's own session.
fn as_user(user: &str, command: &Bytes, session: Option<Session>) -> Request {
    let command = Command::from_bytes(command.clone()).expect("it was just encoded");
    let command = Command::AsUser { caller: caller(user), command: Box::new(command) };
    let session = session.map(|session| session_of_user(session, user));
    Request::Command { data: command.to_bytes(), session }
}

/// A caller whose revision is never outdated by changes of permissions.
fn caller(user: &str) -> Caller {
    Caller { auth_revision: u64::MAX, user: user.to_owned() }
}
