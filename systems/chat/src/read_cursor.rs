//! [`ReadCursor`]: the position up to which a client has read a room. New messages and pages of the history can arrive
//! in any order, overlap, or miss some messages. The cursor decides for each of them whether to show it.

/// The position up to which a client has read a room: all messages before `next` were shown.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ReadCursor {
    /// The epoch of the room. Message numbers are only valid within it.
    pub epoch: u64,
    /// The number of the next message.
    pub next: u64,
}

/// What a client does with a message that has arrived.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MessageStep {
    /// Show the message: it is the next one.
    Show,
    /// Ignore the message: it was shown before.
    Duplicate,
    /// Read the history from [`ReadCursor::next`] on: earlier messages are missing.
    MissingBefore,
}

/// What a client does with a page of the history that begins at its cursor.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PageStep {
    /// Show the page: it continues where the cursor was.
    Next,
    /// Show the page after a notice that messages are missing: they were deleted, or the room was created again.
    Gap,
    /// Request another page: this one belongs to a room that was created again, and does not begin with its first
    /// message. There is a gap before the next page.
    OtherRoom,
}

impl ReadCursor {
    /// A cursor after the message `last_read` of a room with this epoch; 0 is the position before the first message.
    #[must_use]
    pub const fn after(epoch: u64, last_read: u64) -> Self {
        Self { epoch, next: last_read.saturating_add(1) }
    }

    /// Decides what to do with message `number`. If it is to be shown, the cursor moves on.
    pub fn accept_message(&mut self, epoch: u64, number: u64) -> MessageStep {
        if epoch != self.epoch || number > self.next {
            return MessageStep::MissingBefore;
        }
        if number < self.next {
            return MessageStep::Duplicate;
        }
        self.next += 1;
        MessageStep::Show
    }

    /// Where to continue in a room that now has this epoch and begins with message `first`. The second value is false
    /// if messages are missing, because they were deleted or the room was created again.
    #[must_use]
    pub const fn resume(self, epoch: u64, first: u64) -> (Self, bool) {
        if epoch != self.epoch {
            return (Self { epoch, next: first }, false);
        }
        if self.next < first { (Self { epoch, next: first }, false) } else { (self, true) }
    }

    /// Decides what to do with a page that was requested from this cursor on. The room now has this epoch and begins
    /// with message `first`; `end` is the number after the last message of the page. If the page is to be shown, the
    /// cursor moves on.
    pub fn accept_page(&mut self, epoch: u64, first: u64, end: u64) -> PageStep {
        let (resumed, is_complete) = self.resume(epoch, first);
        // The room was created again, so the page was requested with a message number of the earlier room.
        let is_other_room = resumed.next < self.next;
        *self = resumed;
        if is_other_room {
            return PageStep::OtherRoom;
        }
        self.next = self.next.max(end);
        if is_complete { PageStep::Next } else { PageStep::Gap }
    }
}

#[cfg(test)]
mod tests {
    use super::{MessageStep, PageStep, ReadCursor};

    #[test]
    fn each_message_is_shown_once_and_none_is_skipped() {
        let mut cursor = ReadCursor::after(7, 0);
        assert_eq!(cursor.accept_message(7, 1), MessageStep::Show);
        assert_eq!(cursor.accept_message(7, 1), MessageStep::Duplicate);
        assert_eq!(cursor.accept_message(7, 3), MessageStep::MissingBefore);
        assert_eq!(
            (cursor.accept_message(7, 2), cursor.accept_message(7, 3)),
            (MessageStep::Show, MessageStep::Show)
        );
        assert_eq!(
            cursor.accept_message(8, 4),
            MessageStep::MissingBefore,
            "the room was created again"
        );
    }

    #[test]
    fn deleted_messages_are_reported_as_a_gap() {
        let cursor = ReadCursor::after(7, 4);
        assert_eq!(cursor.resume(7, 5), (cursor, true));
        assert_eq!(cursor.resume(7, 6), (ReadCursor { epoch: 7, next: 6 }, false));
        assert_eq!(cursor.resume(9, 1), (ReadCursor { epoch: 9, next: 1 }, false));
    }

    #[test]
    fn a_reader_of_a_recreated_room_starts_at_its_first_message() {
        let mut cursor = ReadCursor::after(7, 4);
        assert_eq!(
            (cursor.accept_page(7, 1, 7), cursor),
            (PageStep::Next, ReadCursor::after(7, 6))
        );
        assert_eq!(
            (cursor.accept_page(7, 9, 11), cursor),
            (PageStep::Gap, ReadCursor::after(7, 10))
        );
        // The new room has two messages, and the request asked for those after the tenth.
        assert_eq!(
            (cursor.accept_page(9, 1, 3), cursor),
            (PageStep::OtherRoom, ReadCursor::after(9, 0))
        );
        assert_eq!(
            (cursor.accept_page(9, 1, 3), cursor),
            (PageStep::Next, ReadCursor::after(9, 2))
        );
    }
}
