//! Formats responses and events for the golden scripts.

use bytes::Bytes;
use chat::{
    ChatMessage, MessageKind, Page, Presence, Response, feed::Event, names::direct_room_users,
};

pub(crate) fn describe(response: &Response) -> String {
    match response {
        Response::Claimed { has_password } => {
            format!("claimed{}", if *has_password { ", with a password" } else { "" })
        }
        Response::Done => "done".to_owned(),
        Response::Posted { epoch, number, .. } => format!("message {number}, epoch {epoch}"),
        Response::Reported { is_known } => {
            (if *is_known { "reported" } else { "reported for the first time" }).to_owned()
        }
        Response::Room(it) => {
            let owner = if it.owner.is_empty() {
                String::new()
            } else {
                format!(", owner {}", text(&it.owner))
            };
            let topic = if it.topic.is_empty() {
                String::new()
            } else {
                format!(", topic {}", text(&it.topic))
            };
            let private = if it.is_private { ", private" } else { "" };
            let last_read = if it.last_read > 0 {
                format!(", read up to {}", it.last_read)
            } else {
                String::new()
            };
            format!(
                "epoch {}: messages {} to {}{owner}{topic}{private}, {:?}{last_read}",
                it.epoch, it.first, it.last, it.role
            )
        }
        Response::Page(Page { first, last, messages, .. }) => {
            let lines: Vec<String> = messages
                .iter()
                .map(|(number, message)| format!("\n  {number} {}", describe_message(message)))
                .collect();
            format!("messages {first} to {last}:{}", lines.concat())
        }
        Response::Users(people) if people.is_empty() => "no users".to_owned(),
        Response::Users(people) => {
            let describe =
                |presence: &Presence| format!("{} {:?}", text(&presence.user), presence.status);
            people.iter().map(describe).collect::<Vec<_>>().join(", ")
        }
        Response::Rooms { rooms, more } => {
            let rooms: Vec<String> = rooms
                .iter()
                .map(|(room, topic, people)| {
                    format!("{} ({people}) {}", text(room), text(topic)).trim().to_owned()
                })
                .collect();
            format!("{}{}", rooms.join(", "), if *more { ", more" } else { "" })
        }
        Response::NickOwner { name, password_hash, since, .. } => {
            format!(
                "{} since {since}{}",
                text(name),
                if password_hash.is_empty() { "" } else { ", with a password" }
            )
        }
        Response::Missing => "missing".to_owned(),
        Response::Number(number) => number.to_string(),
        Response::Names(names) => names.iter().map(text).collect::<Vec<_>>().join(", "),
        Response::Invalid(invalid) => format!("invalid: {invalid}"),
        Response::Failed(failure) => format!("refused: {failure}"),
    }
}

fn describe_message(message: &ChatMessage) -> String {
    let user = text(&message.user);
    let content = text(&message.text);
    let fields: String = message
        .fields
        .iter()
        .map(|(name, value)| format!(" {}={}", text(name), text(value)))
        .collect();
    let reply =
        if message.reply_to > 0 { format!(" (to {})", message.reply_to) } else { String::new() };
    let edited = if message.edited_ms > 0 { " (edited)" } else { "" };
    match message.kind {
        _ if message.is_deleted() => format!("{user}: (deleted)"),
        MessageKind::Message => format!("{user}: {content}{reply}{fields}{edited}"),
        MessageKind::Notice => format!("notice from {user}: {content}"),
        MessageKind::Action => format!("* {user} {content}"),
        MessageKind::Topic => format!("{user} sets the topic: {content}"),
        MessageKind::Kick => format!("{user} kicks {}: {content}", text(&message.subject)),
        MessageKind::Edit => format!("{user} edits {}: {content}", message.reply_to),
        MessageKind::Deletion => format!("{user} deletes {}", message.reply_to),
    }
}

pub(crate) fn describe_event(event: &Event) -> String {
    let room = event.room();
    let room = if direct_room_users(room).is_some() || !room.is_empty() {
        text(room)
    } else {
        "lobby".to_owned()
    };
    match event {
        Event::Message { number, .. } => format!("{room}: message {number}"),
        Event::Presence { people, .. } => {
            let describe = |(user, status, _): &(Bytes, Option<chat::PresenceStatus>, u64)| {
                status.map_or_else(
                    || format!("{} left", text(user)),
                    |status| format!("{} {status:?}", text(user)),
                )
            };
            format!("{room}: {}", people.iter().map(describe).collect::<Vec<_>>().join(", "))
        }
        Event::Typing { user, is_typing, .. } => {
            format!("{room}: {} typing: {is_typing}", text(user))
        }
        Event::Changed { .. } => format!("{room}: settings changed"),
        Event::Opened { .. } => format!("{room}: opened"),
        Event::Action { user, action, .. } => format!("{room}: {} {action:?}", text(user)),
    }
}

fn text(bytes: &Bytes) -> String {
    String::from_utf8_lossy(bytes).into_owned()
}
