//! [`DisplayedMessages`]: which messages of a room a user was shown, over all connections.

use core::fmt;

/// The messages of a room that a user was shown.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DisplayedMessages {
    /// The last message: the epoch of the room, and the number.
    last_shown: (u64, u64),
    /// True if the user was told that messages after `last_shown` are missing.
    is_gap_known: bool,
}

/// An error in what a user is shown.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DisplayError {
    /// A message was shown again, or belongs to a deleted room.
    Repeated,
    /// A message was skipped without telling the user.
    Skipped,
    /// The user gets no further messages although there are some.
    Withheld,
}

impl DisplayedMessages {
    /// Starts after message `number`; 0 starts before the first message.
    #[must_use]
    pub const fn after(epoch: u64, number: u64) -> Self {
        Self { last_shown: (epoch, number), is_gap_known: false }
    }

    /// The user learns that messages are missing here.
    pub const fn note_gap(&mut self) {
        self.is_gap_known = true;
    }

    /// The user is shown a message.
    ///
    /// # Errors
    /// [`DisplayError`] if it must not be shown now.
    pub fn show(&mut self, epoch: u64, number: u64) -> Result<(), DisplayError> {
        if (epoch, number) <= self.last_shown {
            return Err(DisplayError::Repeated);
        }
        if !self.is_gap_known && (epoch, number) != (self.last_shown.0, self.last_shown.1 + 1) {
            return Err(DisplayError::Skipped);
        }
        *self = Self::after(epoch, number);
        Ok(())
    }

    /// Checks that the user has been shown everything in a room that now contains the messages from `first` to `last`.
    ///
    /// # Errors
    /// [`DisplayError::Withheld`] if messages are missing.
    pub fn check_complete(&self, epoch: u64, first: u64, last: u64) -> Result<(), DisplayError> {
        let is_empty = first > last;
        let has_all = self.last_shown == (epoch, last) || is_empty && self.is_gap_known;
        if has_all { Ok(()) } else { Err(DisplayError::Withheld) }
    }
}

impl fmt::Display for DisplayError {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(match self {
            Self::Repeated => "a user was shown a message again",
            Self::Skipped => "messages were skipped, and the user was not told",
            Self::Withheld => "a user was shown nothing more although there are further messages",
        })
    }
}
