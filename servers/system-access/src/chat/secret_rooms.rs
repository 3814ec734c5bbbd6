//! Secret rooms (IRC's mode `s`): who may read one without joining it. To all others it looks like a room that does not
//! exist (RFC 2811, section 4.2.6).

use bytes::Bytes;
use chat::{Failure, Flag, Query, Response, Role, channel};
use framework::error::ApiError;
use kernel::ReadView;

use crate::chat::errors::{failure_error, storage_error};

/// Checks that a user who has not joined a room may look into it: it is not secret, or the user is its owner, an
/// operator or a member.
pub fn check_outsider(view: &ReadView, room: &Bytes, user: &Bytes) -> Result<(), ApiError> {
    if !channel::room_modes(view, room).map_err(storage_error)?.has(Flag::Secret) {
        return Ok(());
    }
    let query = Query::Room { room: room.clone(), user: user.clone() };
    match query.respond(view).map_err(storage_error)? {
        Response::Room(details) if details.role >= Role::Member => Ok(()),
        _ => Err(failure_error(Failure::NoRoom)),
    }
}

/// Like [`check_outsider`], for a request over HTTP. Its user may have joined the room on another connection.
pub fn check_caller(view: &ReadView, room: &Bytes, user: &Bytes) -> Result<(), ApiError> {
    let Err(error) = check_outsider(view, room, user) else {
        return Ok(());
    };
    let query = Query::Users { room: room.clone(), user: user.clone() };
    match query.respond(view).map_err(storage_error)? {
        Response::Users(users)
            if users.iter().any(|member| member.user.eq_ignore_ascii_case(user)) =>
        {
            Ok(())
        }
        _ => Err(error),
    }
}
