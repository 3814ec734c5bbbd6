//! Captions for the operations of the clients.

use history_checker::chat::{ChatInput, ChatOutput};

use crate::caption::{Caption, REFUSED, join_names, value_text};

/// How many messages or users are listed. More are only counted.
const LISTED_MAX: usize = 3;

/// For example `posts t17 in room r1`.
pub(super) fn caption_call(call: &ChatInput) -> Caption {
    let about = |texts, room: &[u8]| Caption::new(texts, &[&value_text(room)]);
    match call {
        ChatInput::PostMessage { room, text, .. } => Caption::new(
            ["posts “{1}” in room {0}", "envoie « {1} » au salon {0}"],
            &[&value_text(room), &value_text(text)],
        ),
        ChatInput::EditMessage { room, number, text, .. } => Caption::new(
            [
                "changes message {1} in room {0} to “{2}”",
                "remplace le message {1} du salon {0} par « {2} »",
            ],
            &[&value_text(room), number, &value_text(text)],
        ),
        ChatInput::Read { room, .. } => about(["reads room {0}", "lit le salon {0}"], room),
        ChatInput::ReportPresence { .. } => {
            Caption::new(["reports who is online", "signale qui est en ligne"], &[])
        }
        ChatInput::ListUsers(room) => {
            about(["asks who is in room {0}", "demande qui est au salon {0}"], room)
        }
        ChatInput::DeleteRoom(room) => about(["deletes room {0}", "supprime le salon {0}"], room),
    }
}

/// For example `done` or `2 new messages`.
pub(super) fn caption_response(call: &ChatInput, response: &ChatOutput) -> Caption {
    match response {
        ChatOutput::Posted { number, .. } => {
            Caption::new(["done, message {0}", "fait, message {0}"], &[number])
        }
        ChatOutput::Page { lines, .. } => match &lines[..] {
            [] => Caption::new(["no new messages", "aucun nouveau message"], &[]),
            lines if lines.len() <= LISTED_MAX => {
                let texts = join_names(lines.iter().map(|line| &line.text[..]));
                Caption::new(["“{0}”", "« {0} »"], &[&texts])
            }
            lines => Caption::new(["{0} new messages", "{0} nouveaux messages"], &[&lines.len()]),
        },
        ChatOutput::Users(names) => match &names[..] {
            [] => Caption::new(["nobody", "personne"], &[]),
            names if names.len() <= LISTED_MAX => {
                Caption::new(["{0}"; 2], &[&join_names(names.iter().map(Vec::as_slice))])
            }
            names => Caption::new(["{0} users", "{0} utilisateurs"], &[&names.len()]),
        },
        ChatOutput::Done => Caption::done(),
        ChatOutput::Refused => caption_refusal(call),
    }
}

/// Simulated users are never banned, and no room is private.
fn caption_refusal(call: &ChatInput) -> Caption {
    let texts = match call {
        ChatInput::Read { .. }
        | ChatInput::ListUsers(_)
        | ChatInput::PostMessage { reply_to: 0, .. } => {
            ["refused, there is no such room", "refusé, salon inconnu"]
        }
        _ => REFUSED,
    };
    Caption::new(texts, &[])
}
