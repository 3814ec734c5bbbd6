//! [`Failure`]: why a valid command or query was refused, and [`Invalid`]: why one is invalid.

use core::fmt;

use kernel::DecodeError;

/// Defines an enum with a number and a text for each variant. Numbers are never used again.
macro_rules! reasons {
    (
        $(#[$doc:meta])* $name:ident, $expected:literal,
        { $($(#[$variant_doc:meta])* $variant:ident = $number:literal, $text:literal;)* }
    ) => {
        $(#[$doc])*
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        pub enum $name {
            $($(#[$variant_doc])* $variant,)*
        }

        impl $name {
            /// All variants.
            pub const ALL: &'static [Self] = &[$(Self::$variant),*];

            pub(crate) const fn number(self) -> u8 {
                match self {
                    $(Self::$variant => $number,)*
                }
            }

            pub(crate) fn from_number(number: u8) -> Result<Self, DecodeError> {
                match number {
                    $($number => Ok(Self::$variant),)*
                    _ => Err(DecodeError($expected)),
                }
            }
        }

        impl fmt::Display for $name {
            fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
                formatter.write_str(match self {
                    $(Self::$variant => $text,)*
                })
            }
        }
    };
}

reasons! {
    /// The reason why a command changed nothing, or a query returned nothing. Each protocol server translates it.
    Failure, "a known failure", {
        /// The room does not exist.
        NoRoom = 1, "the room does not exist";
        /// Nobody has this nickname.
        NoUser = 2, "there is no user with that name";
        /// The user is banned from the room.
        Banned = 3, "you are banned from that room";
        /// The room is private, and the user is not a member.
        Private = 4, "that room is private, and you are not a member";
        /// Only operators can do this.
        NoOperator = 5, "only an operator of the room can do that";
        /// Only the owner can do this.
        NoOwner = 6, "only the owner of the room can do that";
        /// The message to reply to does not exist.
        NoQuestion = 7, "the message to reply to does not exist";
        /// The nickname belongs to somebody else.
        Taken = 8, "somebody else has that nickname";
        /// The password is wrong.
        Password = 9, "the password is wrong";
        /// Only nicknames with a password can do this.
        NoAccount = 10, "this action requires a nickname with a password";
        /// The limit on rooms or nicknames is reached.
        Full = 11, "the limit on rooms or nicknames is reached";
        /// A direct room has no operators and no settings.
        OfTwo = 12, "a direct conversation has no settings";
        /// The message to edit or delete does not exist.
        NoMessage = 13, "there is no such message any more";
        /// The message to edit or delete belongs to somebody else.
        NotAuthor = 14, "you can only change your own messages";
        /// The room has too many bans.
        ManyBans = 15, "the room has 256 bans already; lift one of them first";
        /// The room has a key, and the user has not given it.
        Key = 16, "the key for that room is missing or wrong";
        /// The room has reached its user limit.
        RoomFull = 17, "that room is full";
        /// Only operators and users with voice can post messages.
        Moderated = 18, "only operators and users with voice can speak in that room";
        /// One of the room's mask lists is full.
        ManyMasks = 19, "that list has 100 masks already";
    }
}

reasons! {
    /// The reason why a command or a query is invalid.
    Invalid, "a known reason", {
        /// The bytes cannot be decoded.
        Malformed = 1, "the request cannot be decoded";
        /// The name of a room is invalid.
        Room = 2, "a room name must be 1 to 64 bytes of lower-case letters, digits and -_.+[]{}|^`\\";
        /// A nickname is invalid.
        User = 3, "a nickname must be 1 to 32 bytes of letters, digits and -_.+[]{}|^`\\, and must not begin with a \
            digit or any of -+.";
        /// The text of a message is empty, too long or not valid.
        Text = 4, "a message must be 1 to 4096 bytes of text, without carriage returns or null characters";
        /// A topic, or the reason of a kick, is too long or not valid.
        Topic = 5, "a topic or a reason may be at most 390 bytes of text, without line breaks";
        /// A message has too many extra fields, or one that is too long.
        Fields = 6, "a message may carry at most 16 extra fields, each with a name and a value of at most 256 bytes";
        /// A report contains too many changes.
        TooMany = 7, "a report may contain at most 256 changes";
        /// A change of modes is empty, or has a key or a mask that is not valid.
        Modes = 8, "a change must contain 1 to 16 modes; a key must be 1 to 32 bytes long and a mask 1 to 128, \
            without spaces or commas";
    }
}
