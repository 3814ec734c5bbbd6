//! Editing and deleting messages.

use bytes::Bytes;
use kernel::{Entry, Tables};

use super::{
    ApplyError, lapse, require_access,
    roles::may_delete_messages,
    rooms::{append_message, forget_wrong_time, system_message},
};
use crate::{
    command::EditMessage,
    failure::Failure,
    message::{ChatMessage, MessageKind},
    names::casefold,
    response::Response,
    store::{messages, nick_owners},
};

/// Replaces the text of a message, or deletes it. A new message records that, so that all readers learn of it.
pub(super) fn edit_message(
    edit: &EditMessage,
    entry: &Entry,
    tables: &mut Tables,
) -> Result<Response, ApplyError> {
    let (mut room, details) = require_access(tables, &edit.room, &edit.user)?;
    let message = if edit.number < room.first {
        None
    } else {
        messages::find(tables, &edit.room, edit.number)?
    };
    let message = message
        .filter(|message| message.kind.is_from_user() && !message.is_deleted())
        .ok_or(Failure::NoMessage)?;
    let is_deletion = edit.text.is_empty();
    let may_moderate =
        is_deletion && may_delete_messages(&edit.room, &edit.user, details.role, tables)?;
    if !may_moderate && !is_author(&edit.user, &message, tables)? {
        return Err(Failure::NotAuthor.into());
    }
    let edited_ms = if lapse::hides_history(tables)? {
        // Use the time that the new edit record will get. That time links the edited text to the record, which
        // determines who may read the text.
        forget_wrong_time(&mut room, entry, tables)?;
        entry.head().wall_ms.max(room.time_ms + 1)
    } else {
        entry.head().wall_ms.max(message.time_ms)
    };
    let mut edited = ChatMessage { text: edit.text.clone(), edited_ms, ..message };
    let kind = if is_deletion {
        edited.fields.clear();
        MessageKind::Deletion
    } else {
        MessageKind::Edit
    };
    messages::replace(tables, &edit.room, edit.number, &edited)?;
    let record = ChatMessage {
        reply_to: edit.number,
        ..system_message(kind, &edit.user, &Bytes::new(), Bytes::new(), entry)
    };
    let (number, time_ms) =
        append_message(&edit.room, room, record, details.keep_lines, entry, tables)?;
    Ok(Response::Posted { epoch: room.epoch, number, time_ms })
}

/// True if a user is the author of a message. A nickname without a password may have had a different owner when the
/// message was posted.
fn is_author(user: &Bytes, message: &ChatMessage, tables: &Tables) -> Result<bool, ApplyError> {
    let name = casefold(user);
    let owner = nick_owners::find(tables, &name)?;
    let had_nick = owner.is_none_or(|owner| owner.since <= message.cluster_time);
    Ok(had_nick && casefold(&message.user) == name)
}
