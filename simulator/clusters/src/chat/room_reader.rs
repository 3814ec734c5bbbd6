//! [`RoomReader`]: displays the messages of a room as protocol servers do, by a [`ReadCursor`] alone.

use chat::{MessageStep, PageStep, ReadCursor};
use history_checker::chat::{DisplayError, DisplayedMessages};

/// A reader in a room.
#[derive(Clone, Debug)]
pub(super) struct RoomReader {
    cursor: ReadCursor,
    displayed: DisplayedMessages,
}

/// A page of messages after [`RoomReader::last_read`].
#[derive(Clone, Copy, Debug)]
pub(super) struct HistoryPage<'a> {
    pub(super) epoch: u64,
    /// The numbers of the first and the last message stored in the room.
    pub(super) range: (u64, u64),
    pub(super) numbers: &'a [u64],
}

impl RoomReader {
    /// A reader who has read the messages up to `number`.
    pub(super) const fn after(epoch: u64, number: u64) -> Self {
        Self {
            cursor: ReadCursor::after(epoch, number),
            displayed: DisplayedMessages::after(epoch, number),
        }
    }

    /// The number of the last message that was read.
    pub(super) const fn last_read(&self) -> u64 {
        self.cursor.next - 1
    }

    /// Reconnects the reader. The room is now in `epoch` and starts at message `first`.
    pub(super) fn rejoin(&mut self, epoch: u64, first: u64) {
        let (cursor, is_complete) = self.cursor.resume(epoch, first);
        self.cursor = cursor;
        if !is_complete {
            self.displayed.note_gap();
        }
    }

    /// Receives a message that was just posted.
    pub(super) fn receive(&mut self, epoch: u64, number: u64) -> Result<MessageStep, DisplayError> {
        let step = self.cursor.accept_message(epoch, number);
        if step == MessageStep::Show {
            self.displayed.show(epoch, number)?;
        }
        Ok(step)
    }

    /// Reads a page. Returns true if there may be more.
    pub(super) fn read_page(&mut self, lines: HistoryPage<'_>) -> Result<bool, DisplayError> {
        let HistoryPage { epoch, range: (first, last), numbers } = lines;
        let end = numbers.last().map_or(last, |number| *number) + 1;
        let step = self.cursor.accept_page(epoch, first, end);
        if step != PageStep::Next {
            self.displayed.note_gap();
        }
        if step == PageStep::OtherRoom {
            return Ok(true);
        }
        numbers.iter().try_for_each(|number| self.displayed.show(epoch, *number))?;
        if numbers.is_empty() {
            self.displayed.check_complete(epoch, first, last)?;
        }
        Ok(!numbers.is_empty())
    }
}
