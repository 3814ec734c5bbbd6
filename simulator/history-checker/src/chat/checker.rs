//! Checks a history of a chat, operation by operation.

use alloc::{
    collections::{BTreeMap, BTreeSet},
    vec,
    vec::Vec,
};

use super::{
    ChatHistory, Operation,
    edits::Edits,
    operations::{ChatInput, ChatOutput, ShownMessage},
    rule::{Rule, RuleViolation},
};
use crate::operation::OpEnd;

/// The number of events after the last presence report until the chat must show the right users.
const SETTLED_EVENTS: usize = 400;

/// What the tested run guaranteed besides the rules that always hold.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Guarantees {
    /// The number of messages that each room keeps at least.
    pub kept_messages_min: u64,
    /// The most messages on one page. A client that wants more reads the next page.
    pub page_messages_max: usize,
}

/// The result of a check: the rule that was violated, and the indexes of the operations that show it.
type Found = Option<(Rule, Vec<usize>)>;

/// The id of a message: its room, the room's epoch, and its number.
type MessageId<'a> = (&'a [u8], u64, u64);

/// For each room, the highest message known at each moment, as the position of the response, the room's epoch, the
/// message's number, and the index of the operation.
type RoomProgress<'a> = BTreeMap<&'a [u8], Vec<(usize, u64, u64, usize)>>;

/// What clients know from their responses so far.
#[derive(Default)]
struct ClientKnowledge<'a> {
    /// The text of each message, and the first operation that reported it.
    messages: BTreeMap<MessageId<'a>, (&'a [u8], usize)>,
    /// The message in which each text appeared.
    texts: BTreeMap<&'a [u8], (MessageId<'a>, usize)>,
    /// When somebody first tried to post each text.
    posted: BTreeMap<&'a [u8], usize>,
    edits: Edits<'a>,
    /// When somebody first tried to delete each room. From then on it may lose its messages, and another room may take
    /// its name.
    deleted: BTreeMap<&'a [u8], usize>,
}

/// Checks `history`. Returns the first violation. `None` if the history can be explained.
#[must_use]
pub fn check_chat(history: &ChatHistory, guarantees: &Guarantees) -> Option<RuleViolation> {
    let operations = history.operations();
    let mut knowledge = ClientKnowledge { edits: Edits::of(operations), ..Default::default() };
    for Operation { input, invoked, end, .. } in operations {
        match (input, end) {
            (_, OpEnd::Failed(_))
            | (ChatInput::DeleteRoom(_), OpEnd::Ok(_, ChatOutput::Refused)) => {}
            (ChatInput::PostMessage { text, .. }, _)
            | (ChatInput::EditMessage { text, is_author: true, .. }, _) => {
                knowledge.posted.entry(text).or_insert(*invoked);
            }
            (ChatInput::DeleteRoom(room), _) => {
                knowledge.deleted.entry(room).or_insert(*invoked);
            }
            _ => {}
        }
    }
    let mut answered: Vec<(usize, usize)> = operations
        .iter()
        .enumerate()
        .filter_map(|(index, operation)| match operation.end {
            OpEnd::Ok(at, _) => Some((at, index)),
            _ => None,
        })
        .collect();
    answered.sort_unstable();
    let mut progress = RoomProgress::new();
    for (at, index) in answered {
        let found = knowledge.check_response(&operations[index], at, index, guarantees);
        let found = found
            .or_else(|| knowledge.find_lost_message(&operations[index], index, &mut progress, at));
        if let Some((rule, mut operations)) = found {
            operations.sort_unstable();
            operations.dedup();
            return Some(RuleViolation { rule, operations });
        }
    }
    find_wrong_presence(operations, history.events())
}

impl<'a> ClientKnowledge<'a> {
    fn check_response(
        &mut self,
        operation: &'a Operation,
        at: usize,
        index: usize,
        guarantees: &Guarantees,
    ) -> Found {
        let OpEnd::Ok(_, response) = &operation.end else {
            return None;
        };
        match (&operation.input, response) {
            (
                ChatInput::PostMessage { room, text, reply_to },
                ChatOutput::Posted { epoch, number },
            ) => {
                if reply_to >= number {
                    return Some((Rule::ReplyFirst, vec![index]));
                }
                self.note_message((room, *epoch, *number), text, index)
            }
            (
                ChatInput::EditMessage { room, is_author, .. },
                ChatOutput::Posted { epoch, number },
            ) => {
                if !is_author {
                    return Some((Rule::ForeignEdit, vec![index]));
                }
                self.note_number((room, *epoch, *number), b"", index)
            }
            (ChatInput::Read { room, after }, ChatOutput::Page { epoch, first, last, lines }) => {
                let is_incomplete =
                    (last + 1).saturating_sub(*first) < guarantees.kept_messages_min.min(*last);
                if is_incomplete && !self.is_deleted(room, at) {
                    return Some((Rule::DroppedEarly, vec![index]));
                }
                let expected = ((after + 1).max(*first)..=*last).take(guarantees.page_messages_max);
                if !expected.eq(lines.iter().map(|line| line.number)) {
                    return Some((Rule::MissingMessage, vec![index]));
                }
                self.check_page(room, *epoch, lines, at, operation.invoked, index)
            }
            _ => None,
        }
    }

    fn check_page(
        &mut self,
        room: &'a [u8],
        epoch: u64,
        lines: &'a [ShownMessage],
        at: usize,
        invoked: usize,
        index: usize,
    ) -> Found {
        // A room's timestamps may go back to the correct time after a message from a clock that was more than a day
        // ahead.
        let goes_back = |pair: &[ShownMessage]| {
            pair[0]
                .time_ms
                .checked_sub(pair[1].time_ms)
                .is_some_and(|back_ms| back_ms <= 86_400_000)
        };
        if lines.windows(2).any(goes_back) {
            return Some((Rule::TimeGoesBack, vec![index]));
        }
        lines.iter().find_map(|line| {
            let id = (room, epoch, line.number);
            if line.edits > 0 && line.text.is_empty() {
                // The edited message is no longer stored, so there is no text to check.
                return self.note_number(id, b"", index);
            }
            if self.posted.get(&*line.text).is_none_or(|posted_at| *posted_at > at) {
                return Some((Rule::NeverPosted, vec![index]));
            }
            if line.reply_to.max(line.edits) >= line.number {
                return Some((Rule::ReplyFirst, vec![index]));
            }
            let number = if line.edits > 0 { line.edits } else { line.number };
            let found = self.edits.check_text(room, number, &line.text, invoked, index);
            found.or_else(|| match line.edits {
                0 if self.edits.has_text(&line.text) => None,
                0 => self.note_message(id, &line.text, index),
                _ => self.note_number(id, b"", index),
            })
        })
    }

    /// Remembers a message that a response reported.
    fn note_message(&mut self, id: MessageId<'a>, text: &'a [u8], index: usize) -> Found {
        self.note_number(id, text, index).or_else(|| {
            let (other_id, first_seen_by) = *self.texts.entry(text).or_insert((id, index));
            (other_id != id).then(|| (Rule::TwoNumbers, vec![first_seen_by, index]))
        })
    }

    /// Records the original text of a message. Messages that record an edit have no text of their own.
    fn note_number(&mut self, id: MessageId<'a>, text: &'a [u8], index: usize) -> Found {
        let (known_text, first_seen_by) = *self.messages.entry(id).or_insert((text, index));
        (known_text != text).then(|| (Rule::DuplicateNumber, vec![first_seen_by, index]))
    }

    fn is_deleted(&self, room: &[u8], at: usize) -> bool {
        self.deleted.get(room).is_some_and(|since| *since < at)
    }

    /// Once a response has reported a message, any operation invoked later must see that message in the room. A
    /// different room with the same name is possible only after the first room was deleted, and must have a later
    /// epoch.
    fn find_lost_message(
        &self,
        operation: &'a Operation,
        index: usize,
        progress: &mut RoomProgress<'a>,
        at: usize,
    ) -> Found {
        let OpEnd::Ok(_, response) = &operation.end else {
            return None;
        };
        let (room, epoch, last) = match (&operation.input, response) {
            (
                ChatInput::PostMessage { room, .. } | ChatInput::EditMessage { room, .. },
                ChatOutput::Posted { epoch, number },
            ) => (room, *epoch, *number),
            (ChatInput::Read { room, .. }, ChatOutput::Page { epoch, last, .. }) => {
                (room, *epoch, *last)
            }
            _ => return None,
        };
        let before = progress.entry(room).or_default();
        let latest = before.iter().rev().find(|(reported_at, ..)| *reported_at < operation.invoked);
        if let Some((_, known_epoch, number, first_seen_by)) = latest
            && ((epoch, last) < (*known_epoch, *number)
                || epoch != *known_epoch && !self.is_deleted(room, at))
        {
            return Some((Rule::LostMessage, vec![*first_seen_by, index]));
        }
        let highest = before.last().map_or((0, 0), |(_, epoch, number, _)| (*epoch, *number));
        if (epoch, last) > highest {
            before.push((at, epoch, last, index));
        }
        None
    }
}

/// Once every node has sent its last presence report, exactly the users in these reports are shown as present.
fn find_wrong_presence(operations: &[Operation], events: usize) -> Option<RuleViolation> {
    let mut expected_users: BTreeSet<(&[u8], &[u8])> = BTreeSet::new();
    let mut last_report_at = 0;
    let mut reports = Vec::new();
    for (index, operation) in operations.iter().enumerate() {
        if let (ChatInput::ReportPresence { users, is_last: true, .. }, OpEnd::Ok(at, _)) =
            (&operation.input, &operation.end)
        {
            last_report_at = last_report_at.max(*at);
            reports.push(index);
            expected_users.extend(
                users.iter().filter(|user| user.2).map(|(room, user, _)| (&room[..], &user[..])),
            );
        }
    }
    if reports.is_empty() || events < last_report_at + SETTLED_EVENTS {
        return None;
    }
    operations.iter().enumerate().find_map(|(index, operation)| {
        let (ChatInput::ListUsers(room), OpEnd::Ok(_, ChatOutput::Users(names))) =
            (&operation.input, &operation.end)
        else {
            return None;
        };
        let expected = expected_users.iter().filter(|(of, _)| of == room).map(|(_, user)| *user);
        let is_correct = expected.eq(names.iter().map(Vec::as_slice).collect::<BTreeSet<_>>());
        let is_late = operation.invoked > last_report_at + SETTLED_EVENTS;
        let operations = reports.iter().copied().chain([index]).collect();
        (is_late && !is_correct).then_some(RuleViolation { rule: Rule::WrongPresence, operations })
    })
}
