//! `CHATHISTORY` (IRCv3): earlier messages by id or by time.

use std::ops::Range;

use bytes::Bytes;
use chat::{ChatMessage, Query, Response, names::direct_room_users, query::HistoryRange};
use framework::error::ApiError;
use kernel::ReadView;
use system_access::chat::memory_of;

use crate::{
    client::{Client, middle_parameter, parse_channel, text},
    message::Message,
    registration::HISTORY_MAX,
    server_time,
};

/// Messages of a room with their numbers.
type Messages = Vec<(u64, ChatMessage)>;

const ALL_NUMBERS: Range<u64> = 0..u64::MAX;

/// The messages that a request asks for.
enum Selection {
    /// Those from the beginning of this range on whose numbers lie between the bounds.
    Range(HistoryRange, Range<u64>),
    /// Those on both sides of this number.
    Around(u64),
}

/// The code and the text of an error.
#[derive(Clone, Copy)]
struct HistoryError {
    code: &'static str,
    reason: &'static str,
}

impl Client {
    pub(crate) async fn chat_history(&mut self, message: &Message) -> Result<(), ApiError> {
        let subcommand = message.param(0).unwrap_or_default().to_ascii_uppercase();
        let target = message.param(1).unwrap_or_default();
        let params = message.params.as_slice();
        if subcommand == "TARGETS" {
            return self.send_targets(message).await;
        }
        let room = match parse_channel(target) {
            Some(room) => room,
            None if target.starts_with('#') || target.is_empty() => {
                self.reply_failure(
                    &subcommand,
                    target,
                    HistoryError { code: "INVALID_TARGET", reason: "There is no such channel" },
                );
                return Ok(());
            }
            None => self.room_of_target(target),
        };
        let limit = params.last().and_then(|limit| limit.parse().ok()).unwrap_or(HISTORY_MAX);
        let limit = limit.clamp(1, HISTORY_MAX) as usize;
        if self.chat.history_epoch(&room).await.is_err() {
            // A direct conversation that nobody has begun has no messages.
            if direct_room_users(&room).is_some() {
                self.send_messages(&room, 0, &Vec::new()).await?;
            } else {
                self.reply_failure(
                    &subcommand,
                    target,
                    HistoryError { code: "INVALID_TARGET", reason: "That channel cannot be read" },
                );
            }
            return Ok(());
        }
        let from = params.get(2).map_or("", String::as_str);
        let to = params.get(3).map_or("", String::as_str);
        let selection = match self.select_messages(&room, &subcommand, from, to).await? {
            Ok(selection) => selection,
            Err(wrong) => {
                self.reply_failure(&subcommand, target, wrong);
                return Ok(());
            }
        };
        let read = self.chat.read_within_memory(|view| {
            let (epoch, messages) = match &selection {
                Selection::Range(range, numbers) => {
                    self.collect_messages(view, &room, *range, numbers.clone(), limit)?
                }
                Selection::Around(number) => self.collect_around(view, &room, *number, limit)?,
            };
            let bytes = memory_of(&messages);
            Ok(((epoch, messages), bytes))
        });
        match read.await {
            Ok(((epoch, messages), _share)) => self.send_messages(&room, epoch, &messages).await,
            Err(error) if error.code() == "busy" => {
                let reason = "The node is busy. Try again soon, or with a lower limit";
                self.reply_failure(
                    &subcommand,
                    target,
                    HistoryError { code: "MESSAGE_ERROR", reason },
                );
                Ok(())
            }
            Err(error) => Err(error),
        }
    }

    fn reply_failure(&mut self, subcommand: &str, target: &str, error: HistoryError) {
        let HistoryError { code, reason } = error;
        let line = format!(
            "FAIL CHATHISTORY {code} {} {} :{reason}",
            middle_parameter(subcommand),
            middle_parameter(target)
        );
        self.connection.put_line(&line);
    }

    async fn select_messages(
        &self,
        room: &Bytes,
        subcommand: &str,
        from: &str,
        to: &str,
    ) -> Result<Result<Selection, HistoryError>, ApiError> {
        let invalid_reference = HistoryError {
            code: "INVALID_PARAMS",
            reason: "Use msgid= or timestamp=, then a limit",
        };
        let latest = HistoryRange::Before(u64::MAX);
        if subcommand == "LATEST" && from == "*" {
            return Ok(Ok(Selection::Range(latest, ALL_NUMBERS)));
        }
        let Some((before, after)) = self.resolve_reference(room, from).await? else {
            return Ok(Err(invalid_reference));
        };
        Ok(Ok(match subcommand {
            "BEFORE" => Selection::Range(HistoryRange::Before(before), ALL_NUMBERS),
            "AFTER" => Selection::Range(HistoryRange::After(after), ALL_NUMBERS),
            "LATEST" => Selection::Range(latest, after.saturating_add(1)..u64::MAX),
            "AROUND" => Selection::Around(before),
            "BETWEEN" => {
                let Some((end, other_after)) = self.resolve_reference(room, to).await? else {
                    return Ok(Err(invalid_reference));
                };
                if before <= end {
                    Selection::Range(HistoryRange::After(after), 0..end)
                } else {
                    Selection::Range(HistoryRange::Before(before), other_after + 1..u64::MAX)
                }
            }
            _ => {
                return Ok(Err(HistoryError { code: "INVALID_PARAMS", reason: "Unknown command" }));
            }
        }))
    }

    /// Resolves a message id or a time to two message numbers. Messages numbered below the first precede the reference,
    /// and messages numbered above the second follow it.
    async fn resolve_reference(
        &self,
        room: &Bytes,
        reference: &str,
    ) -> Result<Option<(u64, u64)>, ApiError> {
        if let Some(id) = reference.strip_prefix("msgid=") {
            let number = self.message_number(room, id).await;
            return Ok((number > 0).then_some((number, number)));
        }
        let Some(time_ms) = reference.strip_prefix("timestamp=").and_then(server_time::parse)
        else {
            return Ok(None);
        };
        let first = self.first_message_since(room, time_ms).await?;
        let next = self.first_message_since(room, time_ms + 1).await?;
        Ok(Some((first, next - 1)))
    }

    /// The number of the first message at or after a time.
    async fn first_message_since(&self, room: &Bytes, time_ms: u64) -> Result<u64, ApiError> {
        let room = room.clone();
        let user = self.chat.user.clone();
        match self.chat.service.query_local(&Query::MessageAtTime { room, user, time_ms }).await? {
            Response::Number(number) => Ok(number),
            _ => Ok(1),
        }
    }

    /// Collects up to `limit` messages around the message with this number, which begins the later half. If one side
    /// has too few messages, the other side fills the page.
    fn collect_around(
        &self,
        view: &ReadView,
        room: &Bytes,
        number: u64,
        limit: usize,
    ) -> Result<(u64, Messages), ApiError> {
        let (epoch, mut earlier) =
            self.collect_messages(view, room, HistoryRange::Before(number), ALL_NUMBERS, limit)?;
        let later_max = limit - earlier.len().min(limit / 2);
        let from_number = HistoryRange::After(number - 1);
        let (_, later) = self.collect_messages(view, room, from_number, ALL_NUMBERS, later_max)?;
        earlier.drain(..(earlier.len() + later.len()).saturating_sub(limit));
        earlier.extend(later);
        Ok((epoch, earlier))
    }

    /// Collects up to `limit` messages from as many pages as necessary. Only messages that will be sent to the client
    /// count, because the client treats a short page as the end of the history.
    fn collect_messages(
        &self,
        view: &ReadView,
        room: &Bytes,
        mut range: HistoryRange,
        numbers: Range<u64>,
        limit: usize,
    ) -> Result<(u64, Messages), ApiError> {
        let mut found = Messages::new();
        loop {
            let page = self.chat.read_messages(view, room, range, HISTORY_MAX)?;
            let (Some((first, _)), Some((last, _))) = (page.messages.first(), page.messages.last())
            else {
                return Ok((page.epoch, found));
            };
            let is_backward = matches!(range, HistoryRange::Before(_));
            let is_done =
                if is_backward { *first <= numbers.start } else { *last + 1 >= numbers.end };
            range =
                if is_backward { HistoryRange::Before(*first) } else { HistoryRange::After(*last) };
            let messages = page.messages.into_iter();
            let messages: Messages = messages
                .filter(|(number, message)| numbers.contains(number) && is_replayed(message))
                .collect();
            if is_backward {
                found.splice(0..0, messages);
                found.drain(..found.len().saturating_sub(limit));
            } else {
                found.extend(messages);
                found.truncate(limit);
            }
            if is_done || found.len() == limit {
                return Ok((page.epoch, found));
            }
        }
    }

    async fn send_messages(
        &mut self,
        room: &Bytes,
        epoch: u64,
        messages: &Messages,
    ) -> Result<(), ApiError> {
        let target = self.displayed_target(room).await;
        let batch = self.begin_batch("chathistory", &target);
        for (number, message) in messages {
            let lines =
                self.format_message(room, epoch, *number, message, Some(&batch), Some(&target));
            self.connection.feed(lines).await?;
        }
        self.end_batch(&batch);
        Ok(())
    }

    /// The last message of a room that `CHATHISTORY` would return; nothing if the client can read none.
    async fn latest_message(&self, room: &Bytes) -> Option<ChatMessage> {
        // Try the very last message first: it is usually the answer, and a client can be in a thousand rooms.
        let latest = HistoryRange::Before(u64::MAX);
        let view = self.chat.own_view().await.ok()?;
        let (_, last) = self.chat.read_messages(&view, room, latest, 1).ok()?.messages.pop()?;
        if is_replayed(&last) {
            return Some(last);
        }
        let (_, mut messages) = self.collect_messages(&view, room, latest, ALL_NUMBERS, 1).ok()?;
        messages.pop().map(|(_, message)| message)
    }

    /// `CHATHISTORY TARGETS`: the channels and users whose last message was posted between two times.
    async fn send_targets(&mut self, message: &Message) -> Result<(), ApiError> {
        let time =
            |index| message.param(index)?.strip_prefix("timestamp=").and_then(server_time::parse);
        let (Some(start), Some(end)) = (time(1), time(2)) else {
            self.reply_failure(
                "TARGETS",
                "*",
                HistoryError {
                    code: "INVALID_PARAMS",
                    reason: "Specify two timestamps, each with timestamp=",
                },
            );
            return Ok(());
        };
        let limit = message.param(3).and_then(|limit| limit.parse().ok()).unwrap_or(HISTORY_MAX);
        let mut rooms: Vec<Bytes> = self.channels.keys().cloned().collect();
        let query = Query::DirectPartners { user: self.chat.user.clone() };
        if let Response::Names(names) = self.chat.service.query(&query).await? {
            rooms.extend(names.iter().map(|name| self.room_of_target(&text(name))));
        }
        let mut found = Vec::new();
        for room in rooms {
            if let Some(line) = self.latest_message(&room).await
                && start.min(end) < line.time_ms
                && line.time_ms < start.max(end)
            {
                found.push((line.time_ms, self.displayed_target(&room).await));
            }
        }
        found.sort();
        // As with `BETWEEN`, the page begins at the first of the two times.
        if start > end {
            found.drain(..found.len().saturating_sub(limit as usize));
        }
        let batch = self.begin_batch("draft/chathistory-targets", "");
        let tag =
            if self.capabilities.has("batch") { format!("@batch={batch} ") } else { String::new() };
        for (time_ms, target) in found.iter().take(limit as usize) {
            let line = format!(
                "{tag}:{} CHATHISTORY TARGETS {target} {}",
                self.server_name,
                server_time::format(*time_ms)
            );
            self.connection.put_line(&line);
            self.connection.flush_if_full().await?;
        }
        self.end_batch(&batch);
        Ok(())
    }
}

/// True if `CHATHISTORY` returns this message. Deleted messages are left out, and so are the records of topics, kicks,
/// edits and deletions.
const fn is_replayed(message: &ChatMessage) -> bool {
    message.kind.is_from_user() && !message.is_deleted()
}
